/**
 * Explains which connection keeps this member from joining its ensemble. Consensus knows only
 * member ids, and starts afresh after each failure. This class adds the addresses, and remembers
 * the last failure until the member serves.
 */
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { findMember, printHostPort } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type {
  Failure,
  HandshakeFailure,
  JoinTroubleKind,
} from '../../../lib/wire/status/failure-kinds.ts'
import type { QuorumPortCall, Role } from '../../zab/effects.ts'
import type { LinkId } from '../../zab/inputs.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'
import type { LinkEnd } from '../ports.ts'
import { RoleLosses } from './role-losses.ts'

/** Failures are reported only after this long, because they are normal while a leader changes. */
const LASTING_MS = 5000
/** A failure is forgotten after this long. If its cause remains, it will have happened again. */
const RECENT_MS = 60_000
/** Even in an ordinary election, a member may lose a role once or twice before it serves. */
const ENDED_ATTEMPTS = 3
/** A link that has delivered data this recently is working. */
const FLOWING_MS = 500

export interface JoinMonitorOptions {
  readonly describe: () => Pick<PeerDescription, 'id' | 'role' | 'phase' | 'committedConfig'>
  readonly observerMasterPort?: number
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly log: Log
}

type JoinProblem = Failure<JoinTroubleKind>

/** An attempt to join through the leader or an observer master. */
interface Attempt {
  readonly call: QuorumPortCall
  link: LinkId | undefined
  /** When the connection was opened or last delivered data. */
  heardAtMs: number
  openedAtMs?: number
  hasHeard: boolean
  /** Why the connection couldn't be opened, or why it broke. */
  error: string | undefined
  end?: LinkEnd | undefined
}

export class JoinMonitor {
  readonly roles: RoleLosses
  readonly #options: JoinMonitorOptions
  readonly #warnings: WarningLimiter
  /** The members to which an election connection is open. */
  readonly #connected = new Set<PeerId>()
  /** The members with which the latest election connection has failed in its handshake. */
  readonly #handshakes = new Map<PeerId, HandshakeFailure>()
  #attempt: Attempt | undefined = undefined
  #failure:
    | { readonly to: PeerId; readonly problem: JoinProblem; readonly atMs: number }
    | undefined
  /** Since when the member hasn't served. Undefined while it serves. */
  #outSinceMs: number | undefined
  #hasRole = false
  /** The roles that have ended before the member served, although no connection was to blame. */
  #ended = { count: 0, reason: '', atMs: 0 }

  constructor(options: JoinMonitorOptions) {
    this.#options = options
    this.roles = new RoleLosses(options.clock, (options.observerMasterPort ?? 0) > 0)
    this.#warnings = new WarningLimiter(options.log, options.clock)
  }

  /** Why the member doesn't serve, if that is known. */
  get problem(): JoinProblem | undefined {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - (this.#outSinceMs ?? nowMs) < LASTING_MS) return undefined
    const [attempt, failure] = [this.#attempt, this.#failure]
    const isCurrent = failure !== undefined && nowMs - failure.atMs < RECENT_MS
    if (isCurrent && this.#connected.has(failure.to) && !this.#isAdvancing) return failure.problem
    const { count, reason, atMs } = this.#ended
    if (count >= ENDED_ATTEMPTS && nowMs - atMs < RECENT_MS && !this.#isAdvancing) {
      const text = `its last ${count} attempts have ended before it could serve (${reason}). Its log and the leader's log say more`
      return { kind: 'attemptsEnd', text }
    }
    if (attempt === undefined) return this.#electionProblem()
    const isStalled = !this.#isOwnTurn && nowMs - attempt.heardAtMs >= LASTING_MS
    return isStalled ? this.#problemOf(attempt) : undefined
  }

  /** The address of the leader or observer master, if `link` is the link to it. */
  addressOf(link: LinkId): string | undefined {
    return this.#attempt?.link === link ? this.#address(this.#attempt.call) : undefined
  }

  onPeerUp(peer: PeerId): void {
    this.#connected.add(peer)
  }

  onPeerDown(peer: PeerId, failure?: HandshakeFailure): void {
    this.#connected.delete(peer)
    if (failure === undefined) this.#handshakes.delete(peer)
    else this.#handshakes.set(peer, failure)
  }

  onCall(call: QuorumPortCall): void {
    if (call.isProof) return
    const former = this.#attempt
    const isRetry = former?.call.to === call.to && former.link === undefined
    this.#attempt = {
      call,
      link: undefined,
      heardAtMs: isRetry ? former.heardAtMs : this.#options.clock.monotonicMs(),
      hasHeard: false,
      error: isRetry ? former.error : undefined,
    }
  }

  onConnected(attempt: number, link: LinkId): void {
    if (this.#attempt?.call.attempt !== attempt) return
    const heardAtMs = this.#options.clock.monotonicMs()
    this.#attempt = {
      ...this.#attempt,
      link,
      heardAtMs,
      openedAtMs: heardAtMs,
      error: undefined,
      end: undefined,
    }
  }

  onConnectFailed(attempt: number, reason: string): void {
    const current = this.#attempt
    if (current?.call.attempt !== attempt) return
    const { call } = current
    current.error = reason
    const whom = call.port === 'quorum' ? 'the leader' : 'an observer master'
    const facts = { member: call.to, at: this.#address(call), reason }
    this.#options.log.info(`${whom} cannot be reached`, facts)
  }

  onData(link: LinkId): void {
    if (this.#outSinceMs === undefined || this.#attempt?.link !== link) return
    this.#attempt.hasHeard = true
    this.#attempt.heardAtMs = this.#options.clock.monotonicMs()
  }

  onLinkDown(link: LinkId, reason: string, end?: LinkEnd): void {
    if (this.#attempt?.link !== link) return
    this.#attempt.error = reason
    this.#attempt.end = end
  }

  became(role: Role, reason: string = '', isHandOver: boolean = false): void {
    const atMs = this.#options.clock.monotonicMs()
    const hasEndedEarly = this.#hasRole && this.#outSinceMs !== undefined
    this.#hasRole = role !== 'looking'
    this.roles.became(role, reason, isHandOver)
    const attempt = this.#outSinceMs === undefined ? undefined : this.#attempt
    this.#outSinceMs ??= atMs
    if (role !== 'looking') return
    this.#attempt = undefined
    const noteEnd = (): void => {
      if (hasEndedEarly) this.#ended = { count: this.#ended.count + 1, reason, atMs }
    }
    if (attempt === undefined) return noteEnd()
    // The member also leaves for reasons that have nothing to do with the connection, such as its
    // disk or a new election. Its link has then just delivered data, or has had no time to do so.
    const isLinkFine = attempt.error === undefined && atMs - attempt.heardAtMs < FLOWING_MS
    if (isLinkFine) noteEnd()
    else this.#ended.count = 0
    this.#failure = isLinkFine
      ? undefined
      : { to: attempt.call.to, problem: this.#problemOf(attempt), atMs }
    if (this.#failure === undefined || atMs - this.#outSinceMs < LASTING_MS) return
    this.#warnings.warn('cannot join the ensemble', { why: this.#failure.problem.text })
  }

  served(): void {
    this.roles.served()
    this.#ended.count = 0
    this.#outSinceMs = undefined
    this.#failure = undefined
  }

  /** Whether the current attempt has made progress for too long to be failing like the last one. */
  get #isAdvancing(): boolean {
    const { heardAtMs = 0, openedAtMs = heardAtMs } = this.#attempt ?? {}
    return this.#isOwnTurn || heardAtMs - openedAtMs >= LASTING_MS / 2
  }

  /** Whether the member is waiting for its own disk, which explains a silent link. */
  get #isOwnTurn(): boolean {
    return ['promising', 'logging', 'delivering'].includes(this.#options.describe().phase)
  }

  #problemOf({ call, link, hasHeard, heardAtMs, error, end }: Attempt): JoinProblem {
    const port = call.port === 'quorum' ? 'quorum port of leader' : 'observerMasterPort of member'
    const target = `the ${port} ${call.to} at ${this.#address(call)}`
    if (link === undefined) {
      const text = `it cannot connect to ${target} (${error ?? 'no answer'})`
      return { kind: 'quorumPort', text }
    }
    if (end?.kind === 'tooLarge') {
      const text = `member ${call.to} sends it a znode or a transaction of ${end.sizeBytes} bytes, which is more than its jute.maxbuffer allows. Restart it with the highest jute.maxbuffer of the ensemble`
      return { kind: 'tooLarge', text }
    }
    // The other side closes a stalled connection in the end, but the stall is the cause.
    const hasStalled = this.#options.clock.monotonicMs() - heardAtMs >= LASTING_MS
    if (error !== undefined && !hasStalled) {
      const text = `its connection to ${target} ends before it is synchronised (${error}). The log of member ${call.to} may say why`
      return { kind: 'syncEnds', text }
    }
    if (!hasHeard) {
      const text = `its connection to ${target} opens, but nothing arrives on it. Check that member ${call.to} responds, and any proxy or firewall between the two`
      return { kind: 'syncSilent', text }
    }
    const text = `its connection to ${target} opens, but stalls during the synchronisation. If member ${call.to} is healthy, the network probably drops large packets, so check the MTU between the two`
    return { kind: 'syncStalls', text }
  }

  #electionProblem(): JoinProblem | undefined {
    const { id, role, committedConfig } = this.#options.describe()
    const missing = committedConfig.members
      .filter(each => each.role === 'participant' && each.id !== id)
      .filter(each => !this.#connected.has(each.id))
    if (role !== 'looking' || missing.length === 0) return undefined
    for (const { id } of missing) {
      const failure = this.#handshakes.get(id)
      if (failure === undefined) continue
      return { ...failure, text: `its connections to member ${id} fail: ${failure.text}` }
    }
    const names = missing.map(({ id, addresses }) => {
      const places = addresses.map(({ host, electionPort: port }) => printHostPort({ host, port }))
      return `member ${id} at ${places.join('|')}`
    })
    const text = `it has no connection to the election port of ${names.join(' and of ')}`
    return { kind: 'electionPort', text }
  }

  #address({ to, port }: QuorumPortCall): string {
    const { observerMasterPort = 0, describe } = this.#options
    const addresses = findMember(describe().committedConfig, to)?.addresses ?? []
    const places = addresses.map(({ host, quorumPort }) =>
      printHostPort({ host, port: port === 'quorum' ? quorumPort : observerMasterPort }),
    )
    return places.join('|') || 'an unknown address'
  }
}
