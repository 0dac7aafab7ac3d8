/** Turns observations into the status of a cluster and of its pools. */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { PORTS } from '../../../lib/kubernetes/zk-cluster.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import { counterOf, epochOf, hex } from '../../../lib/wire/ids.ts'
import type { ZkObservers } from '../../api/objects.ts'
import type { MemberStatus, ZkClusterStatus, ZkObserversStatus } from '../../api/types.ts'
import { unreadKeys } from '../../desired/config-keys.ts'
import { poolSelector, selectorText, voterSelector } from '../../desired/labels.ts'
import { clientHost, names } from '../../desired/names.ts'
import type { ObserverPool } from '../../desired/settings.ts'
import { connectPort } from '../../desired/tls.ts'
import { migrationStatus } from '../../migration/status.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { externalAddress, externalEndpoint } from '../clients/member-services.ts'
import { planRebalancing } from '../clients/rebalance.ts'
import {
  isCommittedVoter,
  isInitialized,
  isPodOutdated,
  isStopped,
  outdatedManifests,
  voterPods,
} from '../context.ts'
import type { Leader } from '../gate.ts'
import { servingLeader } from '../gate.ts'
import { STOPPED_TEXT } from '../lifecycle/stop.ts'
import { autoscalingStatus } from '../observers/autoscale.ts'
import { clientGroupOf, clientGroups, isOnDemand, loadText } from '../observers/demand.ts'
import { planObserverDrain } from '../observers/drain-observers.ts'
import { expectedReplicas } from '../placement/no-room.ts'
import { roomStatus } from '../placement/room.ts'
import type { Plan } from '../plan.ts'
import { backupStatus } from '../recovery/backups.ts'
import { recoveryStatus } from '../recovery/recover.ts'
import { restoreStatus } from '../recovery/restored-limit.ts'
import { setAsideData } from '../recovery/set-aside.ts'
import { reasonOfStep } from '../steps.ts'
import { faultSince } from '../stops/hidden-faults.ts'
import { hasLostFiles } from '../storage/last-copy.ts'
import { smallestClaimCapacity } from '../storage/volumes.ts'
import { voterMissingSince } from '../voters/missing-voters.ts'
import { conditionFindings, isWaitForVoter, settledText, toConditions } from './conditions.ts'
import type { ConditionFinding, Problem, StepFailure } from './finding.ts'
import { findProblems } from './problems.ts'

export function clusterStatus(
  observed: ObservedState,
  plan: Plan,
  failure: StepFailure | undefined,
): ZkClusterStatus {
  const { cluster, committed, nowMs } = observed
  const { name, generation } = cluster.meta
  const leader = servingLeader(observed)
  const versions = new Set(observed.pods.flatMap(pod => pod.answer?.version ?? []))
  const [version] = versions
  const initialized = isInitialized(observed)
  const setAside = setAsideData(observed)
  const host = clientHost(plan.desired.input)
  const port = connectPort(plan.desired.input.cluster.spec)
  const problems = findProblems(observed, plan, failure)
  const findings = conditionFindings(observed, plan, failure, problems)
  return {
    observedGeneration: generation,
    conditions: toConditions(findings, cluster.status.conditions ?? [], generation, nowMs),
    summary: summaryOf(observed, plan, failure, problems, findings),
    ...(initialized ? { initialized } : {}),
    voters: committed === undefined ? (cluster.status.voters ?? 0) : votersOf(committed).length,
    readyVoters: voterPods(observed).filter(
      pod => pod.isReady && (committed === undefined || isCommittedVoter(observed, pod.id)),
    ).length,
    observers: observed.pods.filter(pod => !pod.isVoter && pod.isReady).length,
    ...omitUndefined({
      leader: leader?.name,
      version: versions.size === 1 ? version : undefined,
      // If the operator can't see a committed configuration, keep the last known configuration
      // version. The operator needs that version to decide whether to trust the next leader
      // (observe/leaders.ts).
      configVersion: committed ? hex(committed.version) : cluster.status.configVersion,
      dataSize: smallestClaimCapacity(observed, 'data'),
      logSize: smallestClaimCapacity(observed, 'log'),
    }),
    selector: selectorText(voterSelector(name)),
    ...(initialized ? { clientEndpoint: `${host}:${port}` } : {}),
    ...(initialized && isSecurePortOpen(observed, plan)
      ? { secureClientEndpoint: `${host}:${PORTS.secure}` }
      : {}),
    ...omitUndefined({ externalEndpoint: externalEndpoint(observed, voterPods(observed)) }),
    members: observed.pods.map(pod => memberStatus(observed, pod, leader)),
    ...scalingStatus(observed, plan),
    ...omitUndefined({
      rebalance: planRebalancing(observed, plan)?.map(each => each.status),
      creationDefaults: observed.defaults?.names.length ? observed.defaults.names : undefined,
      room: roomStatus(observed, plan.step),
      voterMissingSince: voterMissingSince(observed),
      faultSince: faultSince(observed),
      setAside: setAside.length === 0 ? undefined : setAside,
      recovery: recoveryStatus(observed),
      backup: backupStatus(observed),
      migration: migrationStatus(observed, plan.desired.input, plan.step),
      restore: restoreStatus(observed),
    }),
  }
}

/**
 * Whether the TLS port is open. That is the case once the first member has restarted with TLS, not
 * when the spec changes.
 */
function isSecurePortOpen({ pods }: ObservedState, { desired }: Plan): boolean {
  const isWanted = desired.input.cluster.spec.tls?.clients !== undefined
  return isWanted && pods.some(pod => pod.isReady && pod.clientTls !== undefined)
}

const SUMMARY_MAX = 200

/** Begins with what is wrong, because the end of a long line may be cut off. */
function summaryOf(
  observed: ObservedState,
  { step }: Plan,
  failure: StepFailure | undefined,
  problems: readonly Problem[],
  findings: ReadonlyMap<string, ConditionFinding>,
): string {
  const isQuiet =
    failure === undefined && step.step === 'settled' && observed.migration === undefined
  const briefs = problems.flatMap(({ brief }) => brief ?? [])
  const isCauseSaid = reasonOfStep(step) === 'UnsafeToStop' && briefs.length > 0
  const doing = isCauseSaid ? 'the change of the ensemble waits' : step.message
  const isConsequence = failure === undefined && isWaitForVoter(reasonOfStep(step), problems)
  const work = isQuiet || isConsequence ? [] : [failure?.message ?? doing]
  const degraded = findings.get('Degraded')
  const text =
    [...new Set([...briefs, ...work])].join('; ') ||
    (degraded?.status === 'True' ? degraded.message : quietText(observed, findings))
  return text.length > SUMMARY_MAX ? `${text.slice(0, SUMMARY_MAX - 1)}…` : text
}

function quietText(
  observed: ObservedState,
  findings: ReadonlyMap<string, ConditionFinding>,
): string {
  const backup = findings.get('BackupHealthy')
  if (backup?.status === 'False') return `backups fail: ${backup.message}`
  const tolerance = findings.get('FaultTolerant')
  if (tolerance?.reason === 'SharedNode') return tolerance.message
  return unreadKeys(observed.cluster.spec.config)[0] ?? settledText(observed)
}

function memberStatus(
  observed: ObservedState,
  pod: ObservedPod,
  leader: Leader | undefined,
): MemberStatus {
  const { answer } = pod
  const base = {
    id: pod.id,
    pod: pod.name,
    voter: isCommittedVoter(observed, pod.id),
    ready: pod.isReady,
    ...omitUndefined({
      externalAddress: externalAddress(observed, pod),
      filesLostIn: hasLostFiles(observed, pod) ? pod.uid : undefined,
    }),
  }
  if (answer === undefined) return { ...base, role: 'unreachable', synced: false }
  const isApart = observed.split !== undefined && answer.membership !== leader?.answer?.membership
  const lead = isApart ? undefined : leader?.answer
  const isSameEpoch = lead !== undefined && epochOf(lead.zxid) === epochOf(answer.zxid)
  return {
    ...base,
    role: answer.role,
    connections: answer.connections,
    ...omitUndefined({ utilizationPercent: answer.load?.utilizationPercent }),
    synced: answer.isServing && lead !== undefined,
    ...(answer.zxid < 0n ? {} : { zxid: hex(answer.zxid) }),
    // The lag can be computed only if the member's zxid and the leader's zxid have the same epoch.
    // After an election the epochs differ, because a follower reports the old epoch until the first
    // write. A follower's zxid may also be higher than the leader's, because the operator doesn't
    // query both at the same instant. The lag is 0 in that case.
    ...(isSameEpoch ? { lag: Math.max(0, counterOf(lead.zxid) - counterOf(answer.zxid)) } : {}),
    version: answer.version,
  }
}

/**
 * Returns the status of a pool that the operator can't manage, because its cluster doesn't exist or
 * has too many pools.
 */
export function orphanStatus(
  pool: ZkObservers,
  reason: 'ClusterNotFound' | 'NoFreeIds',
  message: string,
  nowMs: number,
): ZkObserversStatus {
  const { meta, status } = pool
  const finding: ConditionFinding = { status: 'False', reason, message }
  const before = status.conditions ?? []
  return {
    ...status,
    observedGeneration: meta.generation,
    conditions: toConditions(new Map([['Ready', finding]]), before, meta.generation, nowMs),
  }
}

export function poolStatus(
  observed: ObservedState,
  plan: Plan,
  pool: ObserverPool,
): ZkObserversStatus {
  const { meta, spec, status } = pool.resource
  const pods = observed.pods.filter(pod => pod.set === names.pool(meta.name))
  const ready = pods.filter(pod => pod.isReady).length
  const finding = poolReadiness(observed, plan, pool, pods)
  return {
    observedGeneration: meta.generation,
    conditions: toConditions(
      new Map([['Ready', finding]]),
      status.conditions ?? [],
      meta.generation,
      observed.nowMs,
    ),
    replicas: pods.length,
    readyReplicas: ready,
    selector: selectorText(poolSelector(spec.cluster, meta.name)),
    ...omitUndefined({ externalEndpoint: externalEndpoint(observed, pods) }),
    firstId: pool.firstId,
    ...omitUndefined({
      load: loadText(clientGroupOf(observed, pool.resource), pool.resource),
      autoscaling: autoscalingStatus(observed, pool.resource),
      drain: planObserverDrain(observed, pool.resource)?.status,
    }),
  }
}

/**
 * Returns the Ready condition of a pool. A pool isn't Ready while its pods still have to restart.
 * Tools wait for Ready after a change, and then assume that the change is complete.
 */
function poolReadiness(
  observed: ObservedState,
  { step, desired }: Plan,
  pool: ObserverPool,
  pods: readonly ObservedPod[],
): ConditionFinding {
  const { meta, spec } = pool.resource
  if (isStopped(observed)) return { status: 'True', reason: 'Stopped', message: STOPPED_TEXT }
  const ready = pods.filter(pod => pod.isReady).length
  if (pods.length > spec.replicas || ready < expectedReplicas(observed, pool.resource)) {
    const reason = isInitialized(observed) ? 'ObserversNotReady' : reasonOfStep(step)
    return { status: 'False', reason, message: `${ready} of ${spec.replicas} observers are ready` }
  }
  const { paused, update } = observed.cluster.spec
  const wanted = desired.pools.flatMap(each => (each.pool === pool ? each.set(spec.replicas) : []))
  const isOld =
    outdatedManifests(observed, wanted).length > 0 ||
    observed.sets.get(names.pool(meta.name))?.revision === undefined ||
    pods.some(pod => isPodOutdated(observed, pod))
  return isOld && ready > 0 && !paused && update.strategy !== 'OnDelete'
    ? { status: 'False', reason: 'Restarting', message: 'observers are older than the spec' }
    : { status: 'True', reason: 'Ready', message: `${ready} observers are ready` }
}

/**
 * Returns the status fields about scaling: the load on the members behind the cluster's Service,
 * and a summary of each pool's autoscaler.
 */
function scalingStatus(
  observed: ObservedState,
  { desired }: Plan,
): Pick<ZkClusterStatus, 'load' | 'autoscaling'> {
  const [shared] = clientGroups(observed)
  const autoscaling = desired.pools.flatMap(({ pool: { resource } }) => {
    const status = autoscalingStatus(observed, resource)
    if (status === undefined) return []
    const { reason, message, lastStep } = status
    return [{ pool: resource.meta.name, ...omitUndefined({ reason, message, lastStep }) }]
  })
  return omitUndefined({
    load: loadText(shared, shared.pools.find(isOnDemand)),
    autoscaling: autoscaling.length === 0 ? undefined : autoscaling,
  })
}
