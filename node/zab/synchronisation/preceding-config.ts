/**
 * A member counts quorums in two configurations: the committed one and the newest that it has seen.
 * That is safe only if no third lies between them (docs/internals/safety.md "Reconfig"). A learner
 * normally activates configurations when it begins to serve. If it gets a further reconfig before
 * that, it has to activate the preceding configuration first. The further reconfig proves that the
 * preceding one is committed, because only one can be open at a time.
 */
import type { Membership } from '../../../lib/wire/config-string.ts'
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import type { PeerCore } from '../core.ts'
import { isOpenReconfig } from '../membership/membership-tracker.ts'
import type { SyncBuffer } from './sync-buffer.ts'

/** Returns the newest configuration that precedes `named` in the history of a synchronisation. */
export function configBeforeNamed(
  { members }: PeerCore,
  buffer: SyncBuffer,
  named: Membership,
): Membership | undefined {
  const sent = buffer.configBefore(named.version)
  if (sent !== undefined) return sent
  // A snapshot has no reconfig transactions, but the election has told us the configuration.
  if (buffer.kind === 'snap') return members.committed
  const { proposed } = members
  return proposed !== undefined && proposed.version <= buffer.start ? proposed : undefined
}

/**
 * Activates `preceding`, unless it is in force already or `next` is known to be committed too. Call
 * this before `next` is stored. Returns false if the learner leaves, because its role has changed.
 */
export function activatePreceding(
  core: PeerCore,
  leader: PeerId,
  preceding: Membership | undefined,
  next: Membership,
): boolean {
  const { isObserver, members } = core
  if (preceding === undefined || members.committed.version >= next.version) return true
  const isBetween =
    isOpenReconfig(preceding, members.proven.version as Zxid) &&
    isOpenReconfig(next, preceding.version as Zxid)
  if (!isBetween) return true
  core.activate(preceding)
  if (core.isObserver === isObserver) return true
  core.leave('the configuration gives this member another role', leader)
  return false
}
