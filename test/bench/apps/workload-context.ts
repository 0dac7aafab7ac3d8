/** What a workload gets to work with: sessions on all members, and a znode of its own. */
import { type Frame, syncFrame } from '../load/frames.ts'
import { commit, create, multi, times } from './requests.ts'
import { type Address, Session } from './session.ts'

const OPENED_TOGETHER = 32
const MULTI_BYTES = 200_000

/** Does one unit of the application's work, and resolves when all clients have finished it. */
export interface Step {
  (): Promise<unknown>
  /** Runs before each step, and is not measured. */
  readonly prepare?: () => Promise<void>
}
/** Creates the znodes and sessions of a workload. */
export type SetUp = (stage: Stage) => Promise<Step>

export class Stage {
  readonly root: string
  readonly #addresses: readonly Address[]
  #sessions: Session[] = []

  private constructor(root: string, addresses: readonly Address[]) {
    this.root = root
    this.#addresses = addresses
  }

  static async open(root: string, addresses: readonly Address[]): Promise<Stage> {
    const stage = new Stage(root, addresses)
    await stage.sessions(addresses.length)
    await stage.write([create(root)])
    return stage
  }

  get all(): readonly Session[] {
    return this.#sessions
  }

  /** Consecutive numbers go round the members. */
  address(number: number): Address {
    return this.#addresses[number % this.#addresses.length]!
  }

  /** A session for writes. Consecutive numbers go round the members, so the leader isn't favoured. */
  writer(number: number): Session {
    return this.#sessions[number % this.#addresses.length]!
  }

  /** Opens sessions, spread evenly over the members. `close` closes them. */
  async sessions(count: number, timeoutMs?: number): Promise<Session[]> {
    const first = this.#sessions.length
    for (let done = 0; done < count; done += OPENED_TOGETHER) {
      const size = Math.min(OPENED_TOGETHER, count - done)
      const group = times(size, i => Session.open(this.address(done + i), timeoutMs))
      this.#sessions.push(...(await Promise.all(group)))
    }
    return this.#sessions.slice(first)
  }

  /** Writes in large multis, and returns the last zxid once all members have applied it. */
  async write(requests: readonly Frame[]): Promise<bigint> {
    let zxid = 0n
    for (let next = 0; next < requests.length; ) {
      const first = next
      for (let size = 0; next < requests.length && size < MULTI_BYTES; next++) {
        size += requests[next]!.bytes.length
      }
      zxid = (await commit(this.writer(0), multi(requests.slice(first, next)))).zxid
    }
    await Promise.all(this.#addresses.map((_, i) => this.writer(i).call(syncFrame('/'))))
    return zxid
  }

  /** Closes these sessions at the same time. */
  async closeAll(sessions: readonly Session[]): Promise<void> {
    const closed = new Set(sessions)
    this.#sessions = this.#sessions.filter(session => !closed.has(session))
    await Promise.all(sessions.map(session => session.close()))
  }

  /** As `close`, but drops connections whose remaining replies could take minutes. */
  async leave(): Promise<void> {
    for (const session of this.#sessions) if (!session.isAnswered) session.drop()
    this.#sessions = this.#sessions.filter(({ isAnswered }) => isAnswered)
    await this.close()
  }

  async close(): Promise<void> {
    while (this.#sessions.length > 0) {
      await Promise.all(this.#sessions.splice(-500).map(session => session.close()))
    }
  }
}
