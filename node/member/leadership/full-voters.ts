import type { PeerId } from '../../../lib/wire/ids.ts'
import { isQuorum, quorumRule } from '../../../lib/wire/quorum-rule.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'

type Leadership = Pick<PeerDescription, 'id' | 'role' | 'learners' | 'committedConfig'>

/**
 * Returns the followers that are short of disk space, if the leader needs them for a quorum.
 * Otherwise returns an empty list. The leader's own disk is checked separately.
 */
export function neededVotersLowOnDisk({
  id,
  role,
  learners,
  committedConfig,
}: Leadership): readonly PeerId[] {
  if (role !== 'leading') return []
  const followers = learners.filter(({ isSynced, isObserver }) => isSynced && !isObserver)
  const full = followers.filter(({ hasSpace }) => hasSpace === false).map(follower => follower.id)
  if (full.length === 0) return []
  const canLog = (voter: PeerId): boolean =>
    voter === id || followers.some(follower => follower.id === voter && follower.hasSpace !== false)
  return isQuorum(quorumRule(committedConfig), canLog) ? [] : full.sort((a, b) => a - b)
}
