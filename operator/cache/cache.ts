/**
 * Answers reads from the watches. An answer may be out of date, so see controller/check.ts before
 * you act on one. Objects without a working watch are read from the API server.
 */
import type { Kind } from '../api/kinds.ts'
import type { ObjectKey } from '../api/manifest.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { NODES, OWN_SECRETS, SOURCES } from './sources.ts'
import { WatchedObjects } from './watched-objects.ts'

interface CacheScope {
  /** `['']` means all namespaces. */
  readonly namespaces: readonly string[]
  readonly watchesSecrets: boolean
}

export class Cache {
  readonly caches: readonly WatchedObjects[]
  readonly #live: KubeApi

  constructor(live: KubeApi, { namespaces, watchesSecrets }: CacheScope) {
    this.#live = live
    const sources = watchesSecrets ? [...SOURCES, OWN_SECRETS] : SOURCES
    this.caches = [
      ...namespaces.flatMap(namespace =>
        sources.map(source => new WatchedObjects(source, namespace)),
      ),
      new WatchedObjects(NODES, ''),
    ]
  }

  /** Returns the object if a working watch has it. Never sends a request. */
  peek(key: ObjectKey): LiveObject | undefined {
    return this.#watching(key, key.namespace)
      .map(cached => cached.get(key.namespace, key.name))
      .find(object => object !== undefined)
  }

  /** Whether the kind is watched, and the operator has no object of its own with this name. */
  lacks(key: ObjectKey): boolean {
    return this.#watching(key, key.namespace).length > 0 && this.peek(key) === undefined
  }

  /** An object that isn't in the cache is read live, because it may just lack our labels. */
  async get(key: ObjectKey): Promise<LiveObject | undefined> {
    return this.peek(key) ?? (await this.#live.get(key))
  }

  async list(kind: Kind, namespace: string, selector: string): Promise<readonly LiveObject[]> {
    const [, label, cluster] = /^([^=,]+)=([^=,]+)$/.exec(selector) ?? []
    for (const cached of this.#watching(kind, namespace)) {
      if (cached.source.selector === selector) return cached.list(namespace)
      if (cached.source.selector === label && namespace !== '') {
        return cached.list(`${namespace}/${cluster}`)
      }
    }
    return await this.#live.list(kind, namespace, selector)
  }

  /** The caches that cover this kind in this namespace, whether or not their watches work. */
  cachesOf({ kind }: Kind, namespace: string): readonly WatchedObjects[] {
    return this.caches.filter(
      cached => cached.source.kind === kind && ['', namespace].includes(cached.namespace),
    )
  }

  #watching(kind: Kind, namespace: string): readonly WatchedObjects[] {
    return this.cachesOf(kind, namespace).filter(cached => cached.isWatching)
  }
}
