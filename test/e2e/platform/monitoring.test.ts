/**
 * The Prometheus objects of manifests/monitoring and the charts: validated by the API server, and
 * used by a real Prometheus on a running ensemble that `helm install` has created.
 *
 * Add-ons: csi, crds, prometheus.
 */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { awaitSettled, command, kubectl, written } from '../harness/kube.ts'
import { Prometheus, type Sample } from '../harness/prometheus.ts'
import { assertUnnoticed, installOperator, READY_MS, underLoad } from '../harness/scenario-setup.ts'

const CLUSTER = 'watched'
const ON = ['metrics.podMonitor.enabled=true', 'metrics.prometheusRule.enabled=true'] as const
/** The same members, selected through their Service. */
const BY_SERVICE = [
  'metrics.serviceMonitor.enabled=true',
  'metrics.podMonitor.enabled=false',
] as const
const CLASS: string = process.env['E2E_EXPANDABLE_CLASS'] ?? 'expandable'
const VALUES: readonly string[] = [
  ...ON,
  `fullnameOverride=${CLUSTER}`,
  `persistence.storageClass=${CLASS}`,
  'persistence.size=1Gi',
  'persistence.whenDeleted=Delete',
  'updateStrategy.progressDeadlineSeconds=60',
]
const STRICT = [
  'apply',
  '--server-side',
  '--force-conflicts',
  '--dry-run=server',
  '--validate=strict',
]
/** The kubelet updates the usage of volumes once a minute. */
const SCRAPED_MS = 150_000
/** The slowest alert takes two minutes, plus the time until its condition holds. */
const ALERT_MS = 240_000
const CHANGE_MS = 240_000
const LOOK_MS = 1000

const OWN = `zk_cluster="${CLUSTER}"`

let prometheus: Prometheus
const ends: (() => Promise<void>)[] = []

/**
 * The expressions of all panels, for any cluster and pod, except those about certificates and
 * backups, which this ensemble does not have.
 */
async function panels(): Promise<readonly string[]> {
  const text = await readFile('manifests/monitoring/grafana-dashboard.json', 'utf8')
  const { panels } = JSON.parse(text) as {
    readonly panels: readonly { readonly targets?: readonly { readonly expr: string }[] }[]
  }
  return panels
    .flatMap(({ targets = [] }) => targets)
    .filter(({ expr }) => !/certificate|backup/.test(expr))
    .map(({ expr }) =>
      expr
        .replaceAll('$__rate_interval', '1m')
        .replaceAll(/\$(cluster|namespace|pod|instance)\b/g, '.*'),
    )
}

/** Passes the version of Kubernetes, because helm assumes an old one by default. */
async function rendering(chart: string, settings: readonly string[]): Promise<string> {
  const { serverVersion } = JSON.parse(await kubectl('version', '-o', 'json')) as {
    readonly serverVersion: { readonly gitVersion: string }
  }
  const how = ['--kube-version', serverVersion.gitVersion, '--set', settings.join(',')]
  return command('helm', 'template', chart, `charts/${chart}`, ...how)
}

async function value(expr: string): Promise<number> {
  const [sample] = await prometheus.query(expr)
  return Number(sample?.value[1])
}

async function installEnsemble(...settings: readonly string[]): Promise<void> {
  const values = [...VALUES, ...settings].join(',')
  await command('helm', 'upgrade', '--install', CLUSTER, 'charts/zk-cluster', '--set', values)
}

/** Waits until three members and an operator are scraped, each once. */
async function allScraped(): Promise<void> {
  await poll(
    'all members and the operator are scraped',
    async () => {
      const isOperatorThere = (await value('sum(zkcluster_operator_leading)')) === 1
      return isOperatorThere && (await value(`sum(up{${OWN}})`)) === 3 ? true : undefined
    },
    SCRAPED_MS,
    LOOK_MS,
  )
}

async function patch(spec: object): Promise<void> {
  await kubectl('patch', 'zk', CLUSTER, '--type', 'merge', '-p', JSON.stringify({ spec }))
}

void describe('monitoring', () => {
  before(async () => {
    await installOperator(...ON)
    ends.push(async () => installOperator())
    await installEnsemble()
    ends.push(async () => {
      await command('helm', 'uninstall', CLUSTER, '--wait', '--timeout', '2m')
    })
    await awaitSettled(CLUSTER, 3, READY_MS)
    prometheus = await Prometheus.start()
    ends.push(async () => prometheus.stop())
  })

  /** Removes everything that was started, in reverse order. */
  after(async () => {
    for (const end of ends.reverse()) await end()
  })

  void test('monitors and rules are valid for the Prometheus operator', async () => {
    await kubectl(...STRICT, '-f', 'manifests/monitoring/prometheus-rule.yaml')
    await kubectl(...STRICT, '-f', 'manifests/examples/pod-monitor.yaml')
    await kubectl(...STRICT, '-f', 'manifests/examples/service-monitor.yaml')
    for (const chart of ['zk-operator', 'zk-cluster']) {
      const rendered = await rendering(chart, ON)
      assert.match(rendered, /^kind: PodMonitor$/m)
      assert.match(rendered, /^kind: PrometheusRule$/m)
      assert.doesNotMatch(rendered, /^kind: ServiceMonitor$/m)
      await written(rendered, ...STRICT)
      const byService = await rendering(chart, [...ON, ...BY_SERVICE])
      assert.match(byService, /^kind: ServiceMonitor$/m)
      assert.doesNotMatch(byService, /^kind: PodMonitor$/m)
      await written(byService, ...STRICT)
      const both = [...ON, 'metrics.serviceMonitor.enabled=true']
      await assert.rejects(rendering(chart, both), /both enabled/)
    }
    const rule = await readFile('manifests/monitoring/prometheus-rule.yaml', 'utf8')
    const misspelt = rule.replace('  groups:', '  group:')
    await assert.rejects(written(misspelt, ...STRICT), /unknown field|field not declared/)
  })

  void test('the metrics of a running ensemble show its quorum', async () => {
    await allScraped()
    assert.equal(await value(`quorum_size{${OWN}}`), 3)
    assert.equal(await value(`synced_followers{${OWN}}`), 2)
    assert.equal(await value(`count(leader_uptime{${OWN}})`), 1)
    assert.equal(await value(`count(znode_count{${OWN},zk_role="voter"})`), 3)
    assert.equal(await value(`zkcluster_condition{cluster="${CLUSTER}",type="Ready"}`), 1)
  })

  void test('every panel of the dashboard has data, and no alert fires', async () => {
    const exprs = await panels()
    assert.ok(exprs.length > 50, 'the check found nothing to check')
    const report = await underLoad(
      'dashboard',
      async () => {
        let empty: readonly string[] = exprs
        try {
          await poll(
            'every panel has data',
            async () => {
              empty = await without(empty)
              return empty.length === 0 ? true : undefined
            },
            SCRAPED_MS,
            LOOK_MS,
          )
        } catch (error) {
          throw new Error(`panels without data:\n${empty.join('\n')}`, { cause: error })
        }
      },
      { cluster: CLUSTER, env: { LOAD_READERS: 2 } },
    )
    assertUnnoticed(report)
    assert.deepEqual(await prometheus.firing('pod'), [])
  })

  void test('a member that cannot run raises an alert, and its repair ends the alert', async () => {
    const report = await underLoad(
      'alert',
      async () => {
        const beginMs = performance.now()
        await patch({ image: 'localhost/zkcluster-node:nosuch' })
        const [down] = await fires('ZkMemberDown', 'zk_cluster')
        const firesS = Math.round((performance.now() - beginMs) / 1000)
        process.stdout.write(`# alert: ${JSON.stringify({ firesS, pod: down?.metric['pod'] })}\n`)
        const waiting = await kubectl('get', 'pod', down?.metric['pod'] ?? '', '--no-headers')
        assert.match(waiting, /ErrImagePull|ImagePullBackOff/)
        const [degraded] = await fires('ZkClusterDegraded', 'cluster')
        assert.equal(degraded?.metric['namespace'], 'default')
        const names = (await prometheus.firing('zk_cluster')).map(text => text.split(' ')[0])
        assert.ok(!names.includes('ZkNoLeader'), 'the other two have a leader')
        await patch({ image: null })
        await awaitSettled(CLUSTER, 3, CHANGE_MS)
        await poll(
          'the alert has ended',
          async () => ((await prometheus.firing('pod')).length === 0 ? true : undefined),
          ALERT_MS,
          LOOK_MS,
        )
      },
      { cluster: CLUSTER },
    )
    assertUnnoticed(report)
  })

  void test('a ServiceMonitor finds the same members as a PodMonitor, under the same labels', async () => {
    const labels = `count by (pod, zk_role, container) (znode_count{${OWN}})`
    const byPod = await prometheus.query(labels)
    await prometheus.stop()
    await installOperator(...ON, ...BY_SERVICE)
    await installEnsemble(...BY_SERVICE)
    prometheus = await Prometheus.start()
    await allScraped()
    await poll(
      'all members have samples',
      async () => ((await prometheus.query(labels)).length >= 3 ? true : undefined),
      SCRAPED_MS,
      LOOK_MS,
    )
    assert.deepEqual(names(await prometheus.query(labels)), names(byPod))
    assert.equal(await value(`zkcluster_condition{cluster="${CLUSTER}",type="Ready"}`), 1)
    assert.deepEqual(await prometheus.firing('pod'), [])
  })
})

/** The samples as sorted text, each with its value and its labels. */
function names(samples: readonly Sample[]): readonly string[] {
  return samples.map(({ metric, value: [, text] }) => `${text} ${JSON.stringify(metric)}`).sort()
}

/** Waits for an alert whose label `label` names our cluster. */
async function fires(alert: string, label: string): Promise<readonly Sample[]> {
  const labels = `alertname="${alert}",alertstate="firing",${label}="${CLUSTER}"`
  return poll(
    `${alert} fires`,
    async () => {
      const found = await prometheus.query(`ALERTS{${labels}}`)
      return found.length > 0 ? found : undefined
    },
    ALERT_MS,
    LOOK_MS,
  )
}

/** The expressions that have no result yet. */
async function without(exprs: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(
    exprs.map(async expr => ({ expr, count: (await prometheus.query(expr)).length })),
  )
  return found.filter(({ count }) => count === 0).map(({ expr }) => expr)
}
