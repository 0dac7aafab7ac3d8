import type { PeerId } from '../../../wire/ids.ts'
import type { SelfCheck } from '../../../wire/status/self-check.ts'

/** The self-checks of voters with which nothing is wrong. */
export function healthyChecks(voters: readonly PeerId[], leader: PeerId): readonly SelfCheck[] {
  const open = { election: true, quorum: true } as const
  return voters.map(id => {
    const others = voters.filter(other => other !== id)
    return {
      id,
      role: id === leader ? 'leader' : 'follower',
      zxid: 0x1_0000_0005n,
      unapplied: 0,
      followers: id === leader ? others.map(each => ({ id: each, behind: 0, hasSpace: true })) : [],
      peers: others.map(each => ({ id: each, isLinked: true, now: open, afterRestart: open })),
    }
  })
}
