import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { type Metrics, makeMetrics } from '../../../lib/base/metrics.ts'
import type { Timers } from '../../../lib/base/ports.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { fakeView } from '../../admin/testing/view.ts'
import { systemClock, systemTimers } from '../clock.ts'
import {
  CONTENT_TYPE,
  makePrometheusExporter,
  type PrometheusExporter,
  startPrometheusServer,
} from './prometheus.ts'

interface Fixture {
  readonly exporter: PrometheusExporter
  readonly scrape: (...names: readonly string[]) => Promise<string>
  /** Advances the time. `everyMs` is the delay between two rounds of the event loop. */
  readonly wait: (ms: number, everyMs?: number) => void
}

/** Twelve seconds, after which the window advances by one step. */
const STEP_MS = 12_000

async function start(
  t: TestContext,
  metrics: Metrics,
  isRuntimeExported: boolean = false,
): Promise<Fixture> {
  let nowMs = 0
  const alarms: { readonly everyMs: number; dueMs: number; readonly callback: () => void }[] = []
  const alarm = { cancel: () => {} }
  const timers: Timers = {
    after: () => alarm,
    every: (everyMs, callback) => {
      alarms.push({ everyMs, dueMs: everyMs, callback })
      return alarm
    },
    soon: () => {},
  }
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs }
  const exporter = await makePrometheusExporter(metrics, clock, timers, isRuntimeExported)
  t.after(() => exporter.close())
  const wait = (ms: number, everyMs: number = 10): void => {
    for (const endMs = nowMs + ms; nowMs < endMs; ) {
      nowMs += Math.min(everyMs, endMs - nowMs)
      for (const due of alarms) {
        if (due.dueMs > nowMs) continue
        while (due.dueMs <= nowMs) due.dueMs += due.everyMs
        due.callback()
      }
    }
  }
  const scrape = async (...names: readonly string[]): Promise<string> =>
    [...(await exporter.scrape(names))].join('')
  return { exporter, scrape, wait }
}

test('every kind of metric has the text format of Apache', async t => {
  const { metrics } = fakeView()
  metrics.commit_count.value = 13_847_552
  metrics.quota_exceeded_error_per_namespace.of('a"\\').value = 2
  metrics.fsynctime.observe(7)
  for (const value of [1, 2, 9]) metrics.readlatency.observe(value)
  metrics.write_per_namespace.of('app').observe(3)
  const { scrape } = await start(t, metrics)
  const text = await scrape()
  for (const block of [
    '# HELP commit_count commit_count\n# TYPE commit_count counter\ncommit_count 1.3847552E7\n',
    '# TYPE quota_exceeded_error_per_namespace counter\n' +
      'quota_exceeded_error_per_namespace{key="a\\"\\\\",} 2.0\n',
    '# TYPE fsynctime summary\nfsynctime{quantile="0.5",} 7.0\nfsynctime_count 1.0\n' +
      'fsynctime_sum 7.0\n',
    '# TYPE readlatency summary\nreadlatency{quantile="0.5",} 2.0\n' +
      'readlatency{quantile="0.9",} 9.0\nreadlatency{quantile="0.99",} 9.0\n' +
      'readlatency_count 3.0\nreadlatency_sum 12.0\n',
    'write_per_namespace{key="app",quantile="0.5",} 3.0\nwrite_per_namespace_count{key="app",} 1.0\n',
    'updatelatency{quantile="0.99",} NaN\n',
    '# TYPE znode_count gauge\nznode_count 8.0\n',
    'quota_count_limit_per_namespace{key="app",} 10.0\n',
    '# TYPE learner_handler_qp_size summary\n# HELP',
    '# TYPE learners gauge\n# HELP',
  ]) {
    assert.ok(text.includes(block), block)
  }
})

test('no zk_ prefix, no _total, every line well formed', async t => {
  const { scrape } = await start(t, makeMetrics())
  const lines = (await scrape()).trimEnd().split('\n')
  assert.ok(lines.length > 400)
  for (const line of lines) {
    assert.match(
      line,
      /^# (HELP|TYPE) \w+ \w+$|^\w+(\{(\w+="[^"]*",)+\})? (NaN|-?[\d.]+(E-?\d+)?)$/,
    )
    assert.doesNotMatch(line, /^(# \w+ )?zk_|_total\b/)
  }
})

test('names select samples, not families', async t => {
  const { metrics } = fakeView()
  metrics.readlatency.observe(4)
  const { scrape } = await start(t, metrics)
  assert.equal(
    await scrape('znode_count', 'readlatency'),
    `# HELP znode_count znode_count
# TYPE znode_count gauge
znode_count 8.0
# HELP readlatency readlatency
# TYPE readlatency summary
readlatency{quantile="0.5",} 4.0
readlatency{quantile="0.9",} 4.0
readlatency{quantile="0.99",} 4.0
`,
  )
})

test('quantiles cover at least the last minute, counts and sums the whole runtime', async t => {
  const metrics = makeMetrics()
  const { exporter, scrape, wait } = await start(t, metrics)
  const median = (): number => exporter.quantile(metrics.readlatency, 0.5)
  metrics.readlatency.observe(5)
  wait(60_000 - 1)
  assert.equal(median(), 5)
  wait(STEP_MS + 1)
  assert.ok(Number.isNaN(median()))
  metrics.readlatency.observe(80)
  assert.equal(median(), 80)
  assert.match(await scrape('readlatency_count'), /readlatency_count 2\.0\n/)
})

test('a scraper that comes less often than once a minute misses no observation', async t => {
  const metrics = makeMetrics()
  const { exporter, scrape, wait } = await start(t, metrics)
  const median = (): number => exporter.quantile(metrics.readlatency, 0.5)
  wait(300_000, 1000)
  await scrape()
  metrics.readlatency.observe(5)
  wait(290_000, 1000)
  assert.equal(median(), 5)
  await scrape()
  wait(60_000 + STEP_MS, 1000)
  assert.ok(Number.isNaN(median()), 'that was reported')
  metrics.readlatency.observe(7)
  wait(660_000, 1000)
  assert.ok(Number.isNaN(median()), 'no scraper is left')
})

test('a pause is reported to every scraper, not only to the first one', async t => {
  const { scrape, wait } = await start(t, makeMetrics(), true)
  const longest = async (): Promise<number> => {
    const text = await scrape('nodejs_eventloop_lag_max_seconds')
    return Number(/_seconds ([\d.E-]+)\n$/.exec(text)?.[1])
  }
  wait(30_000)
  assert.ok((await longest()) < 0.011)
  wait(2000, 2000)
  wait(14_000)
  for (let scraper = 0; scraper < 3; scraper++) {
    const seconds = await longest()
    assert.ok(seconds > 1.95 && seconds <= 2, `${seconds} s`)
  }
  const text = await scrape()
  assert.match(text, /\nnodejs_eventloop_lag_p50_seconds 0\.0\d+\n/)
  assert.match(text, /\nnodejs_eventloop_lag_mean_seconds 0\.01\d+\n/)
  wait(60_000 + STEP_MS)
  assert.ok((await longest()) < 0.011)
})

test('metrics of process and runtime are exported if configured', async t => {
  const { exporter, scrape } = await start(t, makeMetrics(), true)
  const text = await scrape()
  for (const name of ['process_cpu_seconds_total', 'process_resident_memory_bytes']) {
    assert.match(text, new RegExp(`\\n${name} [\\d.E-]+\\n`), name)
  }
  assert.match(text, /\njvm_memory_bytes_used\{area="nonheap",\} /)
  assert.match(text, /\njvm_memory_bytes_max\{area="nonheap",\} /)
  assert.match(text, /\nnodejs_version_info\{version="/)
  const names = new Set(Array.from(exporter.processSamples(), sample => sample.name))
  assert.ok(names.has('process_cpu_seconds_total'))
  // prom-client counts file descriptors only on Linux.
  assert.equal(names.has('process_open_fds'), process.platform === 'linux')
  assert.equal(names.has('znode_count'), false)
})

test("Apache's heap metrics show how close the member is to refusing writes", async t => {
  const view = fakeView()
  const exporter = await makePrometheusExporter(view.metrics, systemClock, systemTimers, true, view)
  t.after(() => exporter.close())
  const text = [...(await exporter.scrape([]))].join('')
  const { treeBytes, treeMaxBytes } = view.memory()
  assert.ok(text.includes(`\njvm_memory_bytes_used{area="heap",} ${treeBytes}.0\n`))
  assert.ok(text.includes(`\njvm_memory_bytes_max{area="heap",} ${treeMaxBytes}.0\n`))
})

test('only /metrics is served', async t => {
  const { exporter } = await start(t, fakeView().metrics)
  const server = await startPrometheusServer(
    exporter,
    new TimeSlicer(systemClock, systemTimers),
    '127.0.0.1',
    0,
  )
  t.after(() => server.close())
  const base = `http://127.0.0.1:${server.port}`
  const found = await fetch(`${base}/metrics?name[]=znode_count`)
  assert.equal(found.headers.get('content-type'), CONTENT_TYPE)
  assert.match(await found.text(), /\nznode_count 8\.0\n$/)
  for (const path of ['/', '/metricsx']) {
    const missing = await fetch(`${base}${path}`)
    assert.equal(missing.status, 404)
    await missing.arrayBuffer()
  }
})
