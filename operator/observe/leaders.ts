/**
 * Decides which leader's configuration the operator trusts. It can't trust every leader, because
 * members that have forgotten a reconfiguration or missed a recovery can elect one of their own.
 */
import {
  isSameMembership,
  type Membership,
  membershipIn,
  votersOf,
} from '../../lib/wire/config-string.ts'
import { counterOf, type PeerId, type Zxid } from '../../lib/wire/ids.ts'
import type { ZkCluster } from '../api/objects.ts'
import { isOldMember } from '../migration/desired.ts'
import type { Observed, ObservedMember } from '../ports/observed.ts'

/**
 * Finds the committed configuration, and detects a split ensemble. `recorded` is the configuration
 * that the operator last accepted, if any.
 */
export function judgeLeaders(
  cluster: ZkCluster,
  members: readonly ObservedMember[],
  recorded: Membership | undefined,
): Pick<Observed, 'committed' | 'split'> {
  const leaders = members
    .filter(({ answer }) => answer?.role === 'leader' && answer.isServing)
    .map(({ name, old, answer }) => {
      const config = membershipIn(answer?.membership)
      const isStray =
        config !== undefined &&
        // A version that is at least as high as the last known one normally makes a configuration
        // trustworthy. The operator's own members never forget their configuration, so a higher
        // version from them always comes from a reconfiguration or a recovery. That isn't true of
        // an Apache server (`old`) in a migration, which can fall back to an earlier configuration
        // and give it a higher version. So for an Apache leader, or for a lower version, check
        // whether the voters have agreed to the configuration.
        (old !== undefined || config.version < lastVersion(cluster)) &&
        !isChosen(cluster, config, members, recorded)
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
 * Checks whether `config` has been agreed to by the voters of `recorded`, the configuration that
 * the operator last accepted.
 */
export function isChosen(
  { meta }: ZkCluster,
  config: Membership,
  members: readonly ObservedMember[],
  recorded: Membership | undefined,
): boolean {
  if (recorded === undefined) return true
  const own = votersOf(recorded).filter(voter => !isOldMember(meta, voter))
  const [before, now] = [voterIds(recorded), voterIds(config)]
  // Accept any configuration if all recorded voters belong to the old ensemble. That is the case in
  // Shadow, the stage of a migration in which the new members don't vote yet. The old ensemble may
  // then change its members in any way.
  if (own.length === 0 || before.join() === now.join()) return true
  // The operator adds or removes one voter at a time, and records each change before it makes the
  // next. So accept a configuration that comes from a reconfig, if its quorums overlap with those
  // of the recorded configuration. The version shows where a configuration comes from. After a
  // reconfig, the version is a transaction's zxid, whose counter is above 0. A version from a
  // configuration file has the counter 0.
  if (counterOf(config.version as Zxid) > 0 && !haveSeparateQuorums(before, now)) return true
  const following = own.filter(({ id }) => {
    const served = membershipIn(members.find(member => member.id === id)?.answer?.membership)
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
