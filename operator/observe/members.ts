/** Asks the member in a pod for its state. */
import { conditionOf, listAt, textAt } from '../api/read.ts'
import type { EnsembleApi, MemberAnswer } from '../ports/ensemble-api.ts'
import type { LiveObject } from '../ports/kube-api.ts'

/**
 * Returns the member id of the first pod (ordinal 0) in a StatefulSet. The id can be read from any
 * of its pods, or from its pod template. Returns NaN if the pod isn't a member.
 */
export function readFirstId(pod: unknown): number {
  const variables = listAt(pod, 'spec', 'containers').flatMap(each => listAt(each, 'env'))
  const variable = variables.find(each => textAt(each, 'name') === 'ZK_POD_FIRST_ID')
  return Number(textAt(variable, 'value'))
}

/**
 * Queries a member at its pod's IP address, so that no call waits for DNS. Another pod may have
 * taken over that address, so an answer with an unexpected member id is ignored.
 */
export async function askMember(
  { ensemble }: { readonly ensemble: EnsembleApi },
  pod: LiveObject,
  id: number = readFirstId(pod) + Number(pod.metadata.name.split('-').at(-1)),
): Promise<MemberAnswer | undefined> {
  const address = textAt(pod, 'status', 'podIP')
  if (address === undefined || textAt(pod, 'status', 'phase') !== 'Running') return undefined
  const answer = await ensemble.describe(address, conditionOf(pod, 'Ready')?.['status'] === 'True')
  return answer?.id === id ? answer : undefined
}
