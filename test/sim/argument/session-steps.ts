/**
 * Steps 3 to 7 of docs/internals/leases.md, which are about single sessions. Each frame for the
 * owner of an ephemeral znode is checked when it leaves, and each expiry when a leader decides it.
 * So a wrong step shows even if the client happens to give up in time, or the expiry is never
 * committed. The times are written out as in the argument, and not taken from the production code.
 */
import { type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import { PacketType, type QuorumPacket, readRevalidated } from '../../../lib/wire/records/quorum.ts'
import type { Connection } from '../../../node/pipeline/connections/connection.ts'
import { ENDING_TIMEOUT_MS, type Session } from '../../../node/sessions/tracker.ts'
import type { Client } from '../clients/client.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { Property } from '../properties/property.ts'
import { Violation } from '../violation.ts'
import { EXACT_MS, type LeaseSteps } from './lease-steps.ts'

/** A connection whose client has an ephemeral znode. All times are those of the world. */
interface Watched {
  readonly machine: Machine
  readonly starts: number
  readonly session: Session
  /** The newest restart of the session's timeout on this member. */
  restartedAtMs: number
  leaseEndMs: number
  /** The leader must confirm the session at this time or later, before another frame leaves. */
  doubtedAtMs: number
}

interface Frame {
  readonly machine: Machine
  readonly epoch: number
  readonly sentAtMs: number
  readonly restartedAtMs: number
}

export class SessionSteps implements Property {
  readonly name = 'each step of the lease argument, for a session'
  checks = 0
  /** The sessions that other clients than the ensemble's own have asked to close. */
  readonly givenUp: Set<bigint> = new Set()
  readonly #nowMs: () => number
  readonly #leases: LeaseSteps
  readonly #clients: () => readonly Client[]
  readonly #watched = new Map<Connection, Watched>()
  readonly #lastFrames = new Map<SessionId, Frame>()
  /** When a leader last confirmed a session. The keys are its epoch and the session's id. */
  readonly #confirmedAtMs = new Map<string, number>()
  #problem: string | undefined = undefined

  constructor(nowMs: () => number, leases: LeaseSteps, clients: () => readonly Client[]) {
    this.#nowMs = nowMs
    this.#leases = leases
    this.#clients = clients
  }

  onSend(machine: Machine, { data, type }: QuorumPacket): void {
    if (type !== PacketType.revalidate || data === null) return
    const epoch = this.#leases.epochOf(machine) ?? 0
    if (this.#leases.leaderOf(epoch) !== machine) return
    const { isValid, session } = readRevalidated(data)
    if (isValid) this.#confirmedAtMs.set(`${epoch} ${session}`, this.#nowMs())
  }

  /** Steps 3 and 4. */
  onFrame(machine: Machine, connection: Connection): void {
    const { session } = connection
    const { server } = machine
    const epoch = this.#leases.epochOf(machine)
    if (session === undefined || session.isGone || server === undefined) return
    if (epoch === undefined || !this.#applies(machine)) return
    if (server.pipeline.database.tree.ephemerals.countOf(session.id) === 0) return
    this.checks++
    const watched = this.#watched.get(connection) ?? this.#watch(machine, connection, session)
    this.#refresh(watched)
    const confirmedAtMs =
      this.#confirmedAtMs.get(`${epoch} ${session.id}`) ?? Number.NEGATIVE_INFINITY
    const { doubtedAtMs, leaseEndMs, restartedAtMs } = watched
    const sentAtMs = this.#nowMs()
    this.#lastFrames.set(session.id, { machine, epoch, sentAtMs, restartedAtMs })
    const sends = `member ${machine.id} sends to session ${session.id}`
    const agoMs = sentAtMs - restartedAtMs
    if (sentAtMs > leaseEndMs + EXACT_MS) this.#problem ??= `${sends} without a lease`
    if (agoMs > session.timeoutMs / 3 + server.config.tickTimeMs / 20 + EXACT_MS) {
      this.#problem ??= `${sends} ${Math.round(agoMs)} ms after the restart of its timeout`
    }
    if (this.#leases.leaderOf(epoch) !== machine && confirmedAtMs < doubtedAtMs - EXACT_MS) {
      this.#problem ??= `${sends}, which its leader hasn't confirmed`
    }
  }

  /** Steps 5 to 7. */
  onLog(machine: Machine, event: string, facts: LogFacts): void {
    if (event !== 'session expired' || facts['isLocal'] === true) return
    const id = sessionId(BigInt(String(facts['session'])))
    const { server } = machine
    const session = server?.pipeline.sessions.global.get(id)
    const frame = this.#lastFrames.get(id)
    const epoch = this.#leases.epochOf(machine) ?? 0
    if (server === undefined || session === undefined) return
    // The end of the session may have been decided before, by an earlier leader or by its client.
    if (server.pipeline.database.sessions.get(id) === ENDING_TIMEOUT_MS) return
    if ([this, ...this.#clients()].some(({ givenUp }) => givenUp.has(id))) return
    // A deposed leader can't commit the expiry.
    if ((frame?.epoch ?? 0) > epoch || !this.#applies(machine)) return
    this.checks++
    const { timeoutMs } = session
    const tickMs = server.config.tickTimeMs
    const heardAtMs = session.heardAtMs - machine.clockAheadMs
    const waitsUntil = (dueMs: number, step: string): void => {
      const earlyMs = dueMs - this.#nowMs()
      if (earlyMs <= EXACT_MS) return
      this.#problem ??= `member ${machine.id} expires ${id} ${Math.ceil(earlyMs)} ms early ${step}`
    }
    waitsUntil(heardAtMs + timeoutMs + tickMs / 4, 'for the restart that it knows of')
    if (frame === undefined) return
    const forFrame = `for a frame of member ${frame.machine.id}`
    if (frame.epoch < epoch) {
      waitsUntil(frame.sentAtMs + timeoutMs, `${forFrame} in epoch ${frame.epoch}`)
    } else if (frame.restartedAtMs > heardAtMs + EXACT_MS) {
      waitsUntil(frame.sentAtMs + (2 * timeoutMs) / 3 + tickMs, `${forFrame}, without its report`)
    }
  }

  afterEvent(): void {
    if (this.#problem !== undefined) throw new Violation(this.name, this.#problem)
    for (const [connection, watched] of this.#watched) {
      const { machine, starts } = watched
      if (connection.isOpen && machine.isRunning && machine.starts === starts)
        this.#refresh(watched)
      else this.#watched.delete(connection)
    }
  }

  #applies({ server }: Machine): boolean {
    const { hasLockGuarantee = false, holdsNotifications = false } = server?.config.sessions ?? {}
    return hasLockGuarantee && holdsNotifications && !this.#leases.isVoid
  }

  #watch(machine: Machine, connection: Connection, session: Session): Watched {
    const watched = {
      machine,
      starts: machine.starts,
      session,
      restartedAtMs: session.heardAtMs - machine.clockAheadMs,
      leaseEndMs: Number.POSITIVE_INFINITY,
      doubtedAtMs: Number.NEGATIVE_INFINITY,
    }
    this.#watched.set(connection, watched)
    return watched
  }

  /** Notes the reasons for doubt in step 4. A member has no lease at the start of a new role. */
  #refresh(watched: Watched): void {
    const { machine, session } = watched
    const nowMs = this.#nowMs()
    const doubt = (atMs: number): void => {
      watched.doubtedAtMs = Math.max(watched.doubtedAtMs, atMs)
    }
    const restartedAtMs = session.heardAtMs - machine.clockAheadMs
    if (restartedAtMs - watched.restartedAtMs > session.timeoutMs / 2 + EXACT_MS)
      doubt(restartedAtMs)
    watched.restartedAtMs = restartedAtMs
    if (watched.leaseEndMs < nowMs - EXACT_MS) doubt(watched.leaseEndMs)
    const endMs = machine.server?.ensemble?.leases.endMs ?? Number.POSITIVE_INFINITY
    watched.leaseEndMs = endMs - machine.clockAheadMs
    if (watched.leaseEndMs < nowMs - EXACT_MS) doubt(nowMs)
  }
}
