/**
 * Reads the state of all members from the WebSocket `/live` of a single member. That takes one
 * connection, instead of several requests to each member.
 */
import type { LiveMessage, Member } from '../../../lib/wire/status/live.ts'
import type { LoadFigure, LoadRanking } from '../../../lib/wire/status/top.ts'

const FIRST_MESSAGE_MS = 2000
/**
 * How long the feed may be silent before it counts as stopped. A member normally reports once a
 * second.
 */
const SILENCE_MS = 3000

export class LiveFeed {
  readonly #socket: WebSocket
  readonly #members = new Map<number, Member>()
  #heardAtMs = 0
  #lastId = 0
  #onAnswer: (top: LoadRanking | undefined) => void = () => {}

  private constructor(socket: WebSocket) {
    this.#socket = socket
    socket.addEventListener('message', ({ data }) => {
      this.#heardAtMs = performance.now()
      try {
        this.#take(JSON.parse(String(data)) as LiveMessage)
      } catch {
        // The message isn't in the format of `/live`, so another program must be listening on this
        // port.
        socket.close()
      }
    })
  }

  /**
   * Connects to the first of these AdminServers (`host:port`) that offers the feed. Returns
   * undefined if none does, as with Apache or a disabled dashboard, or if Node.js is older than 22.
   */
  static async open(admins: readonly string[]): Promise<LiveFeed | undefined> {
    if (!('WebSocket' in globalThis)) return undefined
    for (const admin of admins) {
      const socket = new WebSocket(`ws://${admin}/live`)
      const feed = new LiveFeed(socket)
      if (await isReporting(socket)) return feed
    }
    return undefined
  }

  /** The state of all members, or undefined if the feed has stopped. */
  get members(): readonly Member[] | undefined {
    const isSilent = performance.now() - this.#heardAtMs > SILENCE_MS
    if (isSilent) this.close()
    if (this.#socket.readyState !== WebSocket.OPEN) return undefined
    return [...this.#members.values()].sort((a, b) => a.id - b.id)
  }

  /**
   * Asks for the busiest clients and paths. Only one query may be pending at a time. Returns
   * undefined if the member doesn't support the query or doesn't answer.
   */
  top(by: LoadFigure, count: number): Promise<LoadRanking | undefined> {
    return new Promise(resolve => {
      const limit = setTimeout(() => resolve(undefined), SILENCE_MS)
      this.#onAnswer = top => {
        clearTimeout(limit)
        resolve(top)
      }
      this.#socket.send(JSON.stringify({ ask: 'top', id: ++this.#lastId, by, count }))
    })
  }

  close(): void {
    this.#socket.close()
  }

  #take(message: LiveMessage): void {
    if (message.type === 'answer' && (message.id ?? this.#lastId) === this.#lastId) {
      this.#onAnswer('clients' in message ? message : undefined)
    }
    if (message.type === 'state') this.#members.clear()
    if (message.type !== 'state' && message.type !== 'members') return
    for (const member of message.members) this.#members.set(member.id, member)
  }
}

/** Resolves to true at the first message, and to false if none arrives. */
function isReporting(socket: WebSocket): Promise<boolean> {
  return new Promise(resolve => {
    const limit = setTimeout(() => socket.close(), FIRST_MESSAGE_MS)
    const end = (isOpen: boolean): void => {
      clearTimeout(limit)
      resolve(isOpen)
    }
    socket.addEventListener('message', () => end(true), { once: true })
    socket.addEventListener('close', () => end(false), { once: true })
  })
}
