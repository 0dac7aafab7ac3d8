/** The metrics of the chart, as columns of numbers. */

import { formatBytes } from '../../lib/base/amounts.ts'
import type { Member } from '../../lib/wire/status/live.ts'
import type { ChartSample } from './live.ts'

export interface Metric {
  readonly name: string
  readonly unit: '' | 'ms' | 'bytes' | '/s' | '%'
  readonly of: (member: Member) => number | null
}

export type MetricName =
  | 'requests'
  | 'writes'
  | 'utilization'
  | 'latency'
  | 'fsync'
  | 'eventLoop'
  | 'connections'
  | 'znodes'
  | 'dataBytes'
  | 'sessions'
  | 'watches'
  | 'ephemerals'
  | 'treeMemory'
  | 'clientMemory'
  | 'disk'

export const METRICS: Readonly<Record<MetricName, Metric>> = {
  requests: { name: 'Requests', unit: '/s', of: requestsPerSecondOf },
  writes: { name: 'Writes', unit: '/s', of: member => member.writesPerSecond },
  utilization: { name: 'Utilization', unit: '%', of: member => member.utilizationPercent ?? null },
  latency: { name: 'Latency, p99', unit: 'ms', of: member => member.latencyMs.p99 },
  fsync: { name: 'Disk flush time, p99', unit: 'ms', of: member => member.fsyncMs.p99 },
  eventLoop: { name: 'Event-loop delay, p99', unit: 'ms', of: member => member.eventLoopMs.p99 },
  connections: { name: 'Connections', unit: '', of: member => member.connections },
  sessions: { name: 'Sessions in the ensemble', unit: '', of: member => member.sessions },
  watches: { name: 'Watches', unit: '', of: member => member.watches ?? null },
  ephemerals: { name: 'Ephemerals', unit: '', of: member => member.ephemerals ?? null },
  znodes: { name: 'Znodes', unit: '', of: member => member.znodes },
  dataBytes: { name: 'Data', unit: 'bytes', of: member => member.dataBytes },
  treeMemory: {
    name: 'Memory used by znodes',
    unit: 'bytes',
    of: member => member.memory?.treeBytes ?? null,
  },
  clientMemory: {
    name: 'Memory used by clients',
    unit: 'bytes',
    of: member => member.memory?.clientsBytes ?? null,
  },
  disk: { name: 'Free disk space', unit: 'bytes', of: member => member.disk.freeBytes },
}

/** The metrics that a member reports. Some need the Prometheus provider. */
export function reportedMetrics(members: readonly Member[]): readonly MetricName[] {
  const names = Object.keys(METRICS) as MetricName[]
  return names.filter(name => members.some(member => METRICS[name].of(member) !== null))
}

export function requestsPerSecondOf({ readsPerSecond, writesPerSecond }: Member): number | null {
  if (readsPerSecond === null && writesPerSecond === null) return null
  return (readsPerSecond ?? 0) + (writesPerSecond ?? 0)
}

/**
 * Returns the chart's data: first a column with the times in seconds since 1970, then a column for
 * each member. Unknown values are null.
 */
export function chartColumns(
  samples: readonly ChartSample[],
  ids: readonly number[],
  metric: Metric,
): readonly [readonly number[], ...(readonly (number | null)[])[]] {
  const columns = ids.map(id => {
    return samples.map(({ members }) => {
      const member = members.find(member => member.id === id)
      return member === undefined ? null : metric.of(member)
    })
  })
  return [samples.map(({ atMs }) => atMs / 1000), ...columns]
}

export function formatShare(bytes: number, maxBytes: number): string {
  return `${formatBytes(bytes)} of ${formatBytes(maxBytes)}`
}

export function formatFigure(value: number | null, unit: Metric['unit']): string {
  if (value === null) return '–'
  if (unit === 'bytes') return formatBytes(value)
  return `${rounded(value)}${unit === 'ms' ? ' ms' : unit}`
}

function rounded(value: number): string {
  const digits = value !== 0 && Math.abs(value) < 10 ? 1 : 0
  return value.toLocaleString('en', { maximumFractionDigits: digits })
}

/** Formats a time as `14:05:59`, which has the same width in every locale. */
export function clockTime(ms: number): string {
  return new Date(ms).toLocaleTimeString('en-GB')
}
