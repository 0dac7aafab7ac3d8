/**
 * The network of a member's process. The production code in `node/links` keeps the election
 * connections and chooses all addresses. Quorum packets travel as bytes, as much in one piece as
 * the member sends at once, and a piece may arrive in two parts with a failure between them.
 */

import type { Log } from '../../../lib/base/ports.ts'
import { findMember, type Membership } from '../../../lib/wire/config-string.ts'
import { PacketStream } from '../../../lib/wire/frames/packet-stream.ts'
import { NO_ZXID, type PeerId, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { UNLIMITED_FIELD_BYTES } from '../../../lib/wire/reader.ts'
import {
  PacketType,
  type QuorumPacket,
  writeQuorumPacket,
} from '../../../lib/wire/records/quorum.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { QuorumConfig } from '../../../node/config/config.ts'
import { type DialerOptions, dial } from '../../../node/links/dialer.ts'
import { ElectionLinks } from '../../../node/links/election-links.ts'
import type { LinkPort, LinkTraffic, Network, NetworkEvents } from '../../../node/member/ports.ts'
import {
  databaseTarget,
  TreeParser,
  type TreeWriter,
} from '../../../node/storage/snapshots/tree-stream.ts'
import type { Database } from '../../../node/tree/database.ts'
import type { QuorumPortCall } from '../../../node/zab/effects.ts'
import type { LinkId, TxnEntry } from '../../../node/zab/inputs.ts'
import type { World } from '../event-scheduler.ts'
import type { Port } from '../net/rules.ts'
import type { TcpSocket } from '../net/tcp.ts'
import type { Endpoint, SimNet } from '../sim-net.ts'
import { plainVote, readByApache, sentByApache } from './apache.ts'
import type { Process } from './process.ts'
import { type ProcessSocket, ProcessSockets } from './sockets.ts'

/** Packets, or the beginning, a part or the end of a tree. */
type Message =
  | Uint8Array
  | { readonly begins: Zxid }
  | { readonly tree: Uint8Array }
  | { readonly ends: true }

interface Link {
  readonly socket: ProcessSocket
  /** What the member has sent since the last flush. */
  readonly output: Writer
  /** A tree that is being sent. Everything else waits for its end. */
  sending: { readonly tree: TreeWriter; readonly behind: Message[] } | undefined
  readonly input: PacketStream
  receiving:
    | { readonly zxid: Zxid; readonly database: Database; readonly parser: TreeParser }
    | undefined
}

const PIECE_MS_BELOW = 8
/** Like TCP, a snapshot fills the queue of a limited uplink up to a point, and then waits. */
const QUEUE_MOST_MS = 300
const CUT_PERCENT = 5
const NO_TRAFFIC: LinkTraffic = {
  address: '',
  port: 0,
  establishedAtMs: 0,
  queuedPackets: 0,
  queuedBytes: 0,
  packetsReceived: 0,
  packetsSent: 0,
  requests: 0,
  lastZxid: NO_ZXID,
}

/** The machine of the process. */
interface Owner {
  readonly id: PeerId
  readonly isApache: boolean
  /** Gets each packet that the member sends. */
  readonly onSend: (packet: QuorumPacket) => void
  electionMessages: number
}

/** What the member gives to its network. */
interface MemberParts {
  readonly quorum: QuorumConfig
  readonly newDatabase: () => Database
  readonly log: Log
}

export class SimulatedNetwork implements Network, Endpoint {
  readonly id: PeerId
  readonly #owner: Owner
  readonly #world: World
  readonly #process: Process
  readonly #net: SimNet
  readonly #newDatabase: () => Database
  readonly #isApache: boolean
  readonly #sockets: ProcessSockets
  readonly #dialer: DialerOptions
  readonly #election: ElectionLinks
  readonly #observerMasterPort: number
  /** The last vote on the present connection to each member. */
  readonly #lastVotes = new Map<PeerId, Uint8Array>()
  #membership: Membership
  #nextLink = 1
  readonly #links = new Map<LinkId, Link>()
  /** Links with output. */
  readonly #unflushed = new Set<LinkId>()
  #events: NetworkEvents | undefined = undefined
  #listening: LinkPort | undefined = undefined
  #answersChecks = false
  #movedBytes = 0

  constructor(
    owner: Owner,
    world: World,
    process: Process,
    net: SimNet,
    { quorum, newDatabase, log }: MemberParts,
  ) {
    this.id = owner.id
    this.#owner = owner
    this.#world = world
    this.#process = process
    this.#net = net
    this.#newDatabase = newDatabase
    this.#isApache = owner.isApache
    this.#observerMasterPort = quorum.observerMasterPort
    this.#membership = quorum.membership
    this.#sockets = new ProcessSockets(this, process, net)
    const { probe, resolve, timers, transport } = this.#sockets
    const { connectTimeoutMs, handshakeTimeoutMs } = quorum.election
    this.#dialer = { resolve, timers, connectTimeoutMs, multiAddress: quorum.multiAddress }
    this.#election = new ElectionLinks(
      { ...this.#dialer, me: owner.id, handshakeTimeoutMs, log, clock: world, probe, transport },
      quorum.membership,
    )
  }

  /** The process has ended. */
  end(): void {
    this.#events = undefined
    this.#links.clear()
    this.#unflushed.clear()
    this.#net.detach(this)
  }

  // ----------------------------------------------------------------------------------- Network

  async start(events: NetworkEvents, lastSeen: () => Membership): Promise<void> {
    this.#events = events
    const onChange = (peer: PeerId, report: () => void): void => {
      this.#lastVotes.delete(peer)
      if (!this.#process.isGone) report()
    }
    this.#election.reportTo(
      {
        onNotification: (from, content) => this.onVote(from, content),
        onPeerUp: peer => onChange(peer, () => events.onPeerUp(peer)),
        onPeerDown: peer => onChange(peer, () => events.onPeerDown(peer)),
      },
      lastSeen,
    )
    this.#net.attach(this)
  }

  notify(to: PeerId, content: Uint8Array): void {
    const vote = this.#isApache ? plainVote(content) : content.slice()
    this.#lastVotes.set(to, vote)
    this.#election.notify(to, vote)
  }

  tell(to: PeerId, content: Uint8Array): void {
    if (!this.#isApache) this.#election.tell(to, content.slice())
  }

  keepOpen(to: PeerId): void {
    if (!this.#isApache) this.#election.keepOpen(to)
  }

  answerChecks(isOn: boolean): void {
    this.#answersChecks = isOn && !this.#isApache
  }

  takeMovedBytes(): number {
    const bytes = this.#movedBytes
    this.#movedBytes = 0
    return bytes
  }

  checkPort(to: PeerId, done: (isOpen: boolean) => void): void {
    const { addresses = [] } = findMember(this.#membership, to) ?? {}
    dial(this.#dialer, {
      candidates: [addresses.map(({ host, quorumPort }) => ({ host, port: quorumPort }))],
      transport: this.#sockets.probe,
      onConnected: socket => {
        socket.destroy()
        done(true)
      },
      onFailed: () => done(false),
    })
  }

  connect({ to, attempt, port, isProof }: QuorumPortCall): void {
    const addresses = findMember(this.#membership, to)?.addresses.map(({ host, quorumPort }) => {
      return { host, port: port === 'quorum' ? quorumPort : this.#observerMasterPort }
    })
    if (addresses === undefined) {
      this.#process.after(0, () => this.#events?.onConnectFailed(attempt, `${to} is not a member`))
      return
    }
    dial(this.#dialer, {
      candidates: [addresses],
      transport: isProof ? this.#sockets.probe : this.#sockets.transport,
      onConnected: socket => this.#events?.onConnected(attempt, this.#open(socket)),
      onFailed: ({ message }) => this.#events?.onConnectFailed(attempt, message),
    })
  }

  listen(port: LinkPort | undefined): void {
    this.#listening = port
  }

  send(id: LinkId, packets: readonly QuorumPacket[]): void {
    for (const packet of packets) this.#send(id, packet)
  }

  #send(id: LinkId, packet: QuorumPacket): void {
    const link = this.#links.get(id)
    const sent = this.#isApache ? sentByApache(packet) : packet
    if (link === undefined || sent === undefined) return
    this.#owner.onSend(sent)
    writeQuorumPacket(link.output, sent)
    this.#unflushed.add(id)
  }

  sendHistory(link: LinkId, entries: readonly TxnEntry[]): void {
    for (const { zxid, bytes } of entries) {
      this.#send(link, { type: PacketType.proposal, zxid, data: bytes, authinfo: null })
      this.#send(link, { type: PacketType.commit, zxid, data: null, authinfo: null })
    }
  }

  sendSnapshot(id: LinkId, at: Zxid, tree: TreeWriter): void {
    const link = this.#links.get(id)
    if (link === undefined) {
      tree.close()
      return
    }
    this.#pass(id, link)
    this.#put(id, { begins: at })
    const sending = { tree, behind: [] }
    link.sending = sending
    const next = (): void => {
      if (link.sending !== sending || !this.#links.has(id)) return
      const piece = tree.next()
      if (piece !== null) {
        link.socket.send({ tree: piece.slice() } satisfies Message)
        this.#movedBytes += piece.length
        const blockedMs = Math.max(0, this.#net.backlogMs(this.id) - QUEUE_MOST_MS)
        if (blockedMs > 0) this.#events?.onProgress(id, undefined)
        this.#process.after(blockedMs + this.#world.random.int(PIECE_MS_BELOW), next)
        return
      }
      link.sending = undefined
      this.#put(id, { ends: true })
      for (const message of sending.behind) this.#put(id, message)
    }
    next()
  }

  close(id: LinkId): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    this.#pass(id, link)
    this.#forget(id)
    link.socket.end()
  }

  traffic(link: LinkId): LinkTraffic | undefined {
    return this.#links.has(link) ? NO_TRAFFIC : undefined
  }

  /** Nothing else arrives in the same event, so there is nothing to wait for. */
  flush(): void {
    for (const id of this.#unflushed) {
      const link = this.#links.get(id)
      if (link !== undefined) this.#pass(id, link)
    }
    this.#unflushed.clear()
  }

  resetTraffic(): void {}

  reconfigure(membership: Membership): void {
    this.#membership = membership
    this.#election.reconfigure(membership)
  }

  async stop(): Promise<void> {
    this.#election.stop()
  }

  // ---------------------------------------------------------------------------------- Endpoint

  isListening(port: Port): boolean {
    return port === 'election' || this.#listening === port || this.#isChecked(port)
  }

  #isChecked(port: Port): boolean {
    return port === 'quorum' && this.#answersChecks
  }

  accept(port: Port, tcp: TcpSocket): void {
    if (this.#isChecked(port)) {
      tcp.close()
      return
    }
    this.#sockets.accept(tcp, socket => {
      if (port === 'election') this.#election.accept(socket)
      else this.#events?.onAccepted(this.#open(socket))
    })
  }

  onVote(from: PeerId, content: Uint8Array): void {
    this.#owner.electionMessages++
    this.#process.enter(() => {
      this.#events?.onNotification(from, this.#isApache ? plainVote(content) : content)
    })
  }

  repeatVote(to: PeerId): void {
    this.#process.enter(() => {
      const vote = this.#lastVotes.get(to)
      if (vote !== undefined) this.#election.notify(to, vote)
    })
  }

  // -------------------------------------------------------------------------------------- parts

  #open(socket: ProcessSocket): LinkId {
    const id = this.#nextLink++
    const input = new PacketStream(UNLIMITED_FIELD_BYTES)
    const link = { socket, output: new Writer(), sending: undefined, input, receiving: undefined }
    this.#links.set(id, link)
    socket.receive(message => this.#take(id, link, message as Message))
    socket.onClose(() => {
      if (!this.#links.has(id)) return
      this.#forget(id)
      this.#events?.onLinkDown(id, 'closed')
    })
    return id
  }

  #forget(id: LinkId): void {
    this.#links.get(id)?.sending?.tree.close()
    this.#links.delete(id)
    this.#unflushed.delete(id)
  }

  #take(id: LinkId, link: Link, message: Message): void {
    if (message instanceof Uint8Array) {
      const packets: QuorumPacket[] = []
      this.#movedBytes += message.length
      link.input.push(message)
      for (let next = link.input.next(); next !== undefined; next = link.input.next()) {
        packets.push(this.#isApache ? readByApache(next) : next)
      }
      if (packets.length > 0) this.#events?.onPackets(id, packets)
      else this.#events?.onPartOfPacket(id)
    } else if ('begins' in message) {
      const database = this.#newDatabase()
      const parser = new TreeParser(databaseTarget(database))
      link.receiving = { zxid: zxid(message.begins), database, parser }
    } else if ('tree' in message) {
      this.#movedBytes += message.tree.length
      link.receiving?.parser.push(message.tree)
      this.#events?.onProgress(id, link.receiving?.database)
    } else if (link.receiving !== undefined) {
      const { zxid, database } = link.receiving
      link.receiving = undefined
      this.#events?.onSnapshot(id, zxid, database)
    }
  }

  /** Sends what has gathered, sometimes in two pieces. */
  #pass(id: LinkId, link: Link): void {
    if (link.output.length === 0) return
    const bytes = link.output.copy()
    link.output.clear()
    this.#movedBytes += bytes.length
    const { random } = this.#world
    const cut = random.chance(CUT_PERCENT) ? random.int(bytes.length) : 0
    if (cut > 0) this.#put(id, bytes.subarray(0, cut))
    this.#put(id, bytes.subarray(cut))
  }

  #put(id: LinkId, message: Message): void {
    const link = this.#links.get(id)
    if (link?.sending === undefined) link?.socket.send(message)
    else link.sending.behind.push(message)
  }
}
