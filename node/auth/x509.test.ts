import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { x509Scheme } from './x509.ts'

test('a certificate gives its subject as an id, unless the subject is empty', () => {
  const scheme = x509Scheme(undefined)
  const outcomeOf = (subject?: string) => scheme.authenticate(null, { address: '::1', subject })
  deepEqual(outcomeOf('CN=ann'), { outcome: 'ok', ids: [{ scheme: 'x509', id: 'CN=ann' }] })
  deepEqual(outcomeOf(''), { outcome: 'ok', ids: [] })
  equal(outcomeOf().outcome, 'failed')
})
