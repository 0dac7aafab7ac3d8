/** Creates and edits ensembles, and does the part of the StatefulSet controller and kubelets. */
import { LineLog } from '../../../lib/base/line-log.ts'
import type { KubeAccount } from '../../../lib/kubernetes/io/account.ts'
import { ApiServer } from '../../../lib/kubernetes/io/api-server.ts'
import { KINDS, type Kind } from '../../../operator/api/kinds.ts'
import { objectKeyOf } from '../../../operator/api/manifest.ts'
import { conditionOf, listAt, objectAt, textAt } from '../../../operator/api/read.ts'
import { formatTime } from '../../../operator/api/time.ts'
import { WatchedObjects } from '../../../operator/cache/watched-objects.ts'
import { names } from '../../../operator/desired/names.ts'
import { KubeClient, TIMEOUTS } from '../../../operator/io/kube-client.ts'
import { watchAll } from '../../../operator/io/watches.ts'
import { type Logins, storedLogins } from '../../../operator/observe/stored-logins.ts'
import type { LiveObject } from '../../../operator/ports/kube-api.ts'
import { poll, until } from '../../interop/harness/wait.ts'
import { Members } from './members.ts'

/** All ensembles share a namespace, which makes the operator's lists as long as they can be. */
const namespace = 'default'
const WATCHED = ['cluster', 'user', 'znode', 'statefulSet', 'configMap', 'secret'] as const
export const PATIENCE_MS = 600_000

export class Fleet {
  readonly members: Map<number, Members> = new Map()
  readonly #kube: KubeClient
  /** A client of their own, so that the measured edits don't queue behind our other requests. */
  readonly #editor: KubeClient
  readonly #api: ApiServer
  readonly #realPort: number
  readonly #caches = WATCHED.map(
    name =>
      new WatchedObjects(
        { ...KINDS[name], selector: '', clusterOf: () => undefined, wakes: [] },
        namespace,
      ),
  )

  constructor(account: KubeAccount, realPort: number) {
    this.#kube = new KubeClient(account)
    this.#editor = new KubeClient(account)
    this.#api = new ApiServer(account, TIMEOUTS)
    this.#realPort = realPort
  }

  watch(signal: AbortSignal): Promise<void> {
    const write = (line: string): void => void process.stderr.write(line)
    const log = new LineLog({
      level: 'warn',
      isTerminal: false,
      write,
      wallMs: Date.now,
      facts: {},
    })
    return watchAll({ client: this.#kube, log, caches: this.#caches, onWake: () => {}, signal })
  }

  /** The objects of this kind whose condition Ready is True. */
  ready(kind: Kind): readonly LiveObject[] {
    return this.#cached(kind)
      .list('')
      .filter(each => conditionOf(each, 'Ready')?.['status'] === 'True')
  }

  async addNodes(): Promise<void> {
    for (const name of ['node-0', 'node-1', 'node-2']) {
      await this.#api.call({ method: 'POST', path: '/api/v1/nodes', body: { metadata: { name } } })
    }
  }

  /** Creates a ZkCluster, and its pods as soon as the operator has created the StatefulSet. */
  async addEnsemble(ensemble: number): Promise<void> {
    const name = `zk${ensemble}`
    const members = new Members(ensemble, this.#realPort, () => ({
      members: this.#mounted(name, 'members'),
      settings: this.#mounted(name, 'settings'),
      loginRevision: this.#logins(name)?.revision,
    }))
    await members.listen()
    this.members.set(ensemble, members)
    await this.#kube.apply({ ...KINDS.cluster, metadata: { name, namespace }, spec: { auth: {} } })
    const find = async () => this.#find(KINDS.statefulSet, name)
    const set = await poll(`StatefulSet ${name}`, find, PATIENCE_MS, 200)
    const status = {
      replicas: 3,
      observedGeneration: set.metadata.generation,
      updateRevision: name,
    }
    await this.#kube.applyStatus({ ...KINDS.statefulSet, metadata: { name, namespace }, status })
    const template = objectAt(set, 'spec', 'template')
    const metadata = { ...objectAt(template, 'metadata'), name, namespace }
    await this.#create('/apis/apps/v1', 'controllerrevisions', {
      metadata,
      data: { spec: { template } },
    })
    for (const [ordinal, address] of members.addresses.entries()) {
      await this.#addPod(set, ordinal, address)
    }
  }

  async #addPod(set: LiveObject, ordinal: number, podIP: string): Promise<void> {
    const name = `${set.metadata.name}-${ordinal}`
    const [claim] = listAt(set, 'spec', 'volumeClaimTemplates')
    const claimName = `data-${name}`
    await this.#create('/api/v1', 'persistentvolumeclaims', {
      metadata: { ...objectAt(claim, 'metadata'), name: claimName },
      spec: objectAt(claim, 'spec'),
    })
    await this.#kube.applyStatus({
      ...KINDS.claim,
      metadata: { name: claimName, namespace },
      status: { phase: 'Bound', capacity: objectAt(claim, 'spec', 'resources', 'requests') },
    })
    const template = objectAt(set, 'spec', 'template')
    const { name: revision, uid } = set.metadata
    const data = { name: 'data', persistentVolumeClaim: { claimName } }
    await this.#create('/api/v1', 'pods', {
      metadata: {
        ...objectAt(template, 'metadata'),
        name,
        labels: {
          ...objectAt(template, 'metadata', 'labels'),
          'controller-revision-hash': revision,
        },
        ownerReferences: [{ ...KINDS.statefulSet, name: revision, uid, controller: true }],
      },
      spec: {
        ...objectAt(template, 'spec'),
        nodeName: `node-${ordinal}`,
        volumes: [...listAt(template, 'spec', 'volumes'), data],
      },
    })
    const conditions = [
      { type: 'Ready', status: 'True', lastTransitionTime: formatTime(Date.now()) },
    ]
    const status = { phase: 'Running', podIP, conditions }
    await this.#kube.applyStatus({ ...KINDS.pod, metadata: { name, namespace }, status })
  }

  /** Creates a ZkUser with a generated password, and a ZkNode that it may use. */
  async addApplication(ensemble: number, name: string): Promise<void> {
    const [metadata, cluster] = [{ name, namespace }, `zk${ensemble}`]
    await this.#kube.apply({ ...KINDS.user, metadata, spec: { cluster } })
    const spec = { cluster, path: `/${name}`, acl: [{ user: name }] }
    await this.#kube.apply({ ...KINDS.znode, metadata, spec })
  }

  /** Changes the log level, and returns the seconds until it is in the ConfigMap of the members. */
  changeSpec(ensemble: number): Promise<number> {
    const name = `zk${ensemble}`
    const has = (level: string) => this.#mounted(name, 'settings').includes(`logLevel=${level}`)
    const logLevel = has('warn') ? 'info' : 'warn'
    const manifest = {
      ...KINDS.cluster,
      metadata: { name, namespace },
      spec: { auth: {}, logLevel },
    }
    return secondsUntil(this.#editor.apply(manifest), () => has(logLevel))
  }

  /**
   * Deletes a ZkUser, and returns the seconds until it has left the Secret of the members. Then
   * creates it again, so that the fleet keeps its size.
   */
  async revoke(ensemble: number, name: string): Promise<number> {
    const isKnown = () => this.#logins(`zk${ensemble}`)!.users.some(user => user.name === name)
    const remove = (kind: Kind): Promise<void> => {
      const object = this.#find(kind, name)!
      return this.#editor.remove(objectKeyOf(object), { uid: object.metadata.uid })
    }
    await until(`${name} can log in`, isKnown, PATIENCE_MS)
    const seconds = await secondsUntil(remove(KINDS.user), () => !isKnown())
    await remove(KINDS.secret)
    await this.addApplication(ensemble, name)
    return seconds
  }

  async #create(root: string, plural: string, body: object): Promise<void> {
    await this.#api.call({
      method: 'POST',
      path: `${root}/namespaces/${namespace}/${plural}`,
      body,
    })
  }

  #mounted(cluster: string, key: string): string {
    return textAt(this.#find(KINDS.configMap, names.ensemble(cluster)), 'data', key) ?? ''
  }

  #logins(cluster: string): Logins | undefined {
    return storedLogins(this.#find(KINDS.secret, names.logins(cluster)))
  }

  #find(kind: Kind, name: string): LiveObject | undefined {
    return this.#cached(kind).get(namespace, name)
  }

  #cached({ kind }: Kind): WatchedObjects {
    return this.#caches.find(({ source }) => source.kind === kind)!
  }
}

/** The time includes that of the request which makes the edit. */
async function secondsUntil(edit: Promise<void>, isDone: () => boolean): Promise<number> {
  const beganMs = performance.now()
  await edit
  await until('the edit takes effect', isDone, PATIENCE_MS, 50)
  return (performance.now() - beganMs) / 1000
}
