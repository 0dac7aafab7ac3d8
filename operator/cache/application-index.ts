/**
 * Finds a cluster's ZkUsers and ZkNodes, and the Secrets and ConfigMaps that they own. The API
 * server can't select these by cluster, so they come from the cache even in a pass that makes
 * changes. That is safe only if a pass never sees an older state than the previous pass has left.
 * So an object that the operator has written is read live until the cache has caught up.
 */
import type { Clock } from '../../lib/base/ports.ts'
import type { Kind } from '../api/kinds.ts'
import { type ObjectKey, objectKeyOf } from '../api/manifest.ts'
import { Label } from '../desired/labels.ts'
import { type KubeApi, type LiveObject, overriding } from '../ports/kube-api.ts'
import type { Cache } from './cache.ts'

/** Writes are forgotten after this time, by which every watch has caught up or has timed out. */
const REMEMBER_MS = 3_600_000

interface Write {
  readonly atMs: number
  /**
   * Set if the write directly follows the state that the cache had: its resource version, or `''`
   * for a new object. Any other version in the cache then includes the write.
   */
  follows: string | undefined
}

export class ApplicationIndex {
  /** The client through which the loop for applications must read and write. */
  readonly kube: KubeApi
  readonly cache: Cache
  readonly #live: KubeApi
  readonly #clock: Clock
  /** The writes that the cache may not show yet, oldest first. */
  readonly #writes = new Map<string, Write>()

  constructor(live: KubeApi, cache: Cache, clock: Clock) {
    this.#live = live
    this.cache = cache
    this.#clock = clock
    this.kube = overriding(live, {
      get: key => {
        const isOwned = cache.peek(key)?.metadata.labels?.[Label.application] !== undefined
        return isOwned ? this.get(key) : live.get(key)
      },
      apply: manifest =>
        this.#noting(objectKeyOf(manifest), manifest.metadata, live.apply(manifest)),
      applyStatus: manifest =>
        this.#noting(objectKeyOf(manifest), manifest.metadata, live.applyStatus(manifest)),
      patch: (key, patch, only) => this.#noting(key, only, live.patch(key, patch, only)),
    })
  }

  /**
   * Lists the objects in `namespace` that name `cluster` (`namespace/name`). While the watch is
   * broken, the list is live and includes those of other clusters.
   */
  async list(kind: Kind, namespace: string, cluster: string): Promise<readonly LiveObject[]> {
    const [watched] = this.cache.cachesOf(kind, namespace)
    // A live list could overtake the watch's own, and the next pass would then go back in time.
    await watched?.listing
    if (watched?.isWatching !== true) return await this.#live.list(kind, namespace, '')
    const found: LiveObject[] = []
    for (const cached of watched.list(cluster)) {
      const object = await this.get(objectKeyOf(cached))
      // A successor with the same name must wait for the watch. Otherwise it would vanish again
      // between the events of the deletion and the creation, and its clients would be locked out.
      if (object?.metadata.uid === cached.metadata.uid) found.push(object)
    }
    return found
  }

  /** Reads an object from the cache, unless the cache may lack one of our own writes. */
  async get(key: ObjectKey): Promise<LiveObject | undefined> {
    const id = idOf(key)
    const write = this.#unseenWrite(key)
    if (write === undefined) return await this.cache.get(key)
    // This read may show later edits too, so from now on the cache must catch up completely.
    write.follows = undefined
    const found = await this.#live.get(key)
    const isCached =
      found !== undefined &&
      found.metadata.resourceVersion === this.cache.peek(key)?.metadata.resourceVersion
    if (isCached && this.#writes.get(id) === write) this.#writes.delete(id)
    return found
  }

  #unseenWrite(key: ObjectKey): Write | undefined {
    const write = this.#writes.get(idOf(key))
    const cached = this.cache.peek(key)?.metadata.resourceVersion
    if (write?.follows === undefined || cached === undefined || cached === write.follows)
      return write
    this.#writes.delete(idOf(key))
    return undefined
  }

  /** Remembers a write when it ends, even if it fails, because it may still have taken effect. */
  #noting(
    key: ObjectKey,
    only: { readonly resourceVersion?: string },
    write: Promise<void>,
  ): Promise<void> {
    const cached = this.cache.lacks(key) ? '' : this.cache.peek(key)?.metadata.resourceVersion
    const isNext = cached === (only.resourceVersion ?? '') && this.#unseenWrite(key) === undefined
    return write.finally(() => this.#note(key, isNext ? cached : undefined))
  }

  #note(key: ObjectKey, follows: string | undefined): void {
    const atMs = this.#clock.monotonicMs()
    this.#writes.delete(idOf(key))
    this.#writes.set(idOf(key), { atMs, follows })
    for (const [id, write] of this.#writes) {
      if (atMs - write.atMs < REMEMBER_MS) break
      this.#writes.delete(id)
    }
  }
}

function idOf({ kind, namespace, name }: ObjectKey): string {
  return `${kind}/${namespace}/${name}`
}
