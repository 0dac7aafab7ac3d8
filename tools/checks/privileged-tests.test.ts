import { equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { checkWritable } from '../../test/interop/harness/capabilities.ts'

test('a missing privilege skips a test, but fails it with PRIVILEGED_TESTS=required', t => {
  const before = process.env['PRIVILEGED_TESTS'] ?? ''
  t.after(() => Object.assign(process.env, { PRIVILEGED_TESTS: before }))
  process.env['PRIVILEGED_TESTS'] = ''
  equal(checkWritable('/no/such'), '/no/such is missing or not writable')
  process.env['PRIVILEGED_TESTS'] = 'required'
  throws(() => checkWritable('/no/such'), /PRIVILEGED_TESTS=required.*not writable/)
  equal(checkWritable(import.meta.dirname), undefined)
})
