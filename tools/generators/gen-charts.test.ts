import { deepEqual, ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse } from 'yaml'
import { THRESHOLDS } from '../monitoring/alerts.ts'
import { CHARTS, chartFiles } from './gen-charts.ts'
import { inRepository, staleFiles } from './gen-crd.ts'

test('schemas, READMEs and CRDs of the charts are up to date; run npm run generate', () => {
  const files = chartFiles()
  ok(files.size >= 6, 'the check found nothing to check')
  deepEqual(staleFiles(files), [])
})

function read(path: string): string {
  return readFileSync(inRepository(path), 'utf8')
}

test('the versions of charts and project agree', () => {
  const { version } = JSON.parse(read('package.json')) as { version: string }
  for (const chart of CHARTS) {
    const found = parse(read(`charts/${chart}/Chart.yaml`)) as Record<string, string>
    deepEqual([found['version'], found['appVersion']], [version, version], chart)
  }
})

test('the thresholds of the charts are those of the alerts', () => {
  const cluster = parse(read('charts/zk-cluster/values.yaml')) as {
    metrics: { prometheusRule: { thresholds: Record<string, number> } }
  }
  const operator = parse(read('charts/zk-operator/values.yaml')) as {
    metrics: { prometheusRule: { notReadyMinutes: number } }
  }
  const { thresholds } = cluster.metrics.prometheusRule
  const { notReadyMinutes } = operator.metrics.prometheusRule
  deepEqual({ ...thresholds, notReadyMinutes }, THRESHOLDS)
})

test('every value of the charts has a description', () => {
  for (const chart of CHARTS) {
    deepEqual(read(`charts/${chart}/README.md`).match(/^\| `\S+` \| +\|/gm), null, chart)
  }
})
