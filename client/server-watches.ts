/**
 * Tracks the watches that the current server holds for this client. Before 3.9, Apache keeps one
 * mode for each path and connection, so a one-shot watch replaces a persistent or recursive one
 * (ZOOKEEPER-4466). Therefore a read doesn't ask the server for a one-shot watch if a persistent
 * watch already reports the same events.
 */

/**
 * The kinds of watches. A one-shot watch is `data` if getData set it, `exist` if exists set it on a
 * missing znode, and `child` if getChildren set it.
 */
export type WatchKind = 'data' | 'exist' | 'child' | 'persistent' | 'recursive'

export type LastingKind = 'persistent' | 'recursive'

/** The type of the watches that `removeWatches` should remove. */
export type WatchType = 'children' | 'data' | 'any' | LastingKind

export const PERSISTENT_KINDS: readonly LastingKind[] = ['persistent', 'recursive']

/**
 * Tracks the full paths at which the server has a persistent or recursive watch for this client.
 */
export class ServerWatches {
  /**
   * The watched paths, for each kind of watch. A path is added or removed as soon as the client
   * writes the request, without waiting for the answer. So the sets show which watches the server
   * will have when it gets the client's next request.
   */
  readonly #paths = { persistent: new Set<string>(), recursive: new Set<string>() }

  has(kind: LastingKind, path: string): boolean {
    return this.#paths[kind].has(path)
  }

  /**
   * Checks whether a persistent or recursive watch at `path` already reports the events that a
   * one-shot watch of this kind would report.
   */
  covers(kind: 'data' | 'child', path: string): boolean {
    return this.has('persistent', path) || (kind === 'data' && this.has('recursive', path))
  }

  added(kind: LastingKind, path: string): void {
    this.#paths[kind].add(path)
  }

  removed(type: WatchType, path: string): void {
    for (const kind of PERSISTENT_KINDS)
      if (type === 'any' || type === kind) this.#paths[kind].delete(path)
  }

  /** Records the watches that were restored on a new connection. */
  restored(kind: LastingKind, paths: Iterable<string>): void {
    this.#paths[kind] = new Set(paths)
  }

  /**
   * Returns the types of watches that the client can remove from the server at `path`. `used` lists
   * the kinds of watches that the client still needs there, and those must survive the removal.
   *
   * Servers before 3.9 limit what is possible. They can remove only the types `children`, `data`
   * and `any`, and removing any of these also removes persistent watches.
   */
  unneeded(path: string, used: ReadonlySet<WatchKind>): readonly WatchType[] {
    if (used.size === 0) return ['any']
    const usesData = used.has('data') || used.has('exist')
    if (!this.covers('data', path)) {
      if (!usesData) return ['data']
      return used.has('child') ? [] : ['children']
    }
    // Older servers can't remove a recursive watch without also removing other watches at the same
    // path. So the recursive watch stays on the server for as long as any other watch at the path
    // is needed.
    const isNeeded = used.has('persistent') || used.has('child') || !this.has('recursive', path)
    return this.has('persistent', path) && !isNeeded ? ['persistent'] : []
  }
}
