import type { JsonObject } from '../../api/manifest.ts'
import { existing } from '../../controller/testing/scenario-helpers.ts'
import type { TestWorld } from '../../controller/testing/simulated-cluster.ts'
import { buildDesiredState } from '../../desired/desired.ts'
import { testInput } from '../../desired/testing/input.ts'
import { observeCluster } from '../../observe/observe.ts'
import type { ObservedState } from '../../ports/observed.ts'
import type { PlanContext } from '../context.ts'
import { checkChangeGate } from '../gate.ts'

/**
 * Returns what the operator observes of a healthy cluster. A test of a single rule starts from this
 * observation and changes one detail. The cluster lacks the defaults of a new one, such as TLS.
 */
export async function observedWhenSettled(spec: JsonObject = {}): Promise<ObservedState> {
  return await observedIn(await existing(spec))
}

export async function observedIn({ kube, ensemble, old, pki }: TestWorld): Promise<ObservedState> {
  const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
  const observed = await observeCluster({ kube, ensemble, old, pki, clock }, 'apps', 'zk')
  if (observed === undefined) throw new Error('the cluster does not exist')
  return observed
}

/** Builds the input for a single planning rule. */
export function worldOf(observed: ObservedState): PlanContext {
  return {
    observed,
    desired: buildDesiredState(testInput(observed.cluster)),
    gate: checkChangeGate(observed),
  }
}
