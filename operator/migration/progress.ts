/** How far a migration has come, and what is in the way of its next stage. */

import {
  findObstacles,
  hasOwnObstacle,
  migrationObstacle,
  neededSettings,
  settingsObstacle,
  type TargetCluster,
} from '../../client/migration/obstacles.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { OldServerSettings } from '../api/old-server-settings.ts'
import { parseTime } from '../api/time.ts'
import type { MigrationStatus, ObstacleStatus } from '../api/types.ts'
import { lostSettingsText, lostTuning, memberSettings } from '../desired/old-settings.ts'
import { isCommittedVoter, joinWithAnd, knownVoters, voterPods } from '../plan/context.ts'
import { servingLeader } from '../plan/gate.ts'
import { splitBrainText, TWO_ENSEMBLES_REASON } from '../plan/recovery/split-brain.ts'
import type { ObservedMigration, ObservedPod, ObservedState, OldMember } from '../ports/observed.ts'
import { isOldMember } from './desired.ts'
import { oldMembersRemedy } from './split-remedy.ts'
import { staticServers } from './static-servers.ts'

/**
 * How long the old ensemble's members may keep using a pod's previous IP address. CoreDNS caches
 * the address for 30 s, and Java for another 30 s.
 */
export const OLD_ADDRESS_MS = 60_000

export function isObstacleAccepted({ cluster }: ObservedState, name: string): boolean {
  return cluster.spec.migrateFrom?.accept?.includes(name) === true
}

/**
 * Returns the old members that aren't serving and that the user has declared gone. The user
 * declares that by listing `MemberDown:<id>` or just `MemberDown` in `migrateFrom.accept`.
 * `MemberDown` without an id counts only if exactly one old member is down, or all of them are.
 * Without this limit, a second member that is merely restarting would count as gone too.
 */
export function goneMembers(
  observed: ObservedState,
  { members }: ObservedMigration,
): ReadonlySet<PeerId> {
  const down = members.filter(old => !old.isReady).map(({ id }) => id)
  const isUnambiguous = down.length === 1 || down.length === members.length
  if (isUnambiguous && isObstacleAccepted(observed, 'MemberDown')) return new Set(down)
  return new Set(down.filter(id => isObstacleAccepted(observed, `MemberDown:${id}`)))
}

export function reachedStage(
  observed: ObservedState,
  { hasBegun }: ObservedMigration,
): MigrationStatus['stage'] {
  if (!hasBegun) return 'Check'
  const voters = knownVoters(observed)
  const old = voters.filter(member => isOldMember(observed.cluster.meta, member))
  if (old.length === voters.length) return 'Shadow'
  return old.length === 0 ? 'Switch' : 'Switching'
}

/**
 * Returns the SASL users of the old ensemble, as listed in Bitnami's variable `ZOO_SERVER_USERS`.
 */
function oldUsers({ workload }: ObservedMigration): readonly string[] {
  if (typeof workload === 'string') return []
  return workload.variables.get('ZOO_SERVER_USERS')?.match(/[^,;\s]+/g) ?? []
}

/**
 * Returns the names of the users that can log in to the new cluster with a password from a ZkUser.
 * Returns undefined if the cluster doesn't use such passwords.
 */
function newUsers({ cluster, logins }: ObservedState): readonly string[] | undefined {
  return cluster.spec.kerberos === undefined ? logins?.userNames : undefined
}

function targetOf(observed: ObservedState, migration: ObservedMigration): TargetCluster {
  const { spec } = observed.cluster
  const { record } = migration
  const keys = memberSettings(spec)
  return {
    voters: spec.voters,
    firstId: record.firstId,
    keys,
    hasMemberTls: spec.tls?.members?.secretName !== undefined,
    hasMemberSasl: (spec.kerberos ?? spec.auth)?.members !== undefined,
    hasClientTls: spec.tls?.clients !== undefined,
    hasClientSasl:
      newUsers(observed)?.length !== 0 &&
      ((spec.kerberos ?? spec.auth) !== undefined || keys.has('java.security.auth.login.config')),
  }
}

/**
 * Returns the old members' settings that the new ones lack. They come from the old members' answers
 * and from their pod template, because many old members have no AdminServer.
 */
export function missingSettings(
  { cluster: { spec } }: ObservedState,
  { old, workload }: ObservedMigration,
): OldServerSettings {
  const none = { values: new Map<string, string>(), secretKeys: [] }
  if (old.settings === undefined) return none
  const declared = typeof workload === 'string' ? none : workload.settings
  const moreKeys = new Map([...declared.values, ...(old.settings.moreKeys ?? [])])
  const settings = { ...old.settings, moreKeys }
  const needed = neededSettings({ ...old, settings }, memberSettings(spec))
  const { values, secretKeys } = lostTuning(declared, spec)
  return { values: new Map([...needed, ...values]), secretKeys }
}

/** Returns the obstacles that the user hasn't accepted. */
export function unacceptedObstacles(
  observed: ObservedState,
  migration: ObservedMigration,
): readonly ObstacleStatus[] {
  const found = findObstacles(migration.old, {
    ...targetOf(observed, migration),
    gone: goneMembers(observed, migration),
  })
  const own = [...ofShadow(observed, migration)]
  const all = [...found.filter(({ name }) => !own.some(each => each.name === name)), ...own]
  return all.filter(({ name }) => name === 'MemberDown' || !isObstacleAccepted(observed, name))
}

/** Returns the old members that are serving but haven't connected to this pod yet. */
export function oldMembersNotConnectedTo(
  { answer }: ObservedPod,
  { members }: ObservedMigration,
): readonly OldMember[] {
  return members.filter(old => old.isReady && answer?.shadow?.calledBy.includes(old.id) !== true)
}

/**
 * How long the operator waits for the old members to connect to a new pod. They need some time,
 * because the new member asks them to connect only every ten seconds, and its name takes a moment
 * to appear in DNS.
 */
const CALLED_MS = 60_000

function* ofShadow(
  observed: ObservedState,
  migration: ObservedMigration,
): Generator<ObstacleStatus> {
  const way = oldMembersRemedy(observed)
  if (way !== undefined) {
    const message = `Old members have another configuration, and ${splitBrainText(observed)}.`
    yield migrationObstacle(TWO_ENSEMBLES_REASON, 'Shadow', message, way)
  }
  // Old members may forget a reconfiguration when they restart. Report that as an obstacle only in
  // the stage Shadow, while all voters are still old members. Later, some new members are already
  // voters, and stopping the migration halfway would be no safer than continuing.
  const forgetful =
    reachedStage(observed, migration) === 'Shadow' && staticServers(observed, migration)
  if (forgetful) yield forgetful
  const { values, secretKeys } = missingSettings(observed, migration)
  const others = new Map([...values].filter(([key]) => !hasOwnObstacle(key)))
  const lost = lostSettingsText({ values: others, secretKeys })
  if (lost !== '') yield settingsObstacle(lost, [...others.keys(), ...secretKeys])
  const missing = oldUsers(migration).filter(user => newUsers(observed)?.includes(user) === false)
  if (missing.length > 0) {
    const message = `The new members would refuse the SASL login of ${joinWithAnd(missing)}.`
    yield migrationObstacle(
      'ClientSasl',
      'Switch',
      message,
      'Create a ZkUser with the same password.',
    )
  }
  const pods = voterPods(observed)
  const unreached = pods.flatMap(pod => {
    const isDue = pod.isReady && observed.nowMs - pod.changedMs > CALLED_MS
    const silent =
      isDue && !isCommittedVoter(observed, pod.id) ? oldMembersNotConnectedTo(pod, migration) : []
    return silent.length === 0 ? [] : [`${pod.name} by ${joinWithAnd(silent.map(old => old.name))}`]
  })
  // Look for a pod that was started without the settings for a migration. That can happen if the
  // ZkCluster was recreated during a migration. The operator then has to learn of the migration
  // from the running members, and may have started the pod before it did.
  const unaware = pods.find(
    ({ id, answer }) => answer?.isServing && !answer.shadow && !isCommittedVoter(observed, id),
  )
  if (unaware !== undefined) {
    const message = `${unaware.name} has not started as part of a migration, so it tests no route.`
    yield migrationObstacle(
      'PodsUnreachable',
      'Switch',
      message,
      'Delete that pod. It has no vote.',
    )
  } else if (unreached.length > 0) {
    yield migrationObstacle(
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
    yield migrationObstacle(
      'NotFollowing',
      'Switch',
      `The leader is not followed by ${joinWithAnd(alone.map(pod => pod.name))}.`,
      'Let the pods reach the quorum and election ports of the old members, which their NetworkPolicy may forbid. Compare TLS and SASL between members. A large tree may only need time.',
    )
  }
  if (digestComparisonOf(observed) === 'Differed') {
    yield migrationObstacle(
      'DigestsDiffered',
      'Switch',
      'The tree of a new member has differed from that of the leader.',
      'Look for "tree digest differs" in the logs, and for digest_mismatches_count in mntr of the old members.',
    )
  }
  const short = pods.find(({ answer }) => answer?.memoryTrouble !== undefined)
  if (short !== undefined) {
    const remedy = 'Raise resources.limits.memory to status.migration.memoryNeeded, or more.'
    yield migrationObstacle(
      'Memory',
      'Switch',
      `${short.name}: ${short.answer?.memoryTrouble}.`,
      remedy,
    )
  }
  const used = migration.members.filter(({ answer }) => (answer?.connections ?? 0) > 0)
  if (used.length > 0 && reachedStage(observed, migration) === 'Switch') {
    yield migrationObstacle(
      'ClientsLeft',
      'Finish',
      `Clients are connected to ${joinWithAnd(used.map(old => old.name))}.`,
      'Lead their Service or connect string to the new members, then restart the old members one at a time.',
    )
  }
}

/**
 * Reports whether the data digest of a new member has ever differed from the leader's. Members
 * forget a mismatch when they restart, so the previous status counts too.
 */
export function digestComparisonOf(
  observed: ObservedState,
): NonNullable<MigrationStatus['digests']> {
  const before = observed.cluster.status.migration?.digests
  const answers = observed.pods.flatMap(({ answer }) => answer?.shadow ?? [])
  if (before === 'Differed' || answers.some(each => each.digestMismatches > 0)) return 'Differed'
  return before === 'Equal' || answers.some(each => each.hasComparedDigests) ? 'Equal' : 'Unknown'
}

export function oldMemberRole({ answer }: OldMember): string {
  return answer?.role ?? 'unreachable'
}

/** Returns the time at which the operator first saw this old member in its current role. */
export function roleSinceMs({ cluster, nowMs }: ObservedState, member: OldMember): number {
  const before = cluster.status.migration?.oldMembers?.find(({ id }) => id === member.id)
  return (before?.role === oldMemberRole(member) ? parseTime(before.since) : undefined) ?? nowMs
}
