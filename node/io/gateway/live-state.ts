/** `/live`: streams changes of the ensemble. Members are polled only while a page is connected. */
import type { WebSocket } from 'ws'
import type { Alarm, Clock, Log, Timers } from '../../../lib/base/ports.ts'
import type { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import type { AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import { expiryRows } from '../../../lib/wire/status/expired-sessions.ts'
import {
  addLiveEvent,
  type LiveEvent,
  type LiveMessage,
  type Member,
} from '../../../lib/wire/status/live.ts'
import { NEEDS_LOGIN, rankLoad } from '../../../lib/wire/status/top.ts'
import { runCommand } from '../../admin/commands.ts'
import { EVERYTHING } from '../../admin/details.ts'
import { evidenceFields } from '../../admin/ok-to-stop.ts'
import type { AdminView, QuorumView, Requester } from '../../admin/view.ts'
import { loginOf } from '../http/admin-guard.ts'
import { ensembleEvents, eventsBetween, startEvent, unobservedEvents } from './live-events.ts'
import { answerLiveQuery, type ParsedLiveQuery, parseLiveQuery } from './live-questions.ts'
import type { MemberProbe } from './member-probe.ts'
import {
  type CommandRoute,
  type CommandRoutes,
  type MemberClientLists,
  RemoteClients,
} from './remote-clients.ts'
import { UnreachableMembers } from './unreachable-members.ts'

/**
 * The members' metrics are polled at this interval. A change in the ensemble triggers an immediate
 * read.
 */
const POLL_MS = 1000
const PING_MS = 30_000
/**
 * If a page has more unread bytes than this, its connection is closed. It then reconnects and gets
 * the whole state.
 */
const UNREAD_MAX_BYTES = 1 << 20
const QUESTIONS_MAX = 4
const TOP_ANSWER_MS = 1500

interface LiveOptions {
  readonly view: AdminView
  readonly probe: MemberProbe
  readonly slices: TimeSlicer
  readonly clock: Clock
  readonly timers: Timers
  readonly log: Log
  readonly isWritable: boolean
  /**
   * True if the dashboard has its own port. In that case, the dashboard shows no links to
   * AdminServers.
   */
  readonly hasOwnPort: boolean
  /** Whether the AdminServers accept HTTPS. A login then never reaches them in plain text. */
  readonly hasTls: boolean
}

interface Viewer {
  readonly requester: Requester
  /** The number of this page's queries that are in progress. */
  asked: number
  isAlive: boolean
}

export class LiveState {
  readonly #options: LiveOptions
  readonly #viewers = new Map<WebSocket, Viewer>()
  readonly #members = new Map<number, Member>()
  readonly #remote: RemoteClients
  readonly #unreachable: UnreachableMembers
  /** When the last page was closed, or else when the member started. */
  #unobservedSinceMs: number
  /**
   * The recent events of the ensemble, which the dashboard shows as a timeline. The newest is
   * first.
   */
  #events: readonly LiveEvent[] = []
  #alarms: readonly Alarm[] = []
  /** The last state of the ensemble that this member saw while it had a leader. */
  #ensemble: QuorumView | undefined = undefined
  #isCheckScheduled = false
  /** The last message with the members' self-checks. */
  #selfChecks = ''

  constructor(options: LiveOptions) {
    this.#options = options
    this.#remote = new RemoteClients(options.clock)
    this.#unreachable = new UnreachableMembers(options.view, options.clock)
    this.#unobservedSinceMs = options.clock.monotonicMs()
    this.#compareEnsemble()
  }

  /**
   * Handles a change in the ensemble. While no page is connected, only this member's own events are
   * recorded, for the next page that connects.
   */
  changed(): void {
    if (this.#isCheckScheduled) return
    this.#isCheckScheduled = true
    this.#options.timers.soon(() => {
      this.#isCheckScheduled = false
      if (this.#viewers.size > 0) this.#poll()
      else this.#compareEnsemble()
    })
  }

  add(socket: WebSocket, requester: Requester): void {
    const viewer: Viewer = { requester, asked: 0, isAlive: true }
    if (this.#viewers.size === 0) this.#begin()
    this.#viewers.set(socket, viewer)
    socket.on('pong', () => {
      viewer.isAlive = true
    })
    socket.on('message', data => this.#onQuestion(socket, viewer, (data as Buffer).toString()))
    socket.on('close', () => {
      this.#viewers.delete(socket)
      if (this.#viewers.size === 0) this.close()
    })
    this.#send(socket, this.#state())
  }

  /** Stops polling. */
  close(): void {
    for (const alarm of this.#alarms) alarm.cancel()
    this.#alarms = []
    this.#unobservedSinceMs = this.#options.clock.monotonicMs()
    // Forget the members' states, so that the next page to connect doesn't see outdated ones.
    this.#members.clear()
    this.#remote.forget()
  }

  #begin(): void {
    const { timers, clock, view } = this.#options
    const forMs = clock.monotonicMs() - this.#unobservedSinceMs
    for (const event of unobservedEvents(view.quorum(), forMs, clock.wallMs())) {
      this.#sendEvent(event)
    }
    this.#alarms = [
      timers.every(POLL_MS, () => this.#poll()),
      timers.every(PING_MS, () => this.#ping()),
    ]
    this.#poll()
  }

  #poll(): void {
    const { probe } = this.#options
    this.#compareEnsemble()
    this.#update(probe.self())
    probe.others(state => {
      // All dashboard pages may have disconnected while we waited for this answer.
      if (this.#viewers.size > 0) this.#update(state)
    })
    this.#dropRemoved()
    this.#updateSelfChecks()
  }

  #updateSelfChecks(): void {
    const fields = evidenceFields(this.#options.view.selfChecks.evidence())
    const message = JSON.stringify({ type: 'selfChecks', ...fields } satisfies LiveMessage)
    if (message !== this.#selfChecks) this.#sendAll(message)
    this.#selfChecks = message
  }

  #compareEnsemble(): void {
    const quorum = this.#options.view.quorum()
    if (quorum?.phase !== 'broadcast') return
    const atMs = this.#options.clock.wallMs()
    if (this.#ensemble === undefined) this.#sendEvent(startEvent(quorum, atMs))
    const before = this.#ensemble ?? quorum
    this.#ensemble = quorum
    for (const event of ensembleEvents(before, quorum, atMs)) {
      this.#sendEvent(event)
    }
  }

  #dropRemoved(): void {
    const { probe, view } = this.#options
    const [self, present] = [view.quorum()?.peerId ?? 0, probe.adminUrls()]
    const removed = [...this.#members.keys()].filter(id => id !== self && !present.has(id))
    for (const id of removed) this.#members.delete(id)
    if (removed.length > 0) this.#sendAll(this.#state())
  }

  #update(found: Member): void {
    const known = this.#unreachable.complete(found)
    const state = this.#options.hasOwnPort ? { ...known, admin: null } : known
    const before = this.#members.get(state.id)
    this.#members.set(state.id, state)
    if (JSON.stringify(before) === JSON.stringify(state)) return
    this.#sendAll({ type: 'members', members: [state], ...this.#awaited() })
    if (before === undefined) return
    const atMs = this.#options.clock.wallMs()
    for (const event of eventsBetween(before, state, atMs)) this.#sendEvent(event)
  }

  #awaited(): { readonly awaited?: readonly number[] } {
    const awaited = [...this.#options.probe.adminUrls().keys()].filter(id => !this.#members.has(id))
    return awaited.length > 0 ? { awaited } : {}
  }

  #sendEvent(event: LiveEvent): void {
    this.#events = addLiveEvent(this.#events, event)
    this.#sendAll({ type: 'event', event })
  }

  #state(): LiveMessage {
    const { isWritable, view } = this.#options
    const members = [...this.#members.values()].sort((a, b) => a.id - b.id)
    const self = view.quorum()?.peerId ?? 0
    const selfChecks = evidenceFields(view.selfChecks.evidence())
    return {
      type: 'state',
      self,
      isWritable,
      members,
      ...this.#awaited(),
      events: this.#events.toReversed(),
      selfChecks,
    }
  }

  #sendAll(message: LiveMessage | string): void {
    for (const socket of this.#viewers.keys()) this.#send(socket, message)
  }

  #send(socket: WebSocket, message: LiveMessage | string): void {
    if (socket.readyState !== socket.OPEN) return
    if (socket.bufferedAmount > UNREAD_MAX_BYTES) socket.terminate()
    else socket.send(typeof message === 'string' ? message : JSON.stringify(message))
  }

  #ping(): void {
    for (const [socket, viewer] of this.#viewers) {
      if (viewer.isAlive) socket.ping()
      else socket.terminate()
      viewer.isAlive = false
    }
  }

  #onQuestion(socket: WebSocket, viewer: Viewer, text: string): void {
    const question: ParsedLiveQuery | string = parseLiveQuery(text)
    if (typeof question === 'string') {
      this.#send(socket, { type: 'answer', id: null, error: question })
      return
    }
    if (viewer.asked >= QUESTIONS_MAX) {
      const error = `${QUESTIONS_MAX} queries are being answered already`
      this.#send(socket, { type: 'answer', id: question.id, error })
      return
    }
    const login = loginOf(question.auth) ?? viewer.requester.login
    if (!this.#options.view.hasRight('readAll', { ...viewer.requester, login })) {
      const error = 'this query needs the right to read every znode'
      this.#send(socket, { type: 'answer', id: question.id, error, needsLogin: true })
      return
    }
    viewer.asked++
    if (question.ask === 'expiries') {
      void this.#answerExpiries(socket, viewer, question)
      return
    }
    if (question.ask === 'top') {
      void this.#answerTop(socket, viewer, question)
      return
    }
    // A dashboard page asks for zero rows only to test whether this member still answers, so don't
    // ask the other members. They aren't needed for ephemerals either, which every member knows.
    const isOwn = question.count === 0 || question.ask === 'ephemerals'
    if (isOwn || this.#options.probe.adminUrls().size === 0) {
      this.#answer(socket, viewer, question, [])
      return
    }
    void this.#routes(question.auth)
      .then(routes => this.#remote.ask(routes))
      .then(others => this.#answer(socket, viewer, question, others))
  }

  async #answerTop(
    socket: WebSocket,
    viewer: Viewer,
    { id, by, count, auth }: ParsedLiveQuery,
  ): Promise<void> {
    const top = rankLoad(await this.#askAll('top', auth), by, count)
    viewer.asked--
    this.#send(socket, { type: 'answer', id, ...top })
  }

  async #answerExpiries(
    socket: WebSocket,
    viewer: Viewer,
    question: ParsedLiveQuery,
  ): Promise<void> {
    const { id, count, filter, from, auth } = question
    const answers = await this.#askAll('expiries', auth)
    const all = expiryRows(
      answers.map(([, answer]) => answer ?? {}),
      filter,
    )
    const missing = answers
      .filter(([, answer]) => answer?.['error'] !== null)
      .map(([member, answer]) => ({
        member,
        reason:
          answer?.['needs_login'] === true ? NEEDS_LOGIN : 'it has not listed its expired sessions',
      }))
    const rows = all.slice(from, from + count)
    viewer.asked--
    this.#send(socket, { type: 'answer', id, total: all.length, rows, missing })
  }

  /** Runs a command of the AdminServer on every member, beginning with this one. */
  async #askAll(
    command: string,
    auth: string | undefined,
  ): Promise<readonly (readonly [number, AdminAnswer | undefined])[]> {
    const { view } = this.#options
    const parse = (text: string): AdminAnswer => Object(JSON.parse(text)) as AdminAnswer
    const own = parse([...runCommand(command, view, new Map(), EVERYTHING)].join(''))
    const others = await Promise.all(
      [...(await this.#routes(auth))].map(async ([member, route]) => {
        const asked = route?.admin.send(command, TOP_ANSWER_MS, { auth: route.auth })
        return [
          member,
          await asked?.then(({ text }) => parse(text)).catch(() => undefined),
        ] as const
      }),
    )
    return [[view.quorum()?.peerId ?? 0, own], ...others]
  }

  /**
   * The user's login is passed on only if it is needed, and only to members with a `server.N` line,
   * because any machine may be able to connect as an observer.
   */
  async #routes(given: string | undefined): Promise<CommandRoutes> {
    const { view, probe, hasTls } = this.#options
    const { peerId, members = [] } = view.quorum() ?? {}
    const needed = view.hasRight('readAll', {}) ? undefined : given
    const routes = new Map<number, CommandRoute | undefined>()
    for (const id of [...probe.adminUrls().keys()].filter(each => each !== peerId)) {
      const state = this.#members.get(id)
      const isGone = state?.role === 'down' || state?.lacksAdminServer === true
      const admin = isGone ? undefined : await probe.identified(id)
      const auth = members.some(member => member.id === id) ? needed : undefined
      const isSecret = auth !== undefined && hasTls
      routes.set(id, admin && { admin: isSecret ? admin.overHttps() : admin, auth })
    }
    return routes
  }

  /** Computes the answer in slices, so that clients are served in between. */
  #answer(
    socket: WebSocket,
    viewer: Viewer,
    question: ParsedLiveQuery,
    others: readonly MemberClientLists[],
  ): void {
    const { view, clock, slices, log } = this.#options
    const pieces = answerLiveQuery(view, question, clock.monotonicMs(), others)[Symbol.iterator]()
    let text = ''
    slices.run(() => {
      if (socket.readyState !== socket.OPEN) return false
      try {
        const slice = slices.take(pieces)
        text += slice.text
        if (!slice.isLast) return true
      } catch (error) {
        log.error('query of a page failed', { ask: question.ask, cause: String(error) })
        const reason = 'the query failed; the log of the member has the cause'
        text = JSON.stringify({ type: 'answer', id: question.id, error: reason })
      }
      viewer.asked--
      this.#send(socket, text)
      return false
    })
  }
}
