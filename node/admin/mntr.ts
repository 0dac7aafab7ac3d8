/**
 * The samples behind `mntr` and `monitor`, in the formats of Apache's default and Prometheus
 * metrics providers.
 */

import { fourDecimals, javaDouble } from '../../lib/base/java-format.ts'
import {
  Counter,
  CounterSet,
  Gauge,
  GaugeSet,
  type Metric,
  type Metrics,
  Summary,
  SummarySet,
} from '../../lib/base/metrics.ts'
import type { TextPieces } from '../../lib/base/time-slicer.ts'
import { EVERYTHING, type Visibility } from './details.ts'
import { JsonDouble, type JsonValue } from './json.ts'
import { readMntrGauges } from './own-metrics.ts'
import type { AdminView, PrometheusSample } from './view.ts'

/** One value of a metric. `isDouble` says whether Java would print it with a decimal point. */
interface Sample {
  readonly key: string
  readonly value: number | bigint
  readonly isDouble: boolean
}

/** Gauges whose value is a double in Java, even if it is a whole number now. */
const DOUBLE_GAUGES: ReadonlySet<string> = new Set(['avg_latency', 'connection_drop_probability'])

const ADVANCED_QUANTILES = [
  ['p50', 0.5],
  ['p95', 0.95],
  ['p99', 0.99],
  ['p999', 0.999],
] as const

type QuantileReader = (summary: Summary, q: number) => number

const BASIC_QUANTILES: readonly number[] = [0.5]
const PROMETHEUS_QUANTILES: readonly number[] = [0.5, 0.9, 0.99]

/**
 * Yields the samples of one metric in the format of Apache's default metrics provider, but without
 * the prefix `zk_`.
 */
function* defaultSamples(metric: Metric): Generator<Sample> {
  const { name } = metric
  if (metric instanceof Counter) yield integerSample(name, metric.value)
  else if (metric instanceof Gauge) {
    const value = metric.read?.()
    if (value !== undefined) yield gaugeSample(name, value)
  } else if (metric instanceof GaugeSet) {
    for (const [key, value] of metric.read?.() ?? []) yield integerSample(`${key}_${name}`, value)
  } else if (metric instanceof CounterSet) {
    for (const [key, counter] of metric.entries())
      yield integerSample(`${key}_${name}`, counter.value)
  } else if (metric instanceof Summary) yield* summarySamples(name, metric)
  else {
    for (const [key, one] of metric.entries()) yield* summarySamples(`${key}_${name}`, one)
  }
}

function gaugeSample(name: string, value: number | bigint): Sample {
  if (typeof value === 'bigint' || !DOUBLE_GAUGES.has(name)) return integerSample(name, value)
  return { key: name, value: fourDecimals(value), isDouble: true }
}

function integerSample(key: string, value: number | bigint): Sample {
  return { key, value, isDouble: typeof value === 'number' && !Number.isInteger(value) }
}

function* summarySamples(name: string, summary: Summary): Generator<Sample> {
  yield { key: `avg_${name}`, value: fourDecimals(summary.average), isDouble: true }
  yield integerSample(`min_${name}`, summary.min)
  yield integerSample(`max_${name}`, summary.max)
  yield integerSample(`cnt_${name}`, summary.count)
  yield integerSample(`sum_${name}`, summary.sum)
  if (!summary.advanced) return
  for (const [label, q] of ADVANCED_QUANTILES)
    yield integerSample(`${label}_${name}`, summary.quantile(q))
}

/**
 * Yields the samples of one metric for Prometheus. Unlike in Apache's default format, the metric's
 * name gets no prefixes.
 */
export function* prometheusSamples(
  metric: Metric,
  quantile: QuantileReader,
): Generator<PrometheusSample> {
  const { name } = metric
  if (metric instanceof Counter) yield { name, labels: [], value: metric.value }
  else if (metric instanceof Gauge) {
    const value = metric.read?.()
    if (value !== undefined) yield { name, labels: [], value: Number(value) }
  } else if (metric instanceof GaugeSet) {
    for (const [key, value] of metric.read?.() ?? []) {
      yield { name, labels: [['key', key]], value: Number(value) }
    }
  } else if (metric instanceof CounterSet) {
    for (const [key, one] of metric.entries()) {
      yield { name, labels: [['key', key]], value: one.value }
    }
  } else if (metric instanceof SummarySet) {
    for (const [key, one] of metric.entries()) {
      yield* quantileSamples(name, one, [['key', key]], quantile)
    }
  } else yield* quantileSamples(name, metric, [], quantile)
}

function* quantileSamples(
  name: string,
  summary: Summary,
  labels: PrometheusSample['labels'],
  quantile: QuantileReader,
): Generator<PrometheusSample> {
  for (const q of summary.advanced ? PROMETHEUS_QUANTILES : BASIC_QUANTILES) {
    yield { name, labels: [...labels, ['quantile', String(q)]], value: quantile(summary, q) }
  }
  yield { name: `${name}_count`, labels, value: summary.count }
  yield { name: `${name}_sum`, labels, value: summary.sum }
}

/** Escapes a label value for use inside quotes. */
export function escapeLabel(value: string): string {
  return value.replace(/\\/g, '\\\\').replace(/"/g, '\\"').replace(/\n/g, '\\n')
}

/**
 * Returns the entries that precede the metrics: `version`, `server_state`, and the member's state
 * in the ensemble.
 */
function stateEntries(view: AdminView): readonly (readonly [string, string | number])[] {
  const entries: (readonly [string, string | number])[] = [
    ['version', view.version],
    ['server_state', view.mode()],
  ]
  const quorum = view.quorum()
  if (quorum === undefined) return entries
  entries.push(['peer_state', `${quorum.role} - ${quorum.phase}`])
  if (quorum.observerMasterId !== undefined) {
    entries.push(['observer_master_id', quorum.observerMasterId])
  }
  return entries
}

/** Leaves out the per-namespace metrics unless the caller may know the children of `/`. */
export function visibleMetrics({ all }: Metrics, visibility: Visibility): readonly Metric[] {
  return visibility.showsNamespaces()
    ? all
    : all.filter(({ name }) => !name.endsWith('_per_namespace'))
}

/**
 * Yields all samples of the configured metrics provider. The keys have no `zk_` prefix, and their
 * labels have no trailing comma.
 */
function* providerSamples(view: AdminView, visibility: Visibility): Generator<Sample> {
  const metrics = visibleMetrics(view.metrics, visibility)
  const { prometheus } = view
  if (prometheus === undefined) {
    for (const metric of metrics) yield* defaultSamples(metric)
    return
  }
  const quantile: QuantileReader = (summary, q) => prometheus.quantile(summary, q)
  for (const metric of metrics) yield* labelled(prometheusSamples(metric, quantile))
  yield* labelled(prometheus.processSamples())
}

function* labelled(samples: Iterable<PrometheusSample>): Generator<Sample> {
  for (const { name, labels, value } of samples) {
    const text = labels.map(([label, each]) => `${label}="${escapeLabel(each)}"`).join(',')
    yield { key: text === '' ? name : `${name}{${text}}`, value, isDouble: true }
  }
}

/** The text of `mntr`. It is complete, because the administrator has allowed that word. */
export function* mntrText(view: AdminView): TextPieces {
  for (const [key, value] of stateEntries(view)) yield `zk_${key}\t${value}\n`
  for (const { key, value, isDouble } of providerSamples(view, EVERYTHING)) {
    yield `zk_${key}\t${isDouble ? javaDouble(Number(value)) : String(value)}\n`
  }
  for (const [key, value] of readMntrGauges(view)) yield `zk_${key}\t${value}\n`
}

/** The entries of `monitor`. */
export function* monitorEntries(
  view: AdminView,
  visibility: Visibility,
): Iterable<readonly [string, JsonValue]> {
  yield* stateEntries(view)
  for (const { key, value, isDouble } of providerSamples(view, visibility)) {
    yield [key, isDouble ? new JsonDouble(Number(value)) : value]
  }
  yield* readMntrGauges(view)
}
