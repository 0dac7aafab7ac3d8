import { ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import {
  DISK_TROUBLES,
  JOIN_TROUBLES,
  MEMORY_SHORTAGES,
  STAY_OUT_KINDS,
} from '../../lib/wire/status/failure-kinds.ts'
import { REFUSAL_KINDS } from '../../lib/wire/status/refusals.ts'
import { CRASH_KINDS } from '../../lib/wire/status/setbacks.ts'

test('the reference lists every kind that a member can report', () => {
  const page = readFileSync(
    new URL('../../docs/reference/failure-kinds.md', import.meta.url),
    'utf8',
  )
  for (const [kind, meaning] of Object.entries(REFUSAL_KINDS)) {
    ok(page.includes(`| \`${kind}\` | ${meaning} |`), kind)
  }
  for (const kind of [
    DISK_TROUBLES,
    JOIN_TROUBLES,
    MEMORY_SHORTAGES,
    STAY_OUT_KINDS,
    CRASH_KINDS,
  ].flat()) {
    ok(page.includes(`\`${kind}\``), kind)
  }
})
