/** Finds out which new connections between the voters fail, and which voter is to blame. */
import { EnsembleFacts } from '../../../lib/verdicts/ok-to-stop/facts.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { LinkFailure } from '../../../lib/wire/status/failure-kinds.ts'
import { linkFailureOf } from '../../../lib/wire/status/self-check.ts'
import type { ObservedMember, ObservedPod, ObservedState } from '../../ports/observed.ts'
import { voterPods } from '../context.ts'
import { looksHealthy, stopEvidence, voterOf } from './evidence.ts'

export interface FailedLink {
  readonly from: PeerId
  readonly to: PeerId
  readonly kind: LinkFailure
  readonly text: string
  /** True if the connection still works, and would only fail after a restart of `from`. */
  readonly isAfterRestart: boolean
  /** True if no test has failed, but the two members have never got to talk. */
  readonly isUntested?: boolean
}

/** Longer than the 30 seconds for which CoreDNS gives the other voters a pod's old address. */
const LINKING_MS = 40_000

/**
 * Whether a voter has had the time to connect to the others, but is still out. A member only tests
 * those that it has heard from, so after a restart its missing links are the only evidence.
 */
function staysOut(observed: ObservedState, id: PeerId): boolean {
  const pod = voterPods(observed).find(each => each.id === id)
  if (pod?.answer?.isServing !== false) return false
  // A pod is also unready while it waits for its volume or its image.
  return observed.nowMs - Math.max(pod.changedMs, pod.startedMs ?? 0) >= LINKING_MS
}

/** Has one entry for each direction. A voter that isn't running can't be blamed, and is left out. */
export function failedLinks(observed: ObservedState): readonly FailedLink[] {
  const running = stopEvidence(observed).members.filter(
    ({ id, check }) => check !== undefined || looksHealthy(voterOf(observed, id)),
  )
  return running.flatMap(({ id: from, check }) =>
    (check?.peers ?? [])
      .filter(peer => running.some(({ id }) => id === peer.id))
      .flatMap(({ id: to, isLinked, now, afterRestart }): FailedLink[] => {
        const failures = [now, afterRestart].flatMap(ports =>
          (['election', 'quorum'] as const).flatMap(port => {
            const kind = linkFailureOf(ports, port)
            if (kind === undefined) return []
            return { from, to, kind, text: String(ports[port]), isAfterRestart: ports !== now }
          }),
        )
        if (failures.length > 0) return failures.slice(0, 1)
        if (isLinked !== false || now.election !== null || !staysOut(observed, from)) return []
        const text = 'no connection opens'
        return [{ from, to, kind: 'other', text, isAfterRestart: false, isUntested: true }]
      }),
  )
}

/**
 * Returns the voters whose nodes may explain all failed connections, the most likely one first.
 * There are none if most voters are affected, as they are when DNS is down, unless those share one
 * node. Certificates and passwords follow a pod to its next node, so their failures don't count.
 */
export function suspectVoters(observed: ObservedState): readonly ObservedPod[] {
  const facts = new EnsembleFacts(stopEvidence(observed))
  const suspects: ObservedPod[] = []
  let links = failedLinks(observed)
  if (links.some(({ kind }) => kind === 'tls' || kind === 'sasl')) return []
  const isOfDns = links.some(({ kind }) => kind === 'unresolved')
  const isComplete = voterPods(observed).every(looksHealthy)
  const sharesNode = ({ node }: ObservedPod): boolean =>
    node !== undefined && node === suspects[0]?.node
  while (links.length > 0) {
    const count = ({ id }: ObservedPod): number => links.filter(link => involves(link, id)).length
    // If both ends are equally likely, prefer one that has to move anyway. Next comes the leader,
    // because even a cured follower couldn't join it.
    const [worst] = voterPods(observed).toSorted(
      (a, b) =>
        count(b) - count(a) ||
        Number(sharesNode(b)) - Number(sharesNode(a)) ||
        (isComplete ? Number(b.isNodeClosed === true) - Number(a.isNodeClosed === true) : 0) ||
        Number(b.id === facts.leader) - Number(a.id === facts.leader),
    )
    if (worst === undefined || count(worst) === 0) return []
    suspects.push(worst)
    links = links.filter(link => !involves(link, worst.id))
  }
  const isMinority = 2 * suspects.length < facts.rule.voters.length
  return isMinority || (!isOfDns && suspects.every(sharesNode)) ? suspects : []
}

export function involves({ from, to }: FailedLink, id: PeerId): boolean {
  return from === id || to === id
}

export interface StrandedVoters {
  readonly leader: ObservedMember
  readonly pods: readonly ObservedPod[]
}

/** The running voters that are out of the ensemble, and can't connect to its leader. */
export function strandedVoters(observed: ObservedState): StrandedVoters | undefined {
  const out = voterPods(observed).filter(
    ({ answer, isTerminating }) =>
      answer?.isServing === false &&
      !isTerminating &&
      (answer.refusal ?? answer.lostFiles) === undefined,
  )
  if (out.length === 0) return undefined
  const facts = new EnsembleFacts(stopEvidence(observed))
  const leader = facts.leader === undefined ? undefined : voterOf(observed, facts.leader)
  if (leader === undefined) return undefined
  const links = failedLinks(observed).filter(
    link => link.isUntested === true && link.to === leader.id,
  )
  const pods = out.filter(
    ({ id }) => facts.canFollow(id, leader.id) === false || links.some(({ from }) => from === id),
  )
  return pods.length === 0 ? undefined : { leader, pods }
}

/** Like `problemSuffix`, for a voter whose pod shows no problem. */
export function strandedSuffix(observed: ObservedState, { id }: ObservedPod): string {
  const stranded = strandedVoters(observed)
  return stranded?.pods.some(pod => pod.id === id) === true
    ? `: new connections between it and the leader ${stranded.leader.name} fail`
    : ''
}
