/** The addresses of an ensemble, and the production archivers that dial them. */
import type { Socket } from 'node:net'
import { Archiver, type ArchiverOptions } from '../../../../archive/io/archiver.ts'
import type { ObjectStore } from '../../../../archive/store.ts'
import type { ArchiverStatus } from '../../../../lib/wire/status/archiver-status.ts'
import { PLAINTEXT } from '../../../../node/io/links/link-security.ts'
import type { World } from '../../event-scheduler.ts'
import { Connection, type SimEnsemble } from './ensemble.ts'
import { after, type Host, onHost } from './runtime.ts'

export const MINUTE_MS = 60_000
export const COPY_MS: number = 3 * MINUTE_MS
export const RETENTION_MS: number = 8 * MINUTE_MS

interface Process {
  readonly host: Host
  readonly archiver: Archiver
  readonly stop: () => Promise<unknown>
}

export class Site {
  ensemble: SimEnsemble
  readonly #world: World
  readonly #owner: string | undefined
  readonly #store: ObjectStore
  readonly #hostName: string
  readonly #processes: Process[] = []
  #clockErrorMs = 0

  constructor(world: World, ensemble: SimEnsemble, owner: string | undefined, store: ObjectStore) {
    this.#world = world
    this.ensemble = ensemble
    this.#owner = owner
    this.#store = store
    this.#hostName = ensemble.line
  }

  get hasRightClock(): boolean {
    return this.#clockErrorMs === 0
  }

  setClockError(ms: number): void {
    this.#clockErrorMs = ms
    for (const { host } of this.#processes) host.clockErrorMs = ms
  }

  statuses(): readonly ArchiverStatus[] {
    return this.#processes.map(({ host, archiver }) => onHost(host, () => archiver.status()))
  }

  startArchiver(options: Partial<ArchiverOptions> = {}): void {
    const host = { clockErrorMs: this.#clockErrorMs, isDead: false }
    const name = `${this.ensemble.line}#${this.#processes.length}`
    const say = (event: string, facts: object = {}): void =>
      this.#world.trace(`${name} ${event} ${Object.values(facts).join(' ')}`)
    const open: typeof PLAINTEXT.open = (_address, _keepAlive, onReady) => {
      after(1, onReady)
      return new Connection(host, this.ensemble) as unknown as Socket
    }
    const addresses = [{ host: this.#hostName, port: 2888 }]
    onHost(host, () => {
      const archiver = new Archiver({
        store: this.#store,
        owner: this.#owner,
        ensemble: {
          addresses: () => addresses,
          security: { ...PLAINTEXT, open },
          silentMs: 10_000,
        },
        onMembers: () => {},
        intervalMs: 5000,
        checkMs: MINUTE_MS,
        bufferBytes: 1 << 20,
        schedule: afterMs => afterMs + COPY_MS,
        retentionMs: RETENTION_MS,
        log: { trace: say, debug: say, info: say, warn: say, error: say },
        ...options,
      })
      const ending = new AbortController()
      const ended = archiver.run(ending.signal)
      const stop = (): Promise<unknown> => {
        onHost(host, () => ending.abort())
        return ended
      }
      this.#processes.push({ host, archiver, stop })
    })
  }

  /** By a signal, or by the loss of their machine. */
  async endArchivers(): Promise<void> {
    for (const { host, stop } of this.#processes.splice(0)) {
      if (this.#world.random.chance(50)) await stop()
      host.isDead = true
    }
  }
}
