/**
 * Parses the answers of a zkcluster or Apache AdminServer. Any field may be absent. Some fields
 * aren't reported by Apache, by earlier zkcluster releases, or by a member that isn't serving.
 */

import type {
  DiskFields,
  DisksFields,
  ObserverFields,
  ProblemFields,
  ZabStateFields,
} from './admin-fields.ts'
import { parseHostPort } from './config-string.ts'
import {
  ADDRESS_TROUBLES,
  type AddressTroubleKind,
  DISK_TROUBLES,
  type DiskTroubleKind,
  type Failure,
  JOIN_TROUBLES,
  type JoinTroubleKind,
  kindIn,
  MEMORY_SHORTAGES,
  type MemoryShortage,
  STAY_OUT_KINDS,
  type StayOutKind,
} from './failure-kinds.ts'
import type { PeerId } from './ids.ts'
import { ALL_REFUSAL_KINDS, type RefusalSeries, readRefusalSeries } from './refusals.ts'
import { type Crash, type RoleLoss, readCrash, readRoleLoss, SETBACKS_MAX } from './setbacks.ts'
import { DELAY_KINDS, type DelayFinding } from './slow-members.ts'
import { parseMode, type SrvrMode } from './srvr.ts'

export type AdminAnswer = Readonly<Record<string, unknown>>

/** An object with the field names of `Fields`, whose values haven't been validated yet. */
type Raw<Fields> = { readonly [Name in keyof Fields | 'error']?: unknown }

/** A member's answers, by the name of the AdminServer command. */
export interface AdminAnswers {
  readonly monitor: AdminAnswer
  readonly zabState: AdminAnswer
  /** Apache's members have no such command, and answer with an error. */
  readonly disk?: AdminAnswer
}

/** Returns the member's mode, or undefined if it doesn't serve. */
export function monitorMode(monitor: AdminAnswer): SrvrMode | undefined {
  return parseMode(monitor['server_state'])
}

/**
 * Returns the 99th percentile of a metric. The key under which it is reported depends on the
 * metrics provider.
 */
export function monitorP99(monitor: AdminAnswer, name: string): number | undefined {
  return asNumber(monitor[`${name}{quantile="0.99"}`]) ?? asNumber(monitor[`p99_${name}`])
}

/** The answer to `zabstate`. Each problem has a kind, even if the member has sent none. */
export interface ZabState {
  readonly id: PeerId | undefined
  /** True if the member is in the broadcast phase. */
  readonly isServing: boolean
  readonly isVoting: boolean
  readonly lastZxid: string | undefined
  readonly epoch: number | undefined
  /** The reason why the member isn't joining the ensemble. */
  readonly refusal: string | undefined
  readonly refusalKind: StayOutKind | undefined
  /** `refusal` without its advice about `zk recover`. */
  readonly refusalCause: string | undefined
  /**
   * Set if `zk recover` has chosen this member's data, and the member is still waiting for a
   * quorum.
   */
  readonly decision: string | undefined
  /** Describes a second ensemble that the member has detected. */
  readonly split: string | undefined
  /** `split` without its advice, and without a full stop. */
  readonly splitCause: string | undefined
  /** The folders in which the member has saved copies of its earlier data. */
  readonly setAside: readonly string[]
  readonly diskProblem: string | undefined
  readonly diskProblemKind: DiskTroubleKind | undefined
  /**
   * Set while the member's disk no longer holds what the member has acknowledged, so that a restart
   * would lose its copy of the data. The text names the cause and the remedy.
   */
  readonly lostFiles: string | undefined
  readonly memoryProblem: string | undefined
  readonly memoryShortages: readonly MemoryShortage[]
  /** The connection that keeps the member from joining the ensemble. */
  readonly joinProblem: string | undefined
  readonly joinProblemKind: JoinTroubleKind | undefined
  /** Why other members can't connect to this one. */
  readonly addressProblem: Failure<AddressTroubleKind> | undefined
  readonly refusals: readonly RefusalSeries[]
  readonly crashes: readonly Crash[]
  readonly roleLosses: readonly RoleLoss[]
  readonly connectionProblem: string | undefined
  readonly loadProblem: string | undefined
  readonly slowFlushMs: number | undefined
  readonly lossyLinks: readonly PeerId[]
  /** The members and links that this member has found to be slow for a while. */
  readonly slow: readonly DelayFinding[]
}

export function readZabState(
  answer: Raw<ZabStateFields & ProblemFields & { slow?: unknown }>,
): ZabState {
  const refusal = asText(answer.refusal)
  const split = asText(answer.split)
  const diskProblem = asText(answer.disk_trouble)
  const memoryProblem = asText(answer.memory_trouble)
  const joinProblem = asText(answer.join_trouble)
  const addressText = asText(answer.address_trouble)
  const addressKind = kindIn(ADDRESS_TROUBLES, answer.address_trouble_kind) ?? 'other'
  const shortages = asList(answer.memory_trouble_kinds, kind => kindIn(MEMORY_SHORTAGES, kind))
  return {
    id: asNumber(answer.myid),
    isServing: answer.zabstate === 'broadcast' && answer.error === null,
    isVoting: answer.voting === true,
    lastZxid: asText(answer.last_zxid),
    epoch: asNumber(answer.zab_epoch),
    refusal,
    refusalKind:
      refusal === undefined ? undefined : (kindIn(STAY_OUT_KINDS, answer.refusal_kind) ?? 'other'),
    refusalCause: refusal && (asText(answer.refusal_cause) ?? refusal),
    decision: asText(answer.decision),
    split,
    splitCause: split && (asText(answer.split_cause)?.replace(/\.$/, '') ?? split),
    setAside: asList(answer.set_aside, asText),
    diskProblem,
    diskProblemKind:
      diskProblem === undefined
        ? undefined
        : (kindIn(DISK_TROUBLES, answer.disk_trouble_kind) ?? 'other'),
    lostFiles: asText(answer.lost_files),
    memoryProblem,
    memoryShortages: memoryProblem === undefined || shortages.length > 0 ? shortages : ['other'],
    joinProblem,
    joinProblemKind:
      joinProblem === undefined
        ? undefined
        : (kindIn(JOIN_TROUBLES, answer.join_trouble_kind) ?? 'other'),
    addressProblem:
      addressText === undefined ? undefined : { kind: addressKind, text: addressText },
    refusals: asList(answer.refusals, readRefusalSeries).slice(0, 2 * ALL_REFUSAL_KINDS.length),
    crashes: asList(answer.crashes, readCrash).slice(0, SETBACKS_MAX),
    roleLosses: asList(answer.role_losses, readRoleLoss).slice(0, SETBACKS_MAX),
    connectionProblem: asText(answer.connection_trouble),
    loadProblem: asText(answer.load_trouble),
    slowFlushMs: asNumber(answer.slow_flush_ms),
    lossyLinks: asList(answer.lossy_links, asNumber),
    slow: asList(answer.slow, asFinding),
  }
}

function asFinding(value: unknown): DelayFinding | undefined {
  const fields = (value ?? {}) as AdminAnswer
  const kind = DELAY_KINDS.find(each => each === fields['kind'])
  const member = asNumber(fields['member'])
  if (kind === undefined || member === undefined) return undefined
  const others = asList(fields['others'], asNumber)
  return { kind, member, others, delayMs: asNumber(fields['delay_ms']) ?? 0 }
}

/** The answer to `disks`, a command that Apache lacks. */
export interface DisksAnswer {
  readonly id: PeerId | undefined
  readonly isServing: boolean
  readonly isLeader: boolean
  /** True if the member waits for an administrator to choose between different histories. */
  readonly isConflict: boolean
  /** True if `zk recover` has chosen this member. */
  readonly isChosen: boolean
  readonly split: string | undefined
  readonly setAside: readonly string[]
  readonly voters: readonly PeerId[]
  /** The epoch of the last recovery that the disk knows of, or 0 if there was none. */
  readonly epochRecovered: number
  /** A token that identifies the member's current state. A `recover` command must include it. */
  readonly token: string | undefined
  readonly recoveryRefusal: string | undefined
  /**
   * The report about the member's own disk, followed by the disk reports that it has received from
   * other members.
   */
  readonly disks: readonly ListedDisk[]
}

interface ListedDisk {
  readonly member: PeerId
  readonly znodes: number
  readonly zxid: string | undefined
  readonly lastWrite: string | undefined
  readonly ensembleId: string
  /** The encoded disk report, which `parseDiskReport` decodes. */
  readonly report: string
}

export function readDisks(answer: Raw<DisksFields>): DisksAnswer {
  return {
    id: asNumber(answer.myid),
    isServing: answer.is_serving === true,
    isLeader: answer.is_leader === true,
    isConflict: answer.is_conflict === true,
    isChosen: answer.is_chosen === true,
    split: asText(answer.split),
    setAside: asList(answer.set_aside, asText),
    voters: asList(answer.voters, asNumber),
    epochRecovered: asNumber(answer.epoch_recovered) ?? 0,
    token: asText(answer.token),
    recoveryRefusal: asText(answer.why_no_recovery),
    disks: asList(answer.disks, asDisk),
  }
}

function asDisk(value: unknown): ListedDisk | undefined {
  const disk = Object(value) as Raw<DiskFields>
  const member = asNumber(disk.member)
  if (member === undefined) return undefined
  return {
    member,
    znodes: asNumber(disk.znodes) ?? 0,
    zxid: asText(disk.zxid),
    lastWrite: asText(disk.last_write),
    ensembleId: asText(disk.ensemble_id) ?? '',
    report: asText(disk.report) ?? '',
  }
}

export interface ConnectedObserver {
  readonly id: PeerId
  readonly host: string
}

/** The answer to `observers`. */
export function readObservers(answer: AdminAnswer): readonly ConnectedObserver[] {
  return asList(answer['observers'], value => {
    const observer = Object(value) as Raw<ObserverFields>
    const id = asNumber(observer.sid)
    const host = parseHostPort(asText(observer.remote_socket_address) ?? '')?.host
    return id === undefined || host === undefined ? undefined : { id, host }
  })
}

/**
 * Returns the observers that have no `server.N` line in the configuration, sorted by id. Archivers
 * have negative ids, and are left out because they aren't members.
 */
export function unlistedObservers(
  connected: readonly ConnectedObserver[],
  listed: readonly { readonly id: PeerId | undefined }[],
): readonly ConnectedObserver[] {
  return [...new Map(connected.map(each => [each.id, each])).values()]
    .filter(({ id }) => id >= 0 && !listed.some(member => member.id === id))
    .sort((a, b) => a.id - b.id)
}

/**
 * Reads a finite number, which may have arrived as text. Returns undefined for anything else,
 * including `NaN`.
 */
export function asNumber(value: unknown): number | undefined {
  const number = asText(value) === undefined ? value : Number(value)
  return typeof number === 'number' && Number.isFinite(number) ? number : undefined
}

/** Reads a string. An empty one counts as absent. */
export function asText(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined
}

/** Reads a list, and keeps only the items that `read` accepts. */
export function asList<T>(value: unknown, read: (item: unknown) => T | undefined): readonly T[] {
  return Array.isArray(value) ? value.map(read).filter(item => item !== undefined) : []
}
