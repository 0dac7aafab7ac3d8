/** Delivers the changes of a cache to a `for await` loop. */
import type { ZnodeData } from '../znodes.ts'

export type CacheChange =
  | { readonly type: 'added'; readonly path: string; readonly value: ZnodeData }
  | {
      readonly type: 'changed'
      readonly path: string
      readonly value: ZnodeData
      readonly previous: ZnodeData
    }
  | { readonly type: 'removed'; readonly path: string; readonly previous: ZnodeData }

/**
 * Whether both values show the same version of a znode, which was neither written nor created again
 * between the two reads.
 */
export function isSameVersion(
  one: Pick<ZnodeData, 'stat'> | undefined,
  other: Pick<ZnodeData, 'stat'>,
): boolean {
  const { mzxid, czxid, mtime } = other.stat
  // Also compare the modification time, because servers that have lost their data may reuse old
  // zxids for different writes.
  return one?.stat.mzxid === mzxid && one.stat.czxid === czxid && one.stat.mtime === mtime
}

const DONE: IteratorReturnResult<undefined> = { done: true, value: undefined }

/**
 * Reports the changes of a cache to a `for await` loop. It compares the cache with what the loop
 * has already seen, so that no queue of changes builds up if the loop is slow.
 */
export class CacheChanges implements AsyncIterableIterator<CacheChange> {
  readonly #values: ReadonlyMap<string, ZnodeData>
  readonly #onEnd: () => void
  readonly #seen = new Map<string, ZnodeData>()
  readonly #changed: Set<string>
  /**
   * The position in `#changed`. It is kept between calls, because each new iterator of a Set skips
   * all deleted entries again, which would take quadratic time.
   */
  #position: Iterator<string, undefined> | undefined = undefined
  readonly #waiting: (() => void)[] = []
  #end: { readonly error: unknown } | undefined = undefined

  constructor(values: ReadonlyMap<string, ZnodeData>, onEnd: () => void) {
    this.#values = values
    this.#changed = new Set(values.keys())
    this.#onEnd = onEnd
  }

  changed(path: string): void {
    this.#changed.add(path)
    this.#wake()
  }

  end(error?: unknown): void {
    this.#end ??= { error }
    this.#wake()
  }

  async next(): Promise<IteratorResult<CacheChange, undefined>> {
    for (;;) {
      while (this.#changed.size > 0) {
        const path = (this.#position ??= this.#changed.values()).next().value!
        this.#changed.delete(path)
        const change = this.#compare(path)
        if (change !== undefined) return { done: false, value: change }
      }
      this.#position = undefined
      if (this.#end !== undefined) {
        const { error } = this.#end
        // Clear the error, so that later calls don't throw it again.
        this.#end = { error: undefined }
        if (error !== undefined) throw error
        return DONE
      }
      await new Promise<void>(resolve => this.#waiting.push(resolve))
    }
  }

  async return(): Promise<IteratorResult<CacheChange, undefined>> {
    this.#changed.clear()
    this.end()
    this.#onEnd()
    return DONE
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve()
  }

  #compare(path: string): CacheChange | undefined {
    const previous = this.#seen.get(path)
    const value = this.#values.get(path)
    if (value === undefined) {
      this.#seen.delete(path)
      return previous === undefined ? undefined : { type: 'removed', path, previous }
    }
    this.#seen.set(path, value)
    if (previous === undefined) return { type: 'added', path, value }
    return isSameVersion(previous, value) ? undefined : { type: 'changed', path, value, previous }
  }
}
