/** Adds what this member knows by itself to the state of a member that it can't query. */
import type { Clock } from '../../../lib/base/ports.ts'
import type { Member, Role } from '../../../lib/wire/status/live.ts'
import { type Crash, SETBACKS_KEPT_MS } from '../../../lib/wire/status/setbacks.ts'
import type { AdminView } from '../../admin/view.ts'

interface ReportedCrashes {
  readonly atMs: number
  readonly crashes: readonly Crash[]
}

export class UnreachableMembers {
  readonly #view: AdminView
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** A member that keeps crashing is down much of the time, and can't report its crashes then. */
  readonly #reported = new Map<number, ReportedCrashes>()

  constructor(view: AdminView, clock: Pick<Clock, 'monotonicMs'>) {
    this.#view = view
    this.#clock = clock
  }

  /** Pass it every state, also those of members that have answered. */
  complete(member: Member): Member {
    const { id, role, lacksAdminServer, isHeard } = member
    const nowMs = this.#clock.monotonicMs()
    if (role !== 'down' && lacksAdminServer !== true) {
      if (member.crashes === undefined) this.#reported.delete(id)
      else this.#reported.set(id, { atMs: nowMs, crashes: member.crashes })
      return member
    }
    const { atMs = nowMs, crashes: reported = [] } = this.#reported.get(id) ?? {}
    const crashes = reported
      .map(crash => ({ ...crash, agoMs: Math.round(crash.agoMs + nowMs - atMs) }))
      .filter(({ agoMs }) => agoMs < SETBACKS_KEPT_MS)
    const heardAs = isHeard === true ? this.#roleOf(id) : undefined
    return { ...member, ...(crashes.length > 0 && { crashes }), ...(heardAs && { heardAs }) }
  }

  #roleOf(id: number): Role | undefined {
    const { phase, leaderId } = this.#view.quorum() ?? {}
    if (phase !== 'broadcast') return undefined
    if (id === leaderId) return 'leading'
    const { members } = this.#view.selfChecks.evidence()
    const check = members.find(each => each.id === id)?.check
    return check?.role === 'follower' ? 'following' : undefined
  }
}
