/** The problems that a member reports about itself, as the tools and the dashboard pass them on. */
import { omitUndefined } from '../base/omit-undefined.ts'
import type { ZabState } from './admin-answers.ts'
import type {
  AddressTroubleKind,
  DiskTroubleKind,
  JoinTroubleKind,
  MemoryShortage,
} from './failure-kinds.ts'
import type { PeerId } from './ids.ts'
import type { RefusalSeries } from './refusals.ts'
import type { Crash, RoleLoss } from './setbacks.ts'
import type { DelayFinding } from './slow-members.ts'

/** What a member says about its own problems. Each field is absent while all is well. */
export interface Troubles {
  /** The member has detected that a second ensemble is running. */
  readonly split?: string
  /** The folders in which the member has saved copies of data before truncating or replacing it. */
  readonly setAside?: readonly string[]
  /** Its disk is full or hangs, or its files were deleted. */
  readonly diskTrouble?: string
  readonly diskTroubleKind?: DiskTroubleKind
  /** What the member is refusing because it is short of memory. */
  readonly memoryTrouble?: string
  readonly memoryShortages?: readonly MemoryShortage[]
  /** The connection that keeps the member from joining the ensemble. */
  readonly joinTrouble?: string
  readonly joinTroubleKind?: JoinTroubleKind
  /** Why other members can't connect to it. */
  readonly addressTrouble?: string
  readonly addressTroubleKind?: AddressTroubleKind
  /** What it has refused in the last 15 minutes. Most of that is harmless. */
  readonly refusals?: readonly RefusalSeries[]
  readonly crashes?: readonly Crash[]
  readonly roleLosses?: readonly RoleLoss[]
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
  /** It runs without any port for clients. */
  readonly lacksClientPort?: boolean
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
    diskTroubleKind: state.lostFiles === undefined ? state.diskProblemKind : ('lostFiles' as const),
    memoryTrouble: short(state.memoryProblem),
    memoryShortages: some(state.memoryShortages),
    joinTrouble: short(state.joinProblem),
    joinTroubleKind: state.joinProblemKind,
    addressTrouble: short(state.addressProblem?.text),
    addressTroubleKind: state.addressProblem?.kind,
    refusals: some(state.refusals),
    crashes: some(state.crashes),
    roleLosses: some(state.roleLosses),
    connectionTrouble: short(state.connectionProblem),
    loadTrouble: short(state.loadProblem),
    slow: some(state.slow),
    slowFlushMs: state.slowFlushMs,
    lossyLinks: some(state.lossyLinks),
  })
}
