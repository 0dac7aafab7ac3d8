/** The test world: Kubernetes, an ensemble and the operator together. */

import type { DigestAlgorithm } from '../../../lib/base/ports.ts'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { API_VERSION } from '../../../lib/kubernetes/zk-cluster.ts'
import { parseMembership, printMembership } from '../../../lib/wire/config-string.ts'
import { readCredentials } from '../../act/credentials.ts'
import type { Json } from '../../api/crd.ts'
import { isObject } from '../../api/defaults.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject, Manifest } from '../../api/manifest.ts'
import type { MemberTls } from '../../api/member-tls.ts'
import { parseQuantity } from '../../api/quantity.ts'
import { booleanAt, listAt, objectAt, textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import { LOGINS_VOLUME, SAMPLE_JAAS } from '../../desired/auth.ts'
import { Annotation, commonLabels, Label } from '../../desired/labels.ts'
import type { OperatorSettings } from '../../desired/settings.ts'
import { TlsVolume } from '../../desired/tls.ts'
import { TestOldEnsemble } from '../../migration/testing/old-ensemble.ts'
import { readMemberTls } from '../../observe/tls.ts'
import type { Plan } from '../../plan/plan.ts'
import type { Certificate } from '../../ports/pki.ts'
import type { ReconcileResult } from '../queue.ts'
import { type Controller, reconcile } from '../reconcile.ts'
import { type Disk, emptyDisk, TestEnsemble } from './ensemble.ts'
import { type Mutable, TestKube } from './kube.ts'
import { linksOf, refusalOf } from './links.ts'
import { TestNodes } from './nodes.ts'
import { TestPki } from './pki.ts'
import { TestWatches } from './watches.ts'
import { TestWorkloads } from './workloads.ts'

export const WORLD_SETTINGS: OperatorSettings = {
  image: 'node:good',
  operatorNamespace: 'zk-system',
  clusterDomain: 'cluster.local',
}

/** Thrown to simulate a crash of the operator between two of its API calls. */
class Crash extends Error {}

export class TestWorld {
  readonly random: TestRandom
  readonly kube: TestKube
  readonly nodes: TestNodes
  readonly #workloads: TestWorkloads
  readonly ensemble: TestEnsemble
  readonly old: TestOldEnsemble
  readonly pki: TestPki = new TestPki()
  readonly plans: Plan[] = []
  readonly log: string[] = []
  /** Further controllers, which run whenever time advances. */
  readonly onTick: (() => void)[] = []
  /**
   * The names of the ZkClusters that no longer existed when the operator tried to reconcile them.
   */
  readonly gone: string[] = []
  /** The disks, by the uid of their claim, or of their pod if it has no claim. */
  readonly #disks = new Map<string, Disk>()
  /** VolumeSnapshots by name. */
  readonly #snapshots = new Map<string, Disk>()
  readonly loginFailures: Map<string, string> = new Map()
  readonly controller: Controller
  /** Replaces parts of the operator, as its upgrade does. */
  operator: Partial<Pick<Controller, 'settings' | 'upgrades'>> = {}
  #watches: TestWatches | undefined
  /** The latest backup in the store, or undefined if the store can't be reached. */
  archive: { timeline?: string; time?: string } | undefined = {}
  /** How far the operator's clock is ahead of all others. */
  clockErrorMs = 0
  /**
   * Members fail to start if they are at this stage of the switch to TLS, as if their certificates
   * were invalid.
   */
  lameStage: MemberTls['stage'] | undefined
  /** An image that starts with any zoo.cfg, as an older release may. */
  lenientImage: string | undefined
  /** Pods on unreachable nodes: they are deleted, but never stop. */
  stranded: ReadonlySet<string> = new Set<string>()
  /** Pods whose kubelets don't update the mounted Secrets. */
  staleMounts: ReadonlySet<string> = new Set<string>()
  /**
   * The total time during which some pair of members couldn't have opened a TLS connection to each
   * other. It applies to certificates that the operator manages.
   */
  distrustMs = 0
  /** The number of API calls until the operator crashes, or undefined for no crash. */
  crashIn: number | undefined

  constructor(seed: number, spec: JsonObject = {}) {
    this.random = new TestRandom(seed)
    this.kube = new TestKube(this.random)
    this.nodes = new TestNodes(this.kube)
    this.#workloads = new TestWorkloads(this.kube)
    this.ensemble = new TestEnsemble(this.random)
    this.old = new TestOldEnsemble(this.ensemble)
    this.ensemble.isServed = () => this.kube.find('Service', 'zk') !== undefined
    this.kube.onCall = (_when, what) => {
      if (this.crashIn === undefined || this.crashIn-- > 0) return
      this.crashIn = undefined
      throw new Crash(what)
    }
    this.kube.onRemovePod = pod => this.#judgeRestart(pod)
    this.controller = this.#makeController()
    this.#create(spec)
  }

  /** Call this before the first pass, to get an ensemble as a release before 0.9.0 created it. */
  withoutCreationDefaults(): this {
    const labels = commonLabels('zk')
    const annotations = { [Annotation.creationDefaults]: '' }
    const metadata = { name: 'zk-ensemble', namespace: 'apps', labels, annotations }
    this.kube.create({ ...KINDS.configMap, metadata })
    return this
  }

  #create(spec: JsonObject): void {
    this.kube.create({
      apiVersion: API_VERSION,
      kind: 'ZkCluster',
      metadata: { name: 'zk', namespace: 'apps' },
      spec,
    })
  }

  #makeController(): Controller {
    const { kube, ensemble, random } = this
    const silent = (): void => {}
    return {
      ports: {
        kube,
        ensemble,
        old: this.old,
        pki: this.pki,
        random,
        hash: { digest: (_algorithm: DigestAlgorithm, bytes: Uint8Array) => bytes.slice(0, 20) },
      },
      settings: WORLD_SETTINGS,
      clock: { wallMs: () => kube.nowMs + this.clockErrorMs, monotonicMs: () => kube.nowMs },
      log: { trace: silent, debug: silent, info: silent, warn: silent, error: silent },
      refreshed: new Map(),
      stuck: new Map(),
      figures: new Map(),
      loginFailures: this.loginFailures,
      onGone: (_namespace, cluster) => this.gone.push(cluster),
      onPlan: (_name, plan, _conditions, failure) => {
        this.plans.push(plan)
        if (plan.step.step !== 'wait') {
          const { message } = plan.step
          const failed = failure === undefined ? '' : ` FAILED ${failure.message}`
          this.log.push(`${plan.rule}: ${plan.step.step} ${message}${failed}`)
        }
      },
    }
  }

  get cluster(): Mutable {
    const found = this.kube.find('ZkCluster', 'zk')
    if (found === undefined) throw new Error('the test deleted its cluster')
    return found
  }

  /** Gives the operator a cache. Until then, every pass reads live. */
  watch(watchesSecrets: boolean = true): TestWatches {
    this.#watches = new TestWatches(this.kube, this.random.int(2 ** 30), watchesSecrets)
    this.#watches.run()
    return this.#watches
  }

  /** Runs one reconciliation. Undefined if the operator crashed, which the tests expect. */
  async reconcile(): Promise<ReconcileResult | undefined> {
    try {
      this.#watches?.run()
      const cache = this.#watches?.cache
      return await reconcile({ ...this.controller, ...this.operator, cache }, 'apps', 'zk')
    } catch (error) {
      if (!(error instanceof Crash)) throw error
      this.log.push(`crash at ${error.message}`)
      return undefined
    }
  }

  get plan(): Plan {
    const last = this.plans[this.plans.length - 1]
    if (last === undefined) throw new Error('the operator has not decided anything yet')
    return last
  }

  condition(type: string): JsonObject {
    for (const condition of listAt(this.cluster, 'status', 'conditions')) {
      if (isObject(condition) && condition['type'] === type) return condition
    }
    return {}
  }

  /** Advances time for all parts except the operator. */
  tick(ms: number = 1000): void {
    this.kube.nowMs += ms
    this.ensemble.nowMs = this.kube.nowMs
    this.kube.collectGarbage()
    this.#workloads.runSets()
    this.#workloads.runArchiveChecks(this.archive)
    this.kube.runClaims()
    if (this.nodes.areModelled) {
      this.#workloads.runDeployments()
      this.nodes.schedule()
    }
    this.#runPods()
    for (const run of this.onTick) run()
    this.#reloadCertificates(ms)
    this.ensemble.hasClients = this.kube.find('Service', 'zk') !== undefined
    this.ensemble.tick()
    this.#runReadiness()
  }

  /** Advances time and reconciles until the cluster is settled. False if it never is. */
  async settle(limit: number = 400): Promise<boolean> {
    for (let i = 0; i < limit; i++) {
      this.tick()
      await this.reconcile()
      if (this.plans.length === 0) continue
      if (this.plan.step.step === 'settled' && this.plan.gate.isSettled) return true
    }
    return false
  }

  /**
   * Deletes the cluster and its objects, except for the PersistentVolumeClaims, and then creates
   * the cluster again.
   */
  remake(spec: JsonObject): void {
    for (const object of this.kube.objects.values()) {
      if (object.kind !== 'PersistentVolumeClaim' && object.kind !== 'Pod') this.kube.delete(object)
    }
    for (const pod of this.kube.all('Pod')) {
      this.ensemble.stop(pod.metadata.uid)
      this.kube.delete(pod)
    }
    this.#create(spec)
  }

  /**
   * Deletes the ZkCluster, if it exists, and creates it again at once, while the old cluster's
   * Kubernetes objects still exist.
   */
  replace(spec: JsonObject): void {
    const old = this.kube.find('ZkCluster', 'zk')
    if (old !== undefined) this.kube.delete(old)
    this.#create(spec)
  }

  /**
   * Simulates restoring a backup that was taken in the namespace `from`. Only the ZkCluster, the
   * PersistentVolumeClaims and objects of the given `kinds` are restored. They get new uids, and
   * have no owners or status.
   */
  copy(from: string, kinds: readonly string[]): void {
    const moved = (text: string): string => text.replaceAll('.apps.svc.', `.${from}.svc.`)
    const originals = [...this.kube.objects.values()]
    for (const object of originals) {
      this.ensemble.stop(object.metadata.uid)
      this.kube.delete(object)
      if (![...kinds, 'ZkCluster', 'PersistentVolumeClaim'].includes(object.kind)) continue
      const { name, namespace, labels, annotations, uid } = object.metadata
      const kept = { ...object, metadata: { name, namespace, labels, annotations }, status: {} }
      const copy = this.kube.create(JSON.parse(moved(JSON.stringify(kept))) as Manifest)
      const disk = this.#disks.get(uid)
      if (disk?.config === undefined) continue
      const members = parseMembership(moved(printMembership(disk.config)), true)
      this.#disks.set(copy.metadata.uid, { ...disk, config: members })
    }
  }

  /** Takes a VolumeSnapshot of a voter's disk. */
  snapshot(name: string, ordinal: number): void {
    const pod = this.kube.find('Pod', `zk-${ordinal}`)
    if (pod !== undefined) this.#snapshots.set(name, { ...this.#diskOf(pod) })
  }

  /**
   * Deletes the cluster and all its objects, including the PersistentVolumeClaims, and then creates
   * a new cluster.
   */
  begin(spec: JsonObject): void {
    for (const claim of this.kube.all('PersistentVolumeClaim')) this.kube.delete(claim)
    this.remake(spec)
  }

  edit(spec: JsonObject): void {
    this.kube.editSpec(this.cluster, spec)
  }

  /**
   * Creates a Secret like those of cert-manager, with an additional keytab. `authority` is the
   * content of `ca.crt`. If it is empty, members that need a CA can't use the Secret.
   */
  issue(name: string, authority: string = 'Y2E='): void {
    this.revoke(name)
    const data = { 'tls.key': 'a2V5', 'tls.crt': 'Y2VydA==', 'ca.crt': authority, keytab: 'BQI=' }
    const metadata = { name, namespace: 'apps' }
    this.kube.create({ apiVersion: 'v1', kind: 'Secret', metadata, data })
  }

  /** Creates a StorageClass. */
  offer(name: string): void {
    this.kube.create({ ...KINDS.storageClass, metadata: { name, namespace: '' } })
  }

  /** Simulates `kubectl delete secret`. Pods that have mounted it keep their copy. */
  revoke(name: string): void {
    const secret = this.kube.find('Secret', name)
    if (secret !== undefined) this.kube.delete(secret)
  }

  /** Simulates `kubectl delete pod`. */
  deletePod(name: string): void {
    const pod = this.kube.find('Pod', name)
    if (pod !== undefined) this.kube.terminate(pod)
  }

  /** Simulates the loss of a voter's disk by deleting its PersistentVolumeClaim and its pod. */
  loseDisk(ordinal: number): void {
    const claim = this.kube.find('PersistentVolumeClaim', `data-zk-${ordinal}`)
    if (claim !== undefined) {
      this.#disks.delete(claim.metadata.uid)
      this.kube.delete(claim)
    }
    const pod = this.kube.find('Pod', `zk-${ordinal}`)
    if (pod !== undefined) {
      this.ensemble.stop(pod.metadata.uid)
      this.kube.delete(pod)
    }
  }

  /** Simulates `kubectl delete pvc --wait=false` for a voter's data. */
  deleteClaim(ordinal: number): void {
    const claim = this.kube.find('PersistentVolumeClaim', `data-zk-${ordinal}`)
    if (claim !== undefined) this.kube.terminate(claim)
  }

  /**
   * The PVCs and pods whose disks have every acknowledged write. A disk doesn't count once nothing
   * can stop its deletion.
   */
  copies(): readonly string[] {
    const stays = (object: Mutable | undefined): boolean =>
      object !== undefined && object.metadata.deletionTimestamp === undefined
    const claims = this.kube
      .all('PersistentVolumeClaim')
      .filter(claim => stays(claim) || stays(this.kube.find('Pod', claim.metadata.name.slice(5))))
    return [...claims, ...this.kube.all('Pod').filter(stays)]
      .filter(({ metadata }) => {
        const disk = this.#disks.get(metadata.uid)
        return disk?.hasData === true && disk.zxid >= this.ensemble.acknowledged
      })
      .map(({ metadata }) => metadata.name)
  }

  // --- kubelets ---

  #runPods(): void {
    for (const pod of this.kube.all('Pod')) {
      const isMember = pod.metadata.labels?.[Label.backupOf] === undefined
      if (!isMember && !this.nodes.areModelled) continue
      if (pod.metadata.deletionTimestamp !== undefined) {
        this.ensemble.stop(pod.metadata.uid)
        const isGone = !this.stranded.has(pod.metadata.name) && !this.random.oneIn(3)
        if (isGone) this.kube.delete(pod)
        continue
      }
      const hasNode = !this.nodes.areModelled || textAt(pod, 'spec', 'nodeName') !== undefined
      if (!isMember || !hasNode) continue
      if (textAt(pod, 'status', 'phase') === 'Running' || this.random.oneIn(3)) continue
      this.#startPod(pod)
    }
  }

  #startPod(pod: Mutable): void {
    const initializing = listAt(pod, 'status', 'initContainerStatuses')
    if (initializing.some(each => 'running' in objectAt(each, 'state'))) return
    if (!this.#hasSecrets(pod) || !hasMemory(pod)) return
    if (!this.kube.claimsOf(pod).every(claim => this.kube.volumes.canMount(claim))) return
    const stage = textAt(pod, 'metadata', 'annotations', Annotation.memberTls)
    if (stage !== undefined && stage === this.lameStage) return
    const volumes = listAt(pod, 'spec', 'volumes')
    const [container] = listAt(pod, 'spec', 'containers')
    const image = textAt(container, 'image') ?? ''
    const ip = `10.0.0.${pod.metadata.uid.slice(4)}`
    const zooCfg = this.#zooCfgOf(volumes)
    const hasLogins = volumes.some(each => textAt(each, 'name') === LOGINS_VOLUME)
    const jaas = hasLogins ? SAMPLE_JAAS : textAt(pod, 'metadata', 'annotations', Annotation.jaas)
    const problem = image === this.lenientImage ? undefined : refusalOf(zooCfg, jaas)
    const refusal = image.includes('bad') ? `${image} does not start` : problem
    if (refusal !== undefined) {
      const waiting = { reason: 'CrashLoopBackOff', message: 'back-off' }
      const at = formatTime(this.kube.nowMs)
      const times = { startedAt: at, finishedAt: at }
      const terminated = { reason: 'Error', exitCode: 2, message: refusal, ...times }
      const lastState = { terminated }
      const status = { name: 'zookeeper', state: { waiting }, lastState, restartCount: 1 }
      this.kube.setStatus(pod, {
        ...this.#ready(pod, false),
        phase: 'Running',
        podIP: ip,
        containerStatuses: [status],
      })
      return
    }
    const running = { startedAt: formatTime(this.kube.nowMs) }
    this.kube.setStatus(pod, {
      ...this.#ready(pod, false),
      phase: 'Running',
      podIP: ip,
      containerStatuses: [{ name: 'zookeeper', state: { running } }],
    })
    const env = (name: string): string => {
      const found = listAt(container, 'env').find(each => textAt(each, 'name') === name)
      return textAt(found, 'value') ?? ''
    }
    this.ensemble.start({
      pod: pod.metadata.name,
      podUid: pod.metadata.uid,
      address: ip,
      firstId: Number(env('ZK_POD_FIRST_ID')),
      isVoter: env('ZK_POD_ROLE') === 'voter',
      isPinned: env('ZK_POD_PINNED') === 'true',
      isEphemeral: env('ZK_POD_EPHEMERAL') === 'true',
      disk: this.#diskOf(pod),
      diskBytes: () => {
        const claim = this.kube.find('PersistentVolumeClaim', `data-${pod.metadata.name}`)
        return parseQuantity(textAt(claim, 'status', 'capacity', 'storage'))
      },
      memoryLimitBytes: parseQuantity(textAt(container, 'resources', 'limits', 'memory')),
      mounted: () => this.#mounted(),
      links: linksOf(zooCfg),
      certificates: this.#certificatesOf(pod),
      operator: readCredentials(this.kube.find('Secret', 'zk-operator')),
      id: -1,
      state: 'waiting',
      connections: 0,
    })
  }

  #certificatesOf(pod: Mutable | undefined): readonly Certificate[] | undefined {
    const name = readMemberTls(pod)?.secretName
    return name === undefined ? undefined : this.pki.load(this.kube.find('Secret', name))
  }

  /**
   * Simulates members that reload their certificates. Each member notices a change at a random
   * time, and ignores files that it can't use.
   */
  #reloadCertificates(elapsedMs: number): void {
    const members = [...this.ensemble.processes.values()].filter(each => each.certificates)
    for (const member of members) {
      if (this.staleMounts.has(member.pod) || !this.random.oneIn(4)) continue
      member.certificates =
        this.#certificatesOf(this.kube.find('Pod', member.pod)) ?? member.certificates
    }
    const loaded = members.map(each => each.certificates ?? [])
    if (!this.pki.areCompatible(loaded, this.kube.nowMs)) this.distrustMs += elapsedMs
  }

  /** Whether the pod's Secrets exist and contain all keys that the member needs. */
  #hasSecrets(pod: unknown): boolean {
    const isAsked = textAt(pod, 'metadata', 'annotations', Annotation.clientTls) !== 'none'
    return listAt(pod, 'spec', 'volumes').every(volume => {
      const name = textAt(volume, 'secret', 'secretName')
      if (name === undefined || booleanAt(volume, 'secret', 'optional')) return true
      const secret = this.kube.find('Secret', name)
      const needsAuthority = isAsked || textAt(volume, 'name') !== TlsVolume.clients
      return secret !== undefined && (!needsAuthority || textAt(secret, 'data', 'ca.crt') !== '')
    })
  }

  #zooCfgOf(volumes: readonly Json[]): string {
    const volume = volumes.find(each => textAt(each, 'name') === 'config')
    const map = this.kube.find('ConfigMap', textAt(volume, 'configMap', 'name') ?? '')
    return textAt(map, 'data', 'zoo.cfg') ?? ''
  }

  #diskOf(pod: Mutable): Disk {
    const volume = listAt(pod, 'spec', 'volumes').find(each => textAt(each, 'name') === 'data')
    // Use the PVC only if the pod has no `data` volume of its own. If the pod has such a volume,
    // any PVC with a matching name may be a leftover from an earlier cluster.
    const claim =
      volume === undefined
        ? this.kube.find('PersistentVolumeClaim', `data-${pod.metadata.name}`)
        : undefined
    const key = claim?.metadata.uid ?? pod.metadata.uid
    const source = textAt(claim, 'spec', 'dataSource', 'name') ?? ''
    const known = this.#disks.get(key) ?? { ...emptyDisk(), ...this.#snapshots.get(source) }
    this.#disks.set(key, known)
    return known
  }

  #mounted(): ReturnType<Parameters<TestEnsemble['start']>[0]['mounted']> {
    const data = objectAt(this.kube.find('ConfigMap', 'zk-ensemble'), 'data')
    const until = Number(textAt(data, 'first-start-until') || Number.NaN)
    return {
      members: textAt(data, 'members') ?? '',
      firstStartUntil: Number.isNaN(until) ? undefined : until,
      firstStartOf: textAt(data, 'first-start-of')?.trim(),
      wipe: textAt(data, 'wipe') ?? '',
      restored: textAt(data, 'restored') ?? '',
      inherited: textAt(data, 'inherited') ?? '',
      createdAt: Number(textAt(data, 'created-at')) || undefined,
      settings: textAt(data, 'settings') ?? '',
      migrating: textAt(data, 'migrating')?.trim(),
    }
  }

  #ready(pod: Mutable, isReady: boolean): Record<string, unknown> {
    const [before] = listAt(pod, 'status', 'conditions')
    const status = isReady ? 'True' : 'False'
    const since =
      textAt(before, 'status') === status ? textAt(before, 'lastTransitionTime') : undefined
    return {
      conditions: [
        { type: 'Ready', status, lastTransitionTime: since ?? formatTime(this.kube.nowMs) },
      ],
    }
  }

  #runReadiness(): void {
    for (const pod of this.kube.all('Pod')) {
      if (textAt(pod, 'status', 'phase') !== 'Running') continue
      const process = this.ensemble.processes.get(pod.metadata.uid)
      const isReady = this.ensemble.isReady(process) && pod.metadata.deletionTimestamp === undefined
      this.kube.setStatus(pod, { ...pod.status, ...this.#ready(pod, isReady) })
    }
  }

  /**
   * Checks the operator's main promise: it never restarts a voter if that would cost the quorum, or
   * while another voter is down.
   */
  #judgeRestart(pod: Mutable): void {
    const process = this.ensemble.processes.get(pod.metadata.uid)
    const margin = this.ensemble.margin()
    if (process === undefined || margin === undefined || !process.isVoter) return
    if (!margin.synced.includes(pod.metadata.name)) return
    const set = this.kube.find('StatefulSet', pod.metadata.ownerReferences?.[0]?.name ?? '')
    if (this.kube.staleness === 0 && !this.#hasSecrets(objectAt(set, 'spec', 'template'))) {
      this.ensemble.violations.push(`restart of ${pod.metadata.name}, which lacks a Secret`)
    }
    const needed = Math.floor(margin.voters / 2) + 1
    if (margin.voters >= 3 && margin.synced.length - 1 < needed) {
      this.ensemble.violations.push(
        `restart of ${pod.metadata.name} leaves ${margin.synced.length - 1} of ${margin.voters}`,
      )
    }
    const others = this.kube
      .all('Pod')
      .filter(each => each !== pod && this.ensemble.processes.get(each.metadata.uid)?.isVoter)
    if (others.some(each => each.metadata.deletionTimestamp !== undefined)) {
      this.ensemble.violations.push(`restart of ${pod.metadata.name} beside another`)
    }
  }
}

/**
 * Whether the pod's memory limits allow it to start. runc can't create a container whose limit is
 * only a few bytes.
 */
function hasMemory(pod: Mutable): boolean {
  return listAt(pod, 'spec', 'containers').every(container => {
    const limit = textAt(container, 'resources', 'limits', 'memory')
    return (parseQuantity(limit) ?? Number.POSITIVE_INFINITY) >= 2 ** 20
  })
}
