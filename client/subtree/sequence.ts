/** Reads and raises a znode's sequence counter, which numbers its sequential children. */

import type { Stat } from '../../lib/wire/records/data.ts'
import { childPathOf } from '../chroot.ts'
import { ZkError } from '../errors.ts'
import { op } from '../multi.ts'
import { readEach } from '../read-each.ts'
import { hasErrorCode } from '../retry.ts'
import type { SubtreeWalkOptions } from './job.ts'
import { BATCH_BYTES, BATCH_COUNT, type Batch, batchesOf, mapAll, paced } from './requests.ts'
import { pipelined } from './window.ts'

/**
 * Computes a znode's sequence counter from its stat. The counter is the number of children ever
 * created, whereas `cversion` also counts deletes.
 */
export function sequenceCounterOf({ cversion, numChildren }: Stat): number {
  return ((cversion + numChildren) >>> 0) / 2
}

/**
 * Returns the lowest value that the parent's sequence counter can have, judging by the number at
 * the end of this child's name. This estimate is needed for export files that don't record the
 * counters. Very large numbers are ignored, because they are more likely timestamps or ids than
 * sequence numbers.
 */
export function lowestCounterAfter(path: string): number {
  const digits = /000\d{7}$/.exec(path.slice(-10))?.[0]
  return digits === undefined ? 0 : Number(digits) + 1
}

/**
 * Returns how many bytes one step of `raiseSequenceCounters` adds to the transaction log: two
 * records, each with the path of the temporary child.
 */
export function logBytesPerStep(path: string): number {
  return 60 + 2 * `${path}/zk-12345678`.length
}

const STEPS_AT_ONCE = 500
/** The connection may be lost this many times in a row before a counter has moved. */
const ATTEMPTS = 5

/** A number of steps for the counter of one znode. */
interface Raise {
  readonly path: string
  readonly steps: number
}

/**
 * Raises the sequence counters of znodes to the `wanted` values. No request can set a counter, so
 * each step creates and deletes a child, both in the same transaction. Returns the znodes for which
 * an ACL or a quota forbids that. The function can safely be called again after a failure.
 */
export async function raiseSequenceCounters(
  job: SubtreeWalkOptions,
  wanted: ReadonlyMap<string, number>,
): Promise<ReadonlyMap<string, ZkError>> {
  const { zk, pace, progress } = job
  const refusals = new Map<string, ZkError>()
  const measure = async ({ items }: Batch<string>): Promise<readonly Raise[]> => {
    const counters = await readEach(zk, 'exists', items, sequenceCounterOf)
    return items.map((path, i) => {
      const counter = counters[i]!
      if (counter === 'noAuth')
        refusals.set(path, new ZkError(counter, { operation: 'exists', path }))
      return { path, steps: typeof counter === 'string' ? 0 : wanted.get(path)! - counter }
    })
  }
  const name = `zk-${zk.uuid().slice(0, 8)}`
  // Each znode gets its own multi, so that a refusal doesn't affect the others.
  const raise = async ({ path, steps }: Raise): Promise<void> => {
    const child = childPathOf(path, name)
    const [create, remove] = [op.create(child), op.delete(child)]
    const changes = [create, remove]
    while (changes.length < 2 * steps) changes.push(create, remove)
    try {
      await zk.multi(changes)
    } catch (error) {
      if (hasErrorCode(error, 'noAuth', 'quotaExceeded')) refusals.set(path, error)
      else if (!hasErrorCode(error, 'noNode')) throw error
    }
  }
  const send = ({ items, count }: Batch<Raise>): Promise<number> =>
    mapAll(items, raise).then(() => count)
  let lastTotal = Number.POSITIVE_INFINITY
  for (let attempt = 1; ; attempt++) {
    const raises: Raise[] = []
    const paths = batchesOf(wanted.keys(), BATCH_COUNT, path => path.length)
    for await (const some of pipelined(paths, measure)) {
      raises.push(...some)
      progress?.('comparing', raises.length, wanted.size)
    }
    const total = raises.reduce((sum, { steps }) => sum + Math.max(0, steps), 0)
    if (total < lastTotal) attempt = 1
    lastTotal = total
    try {
      let done = 0
      for await (const count of pipelined(
        paced(batchesOfSteps(job, raises, refusals), pace, 2),
        send,
      )) {
        done += count
        progress?.('counting', done, total)
      }
      return refusals
    } catch (error) {
      if (!hasErrorCode(error, 'connectionLoss') || attempt === ATTEMPTS) throw error
    }
    // The next server may lag. If it showed an old counter, the same steps would be taken twice.
    await zk.sync()
  }
}

/** Splits long raises and joins short ones. It leaves out the rest of a raise that was refused. */
function* batchesOfSteps(
  { zk, pace }: SubtreeWalkOptions,
  raises: readonly Raise[],
  refusals: ReadonlyMap<string, ZkError>,
): Generator<Batch<Raise>> {
  const stepsMax = Math.ceil((pace?.batchSize(2 * STEPS_AT_ONCE) ?? 2 * STEPS_AT_ONCE) / 2)
  let batch = { items: [] as Raise[], count: 0, bytes: 0 }
  for (const { path, steps: all } of raises) {
    const stepBytes = 6 * (zk.chroot.length + path.length) + 150
    for (let rest = all; rest > 0 && !refusals.has(path); ) {
      const fitting = Math.ceil((BATCH_BYTES - batch.bytes) / stepBytes)
      const steps = Math.min(rest, stepsMax - batch.count, fitting)
      batch.items.push({ path, steps })
      batch.count += steps
      batch.bytes += steps * stepBytes
      rest -= steps
      if (batch.count < stepsMax && batch.bytes < BATCH_BYTES) continue
      yield batch
      batch = { items: [], count: 0, bytes: 0 }
    }
  }
  if (batch.count > 0) yield batch
}
