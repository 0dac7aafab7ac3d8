/**
 * Watches Kubernetes objects, and queues the name of each cluster that a change affects. The
 * reconciliation then reads the current state itself.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { Backoff } from '../../lib/base/backoff.ts'
import type { Log } from '../../lib/base/ports.ts'
import { API_VERSION } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import { textAt } from '../api/read.ts'
import { Label } from '../desired/labels.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { UserEdits } from '../ports/user-edits.ts'
import type { KubeClient } from './kube-client.ts'

interface Source extends Kind {
  readonly selector: string
  readonly clusterOf?: (object: LiveObject) => string | undefined
  /** Returns the cluster whose ZkUsers and ZkNodes must be reconciled when the object changes. */
  readonly applicationsOf?: (object: LiveObject) => readonly [namespace: string, name: string]
}

const byLabel = (object: LiveObject): string | undefined => object.metadata.labels?.[Label.cluster]

const namedCluster = (object: LiveObject): readonly [string, string] => [
  textAt(object, 'spec', 'clusterNamespace') ?? object.metadata.namespace,
  textAt(object, 'spec', 'cluster') ?? '',
]

const SOURCES: readonly Source[] = [
  {
    ...KINDS.cluster,
    selector: '',
    clusterOf: object => object.metadata.name,
    applicationsOf: ({ metadata }) => [metadata.namespace, metadata.name],
  },
  { ...KINDS.user, selector: '', applicationsOf: namedCluster },
  { ...KINDS.znode, selector: '', applicationsOf: namedCluster },
  { ...KINDS.pool, selector: '', clusterOf: object => textAt(object, 'spec', 'cluster') },
  { ...KINDS.backup, selector: '', clusterOf: object => textAt(object, 'spec', 'cluster') },
  {
    ...KINDS.pod,
    selector: Label.backupOf,
    clusterOf: object => object.metadata.labels?.[Label.backupOf],
  },
  ...(
    ['statefulSet', 'pod', 'claim', 'service', 'configMap', 'budget', 'networkPolicy'] as const
  ).map(name => ({ ...KINDS[name], selector: Label.cluster, clusterOf: byLabel })),
]

const PAUSE_MS = { first: 500, max: 15_000 } as const
/** A stream that lasted this long was healthy, even if a proxy has cut it off. */
const HEALTHY_MS = 30_000

interface WatchOptions {
  readonly client: KubeClient
  readonly log: Log
  readonly namespaces: readonly string[]
  readonly onCluster: (namespace: string, name: string) => void
  readonly onApplications: (namespace: string, cluster: string) => void
  readonly signal: AbortSignal
}

/**
 * Watches until `signal` is aborted. A stream that ends normally is resumed where it stopped. After
 * a failure, its resource version may have expired, so the watch starts again by listing all
 * objects.
 */
export async function watchAll(options: WatchOptions): Promise<void> {
  await Promise.all(
    options.namespaces.flatMap(namespace =>
      SOURCES.map(source => watchOne(options, namespace, source)),
    ),
  )
}

async function watchOne(options: WatchOptions, namespace: string, source: Source): Promise<void> {
  const { client, log, signal, onCluster } = options
  const { selector, kind } = source
  const edits = source.apiVersion === API_VERSION ? new UserEdits() : undefined
  const backoff = new Backoff(PAUSE_MS.first, PAUSE_MS.max)
  let version: string | undefined
  while (!signal.aborted) {
    const beganMs = performance.now()
    let retryMs: number = PAUSE_MS.first
    try {
      version = await client.watch(
        source,
        namespace,
        selector,
        (type, object) => {
          if (edits?.isEdit(type, object) === false) return
          if (source.applicationsOf) options.onApplications(...source.applicationsOf(object))
          const cluster = source.clusterOf?.(object)
          // Queue a cluster even if it was deleted. A reconciliation that is in progress may have
          // missed the deletion, so another one must follow and find the cluster gone.
          if (cluster !== undefined) onCluster(object.metadata.namespace, cluster)
        },
        signal,
        version,
      )
      backoff.reset()
    } catch (error) {
      version = undefined
      if (performance.now() - beganMs > HEALTHY_MS) backoff.reset()
      // Add jitter, so that the watches don't all list their objects at once when the API server is
      // available again.
      retryMs = Math.round(backoff.nextMs() * (1 + Math.random()))
      if (!signal.aborted) log.warn('watch', { kind, namespace, error: String(error), retryMs })
    }
    await pause(retryMs, undefined, { signal }).catch(() => undefined)
  }
}
