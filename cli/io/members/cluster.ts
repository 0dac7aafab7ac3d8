/**
 * Reads a ZkCluster from Kubernetes, and queries its members through the API server, because this
 * machine may not reach pods directly.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { hasErrorReason, ignoreKubeError, KubeError } from '../../../lib/kubernetes/errors.ts'
import { findAccount, SERVICE_ACCOUNT_DIR } from '../../../lib/kubernetes/io/account.ts'
import { ApiServer } from '../../../lib/kubernetes/io/api-server.ts'
import { API_VERSION, PORTS } from '../../../lib/kubernetes/zk-cluster.ts'
import type { AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import { collectMemberReport, type MemberReport } from '../../../lib/wire/status/member-report.ts'
import { CommandError } from '../../errors.ts'
import {
  type ClusterReport,
  type ClusterStatus,
  clusterStatus,
} from '../../status/cluster-status.ts'

/** The timeouts are shorter than the operator's, because a user is waiting. */
const TIMEOUTS = { callMs: 5000, retryForMs: 5000 }
/** The oldest Node.js on which the library that reads a kubeconfig works. */
const LIBRARY_NODE = 22
const NAME = /^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$/
const POLICY_ADVICE = 'if the pod runs, add the API server to spec.networkPolicy.adminFrom'

type Environment = Readonly<Record<string, string | undefined>>

/** A ZkCluster in a Kubernetes cluster. Unless noted, its methods fail with CommandError. */
export class ZkClusterClient {
  readonly #kube: ApiServer
  readonly namespace: string
  readonly name: string

  private constructor(kube: ApiServer, namespace: string, name: string) {
    this.#kube = kube
    this.namespace = namespace
    this.name = name
  }

  /** Opens a ZkCluster. Without `namespace`, the namespace of the current context is used. */
  static async open(
    name: string,
    namespace: string | undefined,
    env: Environment,
  ): Promise<ZkClusterClient> {
    for (const text of [name, namespace ?? 'default']) {
      if (!NAME.test(text))
        throw new CommandError(`${escapeName(text)} is not a valid Kubernetes name`)
    }
    const { node } = process.versions
    if (!isInPod(env) && Number.parseInt(node, 10) < LIBRARY_NODE) {
      throw new CommandError(`--cluster needs Node.js ${LIBRARY_NODE} or newer, this is ${node}`)
    }
    try {
      const space = namespace ?? (await currentNamespace(env))
      const account = await findAccount(env, () => performance.now())
      return new ZkClusterClient(new ApiServer(account, TIMEOUTS), space, name)
    } catch (error) {
      throw explained(error)
    }
  }

  /** The status that the operator has written. */
  async report(): Promise<ClusterReport> {
    return (await this.object()).status ?? {}
  }

  /** The whole ZkCluster. */
  async object(): Promise<{ readonly status?: ClusterReport }> {
    const kube = this.#kube
    const { name, namespace } = this
    try {
      const found = await ignoreKubeError(
        'NotFound',
        kube.get(`${clustersPath(namespace)}/${name}`),
      )
      if (found === undefined) throw await missing(kube, name, namespace)
      return found as object
    } catch (error) {
      throw explained(error)
    }
  }

  /** Returns the member's report, or the reason why the member can't be queried. */
  async ask(pod: string): Promise<MemberReport | string> {
    try {
      return (await collectMemberReport(command => this.command(pod, command)))!
    } catch (error) {
      // Return the reason instead of failing. A Kubernetes account often has permission to read the
      // ZkCluster, but no permission to reach its pods.
      const { message } = error as Error
      return hasErrorReason(error, 'Unavailable') ? `${message}; ${POLICY_ADVICE}` : message
    }
  }

  /**
   * Returns the member's busiest clients and paths, or undefined if the member cannot be queried.
   */
  async top(pod: string): Promise<AdminAnswer | undefined> {
    return await this.command(pod, 'top').catch(() => undefined)
  }

  /** Lists objects of the core API, in one namespace or in all. Rejects with KubeError. */
  async list<T>(namespace: string | undefined, path: string): Promise<readonly T[]> {
    const scope = namespace === undefined ? '' : `namespaces/${namespace}/`
    return ((await this.#kube.get(`/api/v1/${scope}${path}`)) as { items?: T[] }).items ?? []
  }

  /** Reads a text of the core API, such as the log of a pod. Rejects with KubeError. */
  async text(namespace: string, path: string): Promise<string> {
    const call = { method: 'GET', path: `/api/v1/namespaces/${namespace}/${path}` }
    return (await this.#kube.call(call)).body
  }

  /** Runs a command of a member's AdminServer. Rejects with KubeError. */
  async command(pod: string, command: string): Promise<AdminAnswer> {
    const proxy = `/api/v1/namespaces/${this.namespace}/pods/http:${pod}:${PORTS.admin}/proxy`
    return ((await this.#kube.get(`${proxy}/commands/${command}`)) ?? {}) as AdminAnswer
  }

  /** The members' reports are added to `reports`. */
  async status(reports: Map<string, MemberReport> = new Map()): Promise<ClusterStatus> {
    const report = await this.report()
    let gap: string | null = null
    const stopAnswers: AdminAnswer[] = []
    await Promise.all(
      (report.members ?? []).map(async ({ pod }) => {
        const answer = await this.ask(pod)
        if (typeof answer === 'string') gap = `${pod}: ${answer}`
        else {
          reports.set(pod, answer)
          stopAnswers.push(await this.#selfChecks(pod))
        }
      }),
    )
    return clusterStatus(report, reports, gap, stopAnswers)
  }

  /** A fresh self-check that waits for a blocked port can take longer than our call may. */
  #selfChecks(pod: string): Promise<AdminAnswer> {
    return this.command(pod, 'ok_to_stop')
      .catch(() => this.command(pod, 'ok_to_stop?cached=true'))
      .catch(() => ({}))
  }
}

function clustersPath(namespace: string): string {
  return `/apis/${API_VERSION}/namespaces/${namespace}/zkclusters`
}

async function missing(kube: ApiServer, name: string, namespace: string): Promise<CommandError> {
  const { items = [] } = (await kube.get(clustersPath(namespace))) as {
    readonly items?: readonly { readonly metadata: { readonly name: string } }[]
  }
  const names = items.map(({ metadata }) => metadata.name)
  const others =
    names.length === 0
      ? 'this namespace has no ZkClusters; choose another with -n'
      : `it has ${names.join(', ')}`
  return new CommandError(`There is no ZkCluster ${name} in the namespace ${namespace}`, others)
}

/** Whether this process runs in a pod with a service account. The members' pods have none. */
function isInPod(env: Environment): boolean {
  const isPod = !env['KUBECONFIG'] && env['KUBERNETES_SERVICE_HOST'] !== undefined
  return isPod && existsSync(join(SERVICE_ACCOUNT_DIR, 'token'))
}

/** Returns the current namespace, from the same configuration that kubectl would use. */
async function currentNamespace(env: Environment): Promise<string> {
  if (isInPod(env)) return readFileSync(join(SERVICE_ACCOUNT_DIR, 'namespace'), 'utf8').trim()
  const { KubeConfig } = await import('@kubernetes/client-node')
  const config = new KubeConfig()
  config.loadFromDefault()
  return config.getContextObject(config.getCurrentContext())?.namespace ?? 'default'
}

function explained(error: unknown): unknown {
  if ((error as Partial<NodeJS.ErrnoException>).code === 'ERR_MODULE_NOT_FOUND') {
    const advice =
      'install it beside zkcluster (npm install, with -g if that is global); the images do not include it'
    return new CommandError('--cluster needs the package @kubernetes/client-node', advice)
  }
  if (!(error instanceof KubeError)) return error
  const advice = {
    Forbidden: 'your account needs `get` and `list` for zkclusters.zkcluster.dev',
    NotFound: 'is the operator installed? its Helm chart installs the ZkCluster CRD',
    Unavailable: '`kubectl config current-context` shows which Kubernetes cluster zk connects to',
    Conflict: undefined,
    Invalid: undefined,
  }[error.reason]
  return new CommandError(escapeName(error.message), advice)
}
