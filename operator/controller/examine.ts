/** Has the voters examine themselves before one of them stops, so that no old "yes" stops it. */
import { voterPods } from '../plan/context.ts'
import type { Step } from '../plan/steps.ts'
import { canSpareAVoter } from '../plan/stops/hidden-faults.ts'
import { voterStoppedBy } from '../plan/stops/refusals.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { ObservedState } from '../ports/observed.ts'

/**
 * Returns false if the step needs no examination. Otherwise the caller observes the cluster again,
 * because the examination can take longer than an observation may be trusted.
 */
export async function examineBefore(
  ensemble: EnsembleApi,
  observed: ObservedState,
  step: Step,
): Promise<boolean> {
  if (voterStoppedBy(observed, step) === undefined || !canSpareAVoter(observed)) return false
  const hosts = voterPods(observed).flatMap(({ address, answer }) =>
    answer?.checks === undefined ? [] : (address ?? []),
  )
  // A voter passes the request on, but only to those that it is connected to.
  await Promise.all(hosts.map(host => ensemble.examine(host)))
  return hosts.length > 0
}
