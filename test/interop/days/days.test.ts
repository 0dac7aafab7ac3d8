/** A short ordinary day. `npm run days` plays longer ones, and compares them with Apache. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkDiskSupport } from '../faults/small-disk.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { WITH_GROUPS } from '../memory/control-groups.ts'
import { dayOf } from './day.ts'
import { play } from './play.ts'

/** This day includes a migration from Apache. */
const SEED = 15
const skip = checkNamespaceSupport() ?? checkDiskSupport() ?? WITH_GROUPS.skip

void test(`the day of seed ${SEED} has no refused request, lost data, crash or lasting outage`, {
  skip,
}, async () => {
  const whole = dayOf(SEED)
  // The migration from Apache stays, and the later rolling restarts are left out to save time.
  const operations = whole.operations.filter(({ kind }, i) => i === 0 || kind !== 'roll')
  const { failure, steps } = await play({ ...whole, operations }, { kind: 'ours' })
  assert.equal(failure, undefined)
  assert.ok(steps.length >= operations.length, `only ${steps.length} steps were played`)
})
