/**
 * Manages the links on the quorum port (quorum.md "Packet types", 6). A leader accepts links, and a
 * learner opens one. The packets that are queued for a link during one turn of the event loop are
 * sent in a single write.
 */

import { once } from 'node:events'
import type { Socket } from 'node:net'
import type { Log } from '../../../lib/base/ports.ts'
import { findMember, type HostPort, type Membership } from '../../../lib/wire/config-string.ts'
import { NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { JuteError, LengthError } from '../../../lib/wire/reader.ts'
import { PacketType, type QuorumPacket, readLearnerInfo } from '../../../lib/wire/records/quorum.ts'
import { dial } from '../../links/dialer.ts'
import { hasSpareAddress, type ProbeOptions, watchAddress } from '../../links/reachability.ts'
import type {
  LinkEnd,
  LinkPort,
  LinkTraffic,
  NetworkEvents,
  NetworkMemory,
  StuckKind,
} from '../../member/ports.ts'
import type { TreeWriter } from '../../storage/snapshots/tree-stream.ts'
import type { QuorumPortCall } from '../../zab/effects.ts'
import type { LinkId, TxnEntry } from '../../zab/inputs.ts'
import { systemTimers } from '../clock.ts'
import type { AddressListener } from '../net/moving-port.ts'
import { countSocketRead } from '../net/socket-garbage.ts'
import { answeringPortTests, listenAddresses, listenForLinks } from './link-listener.ts'
import { PLAINTEXT } from './link-security.ts'
import { MovingPorts } from './moving-ports.ts'
import { QuorumOutput } from './quorum-output.ts'
import { QuorumReceiver } from './quorum-receiver.ts'
import { type AddressOptions, SYSTEM_DIALER, socketTransport } from './transport.ts'
import { UnlistedLearners } from './unlisted-learners.ts'

const STUCK_REASONS: Readonly<Record<StuckKind, string>> = {
  backlogFull: 'clients write too much while the learner catches up',
  notReading: 'the learner does not read',
}

const FINISH_MS = 500

interface QuorumLinksOptions extends AddressOptions, NetworkMemory {
  readonly me: PeerId
  readonly listenOnAllIps: boolean
  /** Maximum length of a packet's field. */
  readonly maxFieldBytes: number
  readonly observerMasterPort: number
  /** The leader sends data at least this often. */
  readonly silentMs: number
  /** If true, histories are compressed even on fast links. */
  readonly isAlwaysPacked: boolean
  /** Returns the answer to another member's test connection. */
  readonly portAnswer?: () => Uint8Array
  readonly log: Log
}

const BIND_RETRY_MS = 200
/** The most that Node.js reads at once. A full chunk means that more data is waiting. */
const FULL_CHUNK_BYTES = 65_536
/** With TLS, Node.js passes on one record at a time, and a full one has this size. */
const FULL_RECORD_BYTES = 16_384

class Link {
  readonly id: LinkId
  readonly socket: Socket
  readonly receiver: QuorumReceiver
  readonly output: QuorumOutput
  readonly establishedAtMs: number = Date.now()
  packetsReceived = 0
  packetsSent = 0
  requests = 0
  /** The bytes that `takeMovedBytes` has already returned. */
  countedBytes = 0
  lastZxid: Zxid = NO_ZXID

  constructor(id: LinkId, socket: Socket, receiver: QuorumReceiver, output: QuorumOutput) {
    this.id = id
    this.socket = socket
    this.receiver = receiver
    this.output = output
  }
}

export class QuorumLinks {
  readonly #options: QuorumLinksOptions & ProbeOptions
  readonly #unlisted: UnlistedLearners
  readonly #links = new Map<LinkId, Link>()
  #dirty = new Set<Link>()
  #isFlushDue = false
  #membership: Membership
  #events: NetworkEvents | undefined = undefined
  #ports: MovingPorts | undefined = undefined
  #listening: LinkPort | undefined = undefined
  /**
   * The quorum port while this member isn't the leader. The port is kept open so that other members
   * can test whether they can reach it, and serves no other purpose.
   */
  #checkedPorts: MovingPorts | undefined = undefined
  #nextLink = 1

  constructor(options: QuorumLinksOptions, membership: Membership) {
    this.#options = { ...options, ...SYSTEM_DIALER }
    this.#unlisted = new UnlistedLearners(options.log)
    this.#membership = membership
  }

  reportTo(events: NetworkEvents): void {
    this.#events = events
  }

  /** Stops listening, and closes every link after its queued packets have been sent. */
  closeAll(): void {
    this.listen(undefined)
    this.#flushDirty()
    for (const link of this.#links.values()) link.socket.end()
    this.#links.clear()
  }

  /**
   * Like `closeAll`, but waits briefly until the other sides have closed too. A member that stops
   * sends a last packet to give up its lease. If the process exited at once, its connections would
   * be reset, and a busy leader would never read that packet.
   */
  async finish(): Promise<void> {
    const signal = AbortSignal.timeout(FINISH_MS)
    const closed = [...this.#links.values()].map(({ socket }) => once(socket, 'close', { signal }))
    this.closeAll()
    await Promise.allSettled(closed)
  }

  reconfigure(membership: Membership): void {
    this.#membership = membership
    this.#unlisted.reconfigure(membership)
    this.#follow()
  }

  traffic(id: LinkId): LinkTraffic | undefined {
    const link = this.#links.get(id)
    if (link === undefined) return undefined
    const { socket, output } = link
    return {
      address: socket.remoteAddress ?? '',
      port: socket.remotePort ?? 0,
      establishedAtMs: link.establishedAtMs,
      queuedPackets: output.queuedPackets,
      queuedBytes: output.queuedBytes,
      packetsReceived: link.packetsReceived,
      packetsSent: link.packetsSent,
      requests: link.requests,
      lastZxid: link.lastZxid,
    }
  }

  resetTraffic(id: LinkId): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    link.packetsReceived = 0
    link.packetsSent = 0
    link.requests = 0
  }

  listen(port: LinkPort | undefined): void {
    if (this.#listening === port) return
    this.#listening = port
    this.#ports?.stopAccepting()
    this.#ports = port === undefined ? undefined : this.#makePorts(port)
    this.#follow()
  }

  answerChecks(isOn: boolean): void {
    if (isOn === (this.#checkedPorts !== undefined)) return
    this.#checkedPorts?.stopAccepting()
    // Complete the handshakes even though this member doesn't lead. Archivers try every quorum port
    // to find the leader, and would log a warning for each failed handshake.
    this.#checkedPorts = isOn ? this.#portsFor('quorum', socket => socket.destroy()) : undefined
    this.#follow()
  }

  /** Whether this member should be listening on its quorum port. */
  get isQuorumPortOpen(): boolean {
    return this.#listening === 'quorum' || this.#checkedPorts !== undefined
  }

  /** Whether this member should be listening on its `observerMasterPort`. */
  get isMasterPortOpen(): boolean {
    return this.#listening === 'observerMaster'
  }

  takeMovedBytes(): number {
    let bytes = 0
    for (const link of this.#links.values()) {
      const { bytesRead, bytesWritten, writableLength } = link.socket
      const moved = bytesRead + bytesWritten - writableLength
      bytes += moved - link.countedBytes
      link.countedBytes = moved
    }
    return bytes
  }

  checkPort(to: PeerId, done: (isOpen: boolean) => void): void {
    dial(this.#options, {
      candidates: [this.#addresses(to, 'quorum')],
      transport: socketTransport(PLAINTEXT),
      onConnected: socket => {
        socket.destroy()
        done(true)
      },
      onFailed: () => done(false),
    })
  }

  connect({ to, attempt, port, isProof }: QuorumPortCall): void {
    const addresses = this.#addresses(to, port)
    if (addresses.length === 0) {
      setImmediate(() => this.#events?.onConnectFailed(attempt, `${to} is not a member`))
      return
    }
    dial(this.#options, {
      candidates: [addresses],
      // Skip TLS if the connection only checks whether the other process exists. If that process
      // is suspended, the kernel still accepts the connection, but a TLS handshake would never
      // complete.
      transport: socketTransport(isProof ? PLAINTEXT : this.#options.security),
      onConnected: socket => {
        const link = this.#adopt(socket, true)
        this.#watch(link, addresses)
        this.#events?.onConnected(attempt, link.id)
      },
      onFailed: ({ message }) => this.#events?.onConnectFailed(attempt, message),
    })
  }

  send(id: LinkId, packets: readonly QuorumPacket[]): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    link.packetsSent += packets.length
    link.lastZxid = packets.findLast(({ zxid }) => zxid > 0n)?.zxid ?? link.lastZxid
    this.#dirty.add(link)
    for (const packet of packets) link.output.send(packet)
  }

  /**
   * Sends the queued packets, normally after all input of this turn of the event loop has been
   * processed. So the packets for many clients and learners become one write per link.
   */
  flush(isUrgent: boolean): void {
    if (this.#dirty.size === 0) return
    if (isUrgent) {
      this.#writeDirty()
      return
    }
    if (this.#isFlushDue) return
    this.#isFlushDue = true
    systemTimers.soon(this.#flushDirty)
  }

  readonly #flushDirty = (): void => {
    this.#isFlushDue = false
    this.#writeDirty()
  }

  #writeDirty(): void {
    for (const { output } of this.#dirty) output.flush()
    this.#dirty = new Set()
  }

  close(id: LinkId): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    link.output.close()
    this.#links.delete(id)
    this.#dirty.delete(link)
    link.socket.end()
    // A peer that does not close its side must not keep this socket open.
    setTimeout(() => link.socket.destroy(), this.#options.connectTimeoutMs).unref()
  }

  sendSnapshot(id: LinkId, zxid: Zxid, tree: TreeWriter, isCompressed: boolean): void {
    const link = this.#links.get(id)
    if (link === undefined) {
      tree.close()
      return
    }
    link.packetsSent++
    link.lastZxid = zxid
    link.output.sendSnapshot(zxid, tree, isCompressed)
  }

  sendHistory(id: LinkId, entries: readonly TxnEntry[]): void {
    const link = this.#links.get(id)
    const last = entries.at(-1)
    if (link === undefined || last === undefined) return
    link.packetsSent += entries.length * 2
    link.lastZxid = last.zxid
    link.output.sendHistory(entries, last.zxid)
  }

  /** The accepting side learns the learner's identity from its first packet. */
  #identify(link: Link, { type, data }: QuorumPacket): void {
    const isInfo = type === PacketType.followerInfo || type === PacketType.observerInfo
    if (!isInfo || data === null) return
    const { features, processId, serverId } = readLearnerInfo(data)
    const id = Number(serverId)
    // Recognise an archiver, which connects as an observer with a negative id. It announces
    // features, which Apache's observers don't. And it sends no process id, which tells it apart
    // from zkcluster's members.
    const isArchiver =
      type === PacketType.observerInfo && id < 0 && features !== 0 && processId === undefined
    if (isArchiver) {
      this.#options.log.info('an archiver has connected', { address: link.socket.remoteAddress })
    } else if (findMember(this.#membership, id) === undefined) {
      const role = type === PacketType.observerInfo ? 'observer' : 'follower'
      this.#unlisted.joined(id, link.socket.remoteAddress, role)
    }
    this.#watch(link, this.#addresses(id, 'quorum'))
  }

  /**
   * Closes a link if its address stops responding while another address of the same member still
   * responds. This is faster than waiting for syncLimit.
   */
  #watch(link: Link, addresses: readonly HostPort[]): void {
    if (!hasSpareAddress(addresses, this.#options)) return
    const reason = `${link.socket.remoteAddress} does not answer, but another address of the member does`
    const watch = watchAddress(this.#options, link.socket, addresses, () =>
      this.#down(link, reason),
    )
    link.socket.once('close', () => watch.cancel())
  }

  /** The addresses at which a member accepts links, or none if it isn't listed. */
  #addresses(id: PeerId, port: LinkPort): readonly HostPort[] {
    const { observerMasterPort } = this.#options
    const addresses = findMember(this.#membership, id)?.addresses ?? []
    return addresses.map(({ host, quorumPort }) => {
      return { host, port: port === 'quorum' ? quorumPort : observerMasterPort }
    })
  }

  #makePorts(name: LinkPort): MovingPorts {
    return this.#portsFor(name, socket => {
      // Any peer may connect to this port, and could try to fill our memory. So the link gets no
      // database to load a snapshot into, and accepts only packets of limited size.
      const link = this.#adopt(socket, false)
      this.#events?.onAccepted(link.id)
    })
  }

  /** `onReady` is called after the TLS and SASL handshakes, if the members use those. */
  #portsFor(name: LinkPort, onReady: (socket: Socket) => void): MovingPorts {
    const { connectTimeoutMs, portAnswer, security } = this.#options
    const receive = security.receiver(
      portAnswer !== undefined
        ? answeringPortTests(portAnswer, connectTimeoutMs, onReady)
        : onReady,
    )
    const open = (at: HostPort): Promise<AddressListener> => listenForLinks(at, receive)
    return new MovingPorts({ name, open, retryMs: BIND_RETRY_MS, log: this.#options.log })
  }

  /**
   * Accepts learners at the addresses that the configuration lists for this member.
   * Existing links stay.
   */
  #follow(): void {
    const { listenOnAllIps, me } = this.#options
    const follow = (ports: MovingPorts | undefined, name: LinkPort): void => {
      const own = this.#addresses(me, name)
      if (own.length > 0) ports?.follow(listenAddresses(own, listenOnAllIps))
    }
    if (this.#listening !== undefined) follow(this.#ports, this.#listening)
    follow(this.#checkedPorts, 'quorum')
  }

  /** `isToLeader` is true if this member has opened the link, to a leader or observer master. */
  #adopt(socket: Socket, isToLeader: boolean): Link {
    const id = this.#nextLink++
    const newDatabase = isToLeader ? this.#options.newDatabase : undefined
    const receiver = new QuorumReceiver(this.#options.maxFieldBytes, newDatabase)
    const events = {
      onProgress: () => this.#events?.onProgress(id),
      onStuck: (kind: StuckKind) => this.#down(link, STUCK_REASONS[kind], { kind }),
    }
    const output = new QuorumOutput(socket, events, this.#options)
    const link = new Link(id, socket, receiver, output)
    this.#links.set(id, link)
    const fullBytes = 'encrypted' in socket ? FULL_RECORD_BYTES : FULL_CHUNK_BYTES
    socket.on('data', (chunk: Buffer) => {
      const { isLogBehind, replicate } = this.#options
      const isMoreWaiting = chunk.length >= fullBytes
      if (isMoreWaiting && isToLeader && replicate) replicate(() => this.#received(link, chunk))
      else this.#received(link, chunk)
      countSocketRead(chunk.length)
      if (isLogBehind()) pauseWhile(socket, isLogBehind)
      else if (chunk.length >= FULL_CHUNK_BYTES && !receiver.isCollecting) rest(socket)
    })
    socket.on('error', error => this.#down(link, error.message))
    socket.on('close', () => this.#down(link, 'closed'))
    socket.on('end', () => this.#down(link, 'closed by the other side'))
    return link
  }

  #received(link: Link, chunk: Buffer): void {
    if (!this.#links.has(link.id)) return
    const events = this.#events
    if (events === undefined) return
    try {
      for (const arrival of link.receiver.push(chunk)) {
        if (!this.#links.has(link.id)) return
        if (arrival.kind === 'packets') {
          if (link.packetsReceived === 0) this.#identify(link, arrival.packets[0]!)
          count(link, arrival.packets)
          events.onPackets(link.id, arrival.packets)
        } else if (arrival.kind === 'progress') events.onProgress(link.id, arrival.incoming)
        else events.onSnapshot(link.id, arrival.zxid, arrival.database)
      }
      if (link.receiver.isCollecting && link.packetsReceived > 0) events.onPartOfPacket(link.id)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      const sizeBytes = error instanceof LengthError ? error.length : 0
      const end = sizeBytes > 0 ? ({ kind: 'tooLarge', sizeBytes } as const) : undefined
      this.#down(link, `unreadable: ${error.message}`, end)
    }
  }

  #down(link: Link, reason: string, end?: LinkEnd): void {
    link.socket.destroy()
    if (!this.#links.delete(link.id)) return
    this.#dirty.delete(link)
    this.#events?.onLinkDown(link.id, reason, end)
  }
}

/**
 * Pauses the socket until the next iteration of the event loop, so that other sockets are served
 * too. Without the pause, Node.js would read a busy socket many times in one iteration. When a long
 * history arrives, each of those reads takes tens of milliseconds to process.
 */
function rest(socket: Socket): void {
  socket.pause()
  setImmediate(() => socket.resume())
}

function pauseWhile(socket: Socket, isSo: () => boolean): void {
  socket.pause()
  const poll = setInterval(() => {
    if (isSo() && !socket.destroyed) return
    clearInterval(poll)
    socket.resume()
  }, 1)
}

function count(link: Link, packets: readonly QuorumPacket[]): void {
  link.packetsReceived += packets.length
  for (const { type } of packets) if (type === PacketType.request) link.requests++
}
