/** One archive, its production ensemble, and the steps of which the episodes are made. */
import type { PastState } from '../../../../archive/history.ts'
import { newDatabase } from '../../../../archive/replay.ts'
import { epochOf, makeZxid, unseenEpoch } from '../../../../lib/wire/ids.ts'
import type { Database } from '../../../../node/tree/database.ts'
import type { SeededRandom, World } from '../../event-scheduler.ts'
import { Bucket } from './bucket.ts'
import { Checker } from './checker.ts'
import { SimEnsemble } from './ensemble.ts'
import { sleep, trueMs } from './runtime.ts'
import { MINUTE_MS, Site } from './site.ts'

export const PRODUCTION = 'production'

/** The story cannot continue after a violation. */
export class DeadEnd extends Error {}

export class Stage {
  readonly random: SeededRandom
  readonly bucket: Bucket
  readonly checker: Checker
  readonly production: Site
  /** Sites have owners, as on Kubernetes. */
  readonly hasOwners: boolean
  readonly #world: World
  readonly #isApache: boolean
  /** What the archivers of production have reported as stored. */
  #archived = 0n

  constructor(world: World) {
    this.#world = world
    this.random = world.random
    this.#isApache = world.random.chance(30)
    this.hasOwners = world.random.chance(50)
    this.bucket = new Bucket(world)
    this.checker = new Checker(world, this.bucket)
    this.checker.owners.add(PRODUCTION)
    this.production = this.site(this.ensemble(PRODUCTION), PRODUCTION)
    this.production.ensemble.write()
  }

  /** An empty one, or one that is restored or recovered with this tree. */
  ensemble(line: string, database?: Database): SimEnsemble {
    if (database) database.lastZxid = makeZxid(unseenEpoch(epochOf(database.lastZxid), trueMs()), 0)
    const id = this.#isApache ? undefined : BigInt(this.random.int(2 ** 30)) * 2n + 3n
    return new SimEnsemble(this.#world, line, database ?? newDatabase(), id)
  }

  site(ensemble: SimEnsemble, owner: string): Site {
    const store = this.bucket.open((access, key) =>
      this.checker.onChange(site.ensemble.line, access, key),
    )
    const site: Site = new Site(this.#world, ensemble, this.hasOwners ? owner : undefined, store)
    return site
  }

  /** Lets time pass, and checks the properties meanwhile. */
  async pass(ms: number): Promise<void> {
    const { production, checker } = this
    for (const endMs = trueMs() + ms; trueMs() < endMs; ) {
      await sleep(this.random.between(20_000, 40_000))
      await checker.checkRetention()
      const { ensemble, hasRightClock } = production
      if (ensemble.line !== PRODUCTION || !hasRightClock) continue
      for (const status of production.statuses()) await checker.checkStatus(ensemble, status)
    }
  }

  /** Waits until the archivers of production are healthy, and have stored a new transaction. */
  async settle(): Promise<void> {
    const { production, checker } = this
    await sleep(1)
    production.ensemble.write()
    const wanted = production.ensemble.database.lastZxid
    const isSettled = (): boolean =>
      production
        .statuses()
        .every(each => each.reason === 'Archiving' && BigInt(each.lastZxid ?? 0) >= wanted)
    for (const endMs = trueMs() + 12 * MINUTE_MS; !isSettled() && trueMs() < endMs; )
      await this.pass(1)
    checker.expect(isSettled(), 'progress', JSON.stringify(production.statuses()))
    if (!isSettled()) throw new DeadEnd()
    this.#archived = wanted
    await this.restore(production.ensemble)
  }

  /** What `zk restore` gives without options. It must be the newest state of this ensemble. */
  async restore(ensemble: SimEnsemble): Promise<PastState> {
    const state = await this.checker.expectNewest('descent', ensemble, this.#archived)
    if (state === undefined) throw new DeadEnd()
    return state
  }

  /** Restarts the archiver of production with the option that its status advises. */
  async takeOver(): Promise<void> {
    const { production } = this
    const [, takeOver] = /--take-over (\S+)/.exec(production.statuses()[0]?.message ?? '') ?? []
    await production.endArchivers()
    production.startArchiver({ takeOver })
  }

  /** Starts the archiver of production, unless one runs. */
  resume(): void {
    if (this.production.statuses().length === 0) this.production.startArchiver()
  }
}
