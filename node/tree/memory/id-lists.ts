import { invariant } from '../../../lib/base/invariant.ts'

const PAGE_BITS = 12
const PAGE_MASK = (1 << PAGE_BITS) - 1

/**
 * The position of each znode in its IdList. Several lists may share one instance, but a znode may
 * then be in only one of them.
 */
export class IdPositions {
  readonly #pages: (Int32Array | undefined)[] = []

  get(id: number): number {
    return this.#pages[id >>> PAGE_BITS]?.[id & PAGE_MASK] ?? 0
  }

  set(id: number, place: number): void {
    const page = (this.#pages[id >>> PAGE_BITS] ??= new Int32Array(PAGE_MASK + 1))
    page[id & PAGE_MASK] = place
  }
}

/**
 * A set of znodes in no particular order. We don't use a Set, because a Set with a million entries
 * blocks the event loop while it grows, and it slows down when the same id is added and deleted
 * repeatedly.
 */
export class IdList {
  readonly #places: IdPositions
  readonly #ids: number[] = []

  constructor(places: IdPositions) {
    this.#places = places
  }

  get size(): number {
    return this.#ids.length
  }

  has(id: number): boolean {
    return this.#ids[this.#places.get(id)] === id
  }

  add(id: number): void {
    this.#places.set(id, this.#ids.length)
    this.#ids.push(id)
  }

  delete(id: number): void {
    invariant(this.has(id), 'only a listed znode leaves its list')
    const last = this.#ids.pop()!
    if (last !== id) this.#put(last, this.#places.get(id))
  }

  /** Updates the list after a znode has got a new id. */
  replace(id: number, newId: number): void {
    this.#put(newId, this.#places.get(id))
  }

  clear(): void {
    this.#ids.length = 0
  }

  /**
   * Iterates over the ids. If the list changes during the iteration, a znode may be skipped. Each
   * id is still valid at the time when it is yielded.
   */
  [Symbol.iterator](): Iterator<number> {
    return this.#ids[Symbol.iterator]()
  }

  #put(id: number, place: number): void {
    this.#ids[place] = id
    this.#places.set(id, place)
  }
}
