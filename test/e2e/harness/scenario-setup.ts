/**
 * The common setup of the scenarios: the operator installed by helm, one ensemble, and clients that
 * write.
 */
import assert from 'node:assert/strict'
import { Annotation, commonLabels } from '../../../operator/desired/labels.ts'
import { poll } from '../../interop/harness/wait.ts'
import {
  apply,
  awaitSettled,
  command,
  IMAGES,
  isReady,
  kubectl,
  type Pod,
  pods,
  read,
} from './kube.ts'
import type { Report } from './load.ts'

export const NAME = 'demo'
export const VOTERS: string = `zkcluster.dev/cluster=${NAME}`
/** With TLS between the members, the archiver's pod has the cluster's label too. */
export const MEMBER_PODS: string = `${VOTERS},zkcluster.dev/role!=archiver`

export const OPERATOR_NAMESPACE = 'zk-operator'
export const READY_MS = 120_000
const SNAPSHOT_CLASS: string = process.env['E2E_SNAPSHOT_CLASS'] ?? 'expandable'
const CHANGE_MS = 240_000
const LOAD_MS = 60_000

/** Splits `name:tag` into the values that the charts take. */
function image(of: string): { readonly repository: string; readonly tag: string } {
  const colon = of.lastIndexOf(':')
  return { repository: of.slice(0, colon), tag: of.slice(colon + 1) }
}

/** Installs the operator, or changes the settings (`key=value`) of the installed one. */
export async function installOperator(...settings: readonly string[]): Promise<void> {
  const [operator, node] = [image(IMAGES.operator), image(IMAGES.node)]
  const values = [
    `image.repository=${operator.repository},image.tag=${operator.tag}`,
    `nodeImage.repository=${node.repository},nodeImage.tag=${node.tag}`,
    ...settings,
  ]
  const install = 'upgrade --install zk-operator charts/zk-operator --wait --timeout 2m'
  const where = ['--create-namespace', '--namespace', OPERATOR_NAMESPACE]
  await command('helm', ...install.split(' '), ...where, '--set', values.join(','))
}

export async function killOperator(): Promise<void> {
  await kubectl('-n', OPERATOR_NAMESPACE, 'delete', 'pods', '--all', '--wait=false', '--now')
}

export async function createEnsemble(spec: object, name: string = NAME): Promise<void> {
  await apply({
    apiVersion: 'zkcluster.dev/v1alpha1',
    kind: 'ZkCluster',
    metadata: { name, namespace: 'default' },
    spec,
  })
}

/** Creates an ensemble as releases before 0.9.0 did, so its members start with plaintext. */
export async function createOlderEnsemble(spec: object): Promise<void> {
  const labels = commonLabels(NAME)
  const annotations = { [Annotation.creationDefaults]: '' }
  const metadata = { name: `${NAME}-ensemble`, namespace: 'default', labels, annotations }
  await apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata })
  await createEnsemble(spec)
}

export async function patch(spec: object): Promise<void> {
  await kubectl('patch', 'zk', NAME, '--type', 'merge', '-p', JSON.stringify({ spec }))
}

/** Creates a snapshot and waits until it is ready to use. */
export async function takeSnapshot(name: string, claim: string): Promise<void> {
  await apply({
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshot',
    metadata: { name, namespace: 'default' },
    spec: {
      volumeSnapshotClassName: SNAPSHOT_CLASS,
      source: { persistentVolumeClaimName: claim },
    },
  })
  const isReady = '--for=jsonpath={.status.readyToUse}=true'
  await kubectl('wait', isReady, `volumesnapshot/${name}`, '--timeout=120s')
}

/** Checks the pods first, because the operator's status may be older than the loss of a pod. */
export async function ready(voters: number): Promise<void> {
  await poll(
    `${voters} voters are ready`,
    async () => {
      const found = await pods(`${VOTERS},zkcluster.dev/role=voter`)
      return found.filter(isReady).length === voters ? true : undefined
    },
    CHANGE_MS,
    500,
  )
  await awaitSettled(NAME, voters, CHANGE_MS)
}

export async function members(): Promise<readonly Pod[]> {
  return (await pods(MEMBER_PODS)).filter(pod => pod.metadata.deletionTimestamp === undefined)
}

export async function member(ordinal: number): Promise<Pod> {
  const found = (await members()).find(pod => pod.metadata.name === `${NAME}-${ordinal}`)
  assert.ok(found !== undefined, `${NAME}-${ordinal} exists`)
  return found
}

export async function leader(): Promise<string> {
  const { status } = await read<{ readonly status: { readonly leader?: string } }>('zk', NAME)
  assert.ok(status.leader !== undefined, 'a member leads')
  return status.leader
}

export interface LoadOptions {
  readonly cluster?: string
  /** A connect string, instead of that of the cluster. */
  readonly servers?: string
  /** The clients themselves run in the default namespace. */
  readonly clusterNamespace?: string
  readonly labels?: Readonly<Record<string, string>>
  /** The node of the clients. Default: any. */
  readonly node?: string
  /** Variables for test/e2e/harness/load.ts: LOAD_READERS and so on. */
  readonly env?: Readonly<Record<string, string | number>>
}

/** Runs `work` while clients in the cluster write, and returns their report. */
export async function underLoad(
  name: string,
  work: () => Promise<void>,
  options: LoadOptions = {},
): Promise<Report> {
  await startLoad(name, options)
  try {
    await work()
  } catch (error) {
    await kubectl('delete', 'pod', name, '--wait=false')
    throw error
  }
  return stopLoad(name)
}

/** Stops the clients that a failed scenario has left, so that they do not disturb the next one. */
export async function stopAllLoad(): Promise<void> {
  await kubectl('delete', 'pods', '-l', 'app=load', '--wait=false', '--now')
}

/** Starts clients. Resolves when they have written, and read if there are readers. */
export async function startLoad(name: string, options: LoadOptions = {}): Promise<void> {
  const { cluster = NAME, clusterNamespace = 'default', labels = {}, node, env = {} } = options
  const endpoint = ['zk', cluster, '-n', clusterNamespace, '-o=jsonpath={.status.clientEndpoint}']
  const servers = options.servers ?? (await kubectl('get', ...endpoint))
  await apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', labels: { app: 'load', ...labels } },
    spec: {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      ...(node === undefined ? {} : { nodeSelector: { 'kubernetes.io/hostname': node } }),
      containers: [
        {
          name: 'load',
          image: IMAGES.load,
          imagePullPolicy: 'IfNotPresent',
          // Without a request, the clients would get almost no CPU on a busy machine.
          resources: { requests: { cpu: '200m' } },
          args: servers.split(/:(?=\d+$)/),
          env: Object.entries(env).map(([key, value]) => ({ name: key, value: String(value) })),
        },
      ],
    },
  })
  await grown(name, 0, Number(env['LOAD_READERS'] ?? 0) > 0)
}

/** Waits for one more write, stops the clients, and returns their report. */
export async function stopLoad(name: string): Promise<Report> {
  const now = await grown(name, 0)
  const report = await grown(name, now.writes)
  await kubectl('delete', 'pod', name, '--wait=false')
  process.stdout.write(`# ${name}: ${JSON.stringify({ ...report, gaps: undefined })}\n`)
  return report
}

/** Waits for a report with more writes, and with more reads if there are readers. */
async function grown(pod: string, writes: number, hasReaders = false): Promise<Report> {
  return poll(
    `${pod} has written`,
    async () => {
      const line = (await logs(pod)).trimEnd().split('\n').at(-1) ?? ''
      const report = line.startsWith('{') ? (JSON.parse(line) as Report) : undefined
      if (report === undefined || report.writes <= writes) return undefined
      return hasReaders && report.reads === 0 ? undefined : report
    },
    LOAD_MS,
    1000,
  )
}

async function logs(pod: string): Promise<string> {
  try {
    return await kubectl('logs', pod, '--tail=1')
  } catch {
    // The pod has not started yet.
    return ''
  }
}

/** Asserts that no client saw an error and that no acknowledged data is lost. */
export function assertUnnoticed(report: Report): void {
  assert.ok(report.writes > 0, 'clients wrote')
  assert.deepEqual(report.errors, [])
  assert.equal(report.expiredSessions, 0)
}
