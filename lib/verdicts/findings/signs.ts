/** What a tool has seen of an ensemble. `diagnose` turns these signs into findings. */

import type { PeerId } from '../../wire/ids.ts'
import type { LinkFailure } from '../../wire/status/failure-kinds.ts'
import type { Troubles } from '../../wire/status/troubles.ts'
import type { ListDifference } from '../lists.ts'
import type { StopVerdicts } from '../ok-to-stop/verdict.ts'
import type { NamedEnsemble } from './comparison.ts'

/**
 * - `out`: the member answers, but doesn't serve.
 * - `down`: its port refuses connections, because nothing listens or a firewall rejects them.
 * - `silent`: no answer arrives.
 * - `closing`: it ends our connections without an answer, so it may well be serving others.
 * - `unknown`: it wasn't asked, or hides its role.
 */
export type MemberState = 'serving' | 'out' | 'down' | 'silent' | 'closing' | 'unknown'

export interface MemberSigns extends Troubles {
  readonly id: PeerId | undefined
  /** For example `member 2`, or `the server zk1:2181`. */
  readonly name: string
  readonly isVoter: boolean
  readonly state: MemberState
  /** Why the tool has got no answer. */
  readonly failure?: string | undefined
  readonly failureKind?: LinkFailure | undefined
  /** True if the tool can't connect to the member, although other members still hear from it. */
  readonly isHeard?: boolean | undefined
  /** Why the member doesn't answer, in whole sentences, if its process or pod could be inspected. */
  readonly explanation?: string | undefined
  /** Why the member won't join with the data on its disk. */
  readonly refusal?: string | undefined
  /** The time and the text of the latest warning in its log, if the user may read that. */
  readonly warning?: string | undefined
  /** The same for the leader's latest warning about this member. */
  readonly leaderWarning?: string | undefined
}

export interface EnsembleSigns {
  readonly members: readonly MemberSigns[]
  readonly hasQuorum: boolean
  /** How many more voters may fail, if that is known. */
  readonly margin: number | undefined
  /** False if the ensemble may have other members than `members`. */
  readonly isComplete: boolean
  readonly stops?: StopVerdicts | undefined
  /** Describes a split brain. */
  readonly split?: string | undefined
  /** Set together with `split`, if a connect string names several ensembles. */
  readonly separate?: readonly NamedEnsemble[] | undefined
  /** Set if the members count different voters. The default is the one in `stops`. */
  readonly difference?: ListDifference | undefined
}

/** Returns each member once, although several addresses can lead to it. */
export function distinctMembers({ members }: EnsembleSigns): readonly MemberSigns[] {
  return [...new Map(members.map(member => [member.name, member])).values()]
}
