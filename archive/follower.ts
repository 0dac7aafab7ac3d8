/**
 * Follows a leader over one connection, as an observer that has no id in the configuration
 * (quorum.md "Discovery and synchronisation"). This observer never accepts an epoch and stores
 * nothing, so it has no effect on elections.
 */

import { epochOf, hex, makeZxid, NO_ZXID, type Zxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { JuteError } from '../lib/wire/reader.ts'
import {
  encodeAckEpoch,
  encodeLearnerInfo,
  isTooOldPeer,
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  PEER_IS_TOO_OLD,
  ProtocolFeature,
  packetName,
  type QuorumPacket,
  readAncestry,
  readLeaderInfo,
  UNUSED_ZXID,
} from '../lib/wire/records/quorum.ts'
import { isSameTxn, matchesAncestry } from '../lib/wire/records/txn-identity.ts'
import { decodeUtf8 } from '../lib/wire/utf8.ts'
import { canFollowZxid } from '../node/storage/recovery/recovery.ts'
import type { Database } from '../node/tree/database.ts'
import { NO_ENSEMBLE_ID, proposedEnsembleId } from '../node/zab/disks/ensemble-id.ts'
import type { TimelineStartCause } from './records.ts'
import { decodeTxnAt, TxnReplay } from './replay.ts'
import { entryTxnType } from './segment-log.ts'
import { NEWEST_TARGET } from './target.ts'

/** The current end of a timeline, from which the archiver continues. */
export interface TimelineTip {
  readonly zxid: Zxid
  /**
   * `entry` is the last archived transaction, and `after` is the zxid before it. The field is
   * undefined if the timeline ends with a full copy of the tree.
   */
  readonly last: { readonly entry: Uint8Array; readonly after: Zxid } | undefined
  readonly ensemble: string | undefined
}

/**
 * Thrown when the leader's history doesn't continue the archived one, so that a new full copy is
 * needed.
 */
export class HistoryBreak extends Error {
  override readonly cause: TimelineStartCause

  constructor(cause: TimelineStartCause, message: string) {
    super(message)
    this.cause = cause
  }
}

/**
 * A tree received from the leader. Unlike the fuzzy snapshot that it was built from, it shows the
 * exact state after one transaction. It isn't modified any more.
 */
export interface ReceivedTree {
  readonly database: Database
  /** The time of the last transaction in the tree, or 0 if that time is unknown. */
  readonly timeMs: number
}

export interface FollowerEvents {
  send(packet: QuorumPacket): void
  /**
   * Delivers the next transaction. The first transaction comes right after the end of the archived
   * timeline, or right after the tree that the leader has sent. Until `upToDate` has been called,
   * the transaction may still be uncommitted. The callee may keep the bytes.
   */
  transaction(zxid: Zxid, entry: Uint8Array): void
  /** Reports that the leader has a quorum, so everything that it has sent is committed. */
  upToDate(tree: ReceivedTree | undefined): void
}

/**
 * The protocol extensions that the archiver offers to the leader. `ancestry` lets a learner check
 * that its history matches the leader's. A zkcluster leader sends the whole tree to any unknown
 * learner that doesn't offer `ancestry`, and would do the same to the archiver.
 */
const NO_SESSIONS: Uint8Array = new Uint8Array(0)
/** INFORMANDACTIVATE begins with the id of the next leader. */
const LEADER_ID_BYTES = 8
const LEADER = 'the leader'

/**
 * Implements the learner's side of the quorum protocol. If a method throws HistoryBreak or any
 * other error, the caller must close the connection.
 */
export class ArchiveFollower {
  /** The leader's epoch, or -1 until the leader has answered. */
  epoch = -1
  ensemble: string | undefined = undefined
  /** The `server.N` lines of the leader's configuration. */
  members = ''
  isUpToDate = false
  readonly #tip: TimelineTip | undefined
  readonly #events: FollowerEvents
  #reached: Zxid
  /**
   * The last archived transaction. It is set while the archiver waits for the leader to send that
   * transaction again. Comparing the two shows whether the leader has the same history as the
   * archive.
   */
  #overlap: Uint8Array | undefined = undefined
  /** The last transaction that was received on this connection. */
  #previous: Uint8Array | undefined = undefined
  #isByIdentity = false
  #replay: TxnReplay | undefined = undefined
  readonly #proposed = new Map<Zxid, Uint8Array>()

  /**
   * The follower asks for the transactions after `tip`. Without a tip, it asks for the whole tree.
   */
  constructor(tip: TimelineTip | undefined, events: FollowerEvents) {
    this.#tip = tip
    this.#events = events
    this.#reached = tip?.zxid ?? UNUSED_ZXID
  }

  /** Sends the first packet. `serverId` must be negative, and different for each open link. */
  open(serverId: bigint): void {
    const info = {
      serverId,
      protocolVersion: LEARNER_PROTOCOL_VERSION,
      features: ProtocolFeature.ancestry,
    }
    const data = encodeLearnerInfo({ ...info, configVersion: 0n, ensembleId: NO_ENSEMBLE_ID })
    this.#send(PacketType.observerInfo, NO_ZXID, data)
  }

  /**
   * Takes the tree that the leader has sent with SNAP. The tree is fuzzy: it may already contain
   * changes from later transactions. All of those transactions arrive before UPTODATE.
   */
  onSnapshot(zxid: Zxid, database: Database): void {
    database.lastZxid = zxid
    this.#replay = new TxnReplay(database, NEWEST_TARGET)
    this.#reached = zxid
    this.#overlap = undefined
  }

  onPacket({ type, zxid, data }: QuorumPacket): void {
    const bytes = data ?? NO_SESSIONS
    switch (type) {
      case PacketType.leaderInfo:
        return this.#onLeaderInfo(zxid, bytes)
      case PacketType.ancestry:
        return this.#onAncestry(zxid, bytes)
      case PacketType.trunc:
        throw new HistoryBreak('other-history', `the leader lacks what follows ${hex(zxid)}`)
      case PacketType.proposal:
        this.#proposed.set(zxid, bytes)
        return
      case PacketType.commit:
      case PacketType.commitAndActivate:
        return this.#onCommit(zxid)
      case PacketType.inform:
        return this.#onTransaction(zxid, bytes)
      case PacketType.informAndActivate:
        return this.#onTransaction(zxid, bytes.subarray(LEADER_ID_BYTES))
      case PacketType.newLeader:
        this.members = decodeUtf8(bytes, 0, bytes.length)
        return this.#send(PacketType.ack, makeZxid(this.epoch, 0), null)
      case PacketType.upToDate:
        return this.#onUpToDate()
      case PacketType.ping:
        if (this.isUpToDate) this.#send(PacketType.ping, zxid, NO_SESSIONS)
        return
      case PacketType.diff:
        if (this.#reached < NO_ZXID) throw new JuteError('DIFF to a learner without data')
        return
      default:
        throw new JuteError(`unexpected ${packetName(type)}`)
    }
  }

  /**
   * Prepares to check that the leader has the same history as the archive. Matching zxids aren't
   * enough, because different histories can use the same zxids. A zkcluster leader sends the id of
   * its ensemble as proof. Any other leader is asked to send the last archived transaction again,
   * and the archiver compares that with the archived version. If neither check is possible, the
   * archiver asks for the whole tree.
   */
  #onLeaderInfo(zxid: Zxid, data: Uint8Array): void {
    this.epoch = epochOf(zxid)
    const tip = this.#tip
    const { features } = readLeaderInfo(data)
    if (isTooOldPeer(features)) throw new JuteError(`the leader ${PEER_IS_TOO_OLD}`)
    const hasAncestry = (features & ProtocolFeature.ancestry) !== 0
    this.#isByIdentity = hasAncestry && tip?.ensemble !== undefined
    if (!this.#isByIdentity) {
      this.#overlap = tip?.last?.entry
      this.#reached = tip?.last?.after ?? UNUSED_ZXID
    }
    this.#send(PacketType.ackEpoch, this.#reached, encodeAckEpoch(-1))
  }

  #onAncestry(common: Zxid, data: Uint8Array): void {
    const { ensembleId, checksum } = readAncestry(data)
    this.ensemble = ensembleId === NO_ENSEMBLE_ID ? undefined : hex(proposedEnsembleId(ensembleId))
    const tip = this.#tip
    if (tip === undefined || !this.#isByIdentity) return
    if (this.ensemble !== undefined && this.ensemble !== tip.ensemble) {
      throw new HistoryBreak('other-history', 'the ensemble has another identity')
    }
    const entry = common === tip.zxid ? tip.last?.entry : undefined
    const isSame = matchesAncestry(entry, checksum)
    if (isSame === false) {
      throw new HistoryBreak('other-history', `the leader has another ${hex(common)}`)
    }
    if (isSame === undefined && this.ensemble === undefined) {
      throw new HistoryBreak('gap', 'nothing shows that the leader has the same history')
    }
  }

  #onCommit(zxid: Zxid): void {
    const entry = this.#proposed.get(zxid)
    if (entry === undefined) throw new JuteError(`COMMIT of ${hex(zxid)} without its PROPOSAL`)
    this.#proposed.delete(zxid)
    this.#onTransaction(zxid, entry)
  }

  #onTransaction(zxid: Zxid, entry: Uint8Array): void {
    // Skip duplicates. Apache's leader sends a transaction twice if that transaction is committed
    // just as the synchronisation begins.
    if (zxid <= this.#reached) return
    const overlap = this.#overlap
    if (overlap !== undefined && !isSameTxn(entry, overlap)) {
      throw new HistoryBreak('other-history', `the leader has another ${hex(zxid)}`)
    }
    if (!canFollowZxid(this.#reached, zxid)) {
      throw new HistoryBreak('gap', `the leader sends ${hex(zxid)} after ${hex(this.#reached)}`)
    }
    if (this.#previous !== undefined && showsOtherTree(this.#previous, entry)) {
      throw new HistoryBreak('other-history', `the leader has another tree at ${hex(zxid)}`)
    }
    this.#previous = entry
    this.#reached = zxid
    this.#overlap = undefined
    if (this.#replay !== undefined)
      this.#replay.take(decodeTxnAt(entry, 0, entry.length, LEADER), LEADER)
    else if (overlap === undefined) this.#events.transaction(zxid, entry)
  }

  #onUpToDate(): void {
    if (this.#overlap !== undefined) {
      throw new HistoryBreak('other-history', `the leader lacks what follows ${hex(this.#reached)}`)
    }
    const replay = this.#replay
    replay?.compareDigest(LEADER)
    this.#replay = undefined
    this.isUpToDate = true
    this.#send(PacketType.ack, makeZxid(this.epoch, 0), null)
    this.#events.upToDate(replay && { database: replay.database, timeMs: replay.timeMs })
  }

  #send(type: PacketType, zxid: Zxid, data: Uint8Array | null): void {
    this.#events.send({ type, zxid, data, authinfo: null })
  }
}

/**
 * Checks whether the leader's tree was replaced between two consecutive transactions. Apache's
 * `/commands/restore` replaces the tree of a running leader without a transaction. The archiver has
 * no tree of its own, so it can only compare digests. A transaction that changes no znode must
 * carry the same tree digest as the transaction before it. If the digests differ, the tree was
 * replaced.
 */
function showsOtherTree(previous: Uint8Array, entry: Uint8Array): boolean {
  const type = entryTxnType(entry)
  if (type !== OpCode.createSession && type !== OpCode.closeSession) return false
  const { body, digest } = decodeTxnAt(entry, 0, entry.length, LEADER)
  if (digest === null || (body.type === OpCode.closeSession && body.paths?.length !== 0))
    return false
  const before = decodeTxnAt(previous, 0, previous.length, LEADER).digest
  return before?.version === digest.version && before.treeDigest !== digest.treeDigest
}
