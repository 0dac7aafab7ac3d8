/**
 * Helpers for printing collections that clients can make very large, and that may change while they
 * are read.
 */
import type { Groups } from './view.ts'

interface Sized<T> extends Iterable<T> {
  readonly size: number
}

/**
 * Wraps a map of collections as `Groups`, without copying it. Keys and values are converted as they
 * are read.
 */
export function groups<A, B, K, V>(
  map: Sized<readonly [A, Sized<B>]>,
  keyOf: (key: A) => K,
  valueOf: (value: B) => V,
): Groups<K, V> {
  return {
    size: map.size,
    *[Symbol.iterator]() {
      for (const [key, values] of firstOf(map)) yield [keyOf(key), mapped(firstOf(values), valueOf)]
    },
  }
}

/**
 * Yields the items, but no more than the collection had at the start. Without that limit, the
 * iteration might never end if items keep being removed and added again.
 */
export function* firstOf<T>(items: Sized<T>): Generator<T> {
  let left = items.size
  for (const item of items) {
    if (left-- === 0) return
    yield item
  }
}

/** Like `Array.map`, but each item is converted only when it is read. */
export function* mapped<T, V>(items: Iterable<T>, valueOf: (item: T) => V): Generator<V> {
  for (const item of items) yield valueOf(item)
}
