/**
 * Connections between members. Each direction of a link keeps its order, takes time, and can be cut
 * alone. Packets sent into a cut wait, as TCP retransmits, until the cut heals or an end closes the
 * link. Of the election messages in a cut only the newest arrives. None reaches a later process
 * than the one it was sent to. Simplification: bandwidth is unlimited.
 */

import type { PeerId } from '../../lib/wire/ids.ts'
import type { LinkId } from '../../node/zab/inputs.ts'
import type { World } from './world.ts'

export interface NetTimes {
  readonly delayMs: { readonly low: number; readonly high: number }
  /** Added to each new quorum link, as by TLS, slow DNS or an address that does not answer. */
  readonly connectMs?: number
  /** These members are at sites of their own, this far from all others. */
  readonly distant?: { readonly ids: readonly PeerId[]; readonly roundTripMs: number }
}

/** How long a connection attempt to a member behind a cut takes to fail. */
const CONNECT_TIMEOUT_MS = 1000

export type Port = 'quorum' | 'observerMaster'

/** One end of the network: a running member. */
export interface Endpoint {
  readonly id: PeerId
  /** Whether the port is open. */
  isListening(port: Port): boolean
  onVote(from: PeerId, message: unknown): void
  /** The election connection to a member is up, or was reset. */
  onPeer(peer: PeerId, isUp: boolean): void
  onAccepted(link: LinkId): void
  onLinkDown(link: LinkId): void
  onMessage(link: LinkId, message: unknown): void
}

interface End {
  readonly endpoint: Endpoint
  isOpen: boolean
  /**
   * Messages in flight to this end, in order. `isEnd` marks the close of the link by the sender.
   */
  readonly incoming: { readonly message: unknown; readonly atMs: number; readonly isEnd: boolean }[]
  isDelivering: boolean
}

interface Link {
  readonly id: LinkId
  readonly ends: readonly [End, End]
}

export class SimNet {
  readonly #world: World
  #times: NetTimes
  /** Who is reached under an id: of several, the one that came last. */
  readonly #endpoints: Map<PeerId, Endpoint>
  readonly #running: Set<Endpoint> = new Set()
  readonly #links: Map<LinkId, Link>
  /** `from>to` of every direction that is cut. */
  readonly #cuts: Set<string>
  /** Members whose ports are not open yet. */
  readonly #late: Set<PeerId> = new Set()
  /** `from>to` of every direction in which a cut hides that `from` has started. */
  readonly #hiddenStarts: Set<string> = new Set()
  readonly #lastVote: Map<string, unknown>
  readonly #voteAtMs: Map<string, number>
  #counter: number

  constructor(world: World, times: NetTimes) {
    this.#world = world
    this.#times = times
    this.#endpoints = new Map()
    this.#links = new Map()
    this.#cuts = new Set()
    this.#lastVote = new Map()
    this.#voteAtMs = new Map()
    this.#counter = 0
  }

  setTimes(times: NetTimes): void {
    this.#times = times
  }

  attach(endpoint: Endpoint): void {
    this.#running.add(endpoint)
    this.#endpoints.set(endpoint.id, endpoint)
    this.#announce(endpoint.id, true)
    for (const key of this.#lastVote.keys()) {
      if (key.endsWith(`>${endpoint.id}`)) this.#lastVote.delete(key)
    }
  }

  /** The process has ended. Its sockets close, but a cut hides that from the other end. */
  detach(endpoint: Endpoint): void {
    this.#running.delete(endpoint)
    const clone = [...this.#running].find(({ id }) => id === endpoint.id)
    if (clone !== undefined) this.#endpoints.set(clone.id, clone)
    else if (this.#endpoints.get(endpoint.id) === endpoint) this.#endpoints.delete(endpoint.id)
    this.#announce(endpoint.id, clone !== undefined)
    for (const link of this.#links.values()) {
      for (const end of link.ends) if (end.endpoint === endpoint) this.#shut(link, end)
    }
    for (const key of this.#lastVote.keys()) {
      if (key.startsWith(`${endpoint.id}>`)) this.#lastVote.delete(key)
    }
  }

  cut(from: PeerId, to: PeerId): void {
    this.#cuts.add(`${from}>${to}`)
  }

  /** No link reaches this member until `heal`, as if it were slow to open its port. */
  refuse(to: PeerId): void {
    this.#late.add(to)
  }

  /** Removes every cut. Waiting packets are delivered, and the last votes are sent again. */
  heal(): void {
    const healed = [...this.#cuts]
    this.#cuts.clear()
    this.#late.clear()
    for (const link of this.#links.values()) for (const end of link.ends) this.#deliver(link, end)
    for (const key of healed) {
      const message = this.#lastVote.get(key)
      const [from, to] = key.split('>').map(Number)
      if (message !== undefined) this.#carryVote(from!, to!, message)
      if (this.#hiddenStarts.delete(key)) this.#tellOf(from!, to!, true)
    }
  }

  isCut(from: PeerId, to: PeerId): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(`${from}>${to}`)
  }

  /** Resets every link between the two members. Both ends notice at once. */
  breakLinks(a: PeerId, b: PeerId): void {
    for (const link of this.#links.values()) {
      const ids = link.ends.map(end => end.endpoint.id)
      if (!ids.includes(a) || !ids.includes(b)) continue
      this.#links.delete(link.id)
      for (const end of link.ends) {
        if (!end.isOpen) continue
        end.isOpen = false
        end.incoming.length = 0
        end.endpoint.onLinkDown(link.id)
      }
    }
  }

  vote(from: PeerId, to: PeerId, message: unknown): void {
    this.#lastVote.set(`${from}>${to}`, message)
    this.#carryVote(from, to, message)
  }

  /** Delivers the last vote of this pair again, perhaps minutes late. */
  repeatVote(from: PeerId, to: PeerId): void {
    const message = this.#lastVote.get(`${from}>${to}`)
    if (message !== undefined) this.#carryVote(from, to, message)
  }

  connect(from: Endpoint, to: PeerId, port: Port, done: (link: LinkId | undefined) => void): void {
    const isCut = this.isCut(from.id, to) || this.isCut(to, from.id)
    const setUpMs = (this.#times.connectMs ?? 0) + this.#distanceMs(from.id, to)
    this.#world.after(isCut ? CONNECT_TIMEOUT_MS : setUpMs + this.#delay(from.id, to), () => {
      const target = this.#endpoints.get(to)
      const isReachable = !this.isCut(from.id, to) && !this.isCut(to, from.id)
      if (!this.#running.has(from)) return
      const isOpen = !this.#late.has(to) && target?.isListening(port) === true
      if (target === undefined || !isReachable || !isOpen) {
        done(undefined)
        return
      }
      const link: Link = { id: ++this.#counter, ends: [newEnd(from), newEnd(target)] }
      this.#links.set(link.id, link)
      target.onAccepted(link.id)
      done(link.id)
    })
  }

  send(from: Endpoint, id: LinkId, message: unknown): void {
    this.#queue(from, id, message, false)
  }

  /** Closes the link after everything that was sent. Nothing more arrives at this end. */
  close(from: Endpoint, id: LinkId): void {
    const link = this.#links.get(id)
    const end = link?.ends.find(end => end.endpoint === from)
    if (link !== undefined && end !== undefined) this.#shut(link, end)
  }

  /**
   * Other members see on their election connections that a member starts or stops, unless a cut
   * hides it.
   */
  #announce(id: PeerId, isUp: boolean): void {
    for (const other of this.#endpoints.keys()) {
      if (other === id) continue
      if (!this.isCut(id, other)) this.#tellOf(id, other, isUp)
      else if (isUp) this.#hiddenStarts.add(`${id}>${other}`)
      else this.#hiddenStarts.delete(`${id}>${other}`)
    }
  }

  #tellOf(id: PeerId, to: PeerId, isUp: boolean): void {
    const other = this.#endpoints.get(to)
    this.#world.after(this.#delay(id, to), () => {
      if (this.#endpoints.get(to) === other) other?.onPeer(id, isUp)
    })
  }

  #shut(link: Link, end: End): void {
    if (!end.isOpen) return
    this.#queue(end.endpoint, link.id, undefined, true)
    end.isOpen = false
    end.incoming.length = 0
    if (link.ends.every(each => !each.isOpen)) this.#links.delete(link.id)
  }

  #queue(from: Endpoint, id: LinkId, message: unknown, isEnd: boolean): void {
    const link = this.#links.get(id)
    if (link === undefined) return
    const [a, b] = link.ends
    const own = a.endpoint === from ? a : b
    const other = own === a ? b : a
    if (!own.isOpen || !other.isOpen) return
    const earliest = other.incoming.at(-1)?.atMs ?? 0
    const atMs = Math.max(earliest, this.#world.nowMs + this.#delay(from.id, other.endpoint.id))
    other.incoming.push({ message, atMs, isEnd })
    this.#deliver(link, other)
  }

  #deliver(link: Link, end: End): void {
    const first = end.incoming[0]
    if (first === undefined || end.isDelivering || !end.isOpen) return
    end.isDelivering = true
    this.#world.after(first.atMs - this.#world.nowMs, () => {
      end.isDelivering = false
      const other = link.ends[0] === end ? link.ends[1] : link.ends[0]
      if (!end.isOpen || this.isCut(other.endpoint.id, end.endpoint.id)) return
      const next = end.incoming.shift()
      if (next === undefined) return
      if (next.isEnd) {
        end.isOpen = false
        end.incoming.length = 0
        if (!other.isOpen) this.#links.delete(link.id)
        end.endpoint.onLinkDown(link.id)
        return
      }
      end.endpoint.onMessage(link.id, next.message)
      this.#deliver(link, end)
    })
  }

  #carryVote(from: PeerId, to: PeerId, message: unknown): void {
    if (this.isCut(from, to)) return
    const key = `${from}>${to}`
    const atMs = Math.max(this.#voteAtMs.get(key) ?? 0, this.#world.nowMs + this.#delay(from, to))
    this.#voteAtMs.set(key, atMs)
    const target = this.#endpoints.get(to)
    this.#world.after(atMs - this.#world.nowMs, () => {
      if (!this.isCut(from, to) && this.#endpoints.get(to) === target) target?.onVote(from, message)
    })
  }

  /** One way. */
  #distanceMs(from: PeerId, to: PeerId): number {
    const { distant } = this.#times
    return distant?.ids.some(id => id === from || id === to) ? distant.roundTripMs / 2 : 0
  }

  #delay(from: PeerId, to: PeerId): number {
    const { low, high } = this.#times.delayMs
    return this.#distanceMs(from, to) + low + (this.#world.random.int(1000) / 1000) * (high - low)
  }
}

function newEnd(endpoint: Endpoint): End {
  return { endpoint, isOpen: true, incoming: [], isDelivering: false }
}
