import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { counterOf, makeZxid, zxid } from '../../../lib/wire/ids.ts'
import type { DiskStep } from '../effects.ts'
import { membership } from '../testing/configs.ts'
import { coreOf } from '../testing/driver.ts'
import { adoptConfigs } from './config-steps.ts'
import { inSafeOrder } from './learner-steps.ts'
import { SyncBuffer } from './sync-buffer.ts'

/** The configuration of the reconfig 1:`counter`. The learner's log ends with 1:2. */
function reconfig(counter: number | undefined) {
  return counter === undefined ? undefined : { ...membership(3, 1), version: makeZxid(1, counter) }
}

function textOf(step: DiskStep): string {
  if (step.step !== 'config') return step.step
  return [step.committed, step.lastSeen].map(({ version }) => counterOf(zxid(version))).join('+')
}

const CASES = [
  // kind, start, own open reconfig, the leader's committed and named ones, steps
  ['nothing has changed', 'diff', 2, undefined, 0, 0, ''],
  ['a further reconfig proves the open one', 'diff', 2, 2, undefined, 5, '2+5'],
  ['a snapshot hides the committed one', 'snap', 9, undefined, 7, 9, '7+9 install'],
  ['an open reconfig is cut off', 'trunc', 1, 2, 0, 0, 'truncate 0+0'],
  ['a shorter snapshot lacks the open one', 'snap', 1, 2, 0, 0, 'install 0+0'],
  ['a longer snapshot lacks the open one', 'snap', 9, 2, 0, 0, '0+0 install'],
] as const

for (const [name, kind, start, own, committed, named, expected] of CASES) {
  test(`the order of the steps if ${name}`, () => {
    const core = coreOf({ isReconfigEnabled: true }, reconfig(0))
    if (own !== undefined) core.members.see(reconfig(own)!)
    const buffer = new SyncBuffer(kind, makeZxid(1, start))
    const leader = { committed: reconfig(committed), named: reconfig(named) }
    const steps = inSafeOrder({
      ...buffer.steps(core.history),
      ...adoptConfigs(core, buffer, leader),
    })
    deepEqual(steps.map(textOf).join(' '), expected)
  })
}
