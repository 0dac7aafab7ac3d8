/**
 * Finds the outages that no single member reports: a missing quorum, and an expired certificate.
 */
import { kubectlCommand } from '../../api/kubectl.ts'
import { formatTime, parseTime } from '../../api/time.ts'
import { allMembers, type ObservedMember, type ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import { isInitialized, isStopping, joinWithAnd, knownVoters, voterPods } from '../context.ts'
import { problemSuffix, quorumSize, servingLeader, unknownLeaderReason } from '../gate.ts'
import { neededDecision } from '../recovery/recover.ts'
import type { Problem } from './finding.ts'
import { podNameOf } from './pod-names.ts'

/** This is longer than an election, and leaves time to report the outage within a minute. */
const OUTAGE_MS = 40_000

interface Voter {
  readonly name: string
  readonly member: ObservedMember | undefined
}

/** Reports an ensemble that has no leader. Its running voters aren't ready, but aren't to blame. */
export function missingQuorum(observed: ObservedState): Problem | undefined {
  if (!isInitialized(observed) || isStopping(observed) || servingLeader(observed)) return undefined
  // These have messages of their own, with the choice that an administrator has to make.
  if (observed.split !== undefined || neededDecision(observed) !== undefined) return undefined
  const voters = knownVoters(observed).map(({ id }) => ({
    name: podNameOf(observed, id),
    member: allMembers(observed).find(each => each.id === id),
  }))
  const margin = voters.length - quorumSize(voters.length)
  const lost = voters.filter(({ member }) => member?.answer === undefined)
  const stranded = voterPods(observed).filter(pod => pod.isNodeDown && pod.answer === undefined)
  const isCertain = stranded.length > margin && unknownLeaderReason(observed) === undefined
  if (voters.length === 0 || !(isCertain || hasLasted(observed, voters, margin))) return undefined
  const cause =
    lost.length > margin
      ? `${names(lost)} ${lost.length === 1 ? 'is' : 'are'} not running`
      : 'the voters cannot elect a leader'
  const brief = `the ensemble is down, because ${cause}`
  const details = voters.flatMap(({ name, member }) => {
    if (member === undefined) return `${name} has no pod`
    if (member.problem !== undefined) return `${name}${problemSuffix(member)}`
    return member.answer === undefined ? `${name} does not answer` : []
  })
  const nodes = [...new Set(stranded.flatMap(pod => pod.node ?? []))]
  const remedy =
    nodes.length > 0
      ? nodesRemedy(observed, nodes)
      : lost.length > margin
        ? 'Get these pods running again, and keep their PVCs'
        : "Check the voters' logs, and that they can reach each other on ports 2888 and 3888"
  return {
    reason: 'NoQuorum',
    message: `${[brief, ...details].join('; ')}. ${remedy}`,
    brief: nodes.length > 0 ? `${brief}: bring back ${joinWithAnd(nodes)}` : brief,
    isOutage: true,
    explainsAbsence: true,
  }
}

/** Kubernetes replaces no pod of a StatefulSet while its node might still be running it. */
function nodesRemedy({ cluster }: ObservedState, nodes: readonly string[]): string {
  const command = kubectlCommand(cluster.meta.namespace, 'delete', 'node', ...nodes)
  return `Bring back ${joinWithAnd(nodes)}, and keep the PVCs (docs/troubleshooting/quorum-lost.md). If the machines are shut down for good, let the pods start elsewhere: ${command}`
}

function hasLasted(observed: ObservedState, voters: readonly Voter[], margin: number): boolean {
  const quorum = lastCondition(observed, 'QuorumAvailable')
  if (quorum === undefined || unknownLeaderReason(observed) !== undefined) return false
  const forMs = quorum.status === 'False' ? ageMs(observed, quorum) : 0
  if (isStarting(observed)) {
    return forMs > observed.cluster.spec.update.progressDeadlineSeconds * 1000
  }
  // The pods also tell how long the outage has lasted, in case the operator was away.
  const unreadyMs = voterPods(observed)
    .filter(pod => !pod.isReady && voters.some(({ member }) => member === pod))
    .map(pod => observed.nowMs - pod.changedMs)
    .sort((a, b) => b - a)
  return Math.max(forMs, unreadyMs[margin] ?? 0) >= OUTAGE_MS
}

/** Whether there has been no leader since the ZkCluster was created, or started after a stop. */
function isStarting(observed: ObservedState): boolean {
  const [quorum, stopped] = ['QuorumAvailable', 'Stopped'].map(type =>
    lastCondition(observed, type),
  )
  if (quorum?.status === 'True') return false
  const sinceMs = (time: string | undefined): number => parseTime(time) ?? 0
  return (
    quorum?.reason === 'Stopped' ||
    sinceMs(quorum?.lastTransitionTime) <= sinceMs(stopped?.lastTransitionTime)
  )
}

function names(voters: readonly Voter[]): string {
  return joinWithAnd(voters.map(({ name }) => name))
}

/** The members stay ready with an expired certificate, because their probes don't use TLS. */
export function expiredClientCertificate(observed: ObservedState): Problem | undefined {
  const { clientCertificate: found, nowMs, pods } = observed
  if (found === undefined || nowMs < found.untilMs) return undefined
  const isOutage = pods.every(pod => pod.clientTls?.plaintext === false)
  const who = isOutage ? 'no client can connect' : 'no client can connect with TLS'
  const brief = `${who}, because a certificate in Secret ${found.secret} expired at ${formatTime(found.untilMs)}`
  const remedy = observed.certificatesForClients
    ? 'The operator renews it, unless it is paused or may not write the Secret'
    : 'Renew it, and the members load it without a restart'
  return { reason: 'CertificateExpired', message: `${brief}. ${remedy}`, brief, isOutage }
}
