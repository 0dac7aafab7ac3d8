/** At most one certain holder: of a lock or an election, or as many as a semaphore has leases. */
import { sessionId } from '../../../lib/wire/ids.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Program } from './program.ts'

/** The part of a hold that the checks need. */
interface Held {
  readonly path: string
  readonly token: bigint
  readonly isCertain: boolean
}

interface Holder {
  readonly hold: Held
  readonly program: Program
  readonly session: bigint
  readonly places: number
}

const PROPERTY = 'at most one certain holder'

export class Holders {
  /** How many holds there have been. */
  count = 0
  readonly #capacity: number
  #holders: Holder[] = []
  #lastToken = 0n

  constructor(capacity: number) {
    this.#capacity = capacity
  }

  get programs(): readonly Program[] {
    return this.#holders.map(({ program }) => program)
  }

  /** A hold never becomes certain again, so only a new one can be one too many. */
  add(hold: Held, program: Program, places: number): void {
    this.count++
    this.#holders.push({ hold, program, places, session: program.zk.session?.id ?? 0n })
    const certain = this.#certain()
    if (certain.reduce((sum, each) => sum + each.places, 0) > this.#capacity) {
      throw new Violation(PROPERTY, certain.map(each => each.hold.path).join(' and '))
    }
    if (places < this.#capacity || !hold.isCertain) return
    if (hold.token <= this.#lastToken) throw new Violation('tokens increase', hold.path)
    this.#lastToken = hold.token
  }

  /** Also without a waiting client: no member has ended the session of a certain holder. */
  check(machines: readonly Machine[]): void {
    for (const { hold, session } of this.#certain()) {
      for (const { id, serving } of machines) {
        const database = serving?.pipeline.database
        if (database === undefined || database.lastZxid < hold.token) continue
        if (database.sessions.has(sessionId(session))) continue
        throw new Violation(PROPERTY, `member ${id} has ended the session of ${hold.path}`)
      }
    }
  }

  #certain(): readonly Holder[] {
    this.#holders = this.#holders.filter(({ hold }) => hold.isCertain)
    return this.#holders
  }
}
