/**
 * Lists the contents of an archive. Also reads each timeline's `OwnerRecord`, which says who owns
 * that timeline.
 */
import { type ArchiveCatalog, buildCatalog, type Timeline } from '../catalog.ts'
import { rethrowUnlessDamage } from '../errors.ts'
import { OWNERS_PREFIX, parseObjectKey, TIMELINES_PREFIX } from '../object-names.ts'
import type { HeaderFields } from '../records.ts'
import type { ListedObject, ObjectStore } from '../store.ts'
import { readHeader, readManifest } from './objects.ts'

const REQUESTS_AT_ONCE = 8

/** Sends a few requests at a time. The results are in the order of the items. */
export async function mapInBatches<T, R>(
  items: readonly T[],
  request: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = []
  for (let at = 0; at < items.length; at += REQUESTS_AT_ONCE) {
    results.push(...(await Promise.all(items.slice(at, at + REQUESTS_AT_ONCE).map(request))))
  }
  return results
}

/** Reads the catalog of a store. Rejects with ArchiveError if the store fails. */
export async function readCatalog(store: ObjectStore): Promise<ArchiveCatalog> {
  const headers = new Map<string, HeaderFields>()
  const read = async (prefix: string): Promise<readonly ListedObject[]> => {
    const listed = await store.list(prefix)
    const records = listed
      .flatMap(({ key }) => (key.endsWith('.json') ? (parseObjectKey(key) ?? []) : []))
      .filter(each => each.kind === 'owner' || each.kind === 'header')
      .filter(({ timeline }) => !headers.has(timeline))
    await mapInBatches(records, async named => {
      const header = await readHeader(store, named).catch(rethrowUnlessDamage)
      if (header !== undefined) headers.set(named.timeline, header)
    })
    return listed
  }
  // Read the owner records first, and list the timelines afterwards. An owner record says `pending`
  // until the first full copy of its timeline has been stored. With this order, a record that no
  // longer says `pending` guarantees that our listing includes that copy.
  const catalog = buildCatalog(
    store.location,
    [...(await read(OWNERS_PREFIX)), ...(await read(TIMELINES_PREFIX))],
    headers,
  )
  if (new Set(catalog.timelines.map(({ history }) => history)).size < 2) return catalog
  return {
    ...catalog,
    timelines: await mapInBatches(catalog.timelines, each => sized(store, each)),
  }
}

async function sized(store: ObjectStore, timeline: Timeline): Promise<Timeline> {
  const copy = timeline.windows.at(-1)?.copies.at(-1)
  const manifest = copy && (await readManifest(store, copy).catch(rethrowUnlessDamage))
  return { ...timeline, znodes: manifest?.znodes }
}

/** Returns a fingerprint of the owner records, which changes when one is written or lost. */
export function ownerRecordsFingerprint(listed: Iterable<ListedObject>): string {
  return [...listed]
    .filter(({ key }) => key.startsWith(OWNERS_PREFIX))
    .map(({ key, bytes, writtenMs }) => `${key} ${bytes} ${writtenMs}`)
    .sort()
    .join()
}
