/**
 * The interfaces through which a member talks to other members. `node/io` implements them for a
 * real network.
 */
import type { Membership } from '../../lib/wire/config-string.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { HandshakeFailure } from '../../lib/wire/status/failure-kinds.ts'
import type { DelayNetwork } from '../delays/measurements.ts'
import type { TreeWriter } from '../storage/snapshots/tree-stream.ts'
import type { Database } from '../tree/database.ts'
import type { QuorumPortCall } from '../zab/effects.ts'
import type { LinkId, TxnEntry } from '../zab/inputs.ts'

/**
 * The events that the network reports to the member. An event is never delivered synchronously
 * while the member is calling a method of the network.
 */
export interface NetworkEvents {
  /**
   * Called when a message arrives on an election connection. `content` is the payload of its frame.
   */
  onNotification(from: PeerId, content: Uint8Array): void
  onPeerUp(peer: PeerId): void
  onPeerDown(peer: PeerId, failure?: HandshakeFailure): void
  onAccepted(link: LinkId): void
  onConnected(attempt: number, link: LinkId): void
  onConnectFailed(attempt: number, reason: string): void
  /** Packets that arrived together. */
  onPackets(link: LinkId, packets: readonly QuorumPacket[]): void
  /** Called when a complete snapshot has been received. */
  onSnapshot(link: LinkId, zxid: Zxid, database: Database): void
  /** Reports progress in a long transfer. `incoming` is the part of a snapshot that has arrived. */
  onProgress(link: LinkId, incoming?: Database): void
  /**
   * Called when a part of a large packet has arrived, which counts as a sign of life from the
   * sender. On a slow link such a packet takes seconds, and no ping can get through meanwhile.
   */
  onPartOfPacket(link: LinkId): void
  /** `reason` is for people. `end` is given if the member must react to the way it has ended. */
  onLinkDown(link: LinkId, reason: string, end?: LinkEnd): void
}

/**
 * The link's send queue has grown beyond `backlogBytes`. With `backlogFull`, that happened while a
 * snapshot was being sent.
 */
export type StuckKind = 'backlogFull' | 'notReading'

export type LinkEnd =
  | { readonly kind: StuckKind }
  /** The other member has sent a field that exceeds this member's `jute.maxbuffer`. */
  | { readonly kind: 'tooLarge'; readonly sizeBytes: number }

/** Traffic of one link since it was opened, or since its counters were reset. */
export interface LinkTraffic {
  readonly address: string
  readonly port: number
  /** When the link was opened, on the wall clock. */
  readonly establishedAtMs: number
  /** The packets that the operating system hasn't accepted yet. */
  readonly queuedPackets: number
  readonly queuedBytes: number
  readonly packetsReceived: number
  readonly packetsSent: number
  /** The number of REQUEST packets received. */
  readonly requests: number
  /** The zxid of the last packet sent. Packets without a zxid are ignored. */
  readonly lastZxid: Zxid
}

/** An observer that is connected to this member. */
export interface ObserverLink {
  readonly id: PeerId
  readonly link: LinkId
  readonly traffic: LinkTraffic
}

/** The port on which a member accepts links: as leader or as observer master. */
export type LinkPort = 'quorum' | 'observerMaster'

/** Controls how much memory and time the links between members may use. */
export interface NetworkMemory {
  /** Creates the database for an incoming snapshot. */
  readonly newDatabase: () => Database
  /** A link is closed when more than this many bytes are queued for its other end. */
  readonly backlogBytes: () => number
  /**
   * Returns true if this member can't log or apply transactions as fast as the quorum commits them,
   * or has no room for an incoming snapshot yet. The member stops reading from its links until it
   * has caught up.
   */
  readonly isLogBehind: () => boolean
  /**
   * Handles a chunk from the leader behind which more data is waiting, so that the member can put
   * its clients back until it has caught up (`FairQueue.replicate`).
   */
  readonly replicate?: (handleChunk: () => void) => void
}

export interface Network extends DelayNetwork {
  /**
   * Binds the election port, and starts delivering events. Rejects if the port can't be bound.
   * `lastSeen` returns the newest configuration that this member has seen, which may be
   * uncommitted. The member also connects to the addresses in that configuration.
   */
  start(events: NetworkEvents, lastSeen: () => Membership): Promise<void>
  /** Sends a notification. If several wait for the same peer, only the newest is sent. */
  notify(to: PeerId, content: Uint8Array): void
  /** Opens a link to the member and port that `call` names. */
  connect(call: QuorumPortCall): void
  /** Accepts learners only on `port`, or stops accepting them if `port` is undefined. */
  listen(port: LinkPort | undefined): void
  /** Adds the packets to the link's send queue. They are sent by the next `flush`. */
  send(link: LinkId, packets: readonly QuorumPacket[]): void
  /**
   * Sends a SNAP packet, the serialized tree, and the signature string that ends a snapshot. Later
   * packets are queued behind them.
   */
  sendSnapshot(link: LinkId, zxid: Zxid, tree: TreeWriter, isCompressed: boolean): void
  /**
   * Sends a PROPOSAL and a COMMIT for each entry, compressed if the link is slow. Later packets are
   * queued behind them.
   */
  sendHistory(link: LinkId, entries: readonly TxnEntry[]): void
  /** Closes a link once its queued packets are sent. No further events are reported for it. */
  close(link: LinkId): void
  traffic(link: LinkId): LinkTraffic | undefined
  resetTraffic(link: LinkId): void
  /**
   * Writes the queued packets, with one write per link. If `isUrgent` is true, they are written at
   * once. Otherwise they are written after the current batch of input has been handled.
   */
  flush(isUrgent: boolean): void
  /** Applies a change of the members or their addresses. */
  reconfigure(membership: Membership): void
  stop(): Promise<void>
}

/** Storage of configurations (disk.md "Configuration files"). Only one call runs at a time. */
export interface ConfigFiles {
  /** Stores a proposed configuration, which is durable when the promise resolves. */
  writeNext(membership: Membership): Promise<void>
  /** Stores a committed configuration. `next` is the newest one that the member has seen. */
  activate(membership: Membership, next?: Membership): Promise<void>
}
