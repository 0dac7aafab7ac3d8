/** The operator's own metrics, for Prometheus. */
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client'
import { BACKUP_GAUGES } from '../../lib/wire/status/archiver-status.ts'
import type { ZkClusterStatus } from '../api/types.ts'

/**
 * The names and help texts of the metrics. Tests check the docs and dashboards against this list.
 */
export const OPERATOR_METRICS = {
  zkcluster_operator_reconciles_total: 'Number of reconciliations, by result.',
  zkcluster_operator_reconcile_seconds: 'Duration of a reconciliation.',
  zkcluster_operator_steps_total:
    'Number of steps that the operator has decided to take, by kind of step.',
  zkcluster_operator_queue_depth: 'Number of clusters waiting to be reconciled.',
  zkcluster_operator_leading: '1 on the active replica of the operator.',
  zkcluster_operator_last_reconcile_timestamp_seconds:
    'Time of the last reconciliation of a cluster.',
  zkcluster_condition: '1 if a condition of a cluster is True, else 0.',
  zkcluster_observers_ready: 'Number of ready observers in a pool.',
  zkcluster_observers_minimum:
    'Minimum number of observers in a pool. This is minReplicas with autoscaling, and replicas otherwise.',
} as const

/** One pool of observers. */
interface PoolCount {
  readonly pool: string
  readonly ready: number
  readonly minimum: number
}

export class OperatorMetrics {
  readonly registry: Registry = new Registry()
  readonly reconciles: Counter<'result'>
  readonly seconds: Histogram
  readonly steps: Counter<'step'>
  readonly leading: Gauge
  readonly lastReconcile: Gauge<'namespace' | 'cluster'>
  readonly condition: Gauge<'namespace' | 'cluster' | 'type'>
  /** The pools of each cluster, by `namespace/cluster`. */
  readonly #pools = new Map<string, readonly PoolCount[]>()

  readonly #backups = BACKUP_GAUGES.map(({ name, help, read }) => {
    const labelNames = ['namespace', 'cluster'] as const
    return { read, gauge: new Gauge({ name, help, labelNames, registers: [this.registry] }) }
  })

  constructor(queueDepth: () => number) {
    const { registry } = this
    const registers = [registry]
    const describe = (
      name: keyof typeof OPERATOR_METRICS,
    ): { name: string; help: string; registers: Registry[] } => ({
      name,
      help: OPERATOR_METRICS[name],
      registers,
    })
    this.reconciles = new Counter({
      ...describe('zkcluster_operator_reconciles_total'),
      labelNames: ['result'] as const,
    })
    // Prometheus sees no increase when a counter first appears with 1, so start it at 0.
    for (const result of ['done', 'failed']) this.reconciles.inc({ result }, 0)
    this.seconds = new Histogram({
      ...describe('zkcluster_operator_reconcile_seconds'),
      buckets: [0.01, 0.03, 0.1, 0.3, 1, 3, 10],
    })
    this.steps = new Counter({
      ...describe('zkcluster_operator_steps_total'),
      labelNames: ['step'] as const,
    })
    const depth: Gauge = new Gauge({
      ...describe('zkcluster_operator_queue_depth'),
      collect: (): void => depth.set(queueDepth()),
    })
    this.leading = new Gauge(describe('zkcluster_operator_leading'))
    this.lastReconcile = new Gauge({
      ...describe('zkcluster_operator_last_reconcile_timestamp_seconds'),
      labelNames: ['namespace', 'cluster'] as const,
    })
    this.condition = new Gauge({
      ...describe('zkcluster_condition'),
      labelNames: ['namespace', 'cluster', 'type'] as const,
    })
    this.#countObservers(describe('zkcluster_observers_ready'), ({ ready }) => ready)
    this.#countObservers(describe('zkcluster_observers_minimum'), ({ minimum }) => minimum)
    collectDefaultMetrics({ register: registry })
  }

  /** Replaces all pools of a cluster. Pools that are not listed disappear. */
  setPools(namespace: string, cluster: string, pools: readonly PoolCount[]): void {
    this.#pools.set(`${namespace}/${cluster}`, pools)
  }

  /** Sets a cluster's backup metrics, which exist only while its archiver is meant to run. */
  setBackup(namespace: string, cluster: string, { backup, conditions }: ZkClusterStatus): void {
    const reason = conditions?.find(({ type }) => type === 'BackupHealthy')?.reason
    if (reason === undefined) this.condition.remove({ namespace, cluster, type: 'BackupHealthy' })
    for (const { gauge, read } of this.#backups) {
      const isOff = reason === undefined || reason === 'Stopped' || reason === 'Migrating'
      const value = isOff ? undefined : read({ ...backup, reason })
      if (value === undefined) gauge.remove({ namespace, cluster })
      else gauge.set({ namespace, cluster }, value)
    }
  }

  #countObservers(
    description: { name: string; help: string; registers: Registry[] },
    countOf: (pool: PoolCount) => number,
  ): void {
    const labelNames = ['namespace', 'cluster', 'pool'] as const
    const collect = (): void => {
      gauge.reset()
      for (const [key, pools] of this.#pools) {
        const [namespace = '', cluster = ''] = key.split('/')
        for (const each of pools) {
          gauge.set({ namespace, cluster, pool: each.pool }, countOf(each))
        }
      }
    }
    const gauge: Gauge<'namespace' | 'cluster' | 'pool'> = new Gauge({
      ...description,
      labelNames,
      collect,
    })
  }

  /** Removes the metrics of a deleted cluster. */
  async forget(namespace: string, cluster: string): Promise<void> {
    this.#pools.delete(`${namespace}/${cluster}`)
    this.setBackup(namespace, cluster, {})
    this.lastReconcile.remove({ namespace, cluster })
    const { values } = await this.condition.get()
    for (const { labels } of values) {
      if (labels.namespace === namespace && labels.cluster === cluster) {
        this.condition.remove(labels)
      }
    }
  }
}
