/**
 * Exchanges self-checks over the existing election connections. Those often outlive a fault that
 * blocks new connections, so the members can still tell each other about it.
 */
import type { Timers } from '../../../lib/base/ports.ts'
import { tryParseMembership } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { SelfCheck } from '../../../lib/wire/status/self-check.ts'
import {
  encodeSelfCheckFrame,
  type SelfCheckFrame,
} from '../../../lib/wire/status/self-check-messages.ts'
import { type VoterList, type VoterLists, voterListOf } from '../../../lib/wire/voter-list.ts'

/** Enough for a few retransmissions on a line between continents. */
const PONG_LIMIT_MS = 2500
/** The other member may first have to finish a running self-check. */
const CHECK_LIMIT_MS = 12_000
/** No real ensemble has this many members. */
const PEERS_MAX = 1024
/** Enough for a hundred server lines. A longer configuration in a vote isn't kept. */
const CONFIG_MAX = 16_384

interface ExchangeOptions {
  readonly timers: Pick<Timers, 'after'>
  readonly tell: (to: PeerId, content: Uint8Array) => void
  readonly latest: () => SelfCheck | undefined
  /** Examines this member again. */
  readonly examine: () => Promise<SelfCheck | undefined>
}

interface Peer {
  readonly understands: boolean
  check: SelfCheck | undefined
  /** The configuration in its latest vote, and the list in that, once somebody has asked for it. */
  voted: { readonly text: string | undefined; list?: VoterList | undefined }
  /** The tokens of the newest pings that still wait for a fresh self-check. */
  readonly owed: number[]
}

export class CheckExchange {
  readonly #options: ExchangeOptions
  /** The members whose vote has arrived on the present connection. */
  readonly #peers = new Map<PeerId, Peer>()
  readonly #waiting = new Map<string, (frame: SelfCheckFrame | undefined) => void>()
  #token = 0

  constructor(options: ExchangeOptions) {
    this.#options = options
  }

  /** Whether a member understands self-checks. Undefined if there is no connection to it. */
  understands(id: PeerId): boolean | undefined {
    return this.#peers.get(id)?.understands
  }

  /** The latest self-checks of the other members. */
  get checks(): readonly SelfCheck[] {
    return [...this.#peers.values()].flatMap(({ check }) => check ?? [])
  }

  /**
   * The voters that the other members counted when they last voted. Apache's members tell them too.
   * With reconfig they may be outdated, because a reconfig needs no election.
   */
  get votedLists(): VoterLists {
    const lists = new Map<PeerId, VoterList>()
    for (const [id, { voted }] of this.#peers) {
      if (!('list' in voted)) {
        const membership = tryParseMembership(voted.text)
        voted.list = membership && voterListOf(membership)
      }
      // An observer without an id of its own gets a negative one.
      if (voted.list !== undefined && id >= 0) lists.set(id, voted.list)
    }
    return lists
  }

  onVote(from: PeerId, understands: boolean, config?: string): void {
    const text = config !== undefined && config.length <= CONFIG_MAX ? config : undefined
    const known = this.#peers.get(from)
    if (known?.understands === understands) {
      if (known.voted.text !== text) known.voted = { text }
    } else if (this.#peers.size < PEERS_MAX) {
      this.#peers.set(from, { understands, check: undefined, voted: { text }, owed: [] })
    }
  }

  /** Called when a connection ends or begins, because the next one may lead to another process. */
  forget(id: PeerId): void {
    this.#peers.delete(id)
    for (const [key, done] of this.#waiting) if (key.startsWith(`${id} `)) done(undefined)
  }

  onFrame(from: PeerId, frame: SelfCheckFrame): void {
    const peer = this.#peers.get(from)
    if (peer?.understands !== true) return
    if (frame.check?.id === from) peer.check = frame.check
    if (frame.kind === 'ping') this.#answer(from, peer, frame)
    else this.#waiting.get(`${from} ${frame.kind} ${frame.token}`)?.(frame)
  }

  /** Resolves to the pong, or to undefined if the connection doesn't carry messages. */
  ping(to: PeerId): Promise<SelfCheckFrame | undefined> {
    const token = ++this.#token
    this.#send(to, { kind: 'ping', token })
    return this.#pong(to, token)
  }

  /** Makes a member examine itself now. If it fails to, its earlier self-check is dropped. */
  async refresh(to: PeerId): Promise<void> {
    const token = ++this.#token
    const checked = this.#expect(to, 'check', token, CHECK_LIMIT_MS)
    this.#send(to, { kind: 'ping', token, wantsFresh: true })
    if ((await this.#pong(to, token)) !== undefined && (await checked) !== undefined) return
    this.#dropCheck(to)
  }

  publish(check: SelfCheck, to: readonly PeerId[]): void {
    for (const id of to) this.#send(id, { kind: 'check', token: 0, check })
  }

  stop(): void {
    for (const done of this.#waiting.values()) done(undefined)
    this.#peers.clear()
  }

  #answer(to: PeerId, peer: Peer, { token, wantsFresh }: SelfCheckFrame): void {
    const testable = [...this.#peers].flatMap(([id, { understands }]) => (understands ? [id] : []))
    this.#send(to, { kind: 'pong', token, testable, check: this.#options.latest() })
    // The limit keeps a flood of pings from filling the memory.
    if (wantsFresh !== true || peer.owed.length >= PEERS_MAX) return
    peer.owed.push(token)
    void this.#options.examine().then(check => {
      this.#send(to, { kind: 'check', token: peer.owed.shift() ?? 0, check })
    })
  }

  async #pong(from: PeerId, token: number): Promise<SelfCheckFrame | undefined> {
    const pong = await this.#expect(from, 'pong', token, PONG_LIMIT_MS)
    if (pong === undefined) this.#dropCheck(from)
    return pong
  }

  #dropCheck(id: PeerId): void {
    const peer = this.#peers.get(id)
    if (peer !== undefined) peer.check = undefined
  }

  #send(to: PeerId, frame: SelfCheckFrame): void {
    if (this.understands(to) === true) this.#options.tell(to, encodeSelfCheckFrame(frame))
  }

  #expect(
    from: PeerId,
    kind: SelfCheckFrame['kind'],
    token: number,
    limitMs: number,
  ): Promise<SelfCheckFrame | undefined> {
    const key = `${from} ${kind} ${token}`
    return new Promise(resolve => {
      const done = (frame: SelfCheckFrame | undefined): void => {
        limit.cancel()
        this.#waiting.delete(key)
        resolve(frame)
      }
      const limit = this.#options.timers.after(limitMs, () => done(undefined))
      this.#waiting.set(key, done)
    })
  }
}
