import assert from 'node:assert/strict'
import { test } from 'node:test'
import { workloadNamed } from '../load/workloads.ts'
import { thisMachine } from '../report.ts'
import { GO_LOADS, type System } from './loads.ts'
import { etcdPage } from './page.ts'

const round = (system: System, cpuUs: number) => ({
  system,
  name: 'set-at-500',
  operationsPerSecond: 500,
  p50Us: 2000,
  p99Us: 5000,
  cpuUs,
  rssBytes: 180 * 2 ** 20,
  generatorLoad: 0.1,
})

test('the page shows the medians of each system, for the measured loads only', () => {
  const rounds = [round('zkcluster', 700), ...[900, 100, 200].map(us => round('etcd', us))]
  const page = etcdPage({
    command: '',
    machine: thisMachine(),
    members: 3,
    etcdVersion: '',
    rounds,
  })
  assert.deepEqual(page.trim().split('\n').slice(-2), [
    '| zkcluster | 500 | 2.00 | 5.00 | 700 | 60.0 | 0.10 |',
    '| etcd | 500 | 2.00 | 5.00 | 200 | 60.0 | 0.10 |',
  ])
})

test('every load consists of requests that the Go program can send', () => {
  for (const { name, workload = name } of GO_LOADS) {
    assert.match(workloadNamed(workload).kind, /^(get|set|mixed)$/)
  }
})
