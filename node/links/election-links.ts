/**
 * Election connections (quorum.md "Election connections"). Each pair of members has one connection.
 * The member with the larger id opens it. The member with the smaller id only connects briefly, to
 * ask the other one to connect back. If messages queue up for a peer, only the newest is sent. A
 * new connection starts with the current vote, since the peer may have missed it.
 *
 * After a network failure, a connection may stay open without passing data, because the operating
 * system retransmits after ever longer pauses, of up to two minutes. So after several messages
 * without an answer, either side replaces the connection.
 */
import type { Alarm, Clock, Log } from '../../lib/base/ports.ts'
import { explainTlsError } from '../../lib/base/tls-failure.ts'
import { WarningLimiter } from '../../lib/base/warning-limiter.ts'
import { findMember, type HostPort, type Membership } from '../../lib/wire/config-string.ts'
import { FrameCutter } from '../../lib/wire/frames/frame.ts'
import { NOTIFICATION_MAX_BYTES } from '../../lib/wire/frames/notification.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { JuteError } from '../../lib/wire/reader.ts'
import {
  ANONYMOUS_OBSERVER_ID,
  encodeInitialMessage,
  type InitialMessage,
  InitialVersion,
  readInitialMessage,
} from '../../lib/wire/records/quorum.ts'
import { type HandshakeFailure, linkFailureOfError } from '../../lib/wire/status/failure-kinds.ts'
import { PORT_TEST_ID } from '../../lib/wire/status/self-check-messages.ts'
import { Writer } from '../../lib/wire/writer.ts'
import {
  distinctAddresses,
  type MemberAddresses,
  parseAddresses,
  printAddresses,
} from './addresses.ts'
import { dial } from './dialer.ts'
import type { ConnectFailure, ElectionConnection, Transport } from './ports.ts'
import { hasSpareAddress, type ProbeOptions, stillAnswers } from './reachability.ts'

export interface ElectionSettings {
  readonly me: PeerId
  readonly handshakeTimeoutMs: number
  /** If set, this value is used instead of both `SILENT_MS` and `UNREACHED_MS`. */
  readonly silentMs?: number
  /** Returns the answer to another member's test connection. */
  readonly portAnswer?: () => Uint8Array
  readonly log: Log
}

interface ElectionLinksOptions extends ElectionSettings, ProbeOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly transport: Transport<ElectionConnection>
}

/** What the member learns from its election connections. */
export interface ElectionEvents {
  /** Called with the content of each frame that arrives. */
  onNotification(from: PeerId, content: Uint8Array): void
  onPeerUp(peer: PeerId): void
  onPeerDown(peer: PeerId, failure?: HandshakeFailure): void
}

class PeerLink {
  /** The established connection. */
  socket: ElectionConnection | undefined = undefined
  /** How many connections have been established so far. */
  connections = 0
  /** The attempt to open a connection, if one is running. */
  attempt: Attempt | undefined = undefined
  /** The time of the first failure since the peer was last reached. */
  unreachedSinceMs: number | undefined = undefined
  /** A vote opens no new connection before this time (see `REDIAL_MS`). */
  redialAtMs = 0
  redial: Alarm | undefined = undefined
  /** True while a probe is checking whether the peer's address still answers. */
  isChecking = false
  /** The newest message that couldn't be written yet, because `socket` was full. */
  waiting: Uint8Array | undefined = undefined
  /**
   * `unanswered` counts the messages that were sent since this connection last received data.
   * `unansweredSinceMs` is the time at which the second of those messages was sent. The first
   * message isn't used for this, because it is often the last message of an earlier election, and
   * needed no answer.
   */
  unanswered = 0
  unansweredSinceMs = 0
}

interface Attempt {
  readonly candidates: readonly MemberAddresses[]
  readonly giveUp: () => void
}

/**
 * A connection is replaced if it has been silent for this long and more than `UNANSWERED_MAX`
 * messages are unanswered. This time is longer than any round trip. If a working connection is
 * replaced by mistake, no vote is lost.
 */
const SILENT_MS = 900
/** A warning is logged once a peer has been unreachable for this long. */
const UNREACHED_MS = 3000
/**
 * A connection is replaced only if more than this many messages are unanswered. A few missing
 * answers are normal, because a peer with the same vote doesn't reply.
 */
const UNANSWERED_MAX = 3
/**
 * A proxy, such as the sidecar of a service mesh, accepts connections for a member that is down,
 * and then closes them. The member seems to come and go each time, which changes the vote, and each
 * vote would connect again. So votes wait this long after a connection on which nothing arrived.
 */
const REDIAL_MS = 100
const KEEP_ALIVE_MS = 10_000
/**
 * An id that no member uses. It is below every id in a configuration, and far from the temporary
 * ids that Apache gives to observers that have no id of their own.
 */
const UNUSED_ID = -1_000_000

export class ElectionLinks {
  /** The members in the configuration that have opened a connection to this member. */
  readonly callers: Set<PeerId> = new Set<PeerId>()
  readonly #options: ElectionLinksOptions
  readonly #warnings: WarningLimiter
  readonly #peers = new Map<PeerId, PeerLink>()
  readonly #sockets = new Set<ElectionConnection>()
  #membership: Membership
  /** The newest known configuration, which may not be in force yet. */
  #lastSeen: () => Membership
  /**
   * The last temporary id that was given to an observer without an id. Temporary ids are negative.
   */
  #lastNameless = 0
  /**
   * This member's addresses, from the last configuration that listed this member. Other members
   * connect back to these addresses even if this member isn't in the current configuration.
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

  /**
   * The addresses at which the owner of this object must listen. The owner then passes incoming
   * connections to `accept`.
   */
  get ownAddresses(): MemberAddresses {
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
      this.#openForVote(to, peer)
      return
    }
    peer.waiting = content
    this.#sendWaiting(peer)
    this.#checkAddress(to, peer, peer.socket)
    this.#replaceIfSilent(to, peer)
  }

  /**
   * Sends a frame that isn't a vote. If there is no connection or the socket is full, the frame is
   * dropped instead of queued, so that it never replaces a queued vote.
   */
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

  #openForVote(id: PeerId, peer: PeerLink): void {
    const waitMs = peer.redialAtMs - this.#options.clock.monotonicMs()
    if (waitMs <= 0) {
      this.#open(id)
      return
    }
    peer.redial ??= this.#options.timers.after(waitMs, () => {
      peer.redial = undefined
      if (peer.socket === undefined) this.#open(id)
    })
  }

  #replaceIfSilent(id: PeerId, peer: PeerLink, how?: 'quietly'): void {
    const nowMs = this.#options.clock.monotonicMs()
    const isSilent = nowMs - peer.unansweredSinceMs >= (this.#options.silentMs ?? SILENT_MS)
    if (peer.unanswered <= UNANSWERED_MAX || !isSilent) return
    peer.unansweredSinceMs = nowMs
    this.#open(id, [], how)
  }

  /**
   * Asks other members to connect to this member. A member that connects proves that it could reach
   * this member if this member became the leader. A member is asked if `isAsked` returns true for
   * its host, and if it hasn't connected already.
   *
   * To ask, we open an ordinary election connection. The other member responds by connecting back,
   * but only if the caller's id is smaller than its own. So we identify ourselves with a small id
   * that no member uses.
   */
  askToCall(isAsked: (host: string) => boolean): void {
    const asId = this.#listed(0) === undefined ? 0 : UNUSED_ID
    for (const { id } of this.#membership.members) {
      const addresses = this.#listed(id) ?? []
      const host = addresses[0]?.host ?? ''
      if (this.#isStopped || this.callers.has(id) || !isAsked(host)) continue
      const ask = (socket: ElectionConnection): void => {
        this.#track(socket).write(this.#initialMessage(asId))
        socket.authenticateTo(host, () => this.#end(socket))
      }
      const { transport } = this.#options
      const candidates = [addresses]
      dial(this.#options, { candidates, transport, onConnected: ask, onFailed: () => {} })
    }
  }

  /**
   * Checks whether the network of a connection has failed, and if so, reconnects over another of
   * the peer's addresses.
   */
  #checkAddress(id: PeerId, peer: PeerLink, socket: ElectionConnection): void {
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

  #listed(id: PeerId, membership: Membership = this.#membership): MemberAddresses | undefined {
    const member = findMember(membership, id)
    return member?.addresses.map(({ host, electionPort: port }) => ({ host, port }))
  }

  /**
   * Connects to a member. It first tries `named`, the addresses that the member has just sent us,
   * and then the addresses in the configuration. `named` is not kept for later attempts, because
   * any client could have sent those addresses.
   */
  #open(id: PeerId, named: MemberAddresses = [], how?: 'quietly'): void {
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
        // Drop this connection if the peer has connected to us since we started dialling. The peer
        // could take our connection as a request to connect back, and would then replace the
        // connection that it has just opened.
        if (peer.connections !== connections) this.#end(this.#track(socket))
        else this.#opened(id, peer, candidates, socket)
      },
      onFailed: error => {
        peer.attempt = undefined
        if (how !== 'quietly') this.#warnUnreachable(id, peer, candidates, error)
        // Report the peer as down only if it has no connection. The failed attempt may have been
        // meant to replace an older connection that still works.
        if (peer.socket === undefined) this.#events?.onPeerDown(id, tlsFailureOf(error))
      },
    })
    peer.attempt = { candidates, giveUp }
  }

  /**
   * Logs a warning that a member is unreachable, but only after a while, because that member may
   * simply be starting a little later than this one.
   */
  #warnUnreachable(
    id: PeerId,
    peer: PeerLink,
    candidates: readonly MemberAddresses[],
    error: ConnectFailure,
  ): void {
    const nowMs = this.#options.clock.monotonicMs()
    peer.unreachedSinceMs ??= nowMs
    if (nowMs - peer.unreachedSinceMs < (this.#options.silentMs ?? UNREACHED_MS)) return
    const at = candidates.map(printAddresses).join(' ')
    this.#warnings.warn('a member cannot be reached', { peer: id, at, error: error.message })
  }

  #opened(
    id: PeerId,
    peer: PeerLink,
    candidates: readonly MemberAddresses[],
    socket: ElectionConnection,
  ): void {
    const attempt = { candidates, giveUp: () => socket.destroy() }
    const end = (): boolean => {
      if (peer.attempt !== attempt) return false
      peer.attempt = undefined
      return true
    }
    // The socket is connected, but the attempt counts as running until the initial message has been
    // sent and authentication has finished.
    peer.attempt = attempt
    this.#track(socket).onClose(() => {
      if (end() && peer.socket === undefined) this.#events?.onPeerDown(id, socket.loginFailure)
    })
    socket.write(this.#initialMessage())
    // For authentication, use the peer's host name from the configuration if there is one.
    // Otherwise use the name that the peer has sent us.
    const host = candidates.at(-1)?.[0]?.host ?? ''
    socket.authenticateTo(host, () => {
      end()
      // The member with the larger id opens the permanent connection. If the peer has the larger
      // id, we connected only to ask it to connect back, so we can close our connection now.
      if (id > this.#options.me) this.#end(socket)
      else this.#establish(id, socket)
    })
  }

  /** Registers a socket, so that `stop` can close it. */
  #track(socket: ElectionConnection): ElectionConnection {
    this.#sockets.add(socket)
    socket.onClose(() => this.#sockets.delete(socket))
    return socket
  }

  /**
   * Ends a connection, with a time limit. A suspended peer never closes its side, so without the
   * limit we would leak one socket for each vote that we try to send to it.
   */
  #end(socket: ElectionConnection): void {
    socket.end()
    this.#destroyLater(socket)
  }

  #destroyLater(socket: ElectionConnection): Alarm {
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
  accept(socket: ElectionConnection): void {
    if (this.#isStopped) {
      socket.destroy()
      return
    }
    // The time limit applies to the whole initial message. It doesn't restart when a part of the
    // message arrives.
    const limit = this.#destroyLater(this.#track(socket))
    const received = new Writer()
    socket.read(chunk => {
      const bytes = received.raw(chunk).written()
      try {
        const opening = readInitialMessage(bytes)
        if (opening === undefined) return
        limit.cancel()
        socket.stopReading(bytes.subarray(opening.length))
        // Add the connecting member to `callers` now, without waiting for SASL to finish. An Apache
        // member skips SASL when it connects to a non-voter, so that step might never finish.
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

  #introduced(socket: ElectionConnection, { serverId, address }: InitialMessage): void {
    const { me, portAnswer } = this.#options
    if (serverId === ANONYMOUS_OBSERVER_ID) {
      this.#establish(--this.#lastNameless, socket)
      return
    }
    const id = Number(serverId)
    if (id === PORT_TEST_ID && portAnswer !== undefined) {
      socket.write(portAnswer())
      this.#end(socket)
      return
    }
    if (id === me || !Number.isSafeInteger(id) || isNameless(id)) {
      socket.destroy()
      return
    }
    if (id > me) {
      this.#establish(id, socket)
      return
    }
    // A member with a smaller id is asking us to connect to it, so open a new connection. We may
    // already have opened one while the request was on its way. If so, keep that earlier connection
    // until the new one is ready, because closing it now would make the member ask again. On a slow
    // network, that cycle could repeat without any vote getting through.
    const named = parseAddresses(address, socket.remoteAddress)
    this.#end(socket)
    this.#open(id, named)
  }

  #establish(id: PeerId, socket: ElectionConnection): void {
    const peer = this.#peer(id)
    const former = peer.socket
    peer.socket = socket
    peer.unreachedSinceMs = undefined
    peer.connections++
    // If the peer opened the new connection, close the old one at once. If we opened it, wait a
    // while before closing the old one. The peer may not have switched to the new connection yet,
    // and would be left without any.
    const isCaller = id < this.#options.me
    if (isCaller && former !== undefined) this.#destroyLater(former)
    else former?.destroy()
    socket.keepAlive(KEEP_ALIVE_MS)
    const frames = messageCutter(socket, content => this.#events?.onNotification(id, content))
    peer.unanswered = 0
    let isHeard = false
    socket.read(chunk => {
      if (peer.socket !== socket) return
      isHeard = true
      peer.unanswered = 0
      frames.push(chunk)
    })
    socket.onDrain(() => this.#sendWaiting(peer))
    socket.onClose(() => {
      if (peer.socket !== socket) return
      peer.socket = undefined
      peer.redialAtMs = isHeard ? 0 : this.#options.clock.monotonicMs() + REDIAL_MS
      // Don't report the peer as down while a new connection is being opened. The peer is reported
      // as up or down when that attempt ends.
      const isBeingReplaced = isCaller && peer.attempt !== undefined
      if (isNameless(id)) this.#peers.delete(id)
      else if (!isBeingReplaced) this.#events?.onPeerDown(id)
    })
    // Drop any message that was waiting for the old connection. The member responds to `onPeerUp`
    // by sending its current vote.
    peer.waiting = undefined
    this.#events?.onPeerUp(id)
  }

  #sendWaiting(peer: PeerLink): void {
    const { socket, waiting } = peer
    if (socket === undefined || waiting === undefined || socket.isFull) return
    peer.waiting = undefined
    this.#write(peer, socket, waiting)
  }

  #write(peer: PeerLink, socket: ElectionConnection, content: Uint8Array): void {
    if (++peer.unanswered === 2) peer.unansweredSinceMs = this.#options.clock.monotonicMs()
    socket.write(new Writer(4 + content.length).buffer(content).written())
  }
}

function tlsFailureOf(error: ConnectFailure): HandshakeFailure | undefined {
  if (linkFailureOfError(error) !== 'tls') return undefined
  return { kind: 'tls', text: explainTlsError(error)?.text ?? error.message }
}

/** Reads length-prefixed messages. An invalid length, including 0, ends the connection. */
function messageCutter(
  socket: ElectionConnection,
  onContent: (content: Uint8Array) => void,
): FrameCutter {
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

/** Whether this is a temporary id, which an observer without an id gets for a single connection. */
function isNameless(id: PeerId): boolean {
  return id < 0
}
