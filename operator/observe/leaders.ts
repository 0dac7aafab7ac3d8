/**
 * Decides which leader's configuration the operator trusts. It can't trust every leader, because
 * members that have forgotten a reconfiguration or missed a recovery can elect one of their own.
 */
import {
  isSameMembership,
  type Membership,
  tryParseMembership,
  votersOf,
} from '../../lib/wire/config-string.ts'
import { counterOf, type PeerId, type Zxid } from '../../lib/wire/ids.ts'
import type { ZkCluster } from '../api/objects.ts'
import { isOldMember } from '../migration/desired.ts'
import type { ObservedMember, ObservedState } from '../ports/observed.ts'

/**
 * Finds the committed configuration, and detects a split ensemble. `recorded` is the configuration
 * that the operator last accepted, if any.
 */
export function judgeLeaders(
  cluster: ZkCluster,
  members: readonly ObservedMember[],
  recorded: Membership | undefined,
): Pick<ObservedState, 'committed' | 'split'> {
  const leaders = members
    .filter(({ answer }) => answer?.role === 'leader' && answer.isServing)
    .map(({ name, old, answer }) => {
      const config = tryParseMembership(answer?.membership)
      const isStray =
        config !== undefined &&
        // We normally trust a configuration whose version is at least as high as the last version
        // that we know. The operator's own members never forget their configuration, so they raise
        // the version only in a reconfiguration or a recovery. But during a migration, the leader
        // may be an Apache server (`old` is set). Such a server can fall back to an earlier
        // configuration and give it a higher version. So if the leader is an Apache server, or if
        // the version is lower, check whether the voters have agreed to the configuration.
        (old !== undefined || config.version < lastVersion(cluster)) &&
        !isAgreedConfig(cluster, config, members, recorded)
      return { name, config, isStray, voters: config === undefined ? [] : voterIds(config) }
    })
  const chosen = leaders.filter(({ isStray }) => !isStray)
  const committed = chosen.length === 1 ? chosen[0]?.config : undefined
  // A leader whose configuration the voters haven't agreed to (`isStray`) always means that the
  // ensemble has split. Otherwise, two leaders mean a split only if their quorums don't overlap. If
  // the quorums overlap, one of the two can't commit anything, and we are merely seeing a change of
  // leader.
  const isSplit = leaders.some(
    one => one.isStray || leaders.some(other => haveSeparateQuorums(one.voters, other.voters)),
  )
  // Members may have detected a second leader that the operator can't reach.
  const isHeard = members.some(({ answer }) => answer?.split !== undefined)
  return { committed, split: isSplit || isHeard ? leaders : undefined }
}

/**
 * Checks whether the voters in `recorded` have agreed to `config`. `recorded` is the configuration
 * that the operator last accepted.
 */
export function isAgreedConfig(
  { meta }: ZkCluster,
  config: Membership,
  members: readonly ObservedMember[],
  recorded: Membership | undefined,
): boolean {
  if (recorded === undefined) return true
  const own = votersOf(recorded).filter(voter => !isOldMember(meta, voter))
  const [before, now] = [voterIds(recorded), voterIds(config)]
  // Accept any configuration if all voters in `recorded` belong to the old ensemble of a migration.
  // That is the case in the stage Shadow, in which the new members don't vote yet. During that
  // stage, the old ensemble may change its members in any way.
  if (own.length === 0 || before.join() === now.join()) return true
  // The operator adds or removes one voter at a time, and records each change before it makes the
  // next. So accept `config` if it comes from a reconfig and its quorums overlap with those of
  // `recorded`. To recognise a reconfig, read the version of `config` as a zxid. The zxid's counter
  // is above 0 after a reconfig, and is 0 if the version comes from a configuration file.
  if (counterOf(config.version as Zxid) > 0 && !haveSeparateQuorums(before, now)) return true
  const following = own.filter(({ id }) => {
    const served = tryParseMembership(members.find(member => member.id === id)?.answer?.membership)
    return served !== undefined && isSameMembership(served, config)
  })
  return following.length >= majority(own)
}

function haveSeparateQuorums(a: readonly PeerId[], b: readonly PeerId[]): boolean {
  return a.length > 0 && b.length > 0 && majority(a) + majority(b) <= new Set([...a, ...b]).size
}

function majority({ length }: readonly unknown[]): number {
  return Math.floor(length / 2) + 1
}

function voterIds(config: Membership): readonly PeerId[] {
  return votersOf(config).map(({ id }) => id)
}

function lastVersion({ status: { configVersion = '' } }: ZkCluster): bigint {
  return /^0x[0-9a-f]+$/.test(configVersion) ? BigInt(configVersion) : 0n
}
