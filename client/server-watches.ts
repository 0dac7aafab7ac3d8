/**
 * What the server of the current connection watches for this client. Before 3.9, Apache keeps one
 * mode for each path and connection, so a one-shot watch replaces a persistent or recursive one
 * (ZOOKEEPER-4466). Therefore a read asks for no watch where a persistent one reports the event.
 */

/**
 * One-shot watches come from getData (`data`), from exists on a missing znode (`exist`) and from
 * getChildren (`child`).
 */
export type WatchKind = 'data' | 'exist' | 'child' | 'persistent' | 'recursive'

export type LastingKind = 'persistent' | 'recursive'

/** Which watches `removeWatches` removes. */
export type WatchType = 'children' | 'data' | 'any' | LastingKind

export const PERSISTENT_KINDS: readonly LastingKind[] = ['persistent', 'recursive']

/** Uses full paths on the server. */
export class ServerWatches {
  /** Changed when a request is written, so it is what the server has for the next request. */
  readonly #paths = { persistent: new Set<string>(), recursive: new Set<string>() }

  has(kind: LastingKind, path: string): boolean {
    return this.#paths[kind].has(path)
  }

  /** Whether a persistent watch reports the events of this one-shot watch. */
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

  /** A new connection begins with these watches. */
  restored(kind: LastingKind, paths: Iterable<string>): void {
    this.#paths[kind] = new Set(paths)
  }

  /**
   * The watches that can be removed while the client still needs those of `used`. Servers before 3.9
   * know only `children`, `data` and `any`, and remove persistent watches with each of them.
   */
  unneeded(path: string, used: ReadonlySet<WatchKind>): readonly WatchType[] {
    if (used.size === 0) return ['any']
    const usesData = used.has('data') || used.has('exist')
    if (!this.covers('data', path)) {
      if (!usesData) return ['data']
      return used.has('child') ? [] : ['children']
    }
    // Those servers could not end a recursive watch, so it stays as long as any other at its path.
    const isNeeded = used.has('persistent') || used.has('child') || !this.has('recursive', path)
    return this.has('persistent', path) && !isNeeded ? ['persistent'] : []
  }
}
