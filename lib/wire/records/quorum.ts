/**
 * Records of the quorum port, and the first messages on both ports between members (quorum.md
 * "Records", quorum.md "Authentication between members", quorum.md "Initial message"). A
 * QuorumPacket has no frame around it.
 */
import { type DiskReport, readDiskReport, writeDiskReport } from '../disk-report.ts'
import { type PeerId, type SessionId, sessionId, type Zxid, zxid } from '../ids.ts'
import { JuteError, Reader } from '../reader.ts'
import { decodeUtf8, utf8Bytes } from '../utf8.ts'
import { RecordWriter, Writer } from '../writer.ts'
import { type Id, writeId } from './data.ts'

/**
 * Types of QuorumPacket (quorum.md "Packet types"). Types from 64 on are only used between
 * zkcluster members.
 */
export const PacketType = {
  request: 1,
  proposal: 2,
  ack: 3,
  commit: 4,
  ping: 5,
  revalidate: 6,
  sync: 7,
  inform: 8,
  commitAndActivate: 9,
  newLeader: 10,
  followerInfo: 11,
  upToDate: 12,
  diff: 13,
  trunc: 14,
  snap: 15,
  observerInfo: 16,
  leaderInfo: 17,
  ackEpoch: 18,
  informAndActivate: 19,
  handOver: 64,
  /**
   * A SNAP whose tree follows in zstd blocks. Each block is `int length, bytes`, and a length of 0
   * marks the end.
   */
  compressedSnap: 65,
  /**
   * A batch of packets that bring a learner's history up to date, compressed in blocks like those
   * of `compressedSnap`. The zxid is that of the last packet in the batch.
   */
  compressedHistory: 66,
  /**
   * The leader sends this before DIFF, TRUNC or SNAP. The learner uses it to check that it shares
   * the leader's history.
   */
  ancestry: 67,
  /** Sent instead of LEADERINFO if another process with the learner's id is already connected. */
  idInUse: 68,
} as const
export type PacketType = (typeof PacketType)[keyof typeof PacketType]

const PACKET_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(PacketType).map(([name, code]) => [code, name.toUpperCase()]),
)

/** Apache's name of the packet type, or `type <n>` for an unknown type. */
export function packetName(type: number): string {
  return PACKET_NAMES.get(type) ?? `type ${type}`
}

export interface QuorumPacket {
  /** The PacketType, or any other number that a peer has sent. */
  readonly type: number
  /** The meaning of the zxid depends on the type. It is -1 if the type doesn't use it. */
  readonly zxid: Zxid
  readonly data: Uint8Array | null
  readonly authinfo: readonly Id[] | null
}

export const UNUSED_ZXID: Zxid = zxid(-1n)

/**
 * The `authinfo` with which a learner's PING reply says that its disk is nearly full, so that it
 * shouldn't become the leader. Apache's members send no such `authinfo`, and ignore it.
 */
export const LOW_DISK_SPACE: readonly Id[] = [{ scheme: 'zkcluster', id: 'short-of-room' }]

export function isLowOnSpace({ authinfo }: QuorumPacket): boolean {
  const [own] = LOW_DISK_SPACE
  return authinfo?.some(({ scheme, id }) => scheme === own?.scheme && id === own.id) === true
}

/**
 * The size limit for the identities in a packet. It is needed because a packet stays in memory
 * until it is complete.
 */
export const AUTHINFO_MAX_BYTES: number = 1 << 20

/** The size of the type, the zxid and the length of the data. */
export const PACKET_FIXED_BYTES = 16

/**
 * Writes a packet. If `takeData` is given, this function writes only the length of the packet's
 * data, and then calls `takeData` instead of writing the data.
 */
export function writeQuorumPacket(
  writer: Writer,
  packet: QuorumPacket,
  takeData?: (writer: Writer, data: Uint8Array) => void,
): void {
  const { type, zxid: at, data, authinfo } = packet
  writer.int(type).long(at)
  if (takeData === undefined || data === null) writer.buffer(data)
  else takeData(writer.int(data.length), data)
  if (authinfo === null) writer.int(-1)
  else writer.vector(authinfo, writeId)
}

export function encodeQuorumPacket(packet: QuorumPacket): Uint8Array {
  const writer = new Writer(PACKET_FIXED_BYTES + 4 + (packet.data?.length ?? 0))
  writeQuorumPacket(writer, packet)
  return writer.copy()
}

export const LEARNER_PROTOCOL_VERSION = 0x10000

/** A learner's description of itself in FOLLOWERINFO and OBSERVERINFO. */
interface LearnerInfo {
  /** The learner's id. An observer without an id sends a negative number or Long.MAX_VALUE. */
  readonly serverId: bigint
  readonly protocolVersion: number
  /** Version of the learner's committed configuration. */
  readonly configVersion: bigint
  /**
   * The learner's `ProtocolFeature` flags. The value is 0 if the packet lacks this field, as
   * packets from Apache members do.
   */
  readonly features: number
  /** The id of the ensemble that the learner's data belongs to, or 0 if it is unknown. */
  readonly ensembleId: bigint
  /** A random number that identifies the learner's process. It is 0 or absent if unknown. */
  readonly processId?: bigint
}

/**
 * Flags for the protocol extensions that zkcluster adds to Apache 3.9. In LearnerInfo and
 * LEADERINFO, the flags come after the fields that Apache reads, so Apache ignores them.
 */
export const ProtocolFeature = {
  /** The member understands HANDOVER. */
  handOver: 1,
  /** The member can read compressed snapshots. */
  compressedSnap: 2,
  /** The learner could not truncate its transaction log, so only a snapshot can repair its data. */
  snapshotOnly: 4,
  /** The member can read compressed histories. */
  compressedDiff: 8,
  /**
   * The member understands that one ACK or COMMIT may also cover all earlier proposals that are
   * still outstanding.
   */
  runs: 16,
  /**
   * The member understands ANCESTRY and stores the id of its ensemble (0x20), and compares
   * transactions by a checksum of only their TxnHeader (0x400).
   */
  ancestry: 0x420,
} as const

/**
 * Whether a peer with these features runs zkcluster 0.2 or older. Such a peer compares checksums of
 * whole transactions, and relies on longer leases than ours, so working with it would be unsafe.
 */
export function isTooOldPeer(features: number): boolean {
  return (features & ProtocolFeature.ancestry) === 0x20
}

export const PEER_IS_TOO_OLD =
  'runs zkcluster 0.2 or older. Stop all members, upgrade them and start them again (docs/reference/older-releases.md)'

/** Decodes the data of FOLLOWERINFO and OBSERVERINFO. Throws JuteError. */
export function readLearnerInfo(data: Uint8Array): LearnerInfo {
  const reader = new Reader(data)
  return {
    serverId: reader.long(),
    protocolVersion: reader.remaining >= 4 ? reader.int() : LEARNER_PROTOCOL_VERSION,
    configVersion: reader.remaining >= 8 ? reader.long() : 0n,
    features: reader.remaining >= 4 ? reader.int() : 0,
    ensembleId: reader.remaining >= 8 ? reader.long() : 0n,
    ...(reader.remaining >= 8 ? { processId: reader.long() } : {}),
  }
}

export function encodeLearnerInfo(info: LearnerInfo): Uint8Array {
  const writer = new Writer(32)
    .long(info.serverId)
    .int(info.protocolVersion)
    .long(info.configVersion)
  if (info.features !== 0) writer.int(info.features)
  const { ensembleId, processId = 0n } = info
  if (ensembleId !== 0n || processId !== 0n) writer.long(ensembleId)
  if (processId !== 0n) writer.long(processId)
  return writer.copy()
}

/** Data of ANCESTRY. */
export interface Ancestry {
  /** The id of the leader's ensemble, or 0 if it has none yet. */
  readonly ensembleId: bigint
  /** The `headerChecksumOf` the transaction with the packet's zxid, or 0 if it is unknown. */
  readonly checksum: number
  /** The leader's disk report, if it has sent a readable one. */
  readonly disk?: DiskReport | undefined
}

export function encodeAncestry({ ensembleId, checksum, disk }: Ancestry): Uint8Array {
  const writer = new Writer().long(ensembleId).int(checksum)
  if (disk !== undefined) writeDiskReport(writer, disk)
  return writer.copy()
}

/** Throws JuteError. */
export function readAncestry(data: Uint8Array): Ancestry {
  const reader = new Reader(data)
  return { ensembleId: reader.long(), checksum: reader.int(), disk: readDiskReport(reader) }
}

const COMMITTED_CONFIG = 'zkcluster-config'

/**
 * Adds the text of the leader's committed configuration to ANCESTRY. It travels in `authinfo`,
 * because the disk report must be the end of the packet's data.
 */
export function withCommittedConfig(ancestry: QuorumPacket, text: string): QuorumPacket {
  return { ...ancestry, authinfo: [{ scheme: COMMITTED_CONFIG, id: text }] }
}

export function committedConfigOf({ authinfo }: QuorumPacket): string | undefined {
  return authinfo?.find(({ scheme }) => scheme === COMMITTED_CONFIG)?.id ?? undefined
}

/** Decodes the data of LEADERINFO. Throws JuteError. */
export function readLeaderInfo(data: Uint8Array): { protocolVersion: number; features: number } {
  const reader = new Reader(data)
  return { protocolVersion: reader.int(), features: reader.remaining >= 4 ? reader.int() : 0 }
}

export function encodeLeaderInfo(features: number): Uint8Array {
  const writer = new Writer(8).int(LEARNER_PROTOCOL_VERSION)
  if (features !== 0) writer.int(features)
  return writer.copy()
}

/**
 * Decodes the data of ACKEPOCH. Returns the learner's currentEpoch, or -1 if the learner had
 * already accepted the leader's new epoch.
 */
export function readAckEpoch(data: Uint8Array): number {
  return new Reader(data).int()
}

export function encodeAckEpoch(epoch: number): Uint8Array {
  return new Writer(4).int(epoch).copy()
}

interface SessionTouch {
  readonly session: SessionId
  readonly timeoutMs: number
}

/**
 * Decodes the data of a PING reply, which lists the sessions that were active since the previous
 * reply. Throws JuteError.
 */
export function readSessionTouches(data: Uint8Array): SessionTouch[] {
  const reader = new Reader(data)
  const touches: SessionTouch[] = []
  while (reader.remaining > 0) {
    touches.push({ session: sessionId(reader.long()), timeoutMs: reader.int() })
  }
  return touches
}

export function encodeSessionTouches(touches: readonly SessionTouch[]): Uint8Array {
  const writer = new Writer(touches.length * 12)
  for (const touch of touches) writer.long(touch.session).int(touch.timeoutMs)
  return writer.copy()
}

/** Data of REVALIDATE from a learner to the leader. */
interface Revalidate extends SessionTouch {
  /**
   * True if the session moves to the learner. False if the learner only asks whether the session is
   * valid. A leader reads this field only if it grants leases.
   */
  readonly isMove: boolean
  /**
   * How many milliseconds ago the learner last heard from the client. The leader counts the
   * session's timeout from that moment. This field is sent only if `isMove` is false.
   */
  readonly agoMs?: number
}

export function encodeRevalidate({
  session,
  timeoutMs,
  isMove,
  agoMs = 0,
}: Revalidate): Uint8Array {
  const writer = new Writer(17).long(session).int(timeoutMs)
  if (!isMove) writer.boolean(false)
  if (!isMove && agoMs > 0) writer.int(agoMs)
  return writer.copy()
}

/** Throws JuteError. */
export function readRevalidate(data: Uint8Array): Revalidate {
  const reader = new Reader(data)
  const [session, timeoutMs] = [sessionId(reader.long()), reader.int()]
  const isMove = reader.remaining === 0 || reader.boolean()
  if (isMove || reader.remaining === 0) return { session, timeoutMs, isMove }
  return { session, timeoutMs, isMove, agoMs: Math.max(0, reader.int()) }
}

/** Data of the leader's answer to REVALIDATE. */
export function encodeRevalidated(session: SessionId, isValid: boolean): Uint8Array {
  return new Writer(9).long(session).boolean(isValid).copy()
}

/** Throws JuteError. */
export function readRevalidated(data: Uint8Array): { session: SessionId; isValid: boolean } {
  const reader = new Reader(data)
  return { session: sessionId(reader.long()), isValid: reader.boolean() }
}

/** The header in the data of a REQUEST packet. The client's request record follows it. */
interface ForwardedRequest {
  readonly session: SessionId
  readonly cxid: number
  readonly opcode: number
}

/**
 * Reads the header of a forwarded request, and leaves `reader` at the start of the request's
 * record. Throws JuteError.
 */
export function readForwardedRequest(reader: Reader): ForwardedRequest {
  return { session: reader.long() as SessionId, cxid: reader.int(), opcode: reader.int() }
}

const requests = new RecordWriter()

/** Encodes a REQUEST. The request's record is taken from the reader's remaining bytes. */
export function encodeForwardedRequest(
  { session, cxid, opcode }: ForwardedRequest,
  { view, position, remaining }: Reader,
): Uint8Array {
  requests.begin(remaining).long(session).int(cxid).int(opcode).rawRange(view, position, remaining)
  return requests.end()
}

/**
 * Reads the id of the designated leader. The id is the data of COMMITANDACTIVATE, and the first
 * eight bytes of INFORMANDACTIVATE. Throws JuteError.
 */
export function readDesignatedLeader(data: Uint8Array): PeerId {
  return Number(new Reader(data).long())
}

export function encodeDesignatedLeader(leader: PeerId, txn: Uint8Array | undefined): Uint8Array {
  const writer = new Writer(8 + (txn?.length ?? 0)).long(BigInt(leader))
  if (txn !== undefined) writer.raw(txn)
  return writer.copy()
}

/**
 * First bytes of a connection whose initiator authenticates itself (quorum.md "Authentication
 * between members").
 */
export const QUORUM_AUTH_MAGIC = 0x5f2435013501edccn

export const QuorumAuthStatus = { inProgress: 0, success: 1, error: -1 } as const

export interface QuorumAuthPacket {
  readonly magic: bigint
  /** A QuorumAuthStatus. */
  readonly status: number
  readonly token: Uint8Array | null
}

export function readQuorumAuthPacket(reader: Reader): QuorumAuthPacket {
  return { magic: reader.long(), status: reader.int(), token: reader.buffer() }
}

export function writeQuorumAuthPacket(writer: Writer, packet: QuorumAuthPacket): void {
  writer.long(packet.magic).int(packet.status).buffer(packet.token)
}

/** Versions of the initial message (quorum.md "Initial message"). */
export const InitialVersion = { oneAddress: -65536n, addressList: -65535n } as const

/** An observer that has no id sends this value instead. It is Java's Long.MAX_VALUE. */
export const ANONYMOUS_OBSERVER_ID = 0x7fff_ffff_ffff_ffffn

/** Longest address string in an initial message. */
const INITIAL_ADDRESS_MAX_BYTES = 2048

/** The first message on an election connection, sent by the member that opened it. */
export interface InitialMessage {
  /**
   * A value of `InitialVersion`. Peers older than ZooKeeper 3.5 send their server id in this field,
   * and send no address.
   */
  readonly version: bigint
  /** ANONYMOUS_OBSERVER_ID for an observer without an id. */
  readonly serverId: bigint
  /**
   * The sender's election address, as `host:port`. With `InitialVersion.addressList`, there may be
   * several addresses, separated by `|`.
   */
  readonly address: string
}

export function encodeInitialMessage(message: InitialMessage): Uint8Array {
  const address = utf8Bytes(message.address)
  return new Writer(20 + address.length)
    .long(message.version)
    .long(message.serverId)
    .buffer(address)
    .copy()
}

/**
 * First byte of a TLS handshake. No valid initial message begins with this byte. A message starts
 * with a negative version or with a small server id, so its first byte is 0xff or 0.
 */
const TLS_HANDSHAKE = 0x16

/**
 * Reads the initial message at the start of `bytes`, and returns it with its length. Returns
 * undefined while the message is incomplete. Throws JuteError for an unknown version, an
 * unreasonable length, or TLS.
 */
export function readInitialMessage(
  bytes: Uint8Array,
): { readonly message: InitialMessage; readonly length: number } | undefined {
  if (bytes.length < 8) return undefined
  if (bytes[0] === TLS_HANDSHAKE) throw new JuteError('it speaks TLS, and this port does not')
  const reader = new Reader(bytes)
  const version = reader.long()
  if (version >= 0n) {
    return { message: { version, serverId: version, address: '' }, length: 8 }
  }
  if (version !== InitialVersion.oneAddress && version !== InitialVersion.addressList) {
    throw new JuteError(`initial message of unknown version ${version}`)
  }
  if (bytes.length < 20) return undefined
  const serverId = reader.long()
  const size = reader.int()
  if (size <= 0 || size > INITIAL_ADDRESS_MAX_BYTES) {
    throw new JuteError(`unreasonable length ${size} of an address; expected 1 to 2048`)
  }
  if (bytes.length < 20 + size) return undefined
  const address = decodeUtf8(bytes, 20, 20 + size)
  return { message: { version, serverId, address }, length: 20 + size }
}
