/**
 * Election connections (quorum.md "Election connections"). Each pair of members has one. The
 * member with the larger id opens it; the other one only connects to ask for it. If messages queue
 * up for a peer, only the newest is sent. A new connection starts with the present vote, since the
 * peer may have missed it.
 *
 * After a network failure, connections may stay open without passing data: the operating system
 * retries after ever longer pauses, up to two minutes. So after several messages without an
 * answer, either side replaces the connection.
 */
import type { Alarm, Clock, Log } from '../../lib/base/ports.ts'
import { WarningLimiter } from '../../lib/base/warning-limiter.ts'
import { type HostPort, type Membership, memberOf } from '../../lib/wire/config-string.ts'
import { FrameCutter } from '../../lib/wire/frame.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { NOTIFICATION_MAX_BYTES } from '../../lib/wire/notification.ts'
import { JuteError } from '../../lib/wire/reader.ts'
import {
  encodeInitialMessage,
  type InitialMessage,
  InitialVersion,
  NAMELESS_ID,
  readInitialMessage,
} from '../../lib/wire/records/quorum.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { type Addresses, distinctAddresses, parseAddresses, printAddresses } from './addresses.ts'
import { dial } from './dialer.ts'
import type { Connection, Failure, Transport } from './ports.ts'
import { hasSpareAddress, type ProbeOptions, stillAnswers } from './reachability.ts'

export interface ElectionSettings {
  readonly me: PeerId
  readonly handshakeTimeoutMs: number
  /** Replaces both `SILENT_MS` and `UNREACHED_MS`. */
  readonly silentMs?: number
  readonly log: Log
}

interface ElectionLinksOptions extends ElectionSettings, ProbeOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly transport: Transport<Connection>
}

/** What the member learns from its election connections. */
export interface ElectionEvents {
  /** The content of a frame. */
  onNotification(from: PeerId, content: Uint8Array): void
  onPeerUp(peer: PeerId): void
  onPeerDown(peer: PeerId): void
}

class PeerLink {
  /** The established connection. */
  socket: Connection | undefined = undefined
  /** How many connections have been established so far. */
  connections = 0
  /** The attempt to open a connection, if one is running. */
  attempt: Attempt | undefined = undefined
  /** When the first failure occurred since the peer was last reached. */
  unreachedSinceMs: number | undefined = undefined
  /** True while a check is running whether the peer's address still answers. */
  isChecking = false
  /** The message that `socket` has not taken yet. */
  waiting: Uint8Array | undefined = undefined
  /**
   * Messages since the last data from this connection, and when the second of them was sent. The
   * first is often the last word of an earlier election, which needed no answer.
   */
  unanswered = 0
  unansweredSinceMs = 0
}

interface Attempt {
  readonly candidates: readonly Addresses[]
  readonly giveUp: () => void
}

/**
 * A connection is replaced after this time without an answer. It is longer than any round trip, and
 * a needless replacement costs no vote.
 */
const SILENT_MS = 900
/** After this time, the log reports a peer that cannot be reached. */
const UNREACHED_MS = 3000
/** One missing answer is normal: a peer with the same vote does not reply. */
const UNANSWERED_MAX = 3
const KEEP_ALIVE_MS = 10_000
/**
 * An id that no member uses. It is below every listed id, and far from those that Apache gives to
 * observers without one.
 */
const UNUSED_ID = -1_000_000

export class ElectionLinks {
  /** Listed members that have opened a connection to this one. */
  readonly callers: Set<PeerId> = new Set<PeerId>()
  readonly #options: ElectionLinksOptions
  readonly #warnings: WarningLimiter
  readonly #peers = new Map<PeerId, PeerLink>()
  readonly #sockets = new Set<Connection>()
  #membership: Membership
  /** The newest known configuration, which may not be in force yet. */
  #lastSeen: () => Membership
  /** The last temporary id. Observers without an id get negative ones. */
  #lastNameless = 0
  /**
   * Our addresses as last listed. Other members call back there, even if the configuration in
   * force does not list this member yet, or no longer does.
   */
  #own: readonly HostPort[]
  #events: ElectionEvents | undefined = undefined
  #isStopped = false

  constructor(options: ElectionLinksOptions, membership: Membership) {
    this.#options = options
    this.#warnings = new WarningLimiter(options.log, options.clock)
    this.#membership = membership
    this.#lastSeen = () => membership
    this.#own = this.#listed(options.me) ?? [{ host: '127.0.0.1', port: 0 }]
  }

  /** The addresses at which the owner must listen, and pass connections to `accept`. */
  get ownAddresses(): Addresses {
    return this.#own
  }

  reportTo(events: ElectionEvents, lastSeen: () => Membership): void {
    this.#events = events
    this.#lastSeen = lastSeen
  }

  stop(): void {
    this.#isStopped = true
    for (const peer of this.#peers.values()) peer.attempt?.giveUp()
    for (const socket of this.#sockets) socket.destroy()
  }

  reconfigure(membership: Membership): void {
    this.#membership = membership
    this.#own = this.#listed(this.#options.me) ?? this.#own
  }

  notify(to: PeerId, content: Uint8Array): void {
    if (this.#isStopped) return
    if (to === this.#options.me) {
      this.#options.timers.soon(() => this.#events?.onNotification(to, content))
      return
    }
    if (isNameless(to) && !this.#peers.has(to)) return
    const peer = this.#peer(to)
    if (peer.socket === undefined) {
      this.#open(to)
      return
    }
    peer.waiting = content
    this.#sendWaiting(peer)
    this.#checkAddress(to, peer, peer.socket)
    this.#replaceIfSilent(to, peer)
  }

  /** Sends a frame that may be dropped, and that never takes the place of a vote. */
  tell(to: PeerId, content: Uint8Array): void {
    const peer = this.#peers.get(to)
    if (this.#isStopped || peer?.socket === undefined) return
    if (!peer.socket.isFull) this.#write(peer, peer.socket, content)
    this.#replaceIfSilent(to, peer, 'quietly')
  }

  /** Opens the connection if there is none. A failure isn't logged. */
  keepOpen(to: PeerId): void {
    if (this.#peers.get(to)?.socket === undefined) this.#open(to, [], 'quietly')
  }

  #replaceIfSilent(id: PeerId, peer: PeerLink, how?: 'quietly'): void {
    const nowMs = this.#options.clock.monotonicMs()
    const isSilent = nowMs - peer.unansweredSinceMs >= (this.#options.silentMs ?? SILENT_MS)
    if (peer.unanswered <= UNANSWERED_MAX || !isSilent) return
    peer.unansweredSinceMs = nowMs
    this.#open(id, [], how)
  }

  /**
   * Makes the members on these hosts connect to this one, unless they have done so. That proves
   * that they could follow it as their leader. A member calls back only a smaller id, so the
   * request names one that is not in use.
   */
  askToCall(isAsked: (host: string) => boolean): void {
    const asId = this.#listed(0) === undefined ? 0 : UNUSED_ID
    for (const { id } of this.#membership.members) {
      const addresses = this.#listed(id) ?? []
      const host = addresses[0]?.host ?? ''
      if (this.#isStopped || this.callers.has(id) || !isAsked(host)) continue
      const ask = (socket: Connection): void => {
        this.#track(socket).write(this.#initialMessage(asId))
        socket.authenticateTo(host, () => this.#end(socket))
      }
      const { transport } = this.#options
      const candidates = [addresses]
      dial(this.#options, { candidates, transport, onConnected: ask, onFailed: () => {} })
    }
  }

  /** Replaces a connection with one over another network if its own network has failed. */
  #checkAddress(id: PeerId, peer: PeerLink, socket: Connection): void {
    const addresses = this.#listed(id) ?? []
    if (!hasSpareAddress(addresses, this.#options) || peer.isChecking) return
    peer.isChecking = true
    const address = socket.remoteAddress
    stillAnswers(this.#options, address, addresses, isThere => {
      peer.isChecking = false
      if (isThere || peer.socket !== socket) return
      this.#options.log.info('an address of a member does not answer', { peer: id, address })
      this.#open(id)
    })
  }

  #peer(id: PeerId): PeerLink {
    let peer = this.#peers.get(id)
    if (peer === undefined) this.#peers.set(id, (peer = new PeerLink()))
    return peer
  }

  #listed(id: PeerId, membership: Membership = this.#membership): Addresses | undefined {
    const member = memberOf(membership, id)
    return member?.addresses.map(({ host, electionPort: port }) => ({ host, port }))
  }

  /**
   * Calls a member at its listed addresses, and first at `named`, which it has just sent. That is
   * not stored, because any client could send it.
   */
  #open(id: PeerId, named: Addresses = [], how?: 'quietly'): void {
    const listed = [this.#listed(id) ?? [], this.#listed(id, this.#lastSeen()) ?? []]
    const candidates = distinctAddresses([named, ...listed])
    if (candidates.length === 0 || this.#isStopped) return
    const peer = this.#peer(id)
    if (peer.attempt !== undefined) {
      const tried = peer.attempt.candidates
      if (distinctAddresses([...tried, named]).length === tried.length) return
      peer.attempt.giveUp()
    }
    const { connections } = peer
    const giveUp = dial(this.#options, {
      candidates,
      transport: this.#options.transport,
      onConnected: socket => {
        peer.attempt = undefined
        // If the peer has called meanwhile, our request would make it replace that connection.
        if (peer.connections !== connections) this.#end(this.#track(socket))
        else this.#opened(id, peer, candidates, socket)
      },
      onFailed: error => {
        peer.attempt = undefined
        if (how !== 'quietly') this.#warnUnreachable(id, peer, candidates, error)
        // The old connection, which was to be replaced, may still work.
        if (peer.socket === undefined) this.#events?.onPeerDown(id)
      },
    })
    peer.attempt = { candidates, giveUp }
  }

  /** Warns only after a while, because other members may start a little later. */
  #warnUnreachable(
    id: PeerId,
    peer: PeerLink,
    candidates: readonly Addresses[],
    error: Failure,
  ): void {
    const nowMs = this.#options.clock.monotonicMs()
    peer.unreachedSinceMs ??= nowMs
    if (nowMs - peer.unreachedSinceMs < (this.#options.silentMs ?? UNREACHED_MS)) return
    const at = candidates.map(printAddresses).join(' ')
    this.#warnings.warn('a member cannot be reached', { peer: id, at, error: error.message })
  }

  #opened(id: PeerId, peer: PeerLink, candidates: readonly Addresses[], socket: Connection): void {
    const attempt = { candidates, giveUp: () => socket.destroy() }
    const end = (): boolean => {
      if (peer.attempt !== attempt) return false
      peer.attempt = undefined
      return true
    }
    // Until both sides know each other's identity.
    peer.attempt = attempt
    this.#track(socket).onClose(() => {
      if (end() && peer.socket === undefined) this.#events?.onPeerDown(id)
    })
    socket.write(this.#initialMessage())
    // A listed host comes before one that the peer has named.
    const host = candidates.at(-1)?.[0]?.host ?? ''
    socket.authenticateTo(host, () => {
      end()
      // The member with the larger id opens the permanent connection. Ours only asked for it.
      if (id > this.#options.me) this.#end(socket)
      else this.#establish(id, socket)
    })
  }

  /** Registers a socket, so that `stop` can close it. */
  #track(socket: Connection): Connection {
    this.#sockets.add(socket)
    socket.onClose(() => this.#sockets.delete(socket))
    return socket
  }

  /**
   * Ends a connection, with a time limit. A suspended peer never closes its side, and must not tie
   * up one socket for each vote.
   */
  #end(socket: Connection): void {
    socket.end()
    this.#destroyLater(socket)
  }

  #destroyLater(socket: Connection): Alarm {
    const { handshakeTimeoutMs, timers } = this.#options
    const limit = timers.after(handshakeTimeoutMs, () => socket.destroy())
    socket.onClose(() => limit.cancel())
    return limit
  }

  /**
   * Builds the initial message. Members that support only one address can't parse a list of
   * several.
   */
  #initialMessage(asId: PeerId = this.#options.me): Uint8Array {
    const { multiAddress } = this.#options
    const { addressList, oneAddress } = InitialVersion
    const addresses = multiAddress.enabled ? this.#own : this.#own.slice(0, 1)
    return encodeInitialMessage({
      version: multiAddress.enabled ? addressList : oneAddress,
      serverId: BigInt(asId),
      address: printAddresses(addresses),
    })
  }

  /** Takes a connection that has arrived at the election port. */
  accept(socket: Connection): void {
    if (this.#isStopped) {
      socket.destroy()
      return
    }
    // One limit for the whole initial message, however many parts it arrives in.
    const limit = this.#destroyLater(this.#track(socket))
    const received = new Writer()
    socket.read(chunk => {
      const bytes = received.raw(chunk).written()
      try {
        const opening = readInitialMessage(bytes)
        if (opening === undefined) return
        limit.cancel()
        socket.stopReading(bytes.subarray(opening.length))
        // Before SASL, which Apache's members skip when they call an id that has no vote.
        const caller = Number(opening.message.serverId)
        if (this.#listed(caller) !== undefined) this.callers.add(caller)
        socket.authenticateCaller(() => this.#introduced(socket, opening.message))
      } catch (error) {
        if (!(error instanceof JuteError)) throw error
        const facts = { address: socket.remoteAddress, error: error.message }
        this.#warnings.warn('unreadable election connection', facts)
        socket.destroy()
      }
    })
  }

  #introduced(socket: Connection, { serverId, address }: InitialMessage): void {
    const { me } = this.#options
    if (serverId === NAMELESS_ID) {
      this.#establish(--this.#lastNameless, socket)
      return
    }
    const id = Number(serverId)
    if (id === me || !Number.isSafeInteger(id) || isNameless(id)) {
      socket.destroy()
      return
    }
    if (id > me) {
      this.#establish(id, socket)
      return
    }
    // A member with a smaller id asks for a connection. Its request may have crossed our call, so
    // the present connection stays in use until the new one is ready. Closing it now would make the
    // member ask again, and on a slow network that can repeat without any vote getting through.
    const named = parseAddresses(address, socket.remoteAddress)
    this.#end(socket)
    this.#open(id, named)
  }

  #establish(id: PeerId, socket: Connection): void {
    const peer = this.#peer(id)
    const former = peer.socket
    peer.socket = socket
    peer.unreachedSinceMs = undefined
    peer.connections++
    // The member that was called closes the old connection, so it never finds itself without one.
    const isCaller = id < this.#options.me
    if (isCaller && former !== undefined) this.#destroyLater(former)
    else former?.destroy()
    socket.keepAlive(KEEP_ALIVE_MS)
    const frames = messageCutter(socket, content => this.#events?.onNotification(id, content))
    peer.unanswered = 0
    socket.read(chunk => {
      if (peer.socket !== socket) return
      peer.unanswered = 0
      frames.push(chunk)
    })
    socket.onDrain(() => this.#sendWaiting(peer))
    socket.onClose(() => {
      if (peer.socket !== socket) return
      peer.socket = undefined
      // A replacement that is under way reports its own outcome.
      const isBeingReplaced = isCaller && peer.attempt !== undefined
      if (isNameless(id)) this.#peers.delete(id)
      else if (!isBeingReplaced) this.#events?.onPeerDown(id)
    })
    // No message outlives its connection. The member answers this event with its present vote.
    peer.waiting = undefined
    this.#events?.onPeerUp(id)
  }

  #sendWaiting(peer: PeerLink): void {
    const { socket, waiting } = peer
    if (socket === undefined || waiting === undefined || socket.isFull) return
    peer.waiting = undefined
    this.#write(peer, socket, waiting)
  }

  #write(peer: PeerLink, socket: Connection, content: Uint8Array): void {
    if (++peer.unanswered === 2) peer.unansweredSinceMs = this.#options.clock.monotonicMs()
    socket.write(new Writer(4 + content.length).buffer(content).written())
  }
}

/** Reads length-prefixed messages. An invalid length, including 0, ends the connection. */
function messageCutter(socket: Connection, onContent: (content: Uint8Array) => void): FrameCutter {
  const badLength = (): boolean => {
    socket.destroy()
    return false
  }
  const frame = (bytes: Uint8Array, start: number, end: number): boolean => {
    if (end === start) return badLength()
    onContent(Uint8Array.from(bytes.subarray(start, end)))
    return true
  }
  return new FrameCutter({ frame, badLength }, NOTIFICATION_MAX_BYTES)
}

/** Whether this is a temporary id of an observer without one, valid for a single connection. */
function isNameless(id: PeerId): boolean {
  return id < 0
}
