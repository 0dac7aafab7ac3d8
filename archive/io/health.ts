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
  /** The times of the usable full copies, which are those that come after all known damage. */
  readonly soundMs: readonly number[]
  readonly newest: Copy
  /** When the newest chain was last verified by a test restore. */
  readonly verifiedMs: number
  /**
   * Describes damage that affects only older restore points. This is either a gap in the backups
   * before the only usable full copy, or a failed test restore from the second-newest full copy.
   * The damage is reported until the next full copy is taken.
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
  /** The key of the full copy that was the newest at the time of the last test restore. */
  #verified = ''
  #verifiedUntilMs = 0
  /** The keys of the full copies from which a test restore has failed. */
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
   * The result of the last test restore. Undefined if the newest chain (a full copy and the
   * segments after it) is damaged, or hasn't been verified yet.
   */
  get findings(): HealthFindings | undefined {
    return this.#findings
  }

  /**
   * Checks quickly whether the archive still looks as expected. It lists only the records of who
   * owns each timeline (`OWNERS`), this timeline's full copies and its newest segments. Returns
   * false if the whole archive should be examined. `confirmed` is the last zxid that the store has
   * acknowledged.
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

  /**
   * Checks that the newest full copy and the segments after it can be restored. Rejects with
   * ArchiveError if they are damaged, or if the store fails.
   */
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

  /** Runs a test restore from the newest full copy, and another from the copy before it. */
  async #verify(
    catalog: Catalog,
    { holes }: Timeline,
    window: Window,
  ): Promise<Pick<HealthFindings, 'verifiedMs' | 'olderDamage'>> {
    const [newest = window.copies[0], ...older] = window.copies.toReversed()
    await verifyChain(this.#store, window, newest)
    let olderDamage = older.length === 0 ? holes.at(-1) : undefined
    // Also test the older full copies, back to the one that was the newest at the last test. That
    // is usually just the previous copy. There can be more if a second archiver has added copies
    // since the last test.
    const count = older.findIndex(each => keyOf(each) === this.#verified) + 1
    for (const copy of older.slice(0, Math.max(1, count))) {
      // Skip a full copy if a lifecycle rule of the store has moved it or its segments to cold
      // storage. Don't report that as damage, because the remedy for damage is a new full copy,
      // which wouldn't help here.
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
