/** Checks that the timeline being written can be restored from the store (archive.md "Health"). */
import type { Log } from '../../lib/base/ports.ts'
import { hex, type Zxid } from '../../lib/wire/ids.ts'
import {
  type Catalog,
  catalogOf,
  chainFrom,
  type Timeline,
  timelineIn,
  type Window,
} from '../catalog.ts'
import { damaged, isDamage, unlessDamage } from '../errors.ts'
import { type Copy, keyOf, type Named, OWNERS, ROOT, snapshotOfCopy } from '../names.ts'
import { fullObjectName, type Store } from '../store.ts'
import { verifyChain } from './archive-history.ts'
import { ChainCheck, chainObjects, listedFault } from './chain-check.ts'
import { ownersVersion } from './read-catalog.ts'

export interface HealthFindings {
  /** The times of the full copies that are newer than every object known to be damaged. */
  readonly soundMs: readonly number[]
  readonly newest: Copy
  /** When the newest chain was last verified by a test restore. */
  readonly verifiedMs: number
  /**
   * What is wrong with the chain before the newest one. It is reported until the next full copy.
   */
  readonly olderDamage: string | undefined
}

/**
 * How long a verification stays valid. It must be repeated, because objects can become corrupt
 * without any change in the store's listing.
 */
const VERIFIED_FOR_MS = 86_400_000

export class Health {
  readonly #store: Store
  readonly #log: Log
  readonly #name: string
  readonly #check: ChainCheck
  #findings: HealthFindings | undefined = undefined
  /** Key of the copy that was the newest at the last verification. */
  #verified = ''
  #verifiedUntilMs = 0
  /** Keys of copies whose chains could not be restored. */
  readonly #damaged = new Set<string>()
  #owners = ''
  /**
   * The key of the last segment before the newest full copy. The quick check lists only the
   * segments after this key.
   */
  #listAfter: string | undefined = undefined

  constructor({ store, log }: { readonly store: Store; readonly log: Log }, timeline: string) {
    this.#store = store
    this.#log = log
    this.#name = timeline
    this.#check = new ChainCheck(store)
  }

  /**
   * The result of the last verification, or undefined if the newest chain is damaged or not yet
   * verified.
   */
  get findings(): HealthFindings | undefined {
    return this.#findings
  }

  /**
   * A quick check that lists only the owner records and the newest chain. Returns false if the
   * whole archive should be examined. `confirmed` is the last zxid that the store has acknowledged.
   */
  async isUnchanged(confirmed: Zxid): Promise<boolean> {
    const store = this.#store
    const folder = `${ROOT}${this.#name}`
    const newest = this.#findings?.newest
    if (newest === undefined || ownersVersion(await store.list(OWNERS)) !== this.#owners)
      return false
    const copies = await store.list(`${folder}/copies/`)
    const segments = await store.list(`${folder}/segments/`, this.#listAfter)
    const catalog = catalogOf(store.location, [...copies, ...segments], new Map())
    return (await this.#checked(catalog, confirmed).catch(unlessDamage)) !== undefined
  }

  /** Rejects with ArchiveError if the newest chain is damaged, or if the store fails. */
  async examine(catalog: Catalog, confirmed: Zxid): Promise<void> {
    try {
      const { timeline, window } = await this.#checked(catalog, confirmed)
      const [newest = window.copies[0]] = window.copies.slice(-1)
      const known = this.#findings
      const isKnown = known !== undefined && keyOf(known.newest) === keyOf(newest)
      const isVerified = isKnown && performance.now() < this.#verifiedUntilMs
      const verified = isVerified ? known : await this.#verify(catalog, timeline, window)
      this.#findings = { ...verified, newest, soundMs: this.#soundMs(catalog, window) }
      this.#owners = ownersVersion(catalog.listed.values())
      const first = window.segments.findIndex(({ last }) => last > newest.zxid)
      const before = first < 0 ? window.segments.at(-1) : window.segments[first - 1]
      this.#listAfter = before && keyOf(before)
    } catch (error) {
      if (isDamage(error)) this.#findings = undefined
      throw error
    }
  }

  async #checked(catalog: Catalog, confirmed: Zxid) {
    const timeline = timelineIn(catalog, this.#name)
    const window = timeline && (await this.#check.run(catalog, timeline))
    if (timeline !== undefined && window !== undefined && window.last >= confirmed) {
      return { timeline, window }
    }
    const place = fullObjectName(this.#store, ROOT + this.#name)
    throw damaged(place, `cannot be restored: objects up to ${hex(confirmed)} are missing`)
  }

  /** Restores the newest chain, and the one before it. */
  async #verify(
    catalog: Catalog,
    { holes }: Timeline,
    window: Window,
  ): Promise<Pick<HealthFindings, 'verifiedMs' | 'olderDamage'>> {
    const [newest = window.copies[0], ...older] = window.copies.toReversed()
    await verifyChain(this.#store, window, newest)
    let olderDamage = older.length === 0 ? holes.at(-1) : undefined
    // Verify all chains back to the one that was verified last, because a second archiver may have
    // added several copies since then.
    const count = older.findIndex(each => keyOf(each) === this.#verified) + 1
    for (const copy of older.slice(0, Math.max(1, count))) {
      // Skip chains that a lifecycle rule has moved to cold storage. They don't count as damaged,
      // because taking another full copy wouldn't change anything.
      if (isCold(catalog, window, copy)) continue
      await verifyChain(this.#store, window, copy).catch((error: unknown) => {
        if (!isDamage(error)) throw error
        if (copy === older[0]) olderDamage = error.message
        this.#damaged.add(keyOf(copy))
      })
    }
    this.#verified = keyOf(newest)
    if (olderDamage !== undefined) this.#log.error('a chain is damaged', { error: olderDamage })
    this.#log.info('verified', { copy: keyOf(newest), zxid: hex(window.last) })
    this.#verifiedUntilMs = performance.now() + VERIFIED_FOR_MS
    return { verifiedMs: Date.now(), olderDamage }
  }

  #soundMs(catalog: Catalog, { copies, momentMs, segments }: Window): readonly number[] {
    const isFaulty = (named: Named): boolean => listedFault(catalog, named) !== undefined
    const soundFrom = segments.findLast(isFaulty)?.last ?? 0n
    const isDamaged = (copy: Copy): boolean =>
      copy.zxid < soundFrom ||
      this.#damaged.has(keyOf(copy)) ||
      [copy, snapshotOfCopy(copy)].some(isFaulty)
    const sound = copies.slice(copies.slice(0, -1).findLastIndex(isDamaged) + 1)
    return sound.map(momentMs)
  }
}

function isCold({ listed }: Catalog, window: Window, copy: Copy): boolean {
  return chainObjects(chainFrom(window, copy)).some(each => listed.get(keyOf(each))?.isCold)
}
