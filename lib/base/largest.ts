/** Keeps only the few largest of any number of items, so that memory use stays small. */
export class LargestItems<T> {
  /**
   * The items kept so far, largest first. Equal items stay in the order in which they were added.
   */
  readonly items: T[] = []
  readonly #count: number
  readonly #sizeOf: (item: T) => number

  constructor(count: number, sizeOf: (item: T) => number) {
    this.#count = count
    this.#sizeOf = sizeOf
  }

  /** Items of size 0 are left out. */
  add(item: T): void {
    const { items } = this
    const size = this.#sizeOf(item)
    if (size <= 0) return
    let at = items.length
    while (at > 0 && this.#sizeOf(items[at - 1]!) < size) at--
    if (at >= this.#count) return
    items.splice(at, 0, item)
    if (items.length > this.#count) items.pop()
  }
}

/** The `count` largest items, largest first. */
export function largestItems<T>(
  items: Iterable<T>,
  count: number,
  sizeOf: (item: T) => number,
): readonly T[] {
  const found = new LargestItems(count, sizeOf)
  for (const item of items) found.add(item)
  return found.items
}
