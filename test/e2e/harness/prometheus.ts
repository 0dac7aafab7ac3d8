/**
 * A Prometheus that runs beside the tests. It scrapes the targets of PodMonitors and
 * ServiceMonitors and evaluates PrometheusRules. All of them are read from the API server and
 * translated as the Prometheus operator does.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { poll, within } from '../../interop/harness/wait.ts'
import { read } from './kube.ts'

export interface Sample {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [seconds: number, text: string]
}

interface Relabeling {
  readonly action?: string
  readonly sourceLabels?: readonly string[]
  readonly targetLabel?: string
  readonly regex?: string
}

interface Endpoint {
  readonly port: string
  readonly path?: string
  readonly honorLabels?: boolean
  readonly relabelings?: readonly Relabeling[]
}

interface Monitor {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace: string }
  readonly spec: {
    readonly selector: {
      readonly matchLabels?: Readonly<Record<string, string>>
      readonly matchExpressions?: readonly { readonly key: string; readonly operator: string }[]
    }
    readonly podMetricsEndpoints?: readonly Endpoint[]
    readonly endpoints?: readonly Endpoint[]
  }
}

/** The objects that a kind of monitor selects, and the label with the name of the port. */
interface Selected {
  readonly role: 'pod' | 'endpointslice'
  readonly of: 'pod' | 'service'
  readonly port: string
}

const SELECTED: Readonly<Record<string, Selected>> = {
  PodMonitor: { role: 'pod', of: 'pod', port: '__meta_kubernetes_pod_container_port_name' },
  ServiceMonitor: {
    role: 'endpointslice',
    of: 'service',
    port: '__meta_kubernetes_endpointslice_port_name',
  },
}

interface Rule {
  readonly spec: { readonly groups: readonly object[] }
}

/** Short, so that tests are quick. The intervals in the monitors are meant for real clusters. */
const INTERVAL = '2s'
const PORT = 9090
const READY_MS = 60_000
const ASK_AGAIN_MS = 250

function keep(label: string, regex: string): object {
  return { action: 'keep', source_labels: [label], regex }
}

function copy(from: string, to: string): object {
  return { source_labels: [from], target_label: to }
}

/** The form of Kubernetes' label keys in Prometheus. */
function spelt(key: string): string {
  return key.replace(/[^a-zA-Z0-9_]/g, '_')
}

function scrapesOf({ kind, metadata, spec }: Monitor, apiServer: string): readonly object[] {
  const { name, namespace } = metadata
  const { matchLabels = {}, matchExpressions = [] } = spec.selector
  const unknown = matchExpressions.find(each => each.operator !== 'Exists')
  if (unknown !== undefined) throw new Error(`operator ${unknown.operator} of ${name}`)
  const selected = SELECTED[kind]
  if (selected === undefined) throw new Error(`kind ${kind} of ${name}`)
  const label = `__meta_kubernetes_${selected.of}_label`
  const endpoints = spec.podMetricsEndpoints ?? spec.endpoints ?? []
  return endpoints.map((endpoint, i) => ({
    job_name: `${kind}/${namespace}/${name}/${i}`,
    scrape_interval: INTERVAL,
    scrape_timeout: INTERVAL,
    metrics_path: endpoint.path ?? '/metrics',
    honor_labels: endpoint.honorLabels ?? false,
    kubernetes_sd_configs: [
      { role: selected.role, api_server: apiServer, namespaces: { names: [namespace] } },
    ],
    relabel_configs: [
      { action: 'drop', source_labels: ['__meta_kubernetes_pod_phase'], regex: 'Failed|Succeeded' },
      ...Object.entries(matchLabels).map(([key, value]) => keep(`${label}_${spelt(key)}`, value)),
      ...matchExpressions.map(({ key }) => keep(`${label}present_${spelt(key)}`, 'true')),
      keep(selected.port, endpoint.port),
      copy('__meta_kubernetes_namespace', 'namespace'),
      copy('__meta_kubernetes_pod_container_name', 'container'),
      copy('__meta_kubernetes_pod_name', 'pod'),
      ...(endpoint.relabelings ?? []).map(({ sourceLabels, targetLabel, ...rest }) => ({
        ...rest,
        ...(sourceLabels === undefined ? {} : { source_labels: sourceLabels }),
        ...(targetLabel === undefined ? {} : { target_label: targetLabel }),
      })),
    ],
  }))
}

/** The scrape configuration of the kubelets, which report the usage of volumes. */
function kubelets(apiServer: string): object {
  return {
    job_name: 'kubelet',
    scrape_interval: INTERVAL,
    scrape_timeout: INTERVAL,
    honor_labels: true,
    kubernetes_sd_configs: [{ role: 'node', api_server: apiServer }],
    relabel_configs: [
      {
        source_labels: ['__meta_kubernetes_node_name'],
        target_label: '__metrics_path__',
        replacement: '/api/v1/nodes/$1/proxy/metrics',
      },
      { target_label: '__address__', replacement: apiServer.slice('http://'.length) },
    ],
  }
}

async function listed<T>(kind: string): Promise<readonly T[]> {
  return (await read<{ readonly items: readonly T[] }>(kind, '--all-namespaces')).items
}

export class Prometheus {
  readonly #folder: string
  readonly #children: readonly ChildProcess[]

  private constructor(folder: string, children: readonly ChildProcess[]) {
    this.#folder = folder
    this.#children = children
  }

  /** Starts Prometheus with all monitors and PrometheusRules that exist now. */
  static async start(): Promise<Prometheus> {
    const folder = await mkdtemp(join(tmpdir(), 'zk-prometheus-'))
    const proxy = spawn('kubectl', ['proxy', '--port=0'], { stdio: ['ignore', 'pipe', 'inherit'] })
    const apiServer = await within(addressOf(proxy), 'kubectl proxy', READY_MS)
    const monitors = await listed<Monitor>('podmonitors,servicemonitors')
    const rules = await listed<Rule>('prometheusrules')
    const config = {
      global: { evaluation_interval: INTERVAL },
      rule_files: [join(folder, 'rules.json')],
      scrape_configs: [
        ...monitors.flatMap(monitor => scrapesOf(monitor, apiServer)),
        kubelets(apiServer),
      ],
    }
    const file = join(folder, 'prometheus.json')
    await writeFile(file, JSON.stringify(config))
    const groups = rules.flatMap(rule => rule.spec.groups)
    await writeFile(join(folder, 'rules.json'), JSON.stringify({ groups }))
    const program = spawn(
      'prometheus',
      [
        `--config.file=${file}`,
        `--storage.tsdb.path=${join(folder, 'data')}`,
        `--web.listen-address=127.0.0.1:${PORT}`,
        '--log.level=warn',
      ],
      { stdio: ['ignore', 'inherit', 'inherit'] },
    )
    const started = new Prometheus(folder, [program, proxy])
    await poll('Prometheus is ready', async () => started.#isReady(), READY_MS, ASK_AGAIN_MS)
    return started
  }

  async #isReady(): Promise<true | undefined> {
    try {
      return (await fetch(`http://127.0.0.1:${PORT}/-/ready`)).ok ? true : undefined
    } catch {
      // Prometheus does not listen yet.
      return undefined
    }
  }

  /** The current result of an expression. */
  async query(expr: string): Promise<readonly Sample[]> {
    const url = `http://127.0.0.1:${PORT}/api/v1/query?query=${encodeURIComponent(expr)}`
    const answer = (await (await fetch(url)).json()) as {
      readonly status: string
      readonly error?: string
      readonly data?: { readonly result: readonly Sample[] }
    }
    if (answer.data === undefined) throw new Error(`${expr}: ${answer.error ?? answer.status}`)
    return answer.data.result
  }

  /** Names of the firing alerts, each with the value of this label. */
  async firing(label: string): Promise<readonly string[]> {
    const alerts = await this.query('ALERTS{alertstate="firing"}')
    return alerts.map(({ metric }) => `${metric['alertname']} ${metric[label] ?? ''}`.trim()).sort()
  }

  async stop(): Promise<void> {
    for (const child of this.#children) {
      if (child.exitCode !== null) continue
      const ended = once(child, 'exit')
      child.kill()
      await ended
    }
    await rm(this.#folder, { recursive: true, force: true })
  }
}

/** Reads the address from `Starting to serve on 127.0.0.1:41873`. */
async function addressOf(proxy: ChildProcess): Promise<string> {
  if (proxy.stdout === null) throw new Error('kubectl proxy has no output')
  for await (const line of createInterface({ input: proxy.stdout })) {
    const address = /serve on (\S+)/.exec(line)?.[1]
    if (address !== undefined) return `http://${address}`
  }
  throw new Error('kubectl proxy ended')
}
