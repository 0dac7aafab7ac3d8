/**
 * Decides whether a member of an ensemble serves its clients, lets them wait or disconnects them,
 * as its role and its lease change (docs/internals/member.md).
 */
import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import { hex, type Zxid } from '../../../lib/wire/ids.ts'
import { type Connection, ConnectionPhase } from '../../pipeline/connections/connection.ts'
import type { Pipeline, RoleName } from '../../pipeline/pipeline.ts'
import {
  assumeRole,
  loseRole,
  startServing,
  stopServing,
  suspendRequests,
} from '../../pipeline/role-change.ts'
import { adoptSessions } from '../../pipeline/sessions/expiry.ts'
import { holdConnects, releaseConnects } from '../../pipeline/sessions/handshake.ts'
import { renewalWaitMs } from '../../sessions/lease-times.ts'
import type { Effect, Role } from '../../zab/effects.ts'
import type { Peer } from '../../zab/peer.ts'
import { applyEnsembleConfig } from '../consensus/config-in-force.ts'
import { closeRestoredSessions } from '../recovery/restored-sessions.ts'
import type { Leases } from './leases.ts'

/** How long a voter looks for a quorum before it serves read-only (client.md "Read-only mode"). */
const READ_ONLY_GRACE_MS = 2000
/**
 * How long connected clients are kept waiting during an election, before the member disconnects
 * them. A successful election takes about a fifth of this time.
 */
const ELECTION_WAIT_MS = 1000
/**
 * How long clients are kept waiting while the member changes roles. The time covers the hand-over,
 * the elections and the synchronisation.
 */
const ROLE_WAIT_MS = 4000
/**
 * After a hand-over, clients without ephemeral znodes wait for `ROLE_WAIT_MS` and this much longer.
 * A member behind a slow line needs the time to join the successor, and its clients may have no
 * nearer member to go to.
 */
const HAND_OVER_EXTRA_WAIT_MS = 6000
/**
 * How long new client connections are kept waiting after the leader is lost. If a new leader has
 * been elected by then, the wait is extended once by the same amount. Clients don't time out during
 * the wait, because they allow a second or more for a connection attempt.
 */
const CONNECT_WAIT_MS = 500
/**
 * How many ticks clients are kept waiting while the member waits for a new lease. The lease may
 * have ended only because the process was paused, and then its renewal may arrive immediately.
 */
const LEASE_WAIT_TICKS = 0.25
/**
 * How many ticks clients may stay connected after a learner's lease has ended, when the leader has
 * stopped sending pings. The learner will give up on such a leader, so this wait is long enough for
 * an election.
 */
const SILENT_LEADER_WAIT_TICKS = 1.5

const NO_LEASE = 'no leader with a quorum has renewed the lease of this member'

export interface ServiceEvents {
  /**
   * Called when the role is established. Clients may then connect, and a leader begins to expire
   * sessions and reap containers.
   */
  readonly onServe: (role: RoleName) => void
  /** Called when the role has ended. */
  readonly onLooking: () => void
}

type State =
  | 'serving'
  /**
   * The role has ended, but the member still serves the clients that are already connected. This
   * state ends no later than syncLimit after the member's last contact with its leader.
   */
  | 'lingering'
  | 'suspended'

/**
 * The names of the timers that `ClientService` runs. All of them except `leaseEnd` and `readOnly`
 * limit how long clients are kept waiting.
 */
type Wait = 'election' | 'role' | 'connect' | 'lease' | 'leaseEnd' | 'readOnly'

export class ClientService {
  readonly #pipeline: Pipeline
  readonly #peer: Peer
  readonly #leases: Leases
  readonly #timers: Timers
  readonly #events: ServiceEvents
  readonly #alarms = new Map<Wait, Alarm>()
  #state: State = 'suspended'
  #isWithoutLease = false
  /** Whether a hand-over has ended the last role in which this member served. */
  #wasHandedOver = false

  constructor(
    pipeline: Pipeline,
    peer: Peer,
    leases: Leases,
    { timers, ...events }: ServiceEvents & { readonly timers: Timers },
  ) {
    this.#pipeline = pipeline
    this.#peer = peer
    this.#leases = leases
    this.#timers = timers
    this.#events = events
  }

  /** Whether the member has given up waiting for a lease, although it still has its role. */
  get isWithoutLease(): boolean {
    return this.#isWithoutLease
  }

  /**
   * Called when the member takes on a role. If `role` is `looking`, the previous role has ended.
   */
  become(role: Role, reason: string, isHandOver: boolean = false): void {
    this.#wasHandedOver ||= isHandOver
    this.#cancel('readOnly')
    this.#isWithoutLease = false
    if (role !== 'looking') {
      if (this.#state === 'lingering') this.#suspend()
      if (this.#pipeline.isServing) stopServing(this.#pipeline, 'this member is in a quorum again')
      this.#cancel('election', 'lease', 'leaseEnd')
      return
    }
    this.#awaitReadOnly()
    this.endReadOnly(reason)
    if (this.#expectsQuickElection) this.#holdConnects()
    if (this.#state === 'serving' && this.#leases.isRunningOut) {
      // Keep serving the connected clients. A learner gives up on an unreachable leader before
      // syncLimit has passed, but it is too early to disconnect the clients at that point. The
      // network may recover, and there may not yet be another member that could serve them.
      this.#state = 'lingering'
      this.#pipeline.isServing = false
    } else if (this.#state !== 'lingering') this.#suspend()
    this.#wait('election', ELECTION_WAIT_MS, () => {
      if (this.#state === 'suspended') this.#endWait('there is no leader')
    })
  }

  /** Stops taking requests, because the leader is about to hand over. */
  stopProposing(): void {
    suspendRequests(this.#pipeline)
    this.#awaitRole()
  }

  serve({ role, epoch, isHistoryWhole }: Extract<Effect, { do: 'serve' }>): void {
    const pipeline = this.#pipeline
    const name: RoleName = role === 'leading' ? 'leader' : 'learner'
    this.#cancel('role')
    this.#state = 'serving'
    this.#wasHandedOver = false
    assumeRole(pipeline, name, { epoch, isHistoryWhole })
    applyEnsembleConfig(pipeline, this.#peer.describe().committedConfig, role === 'observing')
    const takesClients = name !== 'leader' || pipeline.config.client.leaderServes
    if (!takesClients)
      stopServing(pipeline, 'this member leads, and accepts no clients (leaderServes=no)')
    if (name === 'leader') {
      pipeline.lastProposed = (this.#peer.nextZxid - 1n) as Zxid
      adoptSessions(pipeline)
      if (this.#peer.mustEndSessions) closeRestoredSessions(pipeline)
    }
    this.onLeaseChange()
    if (takesClients) startServing(pipeline)
    this.#cancel('connect')
    releaseConnects(pipeline)
    pipeline.ports.log.info('serving', { role, epoch, zxid: hex(pipeline.database.lastZxid) })
    this.#events.onServe(name)
  }

  /**
   * Handles a change of the member's lease, which permits it to serve clients. A learner gets its
   * lease before its role is established, but must not serve clients that early. So the lease has
   * no effect while the state is `suspended`.
   */
  onLeaseChange(): void {
    const { endMs, isGranted, serviceEndMs } = this.#leases
    if (this.#state === 'suspended') {
      this.#pipeline.gate.close()
      return
    }
    this.#pipeline.gate.openUntil(endMs, isGranted, serviceEndMs)
    this.#checkLease()
  }

  endReadOnly(reason: string): void {
    if (this.#pipeline.isServing && this.#pipeline.role === 'readOnly')
      stopServing(this.#pipeline, reason)
  }

  stop(): void {
    this.#cancel(...this.#alarms.keys())
    releaseConnects(this.#pipeline)
  }

  /**
   * Whether a quick election is likely, because this member has just lost a leader that was still
   * sending it pings. If so, new clients are kept waiting until the election is over. Otherwise the
   * member refuses them at once, so that they try another member.
   *
   * The value is false for a member that is starting, stopping or cut off from the others. It is
   * also false for a leader that has lost its followers.
   */
  get #expectsQuickElection(): boolean {
    const { isServing, role } = this.#pipeline
    return isServing && role === 'learner' && !this.#leases.isLeaderSilent
  }

  #holdConnects(): void {
    const release = (): void => releaseConnects(this.#pipeline)
    holdConnects(this.#pipeline)
    this.#wait('connect', CONNECT_WAIT_MS, () => {
      if (this.#peer.describe().role === 'looking') release()
      else this.#wait('connect', CONNECT_WAIT_MS, release)
    })
  }

  #suspend(): void {
    this.#state = 'suspended'
    loseRole(this.#pipeline, 'this member has lost its role')
    this.#events.onLooking()
    this.#awaitRole()
  }

  #awaitRole(): void {
    const reason = 'this member is not in a quorum'
    this.#wait('role', ROLE_WAIT_MS, () => {
      this.#endWait(reason)
      if (!this.#wasHandedOver) return
      this.#wait('role', HAND_OVER_EXTRA_WAIT_MS, () => this.#disconnect(reason))
    })
  }

  /** Disconnects the clients that have waited for a role, except those that may wait longer. */
  #endWait(reason: string): void {
    this.#disconnect(reason, ({ session }) => {
      return (
        !this.#wasHandedOver || session === undefined || this.#pipeline.gate.needsLease(session)
      )
    })
  }

  #checkLease(): void {
    const { endMs, serviceEndMs } = this.#leases
    const { config, time } = this.#pipeline
    if (time.nowMs >= serviceEndMs) {
      this.#onServiceEnd()
      return
    }
    this.#cancel('lease')
    if (this.#isWithoutLease) this.#pipeline.ports.log.info('has a lease again')
    this.#isWithoutLease = false
    let leftMs = endMs - time.nowMs
    if (leftMs <= 0) {
      this.#disconnectOwners(-leftMs)
      leftMs = Math.min(serviceEndMs - time.nowMs, LEASE_WAIT_TICKS * config.tickTimeMs)
    }
    if (Number.isFinite(leftMs)) this.#wait('leaseEnd', Math.ceil(leftMs), () => this.#checkLease())
  }

  /**
   * Disconnects the clients that own ephemeral znodes, after the member's lease has ended. A client
   * is disconnected only once `renewalWaitMs` has passed, because the lease may still be renewed.
   * Other clients can be served without a lease, and stay connected until syncLimit has passed.
   */
  #disconnectOwners(endedAgoMs: number): void {
    this.#disconnect(NO_LEASE, ({ session }) => {
      if (session === undefined || endedAgoMs < renewalWaitMs(session.timeoutMs)) return false
      return this.#pipeline.gate.needsLease(session)
    })
  }

  #onServiceEnd(): void {
    if (this.#state === 'lingering') {
      if (!this.#alarms.has('election')) this.#disconnect(NO_LEASE)
      this.#suspend()
    }
    const ticks = this.#leases.isLeaderSilent ? SILENT_LEADER_WAIT_TICKS : LEASE_WAIT_TICKS
    this.#wait('lease', ticks * this.#pipeline.config.tickTimeMs, () => {
      this.#isWithoutLease = this.#state === 'serving'
      this.#disconnect(NO_LEASE)
    })
  }

  /**
   * Closes the affected connections. It isn't enough to stop answering, because some clients
   * wouldn't notice that.
   */
  #disconnect(reason: string, isAffected: (connection: Connection) => boolean = () => true): void {
    const { connections, ports } = this.#pipeline
    const clients = [...connections]
      .filter(({ phase }) => phase !== ConnectionPhase.fresh)
      .filter(isAffected)
    if (clients.length > 0)
      ports.log.warn('disconnects its clients', { reason, count: clients.length })
    for (const connection of clients) connection.reset(reason)
  }

  #awaitReadOnly(): void {
    const pipeline = this.#pipeline
    const { features, tickTimeMs } = pipeline.config
    if (!features.readOnlyMode) return
    this.#wait('readOnly', Math.max(READ_ONLY_GRACE_MS, tickTimeMs), () => {
      const { role, phase, lastLogged, question, hasHole, isTreeWrong } = this.#peer.describe()
      if (role !== 'looking' || phase !== 'looking' || lastLogged < 0n) return
      // Don't serve reads from a wrong tree, or if a part of the transaction log is missing. The
      // member's tree may then be empty, or far older than what clients have seen.
      if (hasHole || isTreeWrong) return
      // Don't serve reads while this member's data conflicts with the ensemble's, because clients
      // would see a different tree here than on the other members.
      if (question !== undefined && question.kind !== 'data is lost') return
      if (this.#state === 'lingering') {
        this.#awaitReadOnly()
        return
      }
      this.stop()
      stopServing(pipeline, 'serving read-only from now on')
      assumeRole(pipeline, 'readOnly')
      // Serve without a lease. That is safe because clients are told that this member is read-only.
      // They don't rely on their sessions while they use a read-only member.
      pipeline.gate.openUntil(Number.POSITIVE_INFINITY, false)
      startServing(pipeline)
      const zxid = hex(pipeline.database.lastZxid)
      pipeline.ports.log.warn('serving read-only, no quorum', { zxid })
      this.#events.onServe('readOnly')
    })
  }

  /** Starts the timer `name`. If that timer is already running, it keeps its original deadline. */
  #wait(name: Wait, ms: number, onEnd: () => void): void {
    if (this.#alarms.has(name)) return
    const alarm = this.#timers.after(ms, () => {
      this.#alarms.delete(name)
      this.#pipeline.cycle(onEnd)
    })
    this.#alarms.set(name, alarm)
  }

  #cancel(...names: readonly Wait[]): void {
    for (const name of names) {
      this.#alarms.get(name)?.cancel()
      this.#alarms.delete(name)
    }
  }
}
