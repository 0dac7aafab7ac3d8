/**
 * Stores the configurations of a leader's history, in such an order that the learner counts the
 * right quorums after a crash between any two steps (docs/internals/safety.md "Reconfig").
 */

import type { Membership } from '../../../lib/wire/config-string.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import type { PeerCore } from '../core.ts'
import type { DiskStep } from '../effects.ts'
import { isOfReconfig } from '../membership/membership-tracker.ts'
import type { SyncBuffer } from './sync-buffer.ts'

/** What a leader says about its configurations during a synchronisation. */
export interface LeaderConfigs {
  /** From ANCESTRY. Apache's leaders don't say it. */
  readonly committed: Membership | undefined
  /** From NEWLEADER. It may be that of an open reconfig. */
  readonly named: Membership | undefined
}

/** The steps that store configurations, before and after the learner's own history is cut. */
export interface ConfigSteps {
  readonly configBeforeCut?: readonly DiskStep[]
  readonly configAfterCut?: readonly DiskStep[]
}

/** Makes the member count the quorums of the leader's history, and returns what stores them. */
export function adoptConfigs(
  core: PeerCore,
  buffer: SyncBuffer,
  leader: LeaderConfigs,
): ConfigSteps {
  const { members } = core
  const { proposed: formerProposal, proven: formerlyCommitted } = members
  const { committed, newest } = configsOfHistory(core, buffer, leader)
  if (committed.version > formerlyCommitted.version) core.putInForce(committed)
  const meanwhile = members.proven === formerlyCommitted ? [] : core.configSteps()
  const { proposed: own } = members
  members.replaceProposal(newest)
  if (meanwhile.length === 0 && members.proposed?.version === formerProposal?.version) return {}
  // The member's own open reconfig must stay stored until it has been cut off, because another
  // leader could still commit it. If the new history reaches beyond that reconfig without having
  // it, a later epoch has been established, and no leader can.
  const isCutOff = own !== undefined && own.version > buffer.start && own.version !== newest.version
  return isCutOff && buffer.kind !== 'diff'
    ? { configBeforeCut: meanwhile, configAfterCut: core.configSteps() }
    : { configBeforeCut: core.configSteps() }
}

/**
 * Returns the newest configuration in the leader's history, and the newest one that is committed.
 */
function configsOfHistory(
  { history, members }: PeerCore,
  buffer: SyncBuffer,
  leader: LeaderConfigs,
): { readonly committed: Membership; readonly newest: Membership } {
  const { proposed: own, proven } = members
  const isContinued = buffer.kind === 'diff' || buffer.kind === 'trunc'
  // A proposal that is older than the transactions in memory may be left over from a history that a
  // snapshot has replaced. So it counts only if the leader's own words leave room for it.
  const isPossible = ({ version }: Membership): boolean =>
    history.has(version as Zxid) ||
    (leader.committed === undefined && version <= (leader.named?.version ?? version))
  const isKept = isContinued && own !== undefined && own.version <= buffer.start && isPossible(own)
  const kept = isKept ? [own] : []
  const known = [leader.committed, ...kept, ...buffer.configs, leader.named]
  const newest = newestOf(proven, known)
  // A snapshot has no reconfig transactions. Unless the leader has told us, only the votes have.
  const heard = isContinued || leader.committed !== undefined ? [] : [members.committed]
  // Only one reconfig can be open, so the newest one proves that those before it are committed.
  const earlier = isOfReconfig(newest)
    ? [...known, ...heard].filter(config => config !== undefined && config.version < newest.version)
    : []
  return { committed: newestOf(proven, [leader.committed, ...earlier]), newest }
}

function newestOf(first: Membership, others: readonly (Membership | undefined)[]): Membership {
  return others.reduce<Membership>(
    (a, b) => (b !== undefined && b.version > a.version ? b : a),
    first,
  )
}
