/**
 * A cheap check that the newest state can be restored, used by the archiver and `zk backups`
 * (archive.md "Health").
 */
import {
  type ArchiveCatalog,
  chainFromCopy,
  type RestorableWindow,
  type RestoreChain,
  type Timeline,
} from '../catalog.ts'
import { ArchiveError, coldStorageError, damagedObjectError } from '../errors.ts'
import { type ArchiveObject, objectKeyOf, snapshotOfCopy } from '../object-names.ts'
import { fullObjectName, type ObjectStore } from '../store.ts'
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

export function chainObjects({ copy, segments }: RestoreChain): readonly ArchiveObject[] {
  return [copy, snapshotOfCopy(copy), ...segments]
}

/**
 * Returns an error if the store's listing already shows that an object is missing, empty or in cold
 * storage.
 */
export function findFaultInListing(
  { listed, location }: ArchiveCatalog,
  named: ArchiveObject,
): ArchiveError | undefined {
  const key = objectKeyOf(named)
  const found = listed.get(key)
  const place = `${location}/${key}`
  if (found === undefined) return damagedObjectError(place, 'is missing')
  if (found.isCold) return coldStorageError(place)
  return found.bytes === 0 ? damagedObjectError(place, 'is empty') : undefined
}

export class ChainCheck {
  readonly #store: ObjectStore
  /** The size and modification time that each object had at the last successful check. */
  #passed: ReadonlyMap<string, string> = new Map()

  constructor(store: ObjectStore) {
    this.#store = store
  }

  /**
   * Checks the timeline's newest full copy and the segments that follow it. Returns the restorable
   * period (`RestorableWindow`) that they belong to. Rejects with ArchiveError.
   */
  async run(
    catalog: ArchiveCatalog,
    { windows, isEndLost, holes }: Timeline,
  ): Promise<RestorableWindow> {
    const store = this.#store
    const window = windows.at(-1)
    const copy = window?.copies.at(-1)
    if (window === undefined || copy === undefined || isEndLost) {
      throw new ArchiveError('damaged', holes.at(-1) ?? `${store.location} holds no full copy`)
    }
    const chain = chainFromCopy(window, copy)
    const versions = new Map<string, string>()
    for (const named of chainObjects(chain)) {
      const fault = findFaultInListing(catalog, named)
      if (fault !== undefined) throw fault
      const found = catalog.listed.get(objectKeyOf(named))
      versions.set(objectKeyOf(named), `${found?.bytes} ${found?.writtenMs}`)
    }
    const isDue = (key: string, isDueIfNew: boolean): boolean =>
      this.#passed.has(key) ? this.#passed.get(key) !== versions.get(key) : isDueIfNew

    const manifest = await readManifest(store, copy)
    const data = objectKeyOf(snapshotOfCopy(copy))
    const bytes = catalog.listed.get(data)?.bytes
    if (bytes !== manifest.bytes) {
      const what = `is damaged: it has ${bytes} bytes; expected ${manifest.bytes}`
      throw damagedObjectError(fullObjectName(store, data), what)
    }
    if (isDue(data, bytes <= SNAPSHOT_READ_MAX_BYTES)) await checkSnapshot(store, copy, manifest)
    for (const [i, segment] of chain.segments.toReversed().entries()) {
      if (!isDue(objectKeyOf(segment), i < SEGMENTS_READ_MAX)) continue
      await unpackSegment(store, segment, await fetchSegment(store, segment))
    }
    this.#passed = versions
    return window
  }
}
