import { deepEqual, equal, ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse } from 'yaml'
import { METRIC_KINDS, type MetricKind } from '../../lib/base/metric-names.ts'
import { BACKUP_GAUGES } from '../../lib/wire/status/archiver-status.ts'
import { STOP_GAUGES } from '../../node/admin/ok-to-stop.ts'
import { DELAY_GAUGES, STATE_GAUGES } from '../../node/admin/own-metrics.ts'
import { OPERATOR_METRICS } from '../../operator/io/metrics.ts'
import { MEMBER_ALERTS, THRESHOLDS } from '../monitoring/alerts.ts'
import { ROWS } from '../monitoring/dashboard.ts'
import { usedMetrics } from '../monitoring/expressions.ts'
import { OPERATOR_ALERTS } from '../monitoring/operator-alerts.ts'
import { filledIn, monitoringFiles, RUNBOOK } from '../monitoring/rules.ts'
import { inRepository, staleFiles } from './gen-crd.ts'

test('rules, tests and dashboard match the tables; run npm run generate', () => {
  const files = monitoringFiles()
  ok(files.size > 5, 'the check found nothing to check')
  deepEqual(staleFiles(files), [])
})

/** The suffixes with which a metric of each kind is exported. */
const SUFFIXES: Readonly<Record<MetricKind, readonly string[]>> = {
  gauge: [''],
  gaugeSet: [''],
  counter: [''],
  counterSet: [''],
  basic: ['', '_sum', '_count'],
  basicSet: ['', '_sum', '_count'],
  advanced: ['', '_sum', '_count'],
  advancedSet: ['', '_sum', '_count'],
}

/** Metrics from other sources: Prometheus itself, the kubelet, the process. */
const FOREIGN: ReadonlySet<string> = new Set([
  'up',
  'ALERTS',
  'kubelet_volume_stats_available_bytes',
  'kubelet_volume_stats_capacity_bytes',
  'process_start_time_seconds',
  'process_cpu_seconds_total',
  'process_resident_memory_bytes',
  'jvm_memory_bytes_used',
  'jvm_memory_bytes_max',
])

function known(): ReadonlySet<string> {
  const names = new Set([
    ...FOREIGN,
    ...Object.keys({ ...STATE_GAUGES, ...DELAY_GAUGES, ...STOP_GAUGES }),
  ])
  for (const [name, kind] of Object.entries(METRIC_KINDS)) {
    for (const suffix of SUFFIXES[kind]) names.add(name + suffix)
  }
  for (const name of Object.keys(OPERATOR_METRICS)) {
    for (const suffix of ['', '_bucket', '_sum', '_count']) names.add(name + suffix)
  }
  for (const { name } of BACKUP_GAUGES) names.add(name)
  return names
}

test('every metric that an alert or a panel uses exists', () => {
  const names = known()
  const used = [...usedMetrics()]
  ok(used.length > 60, 'the check found nothing to check')
  deepEqual(
    used.filter(name => !names.has(name)),
    [],
  )
})

test('every threshold is used, and no placeholder is left', () => {
  const text = [...MEMBER_ALERTS, ...OPERATOR_ALERTS].map(each => each.expr + each.for).join('\n')
  for (const name of Object.keys(THRESHOLDS)) ok(text.includes(`%${name}%`), name)
  equal(/%\w+%/.exec(filledIn(text)), null)
})

test('alert names are unique, and begin with the subject', () => {
  const alerts = [...MEMBER_ALERTS, ...OPERATOR_ALERTS]
  equal(new Set(alerts.map(alert => alert.name)).size, alerts.length)
  for (const alert of alerts) {
    ok(alert.name.startsWith('Zk'), alert.name)
    ok(alert.description.endsWith('.'), alert.name)
  }
  const files = monitoringFiles()
  const rules = parse(files.get('manifests/monitoring/rules.yaml') ?? '') as {
    groups: readonly { rules: readonly unknown[] }[]
  }
  equal(rules.groups.flatMap(group => group.rules).length, alerts.length)
})

test('each alert links to its own section of the runbook, which has no others', () => {
  const page = readFileSync(inRepository(RUNBOOK), 'utf8')
  const sections = page.match(/(?<=^### )Zk\w+$/gm) ?? []
  const rules = monitoringFiles().get('manifests/monitoring/rules.yaml') ?? ''
  equal(sections.length, MEMBER_ALERTS.length + OPERATOR_ALERTS.length)
  deepEqual(
    rules.match(/(?<=runbook_url: ")[^"]+/g)?.sort(),
    sections.map(name => `${RUNBOOK}#${name.toLowerCase()}`).sort(),
  )
})

test('panels distinguish clusters with the same name in two namespaces', () => {
  const exprs = ROWS.flatMap(row => row.panels.map(panel => panel.expr))
  const selectors = exprs.flatMap(expr => expr.match(/\{[^}]*\$cluster[^}]*\}/g) ?? [])
  ok(selectors.length > 60, 'the check found nothing to check')
  for (const selector of selectors) ok(selector.includes('namespace=~"$namespace"'), selector)
  for (const expr of exprs) ok(!/by \(zk_cluster\)/.test(expr), expr)
})
