/** A short ordinary day. `npm run days` plays longer ones, with other seeds. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkDiskSupport } from '../faults/small-disk.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { WITH_GROUPS } from '../memory/groups.ts'
import { dayOf } from './day.ts'
import { passes } from './judge.ts'
import { play } from './play.ts'

const SEED = 15
const skip = checkNamespaceSupport() ?? checkDiskSupport() ?? WITH_GROUPS.skip

void test(`the day of seed ${SEED} is no worse than on Apache`, { skip }, async () => {
  const whole = dayOf(SEED)
  // The migration from Apache stays, and the later rolling restarts are left out to save time.
  const operations = whole.operations.filter(({ kind }, i) => i === 0 || kind !== 'roll')
  assert.ok(await passes(kind => play({ ...whole, operations }, { kind }), 3, console.log))
})
