/**
 * Helpers for sending requests about many znodes. Other clients may change those znodes at the same
 * time.
 */

import type { RingQueue } from '../../lib/base/ring.ts'
import type { ZkClient } from '../client.ts'
import type { ZkErrorCode } from '../errors.ts'
import { MultiError, op, type WriteOp } from '../multi.ts'
import { readEach } from '../read-each.ts'
import { ignoreErrorCode } from '../retry.ts'
import { type BatchSize, pipelined, RequestWindow } from './window.ts'
import type { WritePace } from './write-pace.ts'

/** The number of znodes in a batch of single requests. Several batches fit into the window. */
export const BATCH_COUNT = 200
const PROBE_PATH = '/zk-probe'

export interface Batch<T> extends BatchSize {
  readonly items: readonly T[]
}

/**
 * Maps the items with a window of requests. The results keep the order of the items. With `pace`,
 * each item counts as one change.
 */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
  progress?: (done: number) => void,
  pace?: WritePace,
): Promise<readonly R[]> {
  const results: R[] = []
  const batches = batchesOf(items, pace?.batchSize(BATCH_COUNT) ?? BATCH_COUNT, pathLengthOf)
  for await (const some of pipelined(paced(batches, pace), batch => mapAll(batch.items, work))) {
    results.push(...some)
    progress?.(results.length)
  }
  return results
}

function pathLengthOf(item: unknown): number {
  return typeof item === 'string' ? item.length : 0
}

/** Like `Promise.all`, but even after a failure it waits until no request is in flight. */
export async function mapAll<T, R>(
  items: readonly T[],
  work: (item: T) => Promise<R>,
): Promise<R[]> {
  const results = items.map(item => work(item))
  try {
    return await Promise.all(results)
  } catch (error) {
    await Promise.allSettled(results)
    throw error
  }
}

/** Yields each batch when `pace` allows its changes. */
export async function* paced<B extends BatchSize>(
  batches: Iterable<B>,
  pace: WritePace | undefined,
  changesPerItem: number = 1,
): AsyncGenerator<B> {
  for (const batch of batches) {
    await pace?.wait(changesPerItem * batch.count)
    yield batch
  }
}

/**
 * Takes batches from the queue until it is empty, and yields the results of `visit` in order. The
 * caller adds the children that it finds to the queue, and so walks a subtree level by level.
 * `isAlone` says that no other batch is in flight.
 */
export async function* visitQueue<T, R>(
  queue: RingQueue<T>,
  sizeOf: (item: T) => number,
  visit: (items: readonly T[], isAlone: boolean) => Promise<R>,
): AsyncGenerator<R> {
  const window = new RequestWindow<R>()
  try {
    while (queue.length > 0 || !window.isEmpty) {
      const countMax = Math.min(queue.length, BATCH_COUNT)
      const next = { count: 0, bytes: 0 }
      while (next.count < countMax && next.bytes < BATCH_BYTES) {
        next.bytes += sizeOf(queue.at(next.count++)!)
      }
      if (next.count === 0 || !window.accepts(next)) {
        yield await window.take()
        continue
      }
      const items: T[] = []
      while (items.length < next.count) items.push(queue.shift()!)
      window.add(next, visit(items, window.isEmpty))
    }
  } finally {
    await window.settled()
  }
}

/**
 * Calls `read` for each path, and yields the number of finished paths after each batch. It asks for
 * the sizes first, so that the values in flight take little memory.
 */
export async function* readValues(
  zk: ZkClient,
  paths: readonly string[],
  read: (path: string) => Promise<void>,
): AsyncGenerator<number> {
  const measure = async ({ items }: Batch<string>): Promise<{ path: string; bytes: number }[]> => {
    const sizes = await readEach(zk, 'exists', items, stat => stat.dataLength)
    return sizes.map((size, i) => {
      const path = items[i]!
      return { path, bytes: path.length + (typeof size === 'number' ? size : 0) }
    })
  }
  const sized = pipelined(batchesOf(paths, BATCH_COUNT, pathLengthOf), measure)
  const batches = rebatched(sized, ({ bytes }) => bytes)
  let done = 0
  for await (const some of pipelined(batches, ({ items }) =>
    mapAll(items, ({ path }) => read(path)),
  )) {
    done += some.length
    yield done
  }
}

/** Returns undefined if the znode was deleted in the meantime. */
export async function ignoreDeletedZnode<T>(request: Promise<T>): Promise<T | undefined> {
  return await ignoreErrorCode('noNode', request)
}

/**
 * Tests writes without applying them. Returns the error code with which the server would refuse the
 * first of them that fails, or undefined if all would succeed. To keep them from being applied,
 * they are sent in a multi that also deletes one znode twice, and therefore always fails.
 */
export async function probeWrite(
  zk: ZkClient,
  ...writes: readonly WriteOp<unknown>[]
): Promise<ZkErrorCode | undefined> {
  try {
    await zk.multi([...writes, op.delete(PROBE_PATH), op.delete(PROBE_PATH)])
    return undefined
  } catch (error) {
    if (!(error instanceof MultiError)) throw error
    return error.index < writes.length ? error.code : undefined
  }
}

/** Splits items into batches that fit into one request. */
export function* batchesOf<T>(
  all: Iterable<T>,
  countMax: number,
  sizeOf: (item: T) => number,
): Generator<Batch<T>> {
  let items: T[] = []
  let bytes = 0
  for (const item of all) {
    const size = sizeOf(item)
    if (items.length >= countMax || (items.length > 0 && bytes + size > BATCH_BYTES)) {
      yield { items, count: items.length, bytes }
      items = []
      bytes = 0
    }
    items.push(item)
    bytes += size
  }
  if (items.length > 0) yield { items, count: items.length, bytes }
}

/** Like `batchesOf`, but returns only the items of each batch. */
export function splitIntoBatches<T>(
  items: readonly T[],
  countMax: number,
  sizeOf: (item: T) => number,
): readonly (readonly T[])[] {
  return Array.from(batchesOf(items, countMax, sizeOf), batch => batch.items)
}

/** Splits each list into batches of single requests. */
export async function* rebatched<T>(
  lists: AsyncIterable<readonly T[]> | Iterable<readonly T[]>,
  sizeOf: (item: T) => number,
): AsyncGenerator<Batch<T>> {
  for await (const list of lists) yield* batchesOf(list, BATCH_COUNT, sizeOf)
}

/** About half of the largest request that servers accept by default. */
export const BATCH_BYTES = 500_000
