/** Prometheus itself checks the alerts: their syntax, and each alert against test series. */
import { equal, match, ok } from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { test } from 'node:test'
import { ROWS } from '../../../tools/monitoring/dashboard.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { APACHE, OUR_OBSERVER, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import { poll } from '../harness/wait.ts'
import { capture, run } from '../peers/command.ts'
import { VotersSite } from '../restarts/voters-site.ts'

const FOLDER = 'manifests/monitoring'

/** Debian's package `prometheus` contains promtool. Its service is not started. */
async function promtool(): Promise<string> {
  const found = await capture('which', ['promtool'])
  if (found.code === 0) return found.stdout.trim()
  await run('apt-get', ['update'])
  await run('apt-get', ['install', '-y', '--no-install-recommends', 'prometheus'], {
    env: { DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' },
  })
  return 'promtool'
}

test('every alert is valid, fires on its test series, and not on a healthy ensemble', async () => {
  const program = await promtool()
  const check = await capture(program, ['check', 'rules', `${FOLDER}/rules.yaml`])
  equal(check.code, 0, check.stdout + check.stderr)
  match(check.stdout, /\d\d rules found/)
  const tests = await capture(program, ['test', 'rules', `${FOLDER}/rules-test.yaml`])
  equal(tests.code, 0, tests.stdout + tests.stderr)
  match(tests.stdout, /SUCCESS/)
})

const PROVIDER = 'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider'

/** Runs one of promtool's test groups against the rule file. */
async function passes(group: object): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-alerts-'))
  try {
    const file = join(folder, 'test.json')
    const tests = [{ interval: '1m', ...group }]
    writeFileSync(file, JSON.stringify({ rule_files: [resolve(FOLDER, 'rules.yaml')], tests }))
    const { code, stdout, stderr } = await capture(await promtool(), ['test', 'rules', file])
    equal(code, 0, stdout + stderr)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test('the health row shows an ensemble without a leader beside healthy ones', async () => {
  const ensembles = {
    healthy: { up: 1, leader_uptime: 5000, quorum_size: 3, synced_followers: 2 },
    migrating: { up: 1, zkcluster_has_leader: 1 },
    electing: { up: 1, zkcluster_has_leader: 0 },
    down: { up: 0 },
  }
  const input_series = Object.entries(ensembles).flatMap(([cluster, metrics]) =>
    Object.entries(metrics).map(([name, value]) => ({
      series: `${name}{zk_cluster="${cluster}"}`,
      values: String(value),
    })),
  )
  const expectTile = (title: string, healthy: number) => {
    const tile = ROWS[0]?.panels.find(each => each.title === title)
    return {
      expr: `sum by (zk_cluster) (${tile?.expr.replaceAll(/\$\w+/g, '.*')})`,
      exp_samples: Object.entries({ healthy, electing: -1, down: -1 }).map(([cluster, value]) => ({
        labels: `{zk_cluster="${cluster}"}`,
        value,
      })),
    }
  }
  const promql_expr_test = [expectTile('Quorum margin', 1), expectTile('Leader', 5000)]
  await passes({ input_series, promql_expr_test })
})

/** A member's present samples, repeated each minute, with the labels of a static scrape job. */
async function seriesOf(port: number, minutes = 20) {
  const { text } = await http(port, '/metrics')
  return [...`up 1\n${text}`.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
    ([, name = '', labels = '', value]) => ({
      series: `${name}{zk_cluster="zk",instance="zk:${port}",${labels}}`,
      // Latencies depend on how busy this machine is.
      values: `${name.endsWith('latency') || !Number.isFinite(Number(value)) ? 0 : Number(value)}x${minutes}`,
    }),
  )
}

function expectAlerts(...names: string[]) {
  const exp_samples = names.map(name => ({ labels: `{alertname="${name}"}`, value: 1 }))
  return { expr: 'group by (alertname) (ALERTS)', eval_time: '20m', exp_samples }
}

function withMetrics(port: number) {
  return { cfg: { 'metricsProvider.className': PROVIDER, 'metricsProvider.httpPort': port } }
}

test("an observer of Apache's leader raises no alert until that leader stops", async () => {
  const [port = 0] = await freePorts(1)
  const plans = [APACHE, APACHE, { ...OUR_OBSERVER, ...withMetrics(port) }]
  await withEnsemble(plans, {}, async ensemble => {
    await passes({ input_series: await seriesOf(port), promql_expr_test: [expectAlerts()] })
    await (await ensemble.leader()).server.kill()
    await poll('the observer stops serving', async () =>
      (await ensemble.member(3).srvr()) === undefined ? true : undefined,
    )
    await passes({
      input_series: await seriesOf(port),
      promql_expr_test: [expectAlerts('ZkNoLeader')],
    })
  })
})

test('voters that differ raise their own alert, but not while one voter is being added', async () => {
  const ports = await freePorts(5)
  await VotersSite.play(async site => {
    const list = (on: number[], voters: number[]): void => {
      for (const id of on) {
        site.site.settings = withMetrics(ports[id - 1]!).cfg
        site.list([id], voters)
      }
    }
    /** Waits for a sample, and expects these alerts to fire after so many minutes of that state. */
    const expectFiring = async (sample: RegExp, after: Record<number, string[]>) => {
      const input_series = await poll(`the members are in sync and export ${sample}`, async () => {
        const { running } = site.site.stage.ensemble
        const all = (
          await Promise.all(running.map(({ id }) => seriesOf(ports[id - 1]!, 70)))
        ).flat()
        const zxids = all.filter(({ series }) => series.startsWith('zkcluster_last_zxid{'))
        const isShown = all.some(({ series, values }) => sample.test(`${series} ${values}`))
        return isShown && new Set(zxids.map(({ values }) => values)).size === 1 ? all : undefined
      })
      const promql_expr_test = Object.entries(after).map(([minutes, names]) => ({
        ...expectAlerts(...names),
        expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: `${minutes}m`,
      }))
      await passes({ input_series, promql_expr_test })
    }
    list([1, 2, 3], [1, 2, 3])
    await site.site.serve(site.members(1, 2, 3))
    await site.writes()
    await expectFiring(/^synced_followers\S+ 2x/, { 70: [] })

    list([1, 2, 3, 4], [1, 2, 3, 4])
    await site.site.serve(site.members(4))
    await expectFiring(/"overlapping"\S+ 1x/, { 55: [], 70: ['ZkVoterListsDiffer'] })

    await site.site.stop(site.members(4))
    list([1, 2, 3], [1, 2, 3])
    list([4, 5], [1, 2, 3, 4, 5])
    await site.site.serve(site.members(4, 5))
    await expectFiring(/"disjoint"\S+ 1x/, { 4: [], 15: ['ZkQuorumsMayNotOverlap'] })
  })
})

test('outside Kubernetes, no alert fires, and the panels have data with a legend', async () => {
  const { panels, templating } = JSON.parse(
    readFileSync(`${FOLDER}/grafana-dashboard.json`, 'utf8'),
  ) as {
    panels: { targets?: { expr: string; legendFormat: string }[] }[]
    templating: { list: { name: string; allValue?: string }[] }
  }
  const all = (_: string, name: string) =>
    templating.list.find(each => each.name === name)?.allValue ?? 'zk'
  const queries = panels
    .flatMap(({ targets = [] }) => targets)
    .filter(({ expr }) => !/kubelet_|zkcluster_(operator|condition|certificate|backup)/.test(expr))
    .map(({ expr, legendFormat }) => {
      const filled = expr.replaceAll('$__rate_interval', '5m').replaceAll(/\$([a-z]+)/g, all)
      const [label] = /\w+/.exec(legendFormat) ?? []
      return {
        expr: `group by (named) (label_replace(${filled}, "named", "yes", "${label}", "zk.*"))`,
        eval_time: '20m',
        exp_samples: [{ labels: '{named="yes"}', value: 1 }],
      }
    })
  ok(queries.length > 50, 'the check found nothing to check')
  const ports = await freePorts(3)
  await withEnsemble(
    ports.map(port => ({ ...OURS, ...withMetrics(port) })),
    {},
    async ensemble => {
      const client = await ensemble.member(1).connect()
      await client.create('/node')
      await client.close()
      const input_series = await poll(
        'all members are in sync, and one has a snapshot',
        async () => {
          const found = (await Promise.all(ports.map(port => seriesOf(port)))).flat()
          const valuesOf = (name: string) =>
            new Set(
              found.filter(({ series }) => series.startsWith(`${name}{`)).map(each => each.values),
            )
          const isSynced =
            valuesOf('zkcluster_last_zxid').size === 1 && valuesOf('synced_followers').has('2x20')
          return isSynced && valuesOf('zkcluster_snapshot_timestamp_seconds').size > 0
            ? found
            : undefined
        },
      )
      await passes({ input_series, promql_expr_test: [expectAlerts(), ...queries] })
    },
  )
})

test('an alert names the pod, or else the instance, and links to the runbook', async () => {
  const targets = [{ instance: '10.0.0.1:7000', pod: 'zk-0' }, { instance: 'zk1:7000' }]
  const input_series = targets.map(({ instance, pod }) => ({
    series: `up{zk_cluster="zk",instance="${instance}"${pod ? `,pod="${pod}"` : ''}}`,
    values: '0x10',
  }))
  const exp_alerts = targets.map(labels => ({
    exp_labels: { ...labels, zk_cluster: 'zk', severity: 'critical' },
    exp_annotations: {
      summary: `${labels.pod ?? labels.instance} cannot be scraped`,
      description: 'Check whether the process or pod is running, and read its log.',
      runbook_url: 'docs/troubleshooting/alerts.md#zkmemberdown',
    },
  }))
  await passes({
    input_series,
    alert_rule_test: [{ eval_time: '5m', alertname: 'ZkMemberDown', exp_alerts }],
  })
})
