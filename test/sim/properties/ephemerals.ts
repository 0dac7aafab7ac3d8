/** An ephemeral znode exists exactly as long as its session. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import { ENDING_TIMEOUT_MS } from '../../../node/sessions/tracker.ts'
import type { Answer } from '../clients/history.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

interface Made {
  readonly path: string
  readonly session: SessionId
}

export class Ephemerals implements Property {
  readonly name = 'ephemeral znodes live as long as their session'
  checks = 0
  #made: Made[] = []
  readonly #closed = new Set<bigint>()
  /** Members may still wait for these to expire. */
  readonly #left = new Set<SessionId>()

  onAnswer({ kind, error, session, madePath = '' }: Answer): void {
    if (error !== ErrorCode.ok || kind !== 'createEphemeral') return
    this.#made.push({ path: madePath, session: sessionId(session) })
  }

  /** A member hears of its own clients only, so the leader decides which sessions have expired. */
  onLog({ id, peer }: Machine, event: string, { isLocal, session }: LogFacts): void {
    if (event !== 'session expired' || isLocal === true) return
    this.checks++
    // A standalone member has no peer.
    if (peer === undefined || peer.role === 'leading') return
    throw new Violation(this.name, `member ${id} lets ${String(session)} expire, and does not lead`)
  }

  onSessionEnd(session: bigint, isClosed: boolean): void {
    if (isClosed) this.#closed.add(session)
    else this.#left.add(sessionId(session))
  }

  isAtRest(machines: readonly Machine[]): boolean {
    return machines.every(({ serving }) => {
      const sessions = serving?.pipeline.database.sessions
      if (sessions === undefined) return false
      // A new leader must still finish closing a session whose znodes its predecessor has deleted.
      const isEnding = ({ session }: Made): boolean => sessions.get(session) === ENDING_TIMEOUT_MS
      return [...this.#left].every(session => !sessions.has(session)) && !this.#made.some(isEnding)
    })
  }

  atRest(machines: readonly Machine[]): void {
    for (const { id, serving } of machines) {
      if (serving === undefined) continue
      const { tree, sessions } = serving.pipeline.database
      for (const { path, session } of this.#made) {
        const isAlive = sessions.has(session)
        if (isAlive && this.#closed.has(session)) {
          throw new Violation(this.name, `member ${id} has session ${session} after its end`)
        }
        this.checks++
        if (tree.find(path) >= 0 === isAlive) continue
        const what = isAlive ? 'lacks' : 'still has'
        throw new Violation(this.name, `member ${id} ${what} ${path} of session ${session}`)
      }
    }
  }

  forget(): void {
    this.#made = []
    this.#closed.clear()
    this.#left.clear()
  }
}
