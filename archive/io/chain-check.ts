/**
 * A cheap check that the newest state can be restored, used by the archiver and `zk backups`
 * (archive.md "Health").
 */
import { type Catalog, type Chain, chainFrom, type Timeline, type Window } from '../catalog.ts'
import { ArchiveError, damaged, inColdStorage } from '../errors.ts'
import { keyOf, type Named, snapshotOfCopy } from '../names.ts'
import { fullObjectName, type Store } from '../store.ts'
import { checkSnapshot, fetchSegment, readManifest, unpackSegment } from './objects.ts'

/**
 * The maximum number of new segments that one check reads. This is about five minutes' worth,
 * because the archiver writes 12 segments per minute at the default interval.
 */
const SEGMENTS_READ_MAX = 64
/**
 * A snapshot larger than this is read again only if its size or its time in the store has changed.
 */
const SNAPSHOT_READ_MAX_BYTES: number = 16 << 20

export function chainObjects({ copy, segments }: Chain): readonly Named[] {
  return [copy, snapshotOfCopy(copy), ...segments]
}

/**
 * Returns an error if the store's listing already shows that an object is missing, empty or in cold
 * storage.
 */
export function listedFault({ listed, location }: Catalog, named: Named): ArchiveError | undefined {
  const key = keyOf(named)
  const found = listed.get(key)
  const place = `${location}/${key}`
  if (found === undefined) return damaged(place, 'is missing')
  if (found.isCold) return inColdStorage(place)
  return found.bytes === 0 ? damaged(place, 'is empty') : undefined
}

export class ChainCheck {
  readonly #store: Store
  /** The size and modification time that each object had at the last successful check. */
  #passed: ReadonlyMap<string, string> = new Map()

  constructor(store: Store) {
    this.#store = store
  }

  /**
   * Checks the timeline's newest full copy and the segments that follow it. Returns the restorable
   * period (`Window`) that they belong to. Rejects with ArchiveError.
   */
  async run(catalog: Catalog, { windows, isEndLost, holes }: Timeline): Promise<Window> {
    const store = this.#store
    const window = windows.at(-1)
    const copy = window?.copies.at(-1)
    if (window === undefined || copy === undefined || isEndLost) {
      throw new ArchiveError('damaged', holes.at(-1) ?? `${store.location} holds no full copy`)
    }
    const chain = chainFrom(window, copy)
    const versions = new Map<string, string>()
    for (const named of chainObjects(chain)) {
      const fault = listedFault(catalog, named)
      if (fault !== undefined) throw fault
      const found = catalog.listed.get(keyOf(named))
      versions.set(keyOf(named), `${found?.bytes} ${found?.writtenMs}`)
    }
    const isDue = (key: string, isDueIfNew: boolean): boolean =>
      this.#passed.has(key) ? this.#passed.get(key) !== versions.get(key) : isDueIfNew

    const manifest = await readManifest(store, copy)
    const data = keyOf(snapshotOfCopy(copy))
    const bytes = catalog.listed.get(data)?.bytes
    if (bytes !== manifest.bytes) {
      const what = `is damaged: it has ${bytes} bytes; expected ${manifest.bytes}`
      throw damaged(fullObjectName(store, data), what)
    }
    if (isDue(data, bytes <= SNAPSHOT_READ_MAX_BYTES)) await checkSnapshot(store, copy, manifest)
    for (const [i, segment] of chain.segments.toReversed().entries()) {
      if (!isDue(keyOf(segment), i < SEGMENTS_READ_MAX)) continue
      await unpackSegment(store, segment, await fetchSegment(store, segment))
    }
    this.#passed = versions
    return window
  }
}
