import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { withAdjustableLimits } from './small-limits.ts'
import { LIMITS } from './table.ts'

test('every limit is still a constant of the production code', () => {
  for (const limit of LIMITS) {
    const source = readFileSync(limit.file, 'utf8')
    const adjustable = withAdjustableLimits(source, [limit], 'file:///small-limits.ts')
    assert.ok(adjustable.includes(`let   ${limit.name}`), `${limit.file} ${limit.name}`)
  }
})
