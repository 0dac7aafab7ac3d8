/** The Kubernetes API over HTTPS. The account (account.ts) finds the cluster and authenticates. */
import type { Agent as HttpAgent, IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import type { Agent, RequestOptions } from 'node:https'
import { setTimeout as pause } from 'node:timers/promises'
import { defined } from '../api/defined.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import {
  type JsonObject,
  keyOf,
  type Manifest,
  type ObjectKey,
  type ObjectRef,
} from '../api/manifest.ts'
import { objectAt } from '../api/read.ts'
import { FIELD_MANAGER, KEEPING_MANAGER } from '../desired/names.ts'
import { badQuantities } from '../ports/bad-quantities.ts'
import {
  type EventRecord,
  hasReason,
  type KubeApi,
  KubeError,
  type LiveObject,
  type Precondition,
  type RemoveOptions,
  unless,
} from '../ports/kube-api.ts'
import { type Answer, errorOf } from '../ports/kube-errors.ts'
import { type Account, identityOf } from './account.ts'
import { http, https } from './builtin-http.ts'
import { pauseAfter, pauseAskedFor, RETRIES_MAX } from './retry.ts'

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
  Node: 'nodes',
  StorageClass: 'storageclasses',
  PersistentVolume: 'persistentvolumes',
  Lease: 'leases',
  Event: 'events',
}

/** Takes over fields that other managers own. */
const FORCED = `fieldManager=${FIELD_MANAGER}&force=true`

export const TIMEOUTS: Timeouts = { callMs: 15_000, retryForMs: 60_000 }
/** The API server ends a watch after this time. Until then a quiet one may send nothing. */
const WATCH_SECONDS = 300
/** A watch that stays silent for this much longer counts as dead. */
const WATCH_GRACE_SECONDS = 30
/** For calls only. Watches would occupy these connections for ever. */
const SOCKETS_MAX = 16

interface Timeouts {
  /** Time limit for an answer. */
  readonly callMs: number
  /** No retry begins after this time. */
  readonly retryForMs: number
  /** Duration of a watch, instead of five minutes. */
  readonly watchSeconds?: number
  /** Once aborted, no call is retried: the process is ending. */
  readonly ending?: AbortSignal
}

interface Call {
  readonly method: string
  readonly path: string
  readonly body?: unknown
  readonly type?: string | undefined
  readonly timeoutMs: number
  /** It is not sent again after a pause. */
  readonly isSentOnce?: boolean
  /** Ends a watch. */
  readonly signal?: AbortSignal
}

export class KubeClient implements KubeApi {
  readonly #account: Account
  readonly #timeouts: Timeouts
  #agent: Agent | HttpAgent | undefined
  /** Connection options of the agent. When they change, a new agent is made. */
  #identity = ''
  /** The API server has answered at least once. */
  hasAnswered: boolean = false

  constructor(account: Account, timeouts: Timeouts = TIMEOUTS) {
    this.#account = account
    this.#timeouts = timeouts
  }

  async get(key: ObjectKey): Promise<LiveObject | undefined> {
    const answer = await unless('NotFound', this.#call('GET', pathOf(key)))
    return (
      answer && { ...(parsed(answer) as LiveObject), apiVersion: key.apiVersion, kind: key.kind }
    )
  }

  /** Every account may ask this. */
  async hasApiGroup(name: string): Promise<boolean> {
    const { groups = [] } = parsed(await this.#call('GET', '/apis')) as {
      groups?: readonly { readonly name: string }[]
    }
    return groups.some(group => group.name === name)
  }

  async list(kind: Kind, namespace: string, selector: string): Promise<readonly LiveObject[]> {
    return (await this.#list(kind, namespace, selector)).items
  }

  /** The objects, and the resource version from which a watch continues. */
  async #list(
    kind: Kind,
    namespace: string,
    selector: string,
  ): Promise<{ readonly items: readonly LiveObject[]; readonly version: string }> {
    const query = selector === '' ? '' : `?labelSelector=${encodeURIComponent(selector)}`
    const path = collectionOf({ ...kind, namespace })
    const { items = [], metadata } = parsed(await this.#call('GET', path + query)) as {
      items?: LiveObject[]
      metadata?: { resourceVersion?: string }
    }
    return {
      // Items of a list lack their kind.
      items: items.map(item => ({ ...item, apiVersion: kind.apiVersion, kind: kind.kind })),
      version: metadata?.resourceVersion ?? '',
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
      { op: 'replace', path: '/spec/template', value: objectAt(set, 'spec', 'template') },
    ]
    const how = `?fieldManager=${FIELD_MANAGER}&fieldValidation=Strict`
    await this.#write(set, how, patch, 'application/json-patch+json')
  }

  /** Sends `body`, which holds fields of `manifest`. */
  async #write(manifest: Manifest, suffix: string, body: unknown, type: string): Promise<void> {
    try {
      await this.#call('PATCH', pathOf(keyOf(manifest)) + suffix, body, type)
    } catch (error) {
      const bad = badQuantities(manifest)
      if (!hasReason(error, 'Invalid') || bad.length === 0) throw error
      throw new KubeError('Invalid', `${bad.join('; ')} (${error.message})`)
    }
  }

  async patch(key: ObjectKey, patch: JsonObject, only: Precondition): Promise<void> {
    const { metadata = {} } = patch as { metadata?: JsonObject }
    const { uid, resourceVersion } = only
    const body = { ...patch, metadata: { ...metadata, ...defined({ uid, resourceVersion }) } }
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
    // After a pause, the observation on which the restart was decided would be too old.
    await this.#answer({ method: 'POST', path: `${pathOf(pod)}/eviction`, body, isSentOnce: true })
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
    const { items = [] } = parsed(await this.#call('GET', path + query)) as {
      items?: LiveObject[]
    }
    return items
  }

  /** Asks an HTTP server in a pod. The API server passes the request on. */
  async askPod(
    { namespace, name }: Pick<ObjectKey, 'namespace' | 'name'>,
    port: number,
    path: string,
  ): Promise<unknown> {
    const pod = `/api/v1/namespaces/${namespace}/pods/http:${name}:${port}`
    return parsed(await this.#call('GET', `${pod}/proxy${path}`))
  }

  /**
   * Calls back for every existing object and for every change. Resolves when the stream ends, and
   * rejects with KubeError if the API server gives a reason. An empty `namespace` means all. It
   * lists first, because a watch that includes existing objects needs etcd 3.5.
   */
  async watch(
    kind: Kind,
    namespace: string,
    selector: string,
    onEvent: (type: string, object: LiveObject) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { items, version } = await this.#list(kind, namespace, selector)
    for (const item of items) onEvent('ADDED', item)
    const from = `resourceVersion=${version}&labelSelector=${encodeURIComponent(selector)}`
    const { watchSeconds = WATCH_SECONDS } = this.#timeouts
    // Bookmarks only show that the connection is alive.
    const query = `?watch=true&allowWatchBookmarks=true&timeoutSeconds=${watchSeconds}&${from}`
    const path = collectionOf({ ...kind, namespace }) + query
    const response = await this.#send({
      method: 'GET',
      path,
      timeoutMs: (watchSeconds + WATCH_GRACE_SECONDS) * 1000,
      signal,
    })
    if (response.statusCode !== 200) {
      throw errorOf({ status: response.statusCode ?? 0, body: await textOf(response) })
    }
    let rest = ''
    response.setEncoding('utf8')
    for await (const chunk of response) {
      const lines = (rest + String(chunk)).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines) {
        if (line === '') continue
        const { type, object } = JSON.parse(line) as { type: string; object: LiveObject }
        if (type === 'ERROR') throw errorOf({ status: 410, body: JSON.stringify(object) })
        if (type === 'BOOKMARK') continue
        onEvent(type, { ...object, apiVersion: kind.apiVersion, kind: kind.kind })
      }
    }
  }

  #call(method: string, path: string, body?: unknown, type?: string): Promise<Answer> {
    return this.#answer({ method, path, body, type })
  }

  async #answer(call: Omit<Call, 'timeoutMs'>): Promise<Answer> {
    let answer: Answer
    try {
      const response = await this.#send({ ...call, timeoutMs: this.#timeouts.callMs })
      answer = { status: response.statusCode ?? 0, body: await textOf(response) }
    } catch (error) {
      throw new KubeError('Unavailable', `${call.method} ${call.path}: ${String(error)}`)
    }
    this.hasAnswered ||= answer.status < 500
    if (answer.status >= 200 && answer.status < 300) return answer
    throw errorOf(answer)
  }

  /** Retries when the API server asks for it, or when a connection closed before the call. */
  async #send(call: Call): Promise<IncomingMessage> {
    const beganMs = performance.now()
    const ends = [call.signal, this.#timeouts.ending].filter(signal => signal !== undefined)
    for (let retries = 0; ; retries++) {
      const isLast = (pauseMs: number): boolean =>
        retries >= RETRIES_MAX ||
        (call.isSentOnce === true && pauseMs > 0) ||
        performance.now() - beganMs + pauseMs > this.#timeouts.retryForMs ||
        ends.some(signal => signal.aborted)
      const outcome = await this.#try(call)
      if (outcome.pauseMs === undefined || isLast(outcome.pauseMs)) {
        if ('response' in outcome) return outcome.response
        throw outcome.error
      }
      // Discards the body, which frees the connection.
      if ('response' in outcome) outcome.response.resume()
      if (outcome.pauseMs === 0) continue
      await pause(outcome.pauseMs, undefined, { signal: AbortSignal.any(ends) })
    }
  }

  async #try(call: Call): Promise<Outcome> {
    const options = await this.#options(call)
    const { method, body, type, timeoutMs, signal } = call
    const text = body === undefined ? undefined : JSON.stringify(body)
    const headers = {
      ...(options.headers as OutgoingHttpHeaders | undefined),
      accept: 'application/json',
      ...(text === undefined
        ? {}
        : {
            'content-type': type ?? 'application/json',
            'content-length': Buffer.byteLength(text),
          }),
    }
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    const send = this.#account.server.protocol === 'http:' ? http.request : https.request
    const request = send({ ...options, headers, ...defined({ signal }) }, response => {
      const retryAfter = response.headers['retry-after']
      resolve({ response, pauseMs: pauseAskedFor(response.statusCode ?? 0, retryAfter) })
    })
    request.on('error', error => {
      const isReused = request.reusedSocket
      resolve({ error, pauseMs: pauseAfter({ method, error, isReused }) })
    })
    request.on('timeout', () => request.destroy(new Error(`no answer within ${timeoutMs} ms`)))
    request.end(text)
    return promise
  }

  async #options({ method, path, timeoutMs, signal }: Call): Promise<RequestOptions> {
    const { server } = this.#account
    const options = await this.#account.credentials()
    // Without an agent, the call gets its own connection.
    const agent = options.agent ?? (signal === undefined ? this.#agentFor(options) : false)
    return {
      ...options,
      agent,
      method,
      hostname: server.hostname.replace(/^\[|\]$/g, ''),
      port: server.port || (server.protocol === 'http:' ? 80 : 443),
      path: server.pathname.replace(/\/$/, '') + path,
      timeout: timeoutMs,
    }
  }

  /** All calls share one agent, to reuse connections. */
  #agentFor(options: RequestOptions): Agent | HttpAgent {
    const identity = identityOf(options)
    if (this.#agent === undefined || identity !== this.#identity) {
      // Calls of the old agent continue to their end.
      this.#agent = this.#newAgent(options)
      this.#identity = identity
    }
    return this.#agent
  }

  #newAgent({ ca, cert, key, servername, rejectUnauthorized }: RequestOptions): Agent | HttpAgent {
    const keepAlive = { keepAlive: true, maxSockets: SOCKETS_MAX }
    if (this.#account.server.protocol === 'http:') return new http.Agent(keepAlive)
    const tls = defined({ ca, cert, key, servername, rejectUnauthorized })
    return new https.Agent({ ...keepAlive, ...tls })
  }
}

/** The result of one attempt. With a pause, the call may be retried. */
type Outcome = { readonly pauseMs: number | undefined } & (
  | { readonly response: IncomingMessage }
  | { readonly error: Error }
)

async function textOf(response: IncomingMessage): Promise<string> {
  response.setEncoding('utf8')
  let text = ''
  for await (const chunk of response) text += String(chunk)
  return text
}

function parsed({ body }: Answer): unknown {
  try {
    return JSON.parse(body)
  } catch {
    throw new KubeError('Unavailable', `the API server answers ${body.slice(0, 200)}`)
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
