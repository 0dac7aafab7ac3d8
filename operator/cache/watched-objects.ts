/** The objects of one watch, with an index by namespace and by cluster. */
import type { LiveObject } from '../ports/kube-api.ts'
import { type Source, slim } from './sources.ts'

/** A change of one object. `before` is missing for a new object, and `after` for a deleted one. */
export interface Change {
  readonly before: LiveObject | undefined
  readonly after: LiveObject | undefined
}

export class WatchedObjects {
  readonly source: Source
  /** Empty for all namespaces. */
  readonly namespace: string
  /** False until the objects have been listed, and from a failure of the watch to the next list. */
  isWatching: boolean = false
  /** Resolves when the list request in progress, if any, has ended. Never rejects. */
  listing: Promise<unknown> = Promise.resolve()
  readonly #objects = new Map<string, LiveObject>()
  readonly #index = new Map<string, Set<LiveObject>>()

  constructor(source: Source, namespace: string) {
    this.source = source
    this.namespace = namespace
  }

  get(namespace: string, name: string): LiveObject | undefined {
    return this.#objects.get(`${namespace}/${name}`)
  }

  /**
   * Returns the objects of a namespace, or of a cluster (`namespace/name`), or all objects if
   * `group` is empty. They are in the order in which the API server lists them.
   */
  list(group: string): readonly LiveObject[] {
    const found = group === '' ? this.#objects.values() : (this.#index.get(group) ?? [])
    return [...found].sort((a, b) => (idOf(a) < idOf(b) ? -1 : 1))
  }

  /** Takes the result of a list request, and returns the changes that the watch has missed. */
  replace(objects: readonly LiveObject[]): readonly Change[] {
    const listed = new Set(objects.map(idOf))
    const gone = [...this.#objects.values()].filter(object => !listed.has(idOf(object)))
    this.isWatching = true
    return [
      ...gone.map(object => this.update('DELETED', object)),
      ...objects.map(object => this.update('MODIFIED', object)),
    ].filter(
      ({ before, after }) => before?.metadata.resourceVersion !== after?.metadata.resourceVersion,
    )
  }

  /** Takes an event of the watch. */
  update(type: string, object: LiveObject): Change {
    const id = idOf(object)
    const before = this.#objects.get(id)
    if (before !== undefined) this.#remove(before)
    if (type === 'DELETED') return { before: before ?? object, after: undefined }
    const after = slim(object)
    this.#objects.set(id, after)
    for (const group of this.#groupsOf(after)) {
      this.#index.set(group, (this.#index.get(group) ?? new Set<LiveObject>()).add(after))
    }
    return { before, after }
  }

  #remove(object: LiveObject): void {
    this.#objects.delete(idOf(object))
    for (const group of this.#groupsOf(object)) {
      const objects = this.#index.get(group)
      objects?.delete(object)
      if (objects?.size === 0) this.#index.delete(group)
    }
  }

  #groupsOf(object: LiveObject): readonly string[] {
    return [object.metadata.namespace, this.source.clusterOf(object) ?? []].flat()
  }
}

function idOf({ metadata: { namespace, name } }: LiveObject): string {
  // The API server sends nodes without a namespace.
  return `${namespace || ''}/${name}`
}
