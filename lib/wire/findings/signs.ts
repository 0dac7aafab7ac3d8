/** What a tool has seen of an ensemble. `diagnose` turns these signs into findings. */
import { omitUndefined } from '../../base/omit-undefined.ts'
import type { ZabState } from '../admin-answers.ts'
import type { PeerId } from '../ids.ts'
import type { StopVerdicts } from '../ok-to-stop/verdict.ts'
import type { DelayFinding } from '../slow-members.ts'

/** What a member says about its own problems. Each field is absent while all is well. */
export interface Troubles {
  /** The member has detected that a second ensemble is running. */
  readonly split?: string
  /** The folders in which the member has saved copies of data before truncating or replacing it. */
  readonly setAside?: readonly string[]
  /** Its disk is full or hangs, or its files were deleted. */
  readonly diskTrouble?: string
  /** What the member is refusing because it is short of memory. */
  readonly memoryTrouble?: string
  /** The connection that keeps the member from joining the ensemble. */
  readonly joinTrouble?: string
  /** The limit that keeps clients from connecting. */
  readonly connectionTrouble?: string
  /** A flood of requests, or a lack of CPU. */
  readonly loadTrouble?: string
  /** The members and links that this member has found to be slow. */
  readonly slow?: readonly DelayFinding[]
  /** How long its writes to the transaction log take, if that is too long. */
  readonly slowFlushMs?: number
  /** The members to which some of its packets get lost. */
  readonly lossyLinks?: readonly PeerId[]
  /** The myid of the server at this member's address, if that is another one. */
  readonly claimedId?: PeerId
}

/** Limits what a member can make us print. */
const TEXT_MAX = 4000

export function troublesOf(state: ZabState): Troubles {
  const short = (text: string | undefined): string | undefined => text?.slice(0, TEXT_MAX)
  const some = <T>(list: readonly T[]): readonly T[] | undefined =>
    list.length === 0 ? undefined : list
  return omitUndefined({
    split: short(state.split),
    setAside: some(state.setAside),
    diskTrouble: short(state.lostFiles ?? state.diskProblem),
    memoryTrouble: short(state.memoryProblem),
    joinTrouble: short(state.joinProblem),
    connectionTrouble: short(state.connectionProblem),
    loadTrouble: short(state.loadProblem),
    slow: some(state.slow),
    slowFlushMs: state.slowFlushMs,
    lossyLinks: some(state.lossyLinks),
  })
}

/**
 * - `out`: the member answers, but doesn't serve.
 * - `down`: nothing listens on its port.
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
  /** Why the member doesn't answer, in whole sentences, if its process or pod could be inspected. */
  readonly explanation?: string | undefined
  /** Why the member won't join with the data on its disk. */
  readonly refusal?: string | undefined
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
}
