/** Running members export every metric that the alerts and the dashboard use. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { usedMetrics } from '../../../tools/monitoring/expressions.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { TLS_CONFIG } from '../../../tools/test-helpers/tls-stores.ts'
import { OUR_OBSERVER, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import { poll } from '../harness/wait.ts'

const PROVIDER = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider'
/** Metrics of Prometheus itself, of the kubelet and of the operator. */
const OTHERS = /^(up|kubelet_\w+|zkcluster_(operator|condition|observers|backup)\w*)$/

/** Samples by name. Those with labels are NaN. */
async function scrape(port: number): Promise<ReadonlyMap<string, number>> {
  const { text } = await http(port, '/metrics')
  const samples = text.split('\n').filter(line => line !== '' && !line.startsWith('#'))
  return new Map(
    samples.map(line => {
      const [name = '', value] = line.split(' ')
      return name.includes('{') ? [name.split('{')[0] ?? '', Number.NaN] : [name, Number(value)]
    }),
  )
}

test('running members export every metric that an alert or a panel uses', async () => {
  const ports = await freePorts(4)
  const plans = [OURS, OURS, OURS, OUR_OBSERVER].map((plan, i) => ({
    ...plan,
    cfg: { 'metricsProvider.httpPort': ports[i] ?? 0 },
  }))
  const cfg = {
    'metricsProvider.className': PROVIDER,
    // With TLS, the metrics of the certificate are exported too.
    'client.portUnification': true,
    'ssl.keyStore.location': TLS_CONFIG.keyStore?.path ?? '',
  }
  await withEnsemble(plans, { cfg }, async ensemble => {
    const client = await ensemble.member(4).connect()
    await client.create('/node')
    await client.close()
    const wanted = [...usedMetrics()].filter(name => !OTHERS.test(name))
    ok(wanted.length > 50, 'the check found nothing to check')
    const scrapes = await poll(
      'all members have applied all transactions and have a snapshot',
      async () => {
        const all = await Promise.all(ports.map(scrape))
        const last = new Set(all.map(samples => samples.get('zkcluster_last_zxid')))
        const written = all.every(samples => samples.has('zkcluster_snapshot_timestamp_seconds'))
        return last.size === 1 && written ? all : undefined
      },
    )
    deepEqual(
      wanted.filter(name => !scrapes.some(samples => samples.has(name))),
      [],
    )
    const versions = new Set(scrapes.map(samples => samples.get('zkcluster_config_version')))
    equal(versions.size, 1)
  })
})
