/** The state of a migration: the stage reached, the obstacles, and what Shadow has shown. */

import { printHostPort } from '../../lib/wire/config-string.ts'
import { counterOf, epochOf } from '../../lib/wire/ids.ts'
import { defined } from '../api/defined.ts'
import { formatTime, parseTime } from '../api/time.ts'
import type { MigrationStatus, ObstacleStatus } from '../api/types.ts'
import { servingLeader } from '../plan/gate.ts'
import { splitText, TWO_ENSEMBLES } from '../plan/split.ts'
import { isCommittedVoter, knownVoters, listed, voterPods } from '../plan/world.ts'
import type { Observed, ObservedMigration, ObservedPod, OldMember } from '../ports/observed.ts'
import { isOldMember, memberSettings, memoryFor } from './desired.ts'
import { findObstacles, obstacle, type Target } from './obstacles.ts'
import { oldMembersRemedy } from './split-remedy.ts'

export function isAccepted({ cluster }: Observed, name: string): boolean {
  return cluster.spec.migrateFrom?.accept?.includes(name) === true
}

export function reachedStage(
  observed: Observed,
  { hasBegun }: ObservedMigration,
): MigrationStatus['stage'] {
  if (!hasBegun) return 'Check'
  const voters = knownVoters(observed)
  const old = voters.filter(member => isOldMember(observed.cluster.meta, member))
  if (old.length === voters.length) return 'Shadow'
  return old.length === 0 ? 'Switch' : 'Switching'
}

function targetOf({ cluster: { spec } }: Observed, { record }: ObservedMigration): Target {
  const keys = memberSettings(spec)
  return {
    voters: spec.voters,
    firstId: record.firstId,
    keys,
    hasMemberTls: spec.tls?.members !== undefined,
    hasMemberSasl: (spec.kerberos ?? spec.auth)?.members !== undefined,
    hasClientTls: spec.tls?.clients !== undefined,
    hasClientSasl:
      (spec.kerberos ?? spec.auth) !== undefined || keys.has('java.security.auth.login.config'),
  }
}

/** Without those that the user has accepted. */
export function obstaclesOf(
  observed: Observed,
  migration: ObservedMigration,
): readonly ObstacleStatus[] {
  const found = findObstacles(migration.old, targetOf(observed, migration))
  const all = [...found, ...ofShadow(observed, migration)]
  return all.filter(({ name }) => !isAccepted(observed, name))
}

/** The old members that serve and have not shown that they reach this pod. */
export function silentTowards(
  { answer }: ObservedPod,
  { members }: ObservedMigration,
): readonly OldMember[] {
  return members.filter(old => old.isReady && answer?.shadow?.calledBy.includes(old.id) !== true)
}

/** A member asks to be called every ten seconds, and a new name needs a moment in DNS. */
const CALLED_MS = 60_000

function* ofShadow(observed: Observed, migration: ObservedMigration): Generator<ObstacleStatus> {
  const way = oldMembersRemedy(observed)
  if (way !== undefined) {
    const message = `Old members have another configuration, and ${splitText(observed)}.`
    yield obstacle(TWO_ENSEMBLES, 'Shadow', message, way)
  }
  const pods = voterPods(observed)
  const unreached = pods.flatMap(pod => {
    const isDue = pod.isReady && observed.nowMs - pod.changedMs > CALLED_MS
    const silent = isDue && !isCommittedVoter(observed, pod.id) ? silentTowards(pod, migration) : []
    return silent.length === 0 ? [] : [`${pod.name} by ${listed(silent.map(old => old.name))}`]
  })
  if (unreached.length > 0) {
    yield obstacle(
      'PodsUnreachable',
      'Switch',
      `Old members could not follow a new leader. Not reached: ${unreached.join('; ')}.`,
      "They must resolve the pods' names, and reach ports 2888 and 3888. Check migrateFrom.peers.",
    )
  }
  const alone = pods.filter(
    pod => pod.answer?.isServing === false && observed.nowMs - pod.changedMs > CALLED_MS,
  )
  if (alone.length > 0 && servingLeader(observed) !== undefined) {
    yield obstacle(
      'NotFollowing',
      'Switch',
      `The leader is not followed by ${listed(alone.map(pod => pod.name))}.`,
      'Let the pods reach the quorum and election ports of the old members, which their NetworkPolicy may forbid. Compare TLS and SASL between members. A large tree may only need time.',
    )
  }
  if (digestsOf(observed) === 'Differed') {
    yield obstacle(
      'DigestsDiffered',
      'Switch',
      'The tree of a new member has differed from that of the leader.',
      'Look for "tree digest differs" in the logs, and for digest_mismatches_count in mntr of the old members.',
    )
  }
  const short = pods.find(({ answer }) => answer?.memoryTrouble !== undefined)
  if (short !== undefined) {
    const remedy = 'Raise resources.limits.memory to status.migration.memoryNeeded, or more.'
    yield obstacle('Memory', 'Switch', `${short.name}: ${short.answer?.memoryTrouble}.`, remedy)
  }
  const used = migration.members.filter(({ answer }) => (answer?.connections ?? 0) > 0)
  if (used.length > 0 && reachedStage(observed, migration) === 'Switch') {
    yield obstacle(
      'ClientsLeft',
      'Finish',
      `Clients are connected to ${listed(used.map(old => old.name))}.`,
      'Lead their connect string to the new members, then restart the old members one at a time.',
    )
  }
}

/** Members forget a difference when they restart, so the status keeps it. */
function digestsOf(observed: Observed): NonNullable<MigrationStatus['digests']> {
  const before = observed.cluster.status.migration?.digests
  const answers = observed.pods.flatMap(({ answer }) => answer?.shadow ?? [])
  if (before === 'Differed' || answers.some(each => each.digestMismatches > 0)) return 'Differed'
  return before === 'Equal' || answers.some(each => each.hasComparedDigests) ? 'Equal' : 'Unknown'
}

/** Undefined unless all new members serve in the leader's epoch. */
function lagOf(observed: Observed): number | undefined {
  const zxid = servingLeader(observed)?.answer.zxid
  const lags = voterPods(observed).map(({ answer }) => {
    if (zxid === undefined || answer?.isServing !== true) return Number.NaN
    if (counterOf(zxid) === 0) return 0
    return epochOf(answer.zxid) === epochOf(zxid)
      ? counterOf(zxid) - counterOf(answer.zxid)
      : Number.NaN
  })
  return lags.length === 0 || lags.some(Number.isNaN) ? undefined : Math.max(0, ...lags)
}

function roleOf({ answer }: OldMember): string {
  return answer?.role ?? 'unreachable'
}

/** When the operator first saw an old member in its present role. */
export function roleSinceMs({ cluster, nowMs }: Observed, member: OldMember): number {
  const before = cluster.status.migration?.oldMembers?.find(({ id }) => id === member.id)
  return (before?.role === roleOf(member) ? parseTime(before.since) : undefined) ?? nowMs
}

export function migrationStatus(observed: Observed): MigrationStatus | undefined {
  const { migration, cluster } = observed
  const before = cluster.status.migration
  if (migration === undefined) {
    const isOver = before?.record !== undefined || before?.stage === 'Finish'
    return isOver ? { stage: 'Finish' } : undefined
  }
  const oldMembers = migration.members.map(member => ({
    id: member.id,
    address: printHostPort(member.old.place),
    role: roleOf(member),
    since: formatTime(roleSinceMs(observed, member)),
    ...defined({ connections: member.answer?.connections }),
  }))
  const stage = reachedStage(observed, migration)
  const status = { stage, obstacles: obstaclesOf(observed, migration), oldMembers }
  if (!migration.hasBegun) return status
  const digests = digestsOf(observed)
  const since = digests === before?.digests ? before.digestsSince : undefined
  const trees = observed.pods.flatMap(({ answer }) => (answer?.isServing && answer.shadow) || [])
  const treeBytes = Math.max(...trees.map(each => each.treeBytes))
  return {
    ...status,
    digests,
    digestsSince: since ?? formatTime(observed.nowMs),
    ...defined({
      lag: lagOf(observed),
      memoryNeeded: trees.length === 0 ? before?.memoryNeeded : memoryFor(treeBytes),
    }),
    record: migration.record,
  }
}
