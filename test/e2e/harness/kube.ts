/** kubectl and helm for the tests. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { parseArgs, promisify } from 'node:util'
import { findAccount } from '../../../lib/kubernetes/io/account.ts'
import { ApiServer } from '../../../lib/kubernetes/io/api-server.ts'
import { API_VERSION } from '../../../lib/kubernetes/zk-cluster.ts'
import { TIMEOUTS } from '../../../operator/io/kube-client.ts'
import { poll, within } from '../../interop/harness/wait.ts'

const run = promisify(execFile)

const OUTPUT_MAX_BYTES: number = 32 << 20
const ASK_AGAIN_MS = 500

export const IMAGES: Readonly<Record<'node' | 'next' | 'versioned' | 'operator' | 'load', string>> =
  {
    node: process.env['E2E_NODE_IMAGE'] ?? 'localhost/zkcluster-node:e2e',
    /** The image for upgrades. */
    next: process.env['E2E_NEXT_IMAGE'] ?? 'localhost/zkcluster-node:e2e-next',
    /** An image whose tag is a version. */
    versioned: process.env['E2E_VERSIONED_IMAGE'] ?? 'localhost/zkcluster-node:1.0.0-e2e',
    operator: process.env['E2E_OPERATOR_IMAGE'] ?? 'localhost/zkcluster-operator:e2e',
    load: process.env['E2E_LOAD_IMAGE'] ?? 'localhost/zkcluster-load:e2e',
  }

/** Runs a program. Rejects with its output. */
export async function command(program: string, ...args: readonly string[]): Promise<string> {
  const { stdout } = await run(program, args, { maxBuffer: OUTPUT_MAX_BYTES })
  return stdout
}

export async function kubectl(...args: readonly string[]): Promise<string> {
  return command('kubectl', ...args)
}

/** The kinds that tests poll. A kubectl process for each poll would take CPU from the members. */
const POLLED: Readonly<Record<string, readonly [api: string, plural: string]>> = {
  zk: [`/apis/${API_VERSION}`, 'zkclusters'],
  zkobservers: [`/apis/${API_VERSION}`, 'zkobservers'],
  pod: ['/api/v1', 'pods'],
  pods: ['/api/v1', 'pods'],
  pvc: ['/api/v1', 'persistentvolumeclaims'],
  events: ['/api/v1', 'events'],
}

const READ_OPTIONS = {
  namespace: { type: 'string', short: 'n', default: 'default' },
  'all-namespaces': { type: 'boolean', default: false },
  selector: { type: 'string', short: 'l', default: '' },
  'field-selector': { type: 'string', default: '' },
} as const

let server: ApiServer | undefined

/** Like `kubectl get KIND [NAME] -o json`, except that the items of a list may lack their kind. */
export async function read<T>(...args: readonly string[]): Promise<T> {
  const { values, positionals } = parseArgs({ args, options: READ_OPTIONS, allowPositionals: true })
  const [kind = '', name] = positionals
  const [api, plural] = POLLED[kind] ?? []
  if (api === undefined || values['all-namespaces']) {
    return JSON.parse(await kubectl('get', ...args, '-o', 'json')) as T
  }
  const query = new URLSearchParams({
    labelSelector: values.selector,
    fieldSelector: values['field-selector'],
  })
  const which = name === undefined ? `?${query.toString()}` : `/${name}`
  server ??= new ApiServer(await findAccount(process.env, Date.now), TIMEOUTS)
  return (await server.get(`${api}/namespaces/${values.namespace}/${plural}${which}`)) as T
}

export async function apply(manifest: object): Promise<void> {
  await written(JSON.stringify(manifest), 'apply')
}

/** Runs kubectl with these manifests on standard input. */
export async function written(manifests: string, ...args: readonly string[]): Promise<void> {
  const child = run('kubectl', [...args, '-f', '-'])
  child.child.stdin?.end(manifests)
  await child
}

/** Forwards a port of this machine to one in the cluster, with kubectl. */
export async function forward(
  to: string,
  port: number,
): Promise<{ readonly url: string; readonly stop: () => void }> {
  const child = spawn('kubectl', ['port-forward', to, `:${port}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const stop = (): void => void child.kill()
  child.stdout.setEncoding('utf8')
  try {
    for (let text = ''; ; ) {
      const [more] = (await within(once(child.stdout, 'data'), `${to} is forwarded`)) as [string]
      text += more
      const at = /127\.0\.0\.1:\d+/.exec(text)?.[0]
      if (at !== undefined) return { url: `http://${at}`, stop }
    }
  } catch (error) {
    stop()
    throw error
  }
}

interface ClusterStatus {
  readonly voters?: number
  readonly observedGeneration?: number
  readonly conditions?: readonly {
    readonly type: string
    readonly status: string
    readonly reason: string
    readonly message: string
  }[]
}

export interface Cluster {
  readonly metadata: { readonly generation: number; readonly uid: string }
  readonly status?: ClusterStatus
}

export interface Pod {
  readonly metadata: {
    readonly name: string
    readonly uid: string
    readonly annotations?: Readonly<Record<string, string>>
    readonly deletionTimestamp?: string
  }
  readonly spec: { readonly nodeName?: string }
  readonly status: {
    readonly phase: string
    readonly podIP?: string
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
  }
}

export function isReady({ status }: Pod): boolean {
  return status.conditions?.some(each => each.type === 'Ready' && each.status === 'True') === true
}

export async function pods(selector: string): Promise<readonly Pod[]> {
  return (await read<{ readonly items: readonly Pod[] }>('pods', '-l', selector)).items
}

export function condition(cluster: Cluster, type: string): string | undefined {
  return cluster.status?.conditions?.find(each => each.type === type)?.status
}

/**
 * Waits until the cluster is ready with this number of voters, for the current generation of its
 * spec.
 */
export async function awaitSettled(name: string, voters: number, timeoutMs: number): Promise<void> {
  let last: Cluster | undefined
  try {
    await poll(
      `${name} is ready with ${voters} voters`,
      async () => {
        last = await read<Cluster>('zk', name)
        const { status } = last
        const isCurrent = status?.observedGeneration === last.metadata.generation
        if (!isCurrent || status?.voters !== voters) return undefined
        return condition(last, 'Ready') === 'True' ? true : undefined
      },
      timeoutMs,
      ASK_AGAIN_MS,
    )
  } catch (error) {
    throw new Error(`${String(error)}: ${JSON.stringify(last?.status, null, 1)}`, { cause: error })
  }
  if (last !== undefined) await assertNeverHeld(last)
}

/** Only the scenarios in failures/ have faults for which the operator may hold a restart. */
async function assertNeverHeld({ metadata }: Cluster): Promise<void> {
  if (process.argv[1]?.includes('/failures/') === true) return
  const about = `--field-selector=involvedObject.uid=${metadata.uid},reason=UnsafeToStop`
  const messages = await kubectl('get', 'events', about, '-o=jsonpath={.items[*].message}')
  if (messages.trim() !== '') throw new Error(`a healthy ensemble got a lasting "no": ${messages}`)
}

/** During `work`, deleted pods do not start again. */
export async function whileCordoned(work: () => Promise<void>): Promise<void> {
  const nodes = (await kubectl('get', 'nodes', '-o=name')).trim().split('\n')
  await kubectl('cordon', ...nodes)
  try {
    await work()
  } finally {
    await kubectl('uncordon', ...nodes)
  }
}
