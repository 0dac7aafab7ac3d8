/**
 * Decides whether a restart may cure a voter that wouldn't come back as it is now. A wrong "yes"
 * costs that voter, whereas a wrong "no" only needs the override.
 */
import { judgeStops } from '../../../lib/verdicts/ok-to-stop/verdict.ts'
import { isFullToLastByte } from '../../../lib/wire/status/self-check.ts'
import type { StartFailure } from '../../../lib/wire/status/self-check-codes.ts'
import type { ObservedPod, ObservedState, TemplatePart } from '../../ports/observed.ts'
import { isPodOutdated } from '../context.ts'
import { deletedClaimsOf } from '../storage/last-copy.ts'
import { growingClaims } from '../storage/volumes.ts'
import { changedParts } from '../updates/changes.ts'
import { hasDiskFault, ownCheck, stopEvidence } from './evidence.ts'

type Topics = readonly TemplatePart['topic'][]

const CURES_OF_CONNECTIONS: Topics = ['memberSecurity', 'network']

/** The start problems that only certain changes can cure. */
const CURES_OF_STARTS: Readonly<Partial<Record<StartFailure, Topics>>> = {
  tls: ['memberSecurity', 'clientSecurity'],
  tlsClients: ['clientSecurity'],
  kerberos: ['memberSecurity'],
  unresolved: ['network'],
}

/** Whether the voter's next pod may be free of all that keeps the present one from coming back. */
export function mayBeCured(observed: ObservedState, pod: ObservedPod): boolean {
  const changes = isPodOutdated(observed, pod) ? changedParts(observed, pod) : []
  const changesOneOf = (topics: Topics): boolean =>
    changes?.some(({ topic }) => topics.includes(topic)) === true
  if (!couldRejoin(observed, pod) && !changesOneOf(CURES_OF_CONNECTIONS)) return false
  const check = ownCheck(pod)
  const curesOfStart = check?.startCode && CURES_OF_STARTS[check.startCode]
  if (curesOfStart !== undefined && !changesOneOf(curesOfStart)) return false
  if ([...growingClaims(observed, pod), ...deletedClaimsOf(observed, pod)].length > 0) return true
  if (isFullToLastByte(check) && !observed.cluster.spec.storage.ephemeral) return false
  if (hasDiskFault(pod) || changes === undefined) return true
  // A new image can help a member to start, but doesn't get it through a firewall.
  const hasNewImage = observed.sets.get(pod.set)?.image !== pod.image && changesOneOf(['image'])
  if (hasNewImage && check?.startProblem !== undefined) return true
  return changes.some(({ topic }) => topic !== 'image' && topic !== 'restart')
}

/** Whether nothing is known against the connections that the voter needs once it has started. */
function couldRejoin(observed: ObservedState, pod: ObservedPod): boolean {
  const evidence = stopEvidence(observed)
  const members = evidence.members.map(member => {
    if (member.id !== pod.id || member.check === undefined) return member
    const { startProblem: _problem, ...check } = member.check
    return { ...member, check }
  })
  const verdict = judgeStops({ ...evidence, members }).members.find(({ id }) => id === pod.id)
  return verdict?.costs.includes('member') !== true
}
