/** The operator's client for the Kubernetes API. */
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import {
  hasErrorReason,
  ignoreKubeError,
  type KubeAnswer,
  KubeError,
  kubeErrorOf,
} from '../../lib/kubernetes/errors.ts'
import type { KubeAccount } from '../../lib/kubernetes/io/account.ts'
import { ApiServer, type Timeouts } from '../../lib/kubernetes/io/api-server.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import {
  type JsonObject,
  type Manifest,
  type ObjectKey,
  type ObjectRef,
  objectKeyOf,
} from '../api/manifest.ts'
import { objectAt } from '../api/read.ts'
import { slim } from '../cache/sources.ts'
import { FIELD_MANAGER, KEEPING_MANAGER } from '../desired/names.ts'
import { badQuantities } from '../ports/bad-quantities.ts'
import type {
  EventRecord,
  KubeApi,
  LiveObject,
  Precondition,
  RemoveOptions,
} from '../ports/kube-api.ts'

/** Plural names of the kinds that the operator uses. */
const PLURALS: Readonly<Record<string, string>> = {
  ZkCluster: 'zkclusters',
  ZkObservers: 'zkobservers',
  ZkBackup: 'zkbackups',
  ZkUser: 'zkusers',
  ZkNode: 'zknodes',
  StatefulSet: 'statefulsets',
  Deployment: 'deployments',
  Job: 'jobs',
  ControllerRevision: 'controllerrevisions',
  Pod: 'pods',
  PersistentVolumeClaim: 'persistentvolumeclaims',
  ConfigMap: 'configmaps',
  Service: 'services',
  ServiceAccount: 'serviceaccounts',
  Secret: 'secrets',
  PodDisruptionBudget: 'poddisruptionbudgets',
  NetworkPolicy: 'networkpolicies',
  ResourceQuota: 'resourcequotas',
  Node: 'nodes',
  StorageClass: 'storageclasses',
  PersistentVolume: 'persistentvolumes',
  Lease: 'leases',
  Event: 'events',
}

/** The query string for a server-side apply that takes over fields from other managers. */
const FORCED = `fieldManager=${FIELD_MANAGER}&force=true`

export const TIMEOUTS: Timeouts = { callMs: 15_000, retryForMs: 60_000 }
/**
 * The API server ends a watch after this time. If no object changes, the watch may be completely
 * silent until then. So this time also determines how soon the operator notices that a proxy has
 * silently dropped the connection.
 */
const WATCH_SECONDS = 30
/** A watch that is still silent this long after it should have ended counts as dead. */
const WATCH_GRACE_SECONDS = 30

/** The list before a watch comes in pages, so that thousands of nodes don't fill the memory. */
const PAGE_SIZE = 250

interface Page {
  readonly items: readonly LiveObject[]
  /** The resource version from which a watch continues. */
  readonly version: string
  /** The token for the next page, or empty after the last. */
  readonly next: string
}

interface WatchRange {
  /** The resource version of a snapshot, or the one that the previous watch has returned. */
  readonly since: string
  /** How long the watch lasts. Defaults to `WATCH_SECONDS`. */
  readonly seconds?: number | undefined
}

export class KubeClient implements KubeApi {
  readonly #server: ApiServer

  constructor(account: KubeAccount, timeouts: Timeouts = TIMEOUTS) {
    this.#server = new ApiServer(account, timeouts)
  }

  get hasAnswered(): boolean {
    return this.#server.hasAnswered
  }

  get openCalls(): number {
    return this.#server.openCalls
  }

  async get(key: ObjectKey): Promise<LiveObject | undefined> {
    const found = await ignoreKubeError('NotFound', this.#server.get(pathOf(key)))
    if (found === undefined) return undefined
    return { ...(found as LiveObject), apiVersion: key.apiVersion, kind: key.kind }
  }

  /** Whether the API server has this API group. Every account is allowed to check that. */
  async hasApiGroup(name: string): Promise<boolean> {
    const { groups = [] } = (await this.#server.get('/apis')) as {
      groups?: readonly { readonly name: string }[]
    }
    return groups.some(group => group.name === name)
  }

  async list(kind: Kind, namespace: string, selector: string): Promise<readonly LiveObject[]> {
    return (await this.#page(kind, namespace, { labelSelector: selector })).items
  }

  /**
   * Lists the objects with which a watch begins, in the form that the cache keeps. This is a
   * separate request, because a watch that includes the existing objects needs etcd 3.5.
   */
  async snapshot(kind: Kind, namespace: string, selector: string): Promise<Omit<Page, 'next'>> {
    const items: LiveObject[] = []
    const query = { labelSelector: selector, limit: String(PAGE_SIZE), continue: '' }
    for (;;) {
      const page = await this.#page(kind, namespace, query)
      items.push(...page.items.map(slim))
      if (page.next === '') return { items, version: page.version }
      query.continue = page.next
    }
  }

  async #page(kind: Kind, namespace: string, fields: Record<string, string>): Promise<Page> {
    const given = Object.entries(fields).filter(([, value]) => value !== '')
    const query = given.length === 0 ? '' : `?${new URLSearchParams(given).toString()}`
    const path = collectionOf({ ...kind, namespace })
    const { items = [], metadata } = (await this.#server.get(path + query)) as {
      items?: LiveObject[]
      metadata?: { resourceVersion?: string; continue?: string }
    }
    return {
      // The API server omits `apiVersion` and `kind` from the items of a list, so add them.
      items: items.map(item => ({ ...item, apiVersion: kind.apiVersion, kind: kind.kind })),
      version: metadata?.resourceVersion ?? '',
      next: metadata?.continue ?? '',
    }
  }

  async apply(manifest: Manifest): Promise<void> {
    await this.#apply(manifest, '', FORCED)
  }

  async keep(manifest: Manifest): Promise<void> {
    await this.#apply(manifest, '', `fieldManager=${KEEPING_MANAGER}`)
  }

  async applyStatus(manifest: Manifest): Promise<void> {
    await this.#apply(manifest, '/status', FORCED)
  }

  #apply(manifest: Manifest, subresource: string, how: string): Promise<void> {
    return this.#write(manifest, `${subresource}?${how}`, manifest, 'application/apply-patch+yaml')
  }

  async replaceTemplate(set: Manifest, resourceVersion: string): Promise<void> {
    const patch = [
      { op: 'replace', path: '/metadata/resourceVersion', value: resourceVersion },
      { op: 'add', path: '/metadata/labels', value: set.metadata.labels ?? {} },
      { op: 'replace', path: '/spec/template', value: objectAt(set, 'spec', 'template') },
    ]
    const how = `?fieldManager=${FIELD_MANAGER}&fieldValidation=Strict`
    await this.#write(set, how, patch, 'application/json-patch+json')
  }

  /**
   * Sends `body` as a patch for the object in `manifest`. If the API server rejects the patch as
   * invalid, the thrown error also names any malformed resource quantities in `manifest`.
   */
  async #write(manifest: Manifest, suffix: string, body: unknown, type: string): Promise<void> {
    try {
      await this.#call('PATCH', pathOf(objectKeyOf(manifest)) + suffix, body, type)
    } catch (error) {
      const bad = badQuantities(manifest)
      if (!hasErrorReason(error, 'Invalid') || bad.length === 0) throw error
      throw new KubeError('Invalid', `${bad.join('; ')} (${error.message})`)
    }
  }

  async patch(key: ObjectKey, patch: JsonObject, only: Precondition): Promise<void> {
    const { metadata = {} } = patch as { metadata?: JsonObject }
    const { uid, resourceVersion } = only
    const body = { ...patch, metadata: { ...metadata, ...omitUndefined({ uid, resourceVersion }) } }
    const path = `${pathOf(key)}?fieldManager=${FIELD_MANAGER}`
    await this.#call('PATCH', path, body, 'application/merge-patch+json')
  }

  async remove(key: ObjectKey, only: Precondition, options: RemoveOptions = {}): Promise<void> {
    const propagationPolicy = options.orphan === true ? 'Orphan' : 'Background'
    await this.#call('DELETE', pathOf(key), {
      apiVersion: 'v1',
      kind: 'DeleteOptions',
      preconditions: { ...only },
      propagationPolicy,
    })
  }

  async evict(pod: ObjectKey, only: Precondition): Promise<void> {
    const body = {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name: pod.name, namespace: pod.namespace },
      deleteOptions: { preconditions: { ...only } },
    }
    // `isSentOnce` turns off retries. By the time of a retry, the cluster's state may have changed,
    // and the eviction may no longer be safe.
    await this.#server.call({
      method: 'POST',
      path: `${pathOf(pod)}/eviction`,
      body,
      isSentOnce: true,
    })
  }

  async record({ about, type, reason, message }: EventRecord): Promise<void> {
    const now = new Date().toISOString()
    try {
      await this.#call('POST', collectionOf({ ...about, ...KINDS.event }), {
        ...KINDS.event,
        metadata: { generateName: `${about.name}-`, namespace: about.namespace },
        involvedObject: about,
        source: { component: FIELD_MANAGER },
        reportingComponent: FIELD_MANAGER,
        firstTimestamp: now,
        lastTimestamp: now,
        count: 1,
        type,
        reason,
        message: message.slice(0, 1024),
      })
    } catch (error) {
      if (!(error instanceof KubeError)) throw error
    }
  }

  async eventsAbout({ namespace, kind, uid }: ObjectRef): Promise<readonly LiveObject[]> {
    const fields = `involvedObject.kind=${kind},involvedObject.uid=${uid}`
    const path = collectionOf({ ...KINDS.event, namespace })
    const query = `?fieldSelector=${encodeURIComponent(fields)}`
    const { items = [] } = (await this.#server.get(path + query)) as {
      items?: LiveObject[]
    }
    return items
  }

  /**
   * Calls back for every change. Resolves with the last resource version when the stream ends, and
   * rejects with KubeError if the API server gives a reason. An empty `namespace` means all.
   */
  async watch(
    kind: Kind,
    namespace: string,
    selector: string,
    onEvent: (type: string, object: LiveObject) => void,
    signal: AbortSignal,
    { since, seconds = WATCH_SECONDS }: WatchRange,
  ): Promise<string> {
    let version = since
    const from = `resourceVersion=${version}&labelSelector=${encodeURIComponent(selector)}`
    // Ask for bookmarks. They keep our resource version up to date while no object changes, so that
    // the next watch can continue from it.
    const query = `?watch=true&allowWatchBookmarks=true&timeoutSeconds=${seconds}&${from}`
    const path = collectionOf({ ...kind, namespace }) + query
    const timeoutMs = (seconds + WATCH_GRACE_SECONDS) * 1000
    const response = await this.#server.stream(path, timeoutMs, signal)
    let rest = ''
    response.setEncoding('utf8')
    for await (const chunk of response) {
      const lines = (rest + String(chunk)).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) {
        if (line === '') continue
        const { type, object } = JSON.parse(line) as { type: string; object: LiveObject }
        if (type === 'ERROR') throw kubeErrorOf({ status: 410, body: JSON.stringify(object) })
        version = object.metadata.resourceVersion
        if (type === 'BOOKMARK') continue
        onEvent(type, { ...object, apiVersion: kind.apiVersion, kind: kind.kind })
      }
    }
    return version
  }

  #call(method: string, path: string, body?: unknown, type?: string): Promise<KubeAnswer> {
    return this.#server.call({ method, path, body, type })
  }
}

function collectionOf({ apiVersion, kind, namespace }: Omit<ObjectKey, 'name'>): string {
  const plural = PLURALS[kind]
  if (plural === undefined) throw new Error(`${kind} has no plural; expected the kinds in PLURALS`)
  const root = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`
  return namespace === '' ? `${root}/${plural}` : `${root}/namespaces/${namespace}/${plural}`
}

function pathOf(key: ObjectKey): string {
  return `${collectionOf(key)}/${encodeURIComponent(key.name)}`
}
