/**
 * Decides which leader the operator follows. Members that have forgotten a reconfiguration, or have
 * missed a recovery, can elect a leader of their own. So it is not enough that a member leads.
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

/** Judges the leaders. `recorded` is the configuration that the operator last followed, if any. */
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
        // Pods keep their configuration, so a later one comes from a reconfiguration or a recovery.
        // Apache gives a forgotten one a later version too.
        (old !== undefined || config.version < lastVersion(cluster)) &&
        !isChosen(cluster, config, members, recorded)
      return { name, config, isStray, voters: config === undefined ? [] : voterIds(config) }
    })
  const chosen = leaders.filter(({ isStray }) => !isStray)
  const committed = chosen.length === 1 ? chosen[0]?.config : undefined
  // Two leaders whose quorums overlap are only a change of leader, because one of them can't commit
  // anything.
  const isSplit = leaders.some(
    one => one.isStray || leaders.some(other => haveSeparateQuorums(one.voters, other.voters)),
  )
  // Members may hear a leader that the operator does not reach.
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
  // In Shadow, the old ensemble may change its members in any way.
  if (own.length === 0 || before.join() === now.join()) return true
  // The operator moves one vote, and records it before the next. The version of a reconfiguration
  // is the zxid of a transaction. That of a configuration file is the start of an epoch.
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
