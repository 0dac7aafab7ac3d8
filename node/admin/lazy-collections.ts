/**
 * Helpers for printing collections that clients can make very large, and that may change while they
 * are read.
 */
import type { LazyGroups } from './view.ts'

interface Sized<T> extends Iterable<T> {
  readonly size: number
}

/**
 * Wraps a map of collections as `LazyGroups`, without copying it. Keys and values are converted as
 * they are read.
 */
export function lazyGroups<A, B, K, V>(
  map: Sized<readonly [A, Sized<B>]>,
  keyOf: (key: A) => K,
  valueOf: (value: B) => V,
): LazyGroups<K, V> {
  return {
    size: map.size,
    *[Symbol.iterator]() {
      for (const [key, values] of upToInitialSize(map))
        yield [keyOf(key), mapLazily(upToInitialSize(values), valueOf)]
    },
  }
}

/**
 * Yields the items, but no more than the collection had at the start. Without that limit, the
 * iteration might never end if items keep being removed and added again.
 */
export function* upToInitialSize<T>(items: Sized<T>): Generator<T> {
  let left = items.size
  for (const item of items) {
    if (left-- === 0) return
    yield item
  }
}

/** Like `Array.map`, but each item is converted only when it is read. */
export function* mapLazily<T, V>(items: Iterable<T>, valueOf: (item: T) => V): Generator<V> {
  for (const item of items) yield valueOf(item)
}
