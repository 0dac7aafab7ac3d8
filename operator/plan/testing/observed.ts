import type { JsonObject } from '../../api/manifest.ts'
import { settled } from '../../controller/testing/story.ts'
import type { TestWorld } from '../../controller/testing/world.ts'
import { desire } from '../../desired/desired.ts'
import { testInput } from '../../desired/testing/input.ts'
import { observe } from '../../observe/observe.ts'
import type { Observed } from '../../ports/observed.ts'
import { gate } from '../gate.ts'
import type { World } from '../world.ts'

/**
 * Returns what the operator observes of a healthy cluster. A test of a single rule starts from this
 * observation and changes one detail.
 */
export async function observedWhenSettled(spec: JsonObject = {}): Promise<Observed> {
  return await observedIn(await settled(spec))
}

export async function observedIn({ kube, ensemble, old, pki }: TestWorld): Promise<Observed> {
  const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
  const observed = await observe({ kube, ensemble, old, pki, clock }, 'apps', 'zk')
  if (observed === undefined) throw new Error('the cluster does not exist')
  return observed
}

/** Builds the input for a single planning rule. */
export function worldOf(observed: Observed): World {
  return { observed, desired: desire(testInput(observed.cluster)), gate: gate(observed) }
}
