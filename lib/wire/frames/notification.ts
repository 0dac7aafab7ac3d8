/**
 * Election messages (quorum.md "Election frames" and "Notifications"). They aren't Jute records,
 * but each is preceded by its length.
 */
import { type DiskReport, readDiskReport, writeDiskReport } from '../disk-report.ts'
import { type Zxid, zxid } from '../ids.ts'
import { Reader } from '../reader.ts'
import { decodeUtf8, utf8Bytes } from '../utf8.ts'
import { Writer } from '../writer.ts'

/** `state` of a notification's sender. */
export const SenderState = { looking: 0, following: 1, leading: 2, observing: 3 } as const
export type SenderState = (typeof SenderState)[keyof typeof SenderState]

/** The value that a member without a vote sends as leader, zxid and epoch. */
export const NO_VOTE: bigint = -0x8000_0000_0000_0000n

/** The format version that this member writes, which includes the configuration. */
export const NOTIFICATION_VERSION = 2

/** The size limit of a frame. A longer or empty frame ends the connection. */
export const NOTIFICATION_MAX_BYTES: number = 512 * 1024

export interface Notification {
  readonly state: SenderState
  /** The id of the proposed leader, or NO_VOTE if the sender has no vote. */
  readonly leader: bigint
  /** Last zxid of the proposed leader. */
  readonly zxid: Zxid
  /** Election round ("logical clock"). */
  readonly round: bigint
  /** currentEpoch of the proposed leader. */
  readonly peerEpoch: bigint
  /** The format version, or 0 for old formats that have none. */
  readonly version: number
  /** The sender's committed configuration; undefined in formats before version 2. */
  readonly config: string | undefined
  /**
   * The id of the ensemble that the sender's data belongs to, or 0 if it is unknown. This field
   * comes after the bytes that Apache reads.
   */
  readonly ensembleId: bigint
  /** What the sender's disk holds. Apache's members don't send it. */
  readonly disk?: DiskReport | undefined
  /**
   * How well the sender's leader is working, as the sender sees it. This field is sent only
   * together with `disk`.
   */
  readonly stance?: LeaderContactReport | undefined
}

/**
 * The part of a notification in which the sender reports on its contact with its leader. If the
 * sender is the leader, it reports on itself.
 */
export interface LeaderContactReport {
  /** True if the sender's leader has a quorum, and has synchronised the sender. */
  readonly isServed: boolean
  /**
   * True if the sender doubts that its leader works, because the leader has been silent or stuck
   * for a while.
   */
  readonly doubts: boolean
  /** True if the sender asks the receiver to reply with a notification of its own. */
  readonly asks: boolean
  /**
   * A 16-bit mask of the voters that the sender won't vote for, because they have recently failed
   * as leaders. Bit 0 stands for the voter with the lowest id.
   */
  readonly passesOver: number
}

/** The `LeaderContactReport` of a member that has no leader and doesn't ask for a reply. */
export const NO_LEADER_CONTACT_REPORT: LeaderContactReport = {
  isServed: false,
  doubts: false,
  asks: false,
  passesOver: 0,
}

/**
 * The size of an encoded `LeaderContactReport`, which comes right after the `DiskReport`. A disk
 * report can end with optional fields, each of which is at least four bytes long. A stance is
 * shorter, so a reader can't mistake it for one of those fields.
 */
const STANCE_BYTES = 3
const StanceBit = { isServed: 1, doubts: 2, asks: 4, understandsSelfChecks: 8 } as const

const OLDEST_BYTES = 28
const UNVERSIONED_BYTES = 40

/**
 * Parses the content of a frame, and never throws. Returns undefined if the frame must be skipped
 * because it is too short, has an unknown state or has a bad configuration length.
 */
export function readNotification(
  bytes: Uint8Array,
  start: number = 0,
  end: number = bytes.length,
): Notification | undefined {
  const length = end - start
  if (length < OLDEST_BYTES) return undefined
  const reader = new Reader()
  reader.reset(bytes, start, end)
  const state = reader.int()
  if (!isSenderState(state)) return undefined
  const leader = reader.long()
  const last = zxid(reader.long())
  const round = reader.long()
  const oldest = { state, leader, zxid: last, round, config: undefined, ensembleId: 0n }
  if (length === OLDEST_BYTES) return { ...oldest, peerEpoch: last >> 32n, version: 0 }
  if (length < UNVERSIONED_BYTES) return undefined
  const base = { ...oldest, peerEpoch: reader.long() }
  if (length === UNVERSIONED_BYTES) return { ...base, version: 0 }
  const version = reader.int()
  if (version < NOTIFICATION_VERSION) return { ...base, version }
  if (reader.remaining < 4) return undefined
  const size = reader.int()
  if (size < 0 || size > reader.remaining) return undefined
  const configEnd = reader.position + size
  const config = decodeUtf8(bytes, reader.position, configEnd)
  reader.reset(bytes, configEnd, end)
  if (reader.remaining < 8) return { ...base, version, config }
  const ensembleId = reader.long()
  const disk = readDiskReport(reader)
  const identified = { ...base, version, config, ensembleId }
  if (disk === undefined) return identified
  if (reader.remaining !== STANCE_BYTES) return { ...identified, disk }
  return { ...identified, disk, stance: stanceOf(bytes.subarray(end - STANCE_BYTES, end)) }
}

/**
 * Whether the sender of a notification takes part in self-checks, which Apache's members don't.
 * `content` is the frame from which the notification was read.
 */
export function understandsSelfChecks({ stance }: Notification, content: Uint8Array): boolean {
  const bits = stance === undefined ? 0 : (content.at(-STANCE_BYTES) ?? 0)
  return (bits & StanceBit.understandsSelfChecks) !== 0
}

function stanceOf([bits = 0, high = 0, low = 0]: Uint8Array): LeaderContactReport {
  return {
    isServed: (bits & StanceBit.isServed) !== 0,
    doubts: (bits & StanceBit.doubts) !== 0,
    asks: (bits & StanceBit.asks) !== 0,
    passesOver: (high << 8) | low,
  }
}

function writeStance(
  writer: Writer,
  { asks, doubts, isServed, passesOver }: LeaderContactReport,
): void {
  const bits = StanceBit.understandsSelfChecks | (isServed ? StanceBit.isServed : 0)
  writer.byte(bits | (doubts ? StanceBit.doubts : 0) | (asks ? StanceBit.asks : 0))
  writer.byte((passesOver >> 8) & 0xff).byte(passesOver & 0xff)
}

function isSenderState(state: number): state is SenderState {
  return state >= SenderState.looking && state <= SenderState.observing
}

/** Encodes the content of a frame, in the format given by `notification.version`. */
export function encodeNotification(notification: Notification): Uint8Array {
  const config = utf8Bytes(notification.config ?? '')
  const writer = new Writer(UNVERSIONED_BYTES + 12 + config.length)
    .int(notification.state)
    .long(notification.leader)
    .long(notification.zxid)
    .long(notification.round)
    .long(notification.peerEpoch)
    .int(notification.version)
  if (notification.version >= NOTIFICATION_VERSION) {
    writer.buffer(config)
    const { disk, ensembleId, stance } = notification
    if (ensembleId !== 0n || disk !== undefined) writer.long(ensembleId)
    if (disk !== undefined) writeDiskReport(writer, disk)
    if (disk !== undefined && stance !== undefined) writeStance(writer, stance)
  }
  return writer.copy()
}
