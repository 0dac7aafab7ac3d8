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
        // Decide whether the voters must have agreed to this leader's configuration. Our own
        // members never forget their configuration, so a higher version always comes from a
        // reconfiguration or a recovery and can be trusted. An Apache server can fall back to an
        // old configuration and give it a higher version, so the version of an old ensemble's
        // member proves nothing.
        (old !== undefined || config.version < lastVersion(cluster)) &&
        !isChosen(cluster, config, members, recorded)
      return { name, config, isStray, voters: config === undefined ? [] : voterIds(config) }
    })
  const chosen = leaders.filter(({ isStray }) => !isStray)
  const committed = chosen.length === 1 ? chosen[0]?.config : undefined
  // A stray leader always counts as a split. Other leaders count only if their quorums don't
  // overlap. If they do overlap, one of the leaders can't commit anything, and we are merely seeing
  // a change of leader.
  const isSplit = leaders.some(
    one => one.isStray || leaders.some(other => haveSeparateQuorums(one.voters, other.voters)),
  )
  // Members may have detected a second leader that the operator can't reach.
  const isHeard = members.some(({ answer }) => answer?.split !== undefined)
  return { committed, split: isSplit || isHeard ? leaders : undefined }
}

/** Whether the recorded voters have agreed to `config`. */
export function isChosen(
  { meta }: ZkCluster,
  config: Membership,
  members: readonly ObservedMember[],
  recorded: Membership | undefined,
): boolean {
  if (recorded === undefined) return true
  const own = votersOf(recorded).filter(voter => !isOldMember(meta, voter))
  const [before, now] = [voterIds(recorded), voterIds(config)]
  // Accept any configuration while none of the recorded voters is ours. That is the case in the
  // stage Shadow of a migration, in which the old ensemble may change its members in any way.
  if (own.length === 0 || before.join() === now.join()) return true
  // The operator changes one vote at a time, and records each change before it makes the next. So
  // accept a reconfiguration whose quorums overlap with the recorded ones. The version shows
  // whether there was a reconfiguration: it is then a transaction's zxid, whereas a version from a
  // configuration file has 0 in the zxid's counter part.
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
