/**
 * Simulates the StatefulSet of the old members in migration tests, as Bitnami's Helm chart or
 * pravega's operator creates it. What their pods do is in old-scripts.ts.
 */
import type { OldSettings } from '../../../client/migration/old-ensemble.ts'
import { KINDS } from '../../api/kinds.ts'
import { canonicalJson, type JsonObject, type Labels, type Manifest } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import { operandsOf, optionOf, type ShellCommand } from '../../controller/testing/shell.ts'
import type { TestWorld } from '../../controller/testing/simulated-cluster.ts'
import type { LiveObject } from '../../ports/kube-api.ts'
import { probePravega, startBitnami, startPravega } from './old-scripts.ts'

/**
 * A value for ZOO_SERVERS that lists both the old and the new members, so that the old members
 * alone aren't a quorum.
 */
const SAFE_SERVERS: string = [1, 2, 3, 11, 12, 13].map(id => `host:2888:3888::${id}`).join(' ')

/** The zoo.cfg that pravega's operator writes if `spec.config` is empty. */
export const PRAVEGA_ZOO_CFG: string = Object.entries({
  '4lw.commands.whitelist': 'cons, envi, conf, crst, srvr, stat, mntr, ruok',
  dataDir: '/data',
  standaloneEnabled: false,
  reconfigEnabled: true,
  skipACL: 'yes',
  'metricsProvider.httpPort': 7000,
  initLimit: 10,
  syncLimit: 2,
  tickTime: 2000,
  globalOutstandingLimit: 1000,
  preAllocSize: 65_536,
  snapCount: 10_000,
  commitLogCount: 500,
  snapSizeLimitInKb: 4_194_304,
  maxCnxns: 0,
  maxClientCnxns: 60,
  minSessionTimeout: 4000,
  maxSessionTimeout: 40_000,
  'autopurge.snapRetainCount': 3,
  'autopurge.purgeInterval': 1,
  quorumListenOnAllIPs: false,
  'admin.serverPort': 8080,
  dynamicConfigFile: '/data/zoo.cfg.dynamic',
})
  .map(line => `${line.join('=')}\n`)
  .join('')

const PROBE_PERIOD_MS = 10_000

export interface OldInstallation {
  readonly layout: 'bitnami' | 'pravega'
  readonly isEphemeral: boolean
  readonly size: number
}

interface Pod {
  readonly variables: Labels
  readonly hasScriptProbe: boolean
  readonly createdMs: number
  /** When the start script runs next. Undefined once it has started the server. */
  startsAtMs: number | undefined
  probedMs: number
  readySinceMs: number | undefined
}

/**
 * The StatefulSet and pods of the old members. They are kept apart from the model's other objects,
 * because the model's controllers know only zkcluster's pods.
 */
export class TestOldWorkload {
  strategy = 'OnDelete'
  variables: Labels = { ZOO_SERVERS: SAFE_SERVERS }
  hasScriptProbe = true
  isDeleted = false
  readonly #pods = new Map<number, Pod>()
  readonly #world: TestWorld
  readonly #installation: OldInstallation
  readonly #namespace: string
  readonly #name: string

  /**
   * Without `installation`, only the objects exist, and a test starts and stops the old members
   * itself. With it, the old ensemble is created too, with that installation's defaults and in the
   * namespace of the ZkCluster.
   */
  constructor(world: TestWorld, installation?: OldInstallation) {
    this.#world = world
    this.#installation = installation ?? { layout: 'bitnami', isEphemeral: false, size: 3 }
    ;[this.#namespace, this.#name] = installation ? ['apps', 'old'] : ['old', 'zk']
    const { kube } = world
    const [get, list] = [kube.get.bind(kube), kube.list.bind(kube)]
    kube.get = async key => {
      const isSet = key.kind === 'StatefulSet' && key.name === this.#name && !this.isDeleted
      return isSet && key.namespace === this.#namespace ? live(this.#set) : await get(key)
    }
    kube.list = async (kind, namespace, selector) =>
      selector === 'app=old'
        ? [...this.#pods].map(([id, pod]) => live(this.#manifestOf(id, pod)))
        : await list(kind, namespace, selector)
    if (installation !== undefined) this.#install()
    for (const id of this.#ids) this.restart(`${this.#name}-${id - 1}`)
  }

  get #ids(): readonly number[] {
    return Array.from({ length: this.#installation.size }, (_, ordinal) => ordinal + 1)
  }

  get #isPravega(): boolean {
    return this.#installation.layout === 'pravega'
  }

  get #ownServers(): string {
    return this.#ids.map(id => `${this.#world.old.hostOf(id)}:2888:3888::${id}`).join(' ')
  }

  #install(): void {
    const { old, kube, onTick } = this.#world
    Object.assign(old, { set: 'old', domain: 'old-headless.apps.svc.cluster.local' })
    old.create(this.#ids)
    old.currentSettings = () => this.#settings()
    this.strategy = 'RollingUpdate'
    this.variables = this.#isPravega ? {} : { ZOO_SERVERS: this.#ownServers }
    const annotations = this.#isPravega ? {} : { 'meta.helm.sh/release-name': "it's" }
    const metadata = { name: 'old', namespace: 'apps', annotations }
    const spec = { selector: { app: 'old' }, ports: [{ port: 2181, targetPort: 2181 }] }
    kube.create({ ...KINDS.service, metadata, spec })
    kube.create({ ...KINDS.configMap, metadata, data: { 'zoo.cfg': PRAVEGA_ZOO_CFG } })
    onTick.push(() => this.#tick())
  }

  /** What the old members reveal. A setting counts once every pod has restarted with it. */
  #settings(): OldSettings {
    const allHave = (text: string): boolean =>
      [...this.#pods.values()].every(pod => JSON.stringify(pod.variables).includes(text))
    if (this.#isPravega) return { skipsAcl: true, isOfPravega: true, keys: new Map() }
    const keys = new Map([['reconfigEnabled', String(allHave('ZOO_RECONFIG_ENABLED'))]])
    return {
      skipsAcl: false,
      ...(allHave('ZOO_ADMIN_SERVER_ADDRESS') && { keys }),
      ...(!allHave('ZOO_RECONFIG_ENABLED') && { hasAllKeys: true }),
      ...(!allHave('superDigest') && { mayReconfig: false }),
    }
  }

  /** Recreates a pod from the current template, without an effect on its server. */
  restart(name: string): void {
    const { nowMs } = this.#world.kube
    this.#pods.set(idOf(name), { ...this.#newPod(), startsAtMs: undefined, readySinceMs: nowMs })
  }

  #newPod(): Pod {
    const { kube, random } = this.#world
    const { variables, hasScriptProbe } = this
    const times = { createdMs: kube.nowMs, probedMs: kube.nowMs, readySinceMs: undefined }
    const startsAtMs = kube.nowMs + random.between(10_000, 30_000)
    return { variables, hasScriptProbe, startsAtMs, ...times }
  }

  deletePod(id: number): void {
    const { old } = this.#world
    old.stop(id)
    if (this.#installation.isEphemeral) old.eraseDisk(id)
    this.#pods.delete(id)
  }

  /** Runs the StatefulSet controller and the kubelets once. */
  #tick(): void {
    if (this.isDeleted) return
    const isReady = (id: number): boolean => this.#pods.get(id)?.readySinceMs !== undefined
    for (const id of this.#ids) {
      // Pravega's StatefulSet creates a pod only while those before it are ready.
      const mayCreate = !this.#isPravega || this.#ids.slice(0, id - 1).every(isReady)
      if (!this.#pods.has(id) && mayCreate) this.#pods.set(id, this.#newPod())
    }
    for (const [id, pod] of this.#pods) this.#runPod(id, pod, this.#ids.some(isReady))
    if (this.strategy === 'OnDelete' || !this.#ids.every(isReady)) return
    const wanted = canonicalJson(this.#templateOf(this))
    const stale = this.#ids.findLast(
      id => canonicalJson(this.#templateOf(this.#pods.get(id)!)) !== wanted,
    )
    if (stale !== undefined) this.deletePod(stale)
  }

  #runPod(id: number, pod: Pod, isAnyReady: boolean): void {
    const world = this.#world
    const { nowMs } = world.kube
    if (pod.startsAtMs !== undefined) {
      if (nowMs < pod.startsAtMs) return
      const hasStarted = this.#isPravega
        ? startPravega(world, id, isAnyReady)
        : startBitnami(world, id, pod.variables['ZOO_SERVERS'] ?? '')
      pod.startsAtMs = hasStarted ? undefined : nowMs + PROBE_PERIOD_MS
      pod.probedMs = nowMs
    }
    if (pod.startsAtMs !== undefined || nowMs - pod.probedMs < PROBE_PERIOD_MS) return
    pod.probedMs = nowMs
    // Bitnami's probe and a tcpSocket probe pass as soon as the port is open, even without a quorum.
    const isReady = !this.#isPravega || !pod.hasScriptProbe || probePravega(world, id)
    pod.readySinceMs = isReady ? (pod.readySinceMs ?? nowMs) : undefined
  }

  /** Runs a command that concerns the old ensemble. Returns undefined for any other command. */
  run({ words, input }: ShellCommand): boolean | undefined {
    const [program, verb, kind = '', name = '', ...pairs] = operandsOf(words)
    if (program === 'helm') return !this.isDeleted && this.#helm(verb, input)
    if (verb === 'set') {
      const added = pairs.map(pair => [pair.split('=', 1)[0], pair.slice(pair.indexOf('=') + 1)])
      this.variables = { ...this.variables, ...(Object.fromEntries(added) as Labels) }
    } else if (verb === 'patch' && kind === 'statefulset') {
      this.#patch(JSON.parse(optionOf(words, '-p') ?? '') as JsonObject)
    } else if (verb === 'delete' && kind === 'pod' && name.startsWith('old-')) {
      this.deletePod(idOf(name))
    } else if (kind !== 'zookeepercluster') return undefined
    else if (verb === 'delete') this.#delete()
    return true
  }

  #helm(verb: string | undefined, input: string = '{}'): boolean {
    const { kube } = this.#world
    const values = JSON.parse(input) as JsonObject
    const servers = textAt(values, 'zooServers')
    this.strategy = textAt(values, 'updateStrategy', 'type') ?? this.strategy
    if (servers !== undefined) {
      this.variables = { ...this.variables, ZOO_SERVERS: servers || this.#ownServers }
    }
    const { metadata } = kube.find('Service', 'old')!
    const added = objectAt(values, 'service', 'annotations') as Labels
    metadata.annotations = { ...metadata.annotations, ...added }
    if (verb === 'uninstall') this.#delete()
    return true
  }

  #patch(patch: JsonObject): void {
    const [container] = listAt(patch, 'spec', 'template', 'spec', 'containers')
    this.strategy = textAt(patch, 'spec', 'updateStrategy', 'type') ?? this.strategy
    this.hasScriptProbe = objectAt(container, 'readinessProbe')['exec'] !== null
    for (const each of listAt(container, 'env')) {
      this.variables = { ...this.variables, [textAt(each, 'name')!]: textAt(each, 'value')! }
    }
  }

  #delete(): void {
    this.isDeleted = true
    for (const id of this.#ids) this.deletePod(id)
  }

  #manifestOf(id: number, pod: Pod): Manifest {
    const lastTransitionTime = formatTime(pod.readySinceMs ?? pod.createdMs)
    const status = pod.readySinceMs === undefined ? 'False' : 'True'
    const isInstalled = this.#namespace === 'apps'
    return {
      ...KINDS.pod,
      ...this.#templateOf(pod),
      metadata: {
        name: `${this.#name}-${id - 1}`,
        namespace: this.#namespace,
        ...(isInstalled && { creationTimestamp: formatTime(pod.createdMs) }),
      },
      status: { conditions: [{ type: 'Ready', status, lastTransitionTime }] },
    }
  }

  #templateOf({ variables, hasScriptProbe }: Pick<Pod, 'variables' | 'hasScriptProbe'>): object {
    const env = Object.entries(variables).map(([name, value]) => ({ name, value }))
    const readinessProbe = hasScriptProbe ? { exec: {} } : { tcpSocket: {} }
    const volumeMounts = this.#isPravega
      ? [{ name: 'conf', mountPath: '/conf' }]
      : [{ name: 'data', mountPath: '/bitnami/zookeeper' }]
    const volumes = [
      ...(this.#isPravega ? [{ name: 'conf', configMap: { name: 'old' } }] : []),
      ...(this.#installation.isEphemeral ? [{ name: 'data', emptyDir: {} }] : []),
    ]
    return {
      metadata: { labels: { app: 'old', ...(this.#isPravega && { kind: 'ZookeeperMember' }) } },
      spec: { containers: [{ name: 'zookeeper', env, readinessProbe, volumeMounts }], volumes },
    }
  }

  get #set(): Manifest {
    const labels = { 'helm.sh/chart': 'zookeeper-13.8.8' }
    const release = { labels, annotations: { 'meta.helm.sh/release-name': "it's" } }
    return {
      ...KINDS.statefulSet,
      metadata: { name: this.#name, namespace: this.#namespace, ...(!this.#isPravega && release) },
      spec: {
        selector: { matchLabels: { app: 'old' } },
        updateStrategy: { type: this.strategy },
        template: this.#templateOf(this),
      },
    }
  }
}

function idOf(pod: string): number {
  return Number(pod.split('-').at(-1)) + 1
}

function live(object: Manifest): LiveObject {
  return { ...object, metadata: { ...object.metadata, uid: 'old', resourceVersion: '1' } }
}
