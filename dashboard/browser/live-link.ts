/** The WebSocket to `/live`, which reconnects whenever it breaks. */

import type { ExpiryRow } from '../../lib/wire/status/expired-sessions.ts'
import {
  type EphemeralRow,
  type LiveAnswer,
  type LiveMessage,
  type LiveQuestion,
  PASSWORD_CHANGED,
  QUERY_MAX_BYTES,
  type SessionRow,
  type TopAnswer,
  type TopQuestion,
  type WatchRow,
} from '../../lib/wire/status/live.ts'
import {
  addChartSample,
  applyLiveMessage,
  INITIAL_LIVE_STATE,
  type LiveEnsembleState,
  markLinkLost,
} from '../state/live.ts'
import { Observable } from './observable.ts'

const RETRY_MS = 500
/**
 * A member reports once a second. After this much silence, the page sends it a query. If the member
 * stays silent, the page closes the connection.
 */
const SILENCE_MS = 4000
const SAMPLE_MS = 1000

interface Answers {
  readonly sessions: LiveAnswer<SessionRow>
  readonly watches: LiveAnswer<WatchRow>
  readonly ephemerals: LiveAnswer<EphemeralRow>
  readonly expiries: LiveAnswer<ExpiryRow>
  readonly top: TopAnswer
}

type AnyAnswer = LiveAnswer<SessionRow | WatchRow | EphemeralRow | ExpiryRow> | TopAnswer

interface Waiting {
  readonly resolve: (answer: AnyAnswer) => void
  readonly reject: (error: Error) => void
}

export class QueryTooLongError extends Error {}

export class LiveLink {
  readonly live: Observable<LiveEnsembleState> = new Observable(INITIAL_LIVE_STATE)
  /** Becomes true when the dashboard's password has changed. The link then stays closed. */
  readonly isLoggedOut: Observable<boolean> = new Observable<boolean>(false)
  /** Called when a query is refused because it needs a login. */
  onRefusal: (() => void) | undefined = undefined
  readonly #url: string
  readonly #auth: () => string | undefined
  readonly #waiting = new Map<number, Waiting>()
  #socket: WebSocket | undefined = undefined
  #lastId = 0
  #silence: ReturnType<typeof setTimeout> | undefined = undefined
  #wasAsked = false
  #isCheckingLogin = false

  /** `auth` returns the user's login for queries. */
  constructor(url: string, auth: () => string | undefined) {
    this.#url = url
    this.#auth = auth
  }

  start(): void {
    this.#dial()
    setInterval(() => this.live.set(addChartSample(this.live.value, Date.now())), SAMPLE_MS)
  }

  /** Sends a query. Rejects if the connection is lost before the answer arrives. */
  async ask<const Q extends LiveQuestion | TopQuestion>(question: Q): Promise<Answers[Q['ask']]> {
    const socket = this.#socket
    if (socket?.readyState !== WebSocket.OPEN) throw new Error('the member does not answer')
    const id = ++this.#lastId
    const text = JSON.stringify({ ...question, id, auth: this.#auth() })
    if (new TextEncoder().encode(text).length > QUERY_MAX_BYTES) {
      throw new QueryTooLongError('the filter is too long')
    }
    const answer = await new Promise<AnyAnswer>((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject })
      socket.send(text)
    })
    return answer as Answers[Q['ask']]
  }

  #dial(): void {
    if (this.isLoggedOut.value) return
    const socket = new WebSocket(this.#url)
    this.#socket = socket
    this.#heard()
    socket.addEventListener('message', ({ data }) => {
      if (socket !== this.#socket) return
      this.#heard()
      this.#take(JSON.parse(String(data)) as LiveMessage)
    })
    socket.addEventListener('close', ({ code }) => {
      if (socket !== this.#socket) return
      if (code === PASSWORD_CHANGED) this.isLoggedOut.set(true)
      else if (this.live.value.link === 'lost') void this.#checkLogin()
      this.#lost()
    })
  }

  /**
   * The password may have changed while the member was away. A browser doesn't say why a WebSocket
   * was refused, so this asks over HTTP.
   */
  async #checkLogin(): Promise<void> {
    if (this.#isCheckingLogin) return
    this.#isCheckingLogin = true
    const response = await fetch('./', {
      method: 'HEAD',
      cache: 'no-store',
      headers: { 'X-Requested-With': 'fetch' },
      signal: AbortSignal.timeout(SILENCE_MS),
    }).catch(() => undefined)
    this.#isCheckingLogin = false
    if (response?.status === 401) this.isLoggedOut.set(true)
  }

  #take(message: LiveMessage): void {
    if (message.type !== 'answer') {
      this.live.set(applyLiveMessage(this.live.value, message))
      return
    }
    const waiting = this.#waiting.get(message.id ?? 0)
    this.#waiting.delete(message.id ?? 0)
    if ('needsLogin' in message) this.onRefusal?.()
    if ('error' in message) waiting?.reject(new Error(message.error))
    else waiting?.resolve(message)
  }

  #heard(): void {
    this.#wasAsked = false
    clearTimeout(this.#silence)
    this.#silence = setTimeout(() => this.#silent(), SILENCE_MS)
  }

  /**
   * Called when the member has been silent for SILENCE_MS. A member can hang while its connections
   * stay open, so the page first sends a query, and then closes the connection.
   */
  #silent(): void {
    const socket = this.#socket
    if (this.#wasAsked || socket?.readyState !== WebSocket.OPEN) {
      socket?.close()
      this.#lost()
      return
    }
    this.ask({ ask: 'sessions', from: 0, count: 0, filter: '' }).catch(() => {})
    this.#wasAsked = true
    this.#silence = setTimeout(() => this.#silent(), SILENCE_MS)
  }

  #lost(): void {
    this.#socket = undefined
    clearTimeout(this.#silence)
    for (const { reject } of this.#waiting.values()) reject(new Error('the member is gone'))
    this.#waiting.clear()
    this.live.set(markLinkLost(this.live.value))
    setTimeout(() => this.#dial(), RETRY_MS)
  }
}
