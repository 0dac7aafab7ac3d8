/**
 * Exports lib/base/metrics to Prometheus, in the text format of Apache's provider, together with
 * prom-client's metrics of the process.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { getHeapStatistics } from 'node:v8'
import type { Gauge, Registry } from 'prom-client'
import { javaDouble } from '../../../lib/base/java-format.ts'
import {
  Counter,
  CounterSet,
  type Metric,
  type Metrics,
  Summary,
  SummarySet,
} from '../../../lib/base/metrics.ts'
import type { Alarm, Clock, Timers } from '../../../lib/base/ports.ts'
import type { TextPieces, TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { EVERYTHING, type Visibility, visibilityFor } from '../../admin/details.ts'
import { FAILURE_METRICS, readFailureMetrics } from '../../admin/failure-metrics.ts'
import { escapeLabel, prometheusSamples, visibleMetrics } from '../../admin/mntr.ts'
import { readStopGauges, STOP_GAUGES } from '../../admin/ok-to-stop.ts'
import {
  DELAY_GAUGES,
  readDelayGauges,
  readStateGauges,
  STATE_GAUGES,
} from '../../admin/own-metrics.ts'
import type { AdminView, PrometheusSample, PrometheusView, Requester } from '../../admin/view.ts'
import { openDescriptors } from '../process/system-info.ts'
import type { TlsPort } from '../tls/acceptor.ts'
import { requesterOf } from './admin-guard.ts'
import { EventLoopLag, LAG_METRIC_NAMES } from './event-loop-lag.ts'
import { sendAnswerInPieces, sendWholeAnswer } from './http-answers.ts'
import { createHttpServer, listen, listenTls, type RunningServer } from './http-listen.ts'
import { parseUrl } from './parse-url.ts'
import { SCRAPE_WINDOW_STEP_MS, ScrapeWindow } from './scrape-window.ts'

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

const OPEN_FDS = 'process_open_fds'
/**
 * If collecting one metric takes longer than this, the member serves its clients before it collects
 * the next metric.
 */
const LONG_MS = 1

/** The longest interval that Node.js timers accept, about 25 days. */
const NEVER_MS: number = 2 ** 31 - 1

interface Family {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly samples: Iterable<PrometheusSample>
}

/** A metric as prom-client returns it. */
interface Collected {
  readonly name: string
  readonly help: string
  readonly type: string
  readonly values: readonly {
    readonly metricName?: string
    readonly labels: Readonly<Record<string, string | number>>
    readonly value: number
  }[]
}

export class PrometheusExporter implements PrometheusView {
  /** Metrics of the process. */
  readonly #registry: Registry
  readonly #metrics: Metrics
  readonly #view: AdminView | undefined
  readonly #lag: EventLoopLag | undefined
  readonly #window = new ScrapeWindow()
  readonly #clock: Clock
  readonly #timers: Timers
  readonly #alarm: Alarm
  #process: readonly Family[] = []

  constructor(
    registry: Registry,
    metrics: Metrics,
    clock: Clock,
    timers: Timers,
    lag: EventLoopLag | undefined,
    view: AdminView | undefined,
  ) {
    this.#registry = registry
    this.#view = view
    this.#metrics = metrics
    this.#lag = lag
    this.#clock = clock
    this.#timers = timers
    this.#alarm = timers.every(SCRAPE_WINDOW_STEP_MS, () => {
      this.#window.moveOn(this.#summaries())
      this.collect().catch(() => {})
    })
  }

  /**
   * Returns a quantile of the recent observations (see `ScrapeWindow`), or NaN if there are none.
   */
  quantile(summary: Summary, q: number): number {
    return summary.quantileSince(this.#window.begin(summary), q) ?? Number.NaN
  }

  *processSamples(): Iterable<PrometheusSample> {
    for (const family of this.#process) yield* family.samples
  }

  /**
   * Collects the current metrics of the process, and stores them for `processSamples` to return.
   */
  async collect(): Promise<void> {
    const families: Family[] = []
    for (const { name } of this.#registry.getMetricsAsArray()) {
      const beganMs = this.#clock.monotonicMs()
      const collected = await this.#registry.getSingleMetric(name)?.get()
      if (collected !== undefined) families.push(toFamily(collected as unknown as Collected))
      // Some metrics inspect every socket. Serve clients before collecting the next one.
      if (this.#clock.monotonicMs() - beganMs > LONG_MS) {
        await new Promise<void>(resolve => this.#timers.after(0, resolve))
      }
    }
    if (families.length > 0) families.push(...runtimeFamilies(families, this.#view))
    this.#process = families
    if (this.#lag === undefined) return
    for (const { name, help, value } of this.#lag.samples(this.#window)) {
      families.push({ name, help, type: 'gauge', samples: [{ name, labels: [], value }] })
    }
  }

  /**
   * The text for a scrape. `names` selects samples by their full names, and an empty list selects
   * all.
   */
  async scrape(names: readonly string[], requester: Requester = {}): Promise<TextPieces> {
    await this.collect()
    const visibility = this.#view === undefined ? EVERYTHING : visibilityFor(this.#view, requester)
    return this.#text(new Set(names), visibility)
  }

  close(): void {
    this.#alarm.cancel()
    this.#lag?.close()
  }

  *#text(names: ReadonlySet<string>, visibility: Visibility): TextPieces {
    const quantile = (summary: Summary, q: number): number => this.quantile(summary, q)
    for (const metric of visibleMetrics(this.#metrics, visibility)) {
      const { name } = metric
      const samples = prometheusSamples(metric, quantile)
      yield* familyText({ name, help: name, type: typeOf(metric), samples }, names)
    }
    for (const family of this.#process) yield* familyText(family, names)
    const state = this.#view === undefined ? [] : stateFamilies(this.#view)
    for (const family of state) yield* familyText(family, names)
    this.#window.scraped()
  }

  *#summaries(): Iterable<Summary> {
    if (this.#lag !== undefined) yield this.#lag.summary
    for (const metric of this.#metrics.all) {
      if (metric instanceof Summary) yield metric
      else if (metric instanceof SummarySet) for (const [, one] of metric.entries()) yield one
    }
  }
}

function typeOf(metric: Metric): string {
  if (metric instanceof Counter || metric instanceof CounterSet) return 'counter'
  return metric instanceof Summary || metric instanceof SummarySet ? 'summary' : 'gauge'
}

function toFamily({ name, help, type, values }: Collected): Family {
  const samples = values.map(({ metricName, labels, value }) => ({
    name: metricName ?? name,
    labels: Object.entries(labels).map(([key, text]) => [key, String(text)] as const),
    value,
  }))
  return { name, help, type, samples }
}

function stateFamilies(view: AdminView): Family[] {
  const states = readStateGauges(view).map(
    ([name, value]): Family => ({
      name,
      help: STATE_GAUGES[name],
      type: 'gauge',
      samples: [{ name, labels: [], value }],
    }),
  )
  const delays = [...Map.groupBy(readDelayGauges(view), ({ name }) => name)].map(([name, values]) =>
    toFamily({ name, help: DELAY_GAUGES[name], type: 'gauge', values }),
  )
  const stops = [...Map.groupBy(readStopGauges(view), ({ name }) => name)].map(([name, values]) =>
    toFamily({ name, help: STOP_GAUGES[name], type: 'gauge', values }),
  )
  const failures = readFailureMetrics(view).map(family =>
    toFamily({ ...family, help: FAILURE_METRICS[family.name] }),
  )
  return [...states, ...delays, ...stops, ...failures]
}

/**
 * Returns runtime metrics under the JVM's names, which existing alerts and dashboards use. It
 * includes only metrics that mean the same in Node.js.
 */
function runtimeFamilies(process: readonly Family[], view: AdminView | undefined): Family[] {
  // Alerts that were written for Apache use the memory area `heap` to detect that the znodes are
  // running out of memory. So we report the znodes' memory as `heap`, although it lies outside the
  // JavaScript heap. We report the JavaScript heap as `nonheap`.
  const tree = view?.memory()
  const runtime = getHeapStatistics()
  const memory = (kind: string, heap: number | undefined, nonheap: number): Family => {
    const name = `jvm_memory_bytes_${kind}`
    const samples = Object.entries({ heap, nonheap }).flatMap(
      ([area, value]): PrometheusSample[] =>
        value === undefined ? [] : [{ name, labels: [['area', area]], value }],
    )
    const help = `${kind} bytes for znodes (heap) and for JavaScript objects (nonheap)`
    return { name, help, type: 'gauge', samples }
  }
  const families = [
    memory('used', tree?.treeBytes, runtime.used_heap_size),
    memory('committed', tree?.treeBytes, runtime.total_heap_size),
    memory('max', tree?.treeMaxBytes, runtime.heap_size_limit),
  ]
  const pauses = process.find(family => family.name === 'nodejs_gc_duration_seconds')
  if (pauses !== undefined) families.push(garbageFamily(pauses))
  return families
}

/**
 * Returns the number of garbage collections of each kind and their total duration, under the JVM's
 * metric name.
 */
function garbageFamily(pauses: Family): Family {
  const samples = [...pauses.samples]
    .filter(({ name }) => name.endsWith('_count') || name.endsWith('_sum'))
    .map(({ name, labels, value }) => ({
      name: name.replace('nodejs_gc_duration_seconds', 'jvm_gc_collection_seconds'),
      labels: labels.map(([, kind]) => ['gc', kind] as const),
      value,
    }))
  const help = 'time spent in garbage collection'
  return { name: 'jvm_gc_collection_seconds', help, type: 'summary', samples }
}

/**
 * Formats a family of metrics. If `names` isn't empty, only the samples with those names are
 * included. If that leaves no samples, the HELP and TYPE lines are omitted too.
 */
function* familyText(
  { name, help, type, samples }: Family,
  names: ReadonlySet<string>,
): TextPieces {
  const head = `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`
  let isBegun = names.size === 0
  if (isBegun) yield head
  for (const sample of samples) {
    const isWanted = names.size === 0 || names.has(sample.name)
    yield isWanted ? `${isBegun ? '' : head}${formatSample(sample)}\n` : ''
    isBegun ||= isWanted
  }
}

function formatSample({ name, labels, value }: PrometheusSample): string {
  if (labels.length === 0) return `${name} ${formatValue(value)}`
  // Write a comma after every label, including the last. The old Prometheus library for Java does
  // that, and our format matches it.
  const text = labels.map(([label, of]) => `${label}="${escapeLabel(of)}",`).join('')
  return `${name}{${text}} ${formatValue(value)}`
}

function formatValue(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf'
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : javaDouble(value)
}

function escapeHelp(text: string): string {
  return text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n')
}

/**
 * Creates the exporter. prom-client is imported here, because a static import would slow down every
 * start. `isRuntimeExported` is the setting metricsProvider.exportJvmInfo. If `view` is given, a
 * scrape also includes the member's state.
 */
export async function makePrometheusExporter(
  metrics: Metrics,
  clock: Clock,
  timers: Timers,
  isRuntimeExported: boolean,
  view?: AdminView,
): Promise<PrometheusExporter> {
  const { default: client } = await import('prom-client')
  const registry = new client.Registry()
  const make = (lag?: EventLoopLag): PrometheusExporter =>
    new PrometheusExporter(registry, metrics, clock, timers, lag, view)
  if (!isRuntimeExported) return make()
  // We don't use prom-client's histogram of event loop delays, so give its timer the longest
  // possible period.
  client.collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS })
  for (const name of LAG_METRIC_NAMES) registry.removeSingleMetric(name)
  countDescriptors(client.Gauge, registry)
  const exporter = make(new EventLoopLag(clock, timers))
  await exporter.collect()
  return exporter
}

/**
 * Replaces prom-client's count of descriptors, which lists them all and is slow with many
 * connections.
 */
function countDescriptors(gauge: typeof Gauge, registry: Registry): void {
  if (registry.getSingleMetric(OPEN_FDS) === undefined) return
  registry.removeSingleMetric(OPEN_FDS)
  const count: Gauge = new gauge({
    name: OPEN_FDS,
    help: 'Number of open file descriptors.',
    registers: [registry],
    collect: (): void => count.set(openDescriptors() ?? Number.NaN),
  })
}

/** Serves `GET /metrics`. Other paths get 404. Rejects if the port cannot be bound. */
export function startPrometheusServer(
  exporter: PrometheusExporter,
  slices: TimeSlicer,
  host: string,
  port: number,
  tls?: TlsPort,
  isPlaintextAllowed: boolean = false,
): Promise<RunningServer> {
  const server = createHttpServer((request, response) => {
    answer(exporter, slices, request, response).catch(() => response.destroy())
  })
  if (tls === undefined) return listen(server, host, port)
  return listenTls(server, host, port, tls, isPlaintextAllowed ? () => {} : undefined)
}

async function answer(
  exporter: PrometheusExporter,
  slices: TimeSlicer,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = parseUrl(request.url ?? '/', 'http://localhost')
  if (url?.pathname !== '/metrics') return sendWholeAnswer(response, 404)
  const requester = requesterOf(request, { trustsForwardedFor: false })
  const pieces = await exporter.scrape(url.searchParams.getAll('name[]'), requester)
  await sendAnswerInPieces(slices, response, { contentType: CONTENT_TYPE, pieces })
}
