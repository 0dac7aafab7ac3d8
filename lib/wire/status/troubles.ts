/** The problems that a member reports about itself, under the names that all programs use. */
import { omitUndefined } from '../../base/omit-undefined.ts'
import type { PeerId } from '../ids.ts'
import { asList, asNumber, asText, type Raw } from '../untyped.ts'
import type { ProblemFields } from './admin-fields.ts'
import {
  ADDRESS_TROUBLES,
  type AddressTroubleKind,
  DISK_TROUBLES,
  type DiskTroubleKind,
  JOIN_TROUBLES,
  type JoinTroubleKind,
  kindIn,
  MEMORY_SHORTAGES,
  type MemoryShortage,
} from './failure-kinds.ts'
import { ALL_REFUSAL_KINDS, type RefusalSeries, readRefusalSeries } from './refusals.ts'
import { type Crash, type RoleLoss, readCrash, readRoleLoss, SETBACKS_MAX } from './setbacks.ts'
import { DELAY_KINDS, type DelayFinding } from './slow-members.ts'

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

/** Reads the answer to `zabstate`. Each problem has a kind, even if the member has sent none. */
export function readTroubles(answer: Raw<ProblemFields & { slow?: unknown }>): Troubles {
  const short = (text: unknown): string | undefined => asText(text)?.slice(0, TEXT_MAX)
  const some = <T>(list: readonly T[]): readonly T[] | undefined =>
    list.length === 0 ? undefined : list
  const kindOf = <K extends string>(text: unknown, kind: K | undefined): K | 'other' | undefined =>
    asText(text) === undefined ? undefined : (kind ?? 'other')
  const lostFiles = short(answer.lost_files)
  const memoryTrouble = short(answer.memory_trouble)
  const shortages = asList(answer.memory_trouble_kinds, kind => kindIn(MEMORY_SHORTAGES, kind))
  return omitUndefined({
    split: short(answer.split),
    setAside: some(asList(answer.set_aside, asText)),
    diskTrouble: lostFiles ?? short(answer.disk_trouble),
    diskTroubleKind:
      lostFiles === undefined
        ? kindOf(answer.disk_trouble, kindIn(DISK_TROUBLES, answer.disk_trouble_kind))
        : ('lostFiles' as const),
    memoryTrouble,
    memoryShortages:
      some(shortages) ?? (memoryTrouble === undefined ? undefined : ['other' as const]),
    joinTrouble: short(answer.join_trouble),
    joinTroubleKind: kindOf(answer.join_trouble, kindIn(JOIN_TROUBLES, answer.join_trouble_kind)),
    addressTrouble: short(answer.address_trouble),
    addressTroubleKind: kindOf(
      answer.address_trouble,
      kindIn(ADDRESS_TROUBLES, answer.address_trouble_kind),
    ),
    refusals: some(
      asList(answer.refusals, readRefusalSeries).slice(0, 2 * ALL_REFUSAL_KINDS.length),
    ),
    crashes: some(asList(answer.crashes, readCrash).slice(0, SETBACKS_MAX)),
    roleLosses: some(asList(answer.role_losses, readRoleLoss).slice(0, SETBACKS_MAX)),
    connectionTrouble: short(answer.connection_trouble),
    loadTrouble: short(answer.load_trouble),
    slow: some(asList(answer.slow, readDelayFinding)),
    slowFlushMs: asNumber(answer.slow_flush_ms),
    lossyLinks: some(asList(answer.lossy_links, asNumber)),
  })
}

function readDelayFinding(value: unknown): DelayFinding | undefined {
  const fields = Object(value) as Readonly<Record<string, unknown>>
  const kind = DELAY_KINDS.find(each => each === fields['kind'])
  const member = asNumber(fields['member'])
  if (kind === undefined || member === undefined) return undefined
  const others = asList(fields['others'], asNumber)
  return { kind, member, others, delayMs: asNumber(fields['delay_ms']) ?? 0 }
}
