import type { HostPort } from '../../../lib/wire/config-string.ts'

/** A member, and where its clients connect. */
export interface MemberAddress {
  readonly id: number | undefined
  readonly place: HostPort
  readonly isVoter: boolean
  /** The ports of its `server.N` line, by which its AdminServer is recognised. */
  readonly electionPorts?: readonly number[]
  readonly plainPort?: number | undefined
  /** True if the port is a guess, because the member's `server.N` line has no client port. */
  readonly isGuessed?: boolean
  /**
   * True if the member's client address wasn't found. `place` is then unreliable, and another
   * member may answer at that address.
   */
  readonly isUnlocated?: boolean
}
