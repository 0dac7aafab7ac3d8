/**
 * Metrics are plain objects. An update writes a number field or makes one call without allocation;
 * values are read only when a scrape or a command asks for them. Code on a hot path keeps the
 * metric itself (`readonly #commits = metrics.commit_count`), not the registry.
 */

import { unreachable } from './invariant.ts'
import { METRIC_KINDS, type MetricKind } from './metric-names.ts'

type MetricName = keyof typeof METRIC_KINDS

/**
 * The most keys that a set may have. Further keys are counted under `OVERFLOW_KEY`. Some keys are
 * namespaces (the names of top-level znodes), which clients choose. Without the limit, a client
 * that creates a million top-level znodes would also create a million metrics.
 */
export const KEYS_PER_SET_MAX = 1000
/**
 * Keys longer than this are counted under `OVERFLOW_KEY`. Otherwise a key could be as long as a
 * request, and `mntr` would repeat that key on many lines.
 */
export const KEY_LENGTH_MAX = 256
export const OVERFLOW_KEY = '_other'

/**
 * Returns the key under which to count `name`: the name itself, or `OVERFLOW_KEY` if the name is
 * too long or the set is full. `known` holds the set's existing keys.
 */
export function keyOrOverflowKey(known: ReadonlyMap<string, unknown>, name: string): string {
  if (known.has(name)) return name
  const hasSpace = known.size < KEYS_PER_SET_MAX && name.length <= KEY_LENGTH_MAX
  return hasSpace ? name : OVERFLOW_KEY
}

/** A metric that never decreases. Update it with `counter.value++` or `counter.value += n`. */
export class Counter {
  readonly name: string
  value = 0

  constructor(name: string) {
    this.name = name
  }

  reset(): void {
    this.value = 0
  }
}

/** The value of a gauge; undefined means "does not apply here" and is not printed. */
type GaugeValue = number | bigint | undefined

/** A metric whose value is read on demand. It is printed only if `read` is set. */
export class Gauge {
  readonly name: string
  read: (() => GaugeValue) | undefined = undefined

  constructor(name: string) {
    this.name = name
  }
}

/** A set of gauges with different keys, which are all read in one call. */
export class GaugeSet {
  readonly name: string
  read: (() => ReadonlyMap<string, number | bigint>) | undefined = undefined

  constructor(name: string) {
    this.name = name
  }
}

/**
 * Each value below this limit has its own histogram bucket. Above the limit, the range between two
 * powers of two is divided into SUB_BUCKETS buckets.
 */
const EXACT_BELOW = 32
const SUB_BUCKETS = 16
/** 2^31 - 1. Larger observations count as this value in quantiles, but not in min, max and sum. */
const VALUE_MAX = 0x7fffffff
const FIRST_SIZE = 32

/** The bucket of a whole number, 0 <= value <= VALUE_MAX. */
function bucketOf(value: number): number {
  if (value < EXACT_BELOW) return value
  const octave = 31 - Math.clz32(value)
  return EXACT_BELOW + (octave - 5) * SUB_BUCKETS + ((value >>> (octave - 4)) & (SUB_BUCKETS - 1))
}

/**
 * Returns the value in the middle of a bucket. It differs from any value in the bucket by at most
 * 1/32 of that value.
 */
function valueOf(bucket: number): number {
  if (bucket < EXACT_BELOW) return bucket
  const above = bucket - EXACT_BELOW
  const octave = 5 + Math.floor(above / SUB_BUCKETS)
  const width = 2 ** (octave - 4)
  return (SUB_BUCKETS + (above % SUB_BUCKETS)) * width + Math.floor((width - 1) / 2)
}

/**
 * Records the distribution of observed values. Each value is rounded down to a whole number,
 * because Apache ZooKeeper measures in whole numbers too. Quantiles come from a logarithmic
 * histogram, which takes less than 4 KiB of memory and is exact for small values.
 */
export class Summary {
  readonly name: string
  readonly advanced: boolean
  count = 0
  sum = 0
  #min = 0
  #max = 0
  #buckets = new Float64Array(FIRST_SIZE)

  constructor(name: string, advanced: boolean) {
    this.name = name
    this.advanced = advanced
  }

  /** Adds an observation. A negative one (the clock went back) counts as zero. */
  observe(value: number): void {
    const whole = value > 0 ? Math.floor(value) : 0
    if (this.count === 0 || whole < this.#min) this.#min = whole
    if (whole > this.#max) this.#max = whole
    this.count++
    this.sum += whole
    const bucket = bucketOf(whole > VALUE_MAX ? VALUE_MAX : whole)
    if (bucket >= this.#buckets.length) this.#grow(bucket)
    this.#buckets[bucket]!++
  }

  /** The smallest observation, or 0 if nothing was observed. */
  get min(): number {
    return this.#min
  }

  get max(): number {
    return this.#max
  }

  get average(): number {
    return this.count === 0 ? 0 : this.sum / this.count
  }

  /** Returns the quantile `q` (0 to 1) of the observations, or 0 if there are none. */
  quantile(q: number): number {
    const value = quantileOf(this.#buckets, undefined, q)
    return value === undefined ? 0 : Math.min(Math.max(value, this.#min), this.#max)
  }

  /** Like `quantile`, for the observations since `earlier`; undefined when there were none. */
  quantileSince(earlier: SummaryMark | undefined, q: number): number | undefined {
    const value = quantileOf(this.#buckets, earlier, q)
    return value === undefined ? undefined : Math.min(Math.max(value, this.#min), this.#max)
  }

  /**
   * Yields the values observed since `earlier`, each with its count. The values come from the
   * histogram's buckets, so large ones are approximate.
   */
  *since(earlier: SummaryMark | undefined): Generator<readonly [value: number, count: number]> {
    for (const [bucket, now] of this.#buckets.entries()) {
      const count = now - (earlier?.[bucket] ?? 0)
      if (count > 0) yield [valueOf(bucket), count]
    }
  }

  /**
   * Copies the current distribution for a later `quantileSince`. A reset in between makes the copy
   * invalid.
   */
  mark(): SummaryMark {
    return this.#buckets.slice()
  }

  reset(): void {
    this.count = 0
    this.sum = 0
    this.#min = 0
    this.#max = 0
    this.#buckets.fill(0)
  }

  #grow(bucket: number): void {
    const grown = new Float64Array(Math.max(bucket + 1, this.#buckets.length * 2))
    grown.set(this.#buckets)
    this.#buckets = grown
  }
}

/** A copy of a `Summary`'s histogram, taken at one moment. */
export type SummaryMark = Float64Array

function quantileOf(
  now: Float64Array,
  earlier: Float64Array | undefined,
  q: number,
): number | undefined {
  let total = 0
  for (let at = 0; at < now.length; at++) total += now[at]! - (earlier?.[at] ?? 0)
  if (total <= 0) return undefined
  let rank = Math.max(1, Math.ceil(q * total))
  for (let at = 0; at < now.length; at++) {
    rank -= now[at]! - (earlier?.[at] ?? 0)
    if (rank <= 0) return valueOf(at)
  }
  return undefined
}

/**
 * One metric per key, created at its first use. Code that always uses the same key should keep the
 * result of `of`.
 */
class KeyedSet<T extends { reset(): void }> {
  readonly name: string
  readonly #make: (name: string) => T
  readonly #byKey = new Map<string, T>()

  constructor(name: string, make: (name: string) => T) {
    this.name = name
    this.#make = make
  }

  of(name: string): T {
    const found = this.#byKey.get(name)
    if (found !== undefined) return found
    const key = keyOrOverflowKey(this.#byKey, name)
    if (key !== name) return this.of(key)
    const made = this.#make(this.name)
    this.#byKey.set(key, made)
    return made
  }

  entries(): IterableIterator<[string, T]> {
    return this.#byKey.entries()
  }

  reset(): void {
    for (const one of this.#byKey.values()) one.reset()
  }
}

export class CounterSet extends KeyedSet<Counter> {
  constructor(name: string) {
    super(name, key => new Counter(key))
  }
}

export class SummarySet extends KeyedSet<Summary> {
  readonly advanced: boolean

  constructor(name: string, advanced: boolean) {
    super(name, key => new Summary(key, advanced))
    this.advanced = advanced
  }
}

export type Metric = Gauge | GaugeSet | Counter | CounterSet | Summary | SummarySet

interface ByKind {
  readonly gauge: Gauge
  readonly gaugeSet: GaugeSet
  readonly counter: Counter
  readonly counterSet: CounterSet
  readonly basic: Summary
  readonly basicSet: SummarySet
  readonly advanced: Summary
  readonly advancedSet: SummarySet
}

/** All metrics of a member, each as a field with the metric's name, and also as a list. */
export type Metrics = {
  readonly [N in MetricName]: ByKind[(typeof METRIC_KINDS)[N]]
} & {
  /** All metrics, in the order in which they are printed. */
  readonly all: readonly Metric[]
  /** Resets everything except gauges, as `srst` does with Apache's default metrics provider. */
  readonly resetAll: () => void
}

function make(name: string, kind: MetricKind): Metric {
  switch (kind) {
    case 'gauge':
      return new Gauge(name)
    case 'gaugeSet':
      return new GaugeSet(name)
    case 'counter':
      return new Counter(name)
    case 'counterSet':
      return new CounterSet(name)
    case 'basic':
    case 'advanced':
      return new Summary(name, kind === 'advanced')
    case 'basicSet':
    case 'advancedSet':
      return new SummarySet(name, kind === 'advancedSet')
    default:
      return unreachable(kind)
  }
}

/**
 * Creates all metrics. Each member has its own set of metrics, so they are never stored in a global
 * variable.
 */
export function makeMetrics(): Metrics {
  const all = Object.entries(METRIC_KINDS).map(([name, kind]) => make(name, kind))
  const resetAll = (): void => {
    for (const metric of all) if ('reset' in metric) metric.reset()
  }
  const byName = Object.fromEntries(all.map(metric => [metric.name, metric]))
  return { ...byName, all, resetAll } as unknown as Metrics
}
