/** The clients of a paired scene, and what each of them has to put up with. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { Client } from '../clients/client.ts'
import type { Answer, Witness } from '../clients/history.ts'
import type { Ensemble } from '../ensemble.ts'
import { SeededRandom } from '../event-scheduler.ts'
import type { Machine } from '../machine/machine.ts'
import type { BulkWrites } from './plan.ts'

/** A failed request costs as much as one that takes this long, and no request costs more. */
const FAILURE_MS = 5000
/** The Java client needs up to 2 s to reconnect, and the application has to react too. */
const DISCONNECT_MS = 3000
const SESSION_MS = 30_000
const ASK_EVERY_MS = 2000
/** The hosts of clients have ids from here on, one for each site. */
export const CLIENT_HOSTS_FROM = 100

export interface Habits {
  readonly name: string
  readonly writePercent: number
  /** The members in the client's connect string. */
  readonly servers: 'all' | 'own site' | 'home'
}

export const HABITS: readonly Habits[] = [
  { name: 'reader', writePercent: 2, servers: 'all' },
  { name: 'local reader', writePercent: 0, servers: 'own site' },
  { name: 'writer', writePercent: 50, servers: 'all' },
]

/** A request or a disconnect, and the waiting time that it has cost. */
export interface Cost {
  readonly atMs: number
  readonly ms: number
  readonly isRequest: boolean
}

/** A client that runs at the site of its `home`, and is connected to that member at first. */
export class Application implements Witness {
  readonly name: string
  readonly home: PeerId
  readonly costs: Cost[] = []
  readonly client: Client
  readonly #ensemble: Ensemble
  /** Requests that wait for a connection, and those that wait for their answers. */
  readonly #unsent: { readonly atMs: number; readonly isWrite: boolean }[] = []
  readonly #sentAtMs: number[] = []
  #value = 'v'
  #wasConnected = false

  constructor(ensemble: Ensemble, home: Machine, { name, servers }: Habits) {
    const { machines, net, world } = ensemble
    const siteOf = (id: PeerId): number => net.environment.hosts.get(id)?.site ?? 0
    const host = CLIENT_HOSTS_FROM + siteOf(home.id)
    const known = machines.filter(({ id }) =>
      servers === 'home' ? id === home.id : servers === 'all' || siteOf(id) === siteOf(home.id),
    )
    this.name = `the ${name} of member ${home.id}`
    this.home = home.id
    this.#ensemble = ensemble
    this.client = new Client(home.id, world, known, this, () => 0n, SESSION_MS, {
      home,
      pathTo:
        ({ id }) =>
        end =>
          end === 'server' ? net.transitMs(host, id) : net.transitMs(id, host),
    })
    this.client.retryMsBelow = 1000
  }

  /** The times and kinds of the requests depend only on `seed`, so both runs have the same. */
  start({ writePercent }: Habits, seed: number): void {
    const random = new SeededRandom(seed)
    const next = (): void => {
      this.#ask(random.chance(writePercent))
      this.#ensemble.world.after(random.int(2 * ASK_EVERY_MS), next)
    }
    this.#ensemble.world.after(random.int(ASK_EVERY_MS), next)
  }

  startBulk({ durationMs, everyMs, inFlight, startMs, valueBytes }: BulkWrites): void {
    const { world } = this.#ensemble
    const endMs = world.nowMs + startMs + durationMs
    this.#value = 'v'.repeat(valueBytes)
    const next = (): void => {
      if (this.#unsent.length + this.#sentAtMs.length < inFlight) this.#ask(true)
      if (world.nowMs < endMs) world.after(everyMs, next)
    }
    world.after(startMs, next)
  }

  /** Call this often. It notices disconnects, and sends the requests that have waited. */
  poll(): void {
    const { client } = this
    if (client.isConnected) {
      for (const { atMs, isWrite } of this.#unsent.splice(0)) {
        this.#sentAtMs.push(atMs)
        client.ask(
          isWrite
            ? { kind: 'set', path: '/', value: this.#value }
            : { kind: 'read', path: '/zookeeper' },
        )
      }
    } else if (this.#wasConnected) {
      this.costs.push({ atMs: this.#ensemble.world.nowMs, ms: DISCONNECT_MS, isRequest: false })
    }
    this.#wasConnected = client.isConnected
  }

  /** Counts the requests that are still unanswered at the end of the run. */
  finish(): void {
    const times = [...this.#sentAtMs, ...this.#unsent.map(({ atMs }) => atMs)]
    for (const atMs of times) this.#count(atMs, true)
  }

  onAnswer({ error }: Answer): void {
    this.#count(this.#sentAtMs.shift()!, error === ErrorCode.ok)
  }

  onSessionEnd(): void {
    this.costs.push({ atMs: this.#ensemble.world.nowMs, ms: FAILURE_MS, isRequest: false })
  }

  #ask(isWrite: boolean): void {
    this.#unsent.push({ atMs: this.#ensemble.world.nowMs, isWrite })
    this.poll()
  }

  #count(atMs: number, isOk: boolean): void {
    const ms = isOk ? Math.min(this.#ensemble.world.nowMs - atMs, FAILURE_MS) : FAILURE_MS
    this.costs.push({ atMs, ms, isRequest: true })
  }
}
