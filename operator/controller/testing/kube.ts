/**
 * A model of the API server, for tests. It is simplified on purpose: server-side apply supports
 * only one field manager, and label selectors only test for equality.
 */
import type { Random } from '../../../lib/base/ports.ts'
import { type KubeAnswer, KubeError, kubeErrorOf } from '../../../lib/kubernetes/errors.ts'
import { isObject } from '../../api/defaults.ts'
import type { JsonObject, Manifest, ObjectKey, OwnerReference } from '../../api/manifest.ts'
import { canonicalJson } from '../../api/manifest.ts'
import { conditionOf, listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { selectorMatches } from '../../api/selectors.ts'
import { formatTime } from '../../api/time.ts'
import type {
  EventRecord,
  KubeApi,
  LiveObject,
  Precondition,
  RemoveOptions,
} from '../../ports/kube-api.ts'
import { TestVolumes } from './volumes.ts'

const EVENTS_MAX = 100

/** A list request for one of these kinds may return outdated objects (see `staleness`). */
const SEEN_LATE: ReadonlySet<string> = new Set(['Pod', 'StatefulSet', 'PersistentVolumeClaim'])

type Writable<T> = { -readonly [K in keyof T]: T[K] }

/** A Kubernetes object with writable fields, so that `TestKube` can modify it. */
export interface Mutable extends Omit<LiveObject, 'metadata'> {
  apiVersion: string
  kind: string
  metadata: Writable<LiveObject['metadata']>
  spec?: Record<string, unknown>
  status?: Record<string, unknown>
}

export class TestKube implements KubeApi {
  readonly objects: Map<string, Mutable> = new Map<string, Mutable>()
  readonly events: EventRecord[] = []
  guardsPods: boolean = false
  /** Called before and after every call that changes an object. It may throw. */
  onCall: (when: 'before' | 'after', what: string) => void = () => {}
  /** Called before a pod is removed. */
  onRemovePod: (pod: Mutable) => void = () => {}
  /**
   * Returns why a pod with this name is refused, for example by a quota, or undefined to allow it.
   */
  refusePod: (name: string) => string | undefined = () => undefined
  /**
   * Like `refusePod`, but also gets the pod's template. nodes.ts uses it to simulate a CPU quota and
   * missing PriorityClasses.
   */
  checkQuota: (name: string, template: JsonObject) => string | undefined = () => undefined
  listQuotas: () => readonly LiveObject[] = () => []
  /**
   * If true, no events are recorded. Kubernetes drops most events about an object that has had
   * many.
   */
  dropsEvents: boolean = false
  /** Returns why the object `Kind/name` can't be applied, or undefined to allow it. */
  refuseObject: (what: string) => string | undefined = () => undefined
  /**
   * An admission policy. It returns why an object can't be created or updated, by the operator or
   * by Kubernetes' own controllers.
   */
  policy: ((object: Manifest) => string | undefined) | undefined = undefined
  /** The answer to every eviction. If undefined, the PodDisruptionBudgets decide. */
  evictionError: KubeAnswer | undefined = undefined
  readonly volumes: TestVolumes = new TestVolumes()
  /** A list of pods, StatefulSets or PVCs may be out of date by up to this many changes. */
  staleness: number = 0
  /**
   * One in this many writes fails with a conflict, as if another client had been faster. With 0,
   * none does.
   */
  conflictOdds: number = 0
  nowMs: number = 1_795_000_000_000
  readonly #random: Random
  readonly #past: Map<string, LiveObject>[] = []
  /** The Kubernetes Events that the simulated controllers have recorded, newest last. */
  readonly #told: LiveObject[] = []
  /**
   * The uids of the ZkObservers resources in which the operator is the only field manager of
   * `replicas`.
   */
  readonly #ownReplicas = new Set<string>()
  readonly #ownAnnotations = new Map<string, readonly string[]>()
  #version = 0

  constructor(random: Random) {
    this.#random = random
    this.volumes.tell = (uid, reason, message) => this.tell({ uid }, message, reason)
  }

  get(key: ObjectKey): Promise<LiveObject | undefined> {
    const found = this.objects.get(idOf(key))
    return Promise.resolve(found === undefined ? undefined : structured(found))
  }

  list(
    kind: Pick<ObjectKey, 'apiVersion' | 'kind'>,
    namespace: string,
    selector: string,
  ): Promise<readonly LiveObject[]> {
    if (kind.kind === 'ResourceQuota') return Promise.resolve(this.listQuotas())
    const wanted = selector.split(',').filter(term => term !== '')
    const found = [...this.#visibleObjects(kind.kind).values()].filter(
      object =>
        object.kind === kind.kind &&
        (namespace === '' || object.metadata.namespace === namespace) &&
        wanted.every(term => {
          const [key = '', value] = term.split('=')
          return object.metadata.labels?.[key] === value
        }),
    )
    return Promise.resolve(found.map(structured))
  }

  /**
   * Returns the objects that a list request sees. If `staleness` is set, it sometimes returns an
   * earlier state.
   */
  #visibleObjects(kind: string): ReadonlyMap<string, LiveObject> {
    if (!SEEN_LATE.has(kind) || this.staleness === 0 || this.#random.int(4) > 0) return this.objects
    return (
      this.#past[Math.max(0, this.#past.length - 1 - this.#random.int(this.staleness))] ??
      this.objects
    )
  }

  async apply(manifest: Manifest): Promise<void> {
    this.#call('before', `apply ${manifest.kind}/${manifest.metadata.name}`)
    const refusal = this.refuseObject(`${manifest.kind}/${manifest.metadata.name}`)
    if (refusal !== undefined) throw new KubeError('Invalid', refusal)
    const found = this.objects.get(idOf(keyFrom(manifest)))
    if (found !== undefined) this.#check(found, { ...manifest.metadata, uid: found.metadata.uid })
    this.#admit(found ?? {}, manifest)
    this.#dropAnnotations(found, manifest)
    if (found === undefined) this.#holdReplicas(this.create(manifest), manifest)
    else this.#merge(found, manifest)
    this.#call('after', `apply ${manifest.kind}`)
  }

  /** Server-side apply removes the annotations that the same manager no longer applies. */
  #dropAnnotations(found: Mutable | undefined, manifest: Manifest): void {
    const id = idOf(keyFrom(manifest))
    const [before = [], now] = [this.#ownAnnotations.get(id), manifest.metadata.annotations ?? {}]
    this.#ownAnnotations.set(id, Object.keys(now))
    if (found?.metadata.annotations === undefined) return
    const kept = Object.entries(found.metadata.annotations).filter(([key]) => !before.includes(key))
    found.metadata.annotations = Object.fromEntries(kept)
  }

  async keep(manifest: Manifest): Promise<void> {
    this.#call('before', `keep ${manifest.kind}/${manifest.metadata.name}`)
    const found = this.#find(keyFrom(manifest))
    this.#admit(found, manifest)
    if (found.spec?.['replicas'] !== objectAt(manifest, 'spec')['replicas']) {
      throw new KubeError('Conflict', `${found.metadata.name} was scaled`)
    }
    this.#ownReplicas.delete(found.metadata.uid)
  }

  async applyStatus(manifest: Manifest): Promise<void> {
    this.#call('before', `status ${manifest.kind}`)
    const found = this.#find(keyFrom(manifest))
    const { resourceVersion = found.metadata.resourceVersion } = manifest.metadata
    this.#check(found, { uid: found.metadata.uid, resourceVersion })
    found.status = structured(manifest['status']) as Record<string, unknown>
    this.#touch(found)
  }

  async patch(key: ObjectKey, patch: JsonObject, only: Precondition): Promise<void> {
    this.#call('before', `patch ${key.kind}/${key.name}`)
    const found = this.#find(key)
    if (found.metadata.uid !== only.uid) throw kubeErrorOf(otherUid(found, only.uid))
    this.#check(found, only)
    this.#admit(found, patch)
    const isClaim = key.kind === 'PersistentVolumeClaim'
    const admitted = isClaim ? this.volumes.admit(found, patch) : patch
    const before = canonicalJson(found.spec)
    if (objectAt(patch, 'spec')['replicas'] !== undefined) this.#ownReplicas.delete(only.uid)
    mergePatch(found, admitted)
    if (canonicalJson(found.spec) !== before) this.#bump(found)
    this.#touch(found)
    this.#call('after', `patch ${key.kind}`)
  }

  async remove(key: ObjectKey, only: Precondition, options: RemoveOptions = {}): Promise<void> {
    this.#call('before', `remove ${key.kind}/${key.name}`)
    const found = this.#find(key)
    this.#check(found, only)
    if (key.kind === 'Pod') {
      this.onRemovePod(found)
      this.terminate(found)
    } else if (key.kind === 'PersistentVolumeClaim' && this.#isMounted(found)) {
      this.terminate(found)
    } else {
      if (options.orphan !== true) this.delete(found)
      else if (this.mayRelease(found)) this.release(found)
      else this.terminate(found)
    }
    this.#call('after', `remove ${key.kind}`)
  }

  /** Throws if the policy refuses `object` with this change. */
  #admit(object: object, change: object): void {
    if (this.policy === undefined) return
    const changed = structured(object) as Mutable
    mergePatch(changed, structured(change) as JsonObject)
    const refusal = this.policy(changed)
    if (refusal !== undefined) throw new KubeError('Invalid', refusal)
  }

  /** The garbage collector updates the owner and all that it owns, which the policy may refuse. */
  mayRelease(owner: Mutable): boolean {
    const owned = [...this.objects.values()].filter(
      each => each.metadata.ownerReferences?.[0]?.uid === owner.metadata.uid,
    )
    return [owner, ...owned].every(each => this.policy?.(each) === undefined)
  }

  #isMounted(claim: Mutable): boolean {
    return this.all('Pod').some(pod => this.claimsOf(pod).includes(claim))
  }

  async replaceTemplate(set: Manifest, resourceVersion: string): Promise<void> {
    this.#call('before', `replace ${set.kind}/${set.metadata.name}`)
    const refusal = this.refuseObject(`${set.kind}/${set.metadata.name}`)
    if (refusal !== undefined) throw new KubeError('Invalid', refusal)
    const found = this.#find(keyFrom(set))
    this.#check(found, { uid: found.metadata.uid, resourceVersion })
    const template = structured(objectAt(set, 'spec', 'template'))
    const { labels = {} } = set.metadata
    const metadata = { ...found.metadata, labels: structured(labels) }
    this.#admit({ ...found, metadata, spec: { ...found.spec, template } }, {})
    if (canonicalJson(template) !== canonicalJson(found.spec?.['template'])) this.#bump(found)
    found.metadata.labels = metadata.labels
    found.spec = { ...found.spec, template }
    this.#touch(found)
    this.#call('after', `replace ${set.kind}`)
  }

  async evict(key: ObjectKey, only: Precondition): Promise<void> {
    if (this.evictionError !== undefined) throw kubeErrorOf(this.evictionError)
    const refusal = this.refusalOfEviction(this.#find(key))
    if (refusal !== undefined) throw kubeErrorOf(refusal)
    await this.remove(key, only)
  }

  /** Follows pkg/registry/core/pod/storage/eviction.go of Kubernetes. */
  refusalOfEviction(pod: Mutable): KubeAnswer | undefined {
    const set = this.find('StatefulSet', pod.metadata.ownerReferences?.[0]?.name ?? '')
    const budget = this.find('PodDisruptionBudget', set?.metadata.name ?? '')
    const isSelected = ({ metadata }: Mutable): boolean =>
      selectorMatches(objectAt(budget, 'spec', 'selector'), metadata.labels)
    if (set === undefined || budget === undefined || !isSelected(pod)) return undefined
    const isExempt =
      textAt(pod, 'status', 'phase') === 'Pending' ||
      pod.metadata.deletionTimestamp !== undefined ||
      (!isHealthy(pod) && textAt(budget, 'spec', 'unhealthyPodEvictionPolicy') === 'AlwaysAllow')
    const healthy = this.podsOf(set).filter(isSelected).filter(isHealthy).length
    const allowed = numberAt(budget, 'spec', 'maxUnavailable') ?? 0
    const needed = (numberAt(set, 'spec', 'replicas') ?? 1) - allowed
    const isRefused = !isExempt && healthy - Number(isHealthy(pod)) < needed
    return isRefused ? noBudget(budget, needed, healthy) : undefined
  }

  record(event: EventRecord): Promise<void> {
    this.events.push(event)
    return Promise.resolve()
  }

  eventsAbout({ uid }: ObjectKey & { readonly uid: string }): Promise<readonly LiveObject[]> {
    const about = this.#told.filter(event => textAt(event, 'involvedObject', 'uid') === uid)
    return Promise.resolve(about)
  }

  // --- actions of users, controllers and kubelets ---

  create(manifest: Manifest): Mutable {
    const uid = `uid-${this.#version + 1}`
    const object = {
      ...structured<Manifest>(manifest),
      metadata: {
        ...structured(manifest.metadata),
        uid,
        resourceVersion: '0',
        generation: 1,
        creationTimestamp: formatTime(this.nowMs),
      },
    } as Mutable
    if (manifest.kind === 'ZkObservers' && object.spec?.['replicas'] === undefined) {
      object.spec = { ...object.spec, replicas: 1 }
    }
    this.objects.set(idOf(keyFrom(object)), object)
    this.#touch(object)
    return object
  }

  delete(object: Mutable): void {
    this.objects.delete(idOf(keyFrom(object)))
    this.#remember()
  }

  /** Deletes an object and keeps what it owns, as `--cascade=orphan` does. */
  release(owner: Mutable): void {
    for (const object of this.objects.values()) {
      if (object.metadata.ownerReferences?.[0]?.uid !== owner.metadata.uid) continue
      this.update(object, () => {
        delete (object.metadata as { ownerReferences?: unknown }).ownerReferences
      })
    }
    this.delete(owner)
  }

  terminate(pod: Mutable): void {
    pod.metadata.deletionTimestamp ??= formatTime(this.nowMs)
    this.#touch(pod)
  }

  all(kind: string): Mutable[] {
    return [...this.objects.values()].filter(object => object.kind === kind)
  }

  find(kind: string, name: string): Mutable | undefined {
    return this.all(kind).find(object => object.metadata.name === name)
  }

  /**
   * Changes an object directly, without an API call. It gets a new resourceVersion if anything has
   * changed.
   */
  update(object: Mutable, change: () => void): void {
    const before = JSON.stringify(object)
    change()
    if (JSON.stringify(object) !== before) this.#touch(object)
  }

  setStatus(object: Mutable, status: Record<string, unknown>): void {
    if (JSON.stringify(object.status) === JSON.stringify(status)) return
    object.status = status
    this.#touch(object)
  }

  editSpec(object: Mutable, spec: JsonObject): void {
    mergePatch((object.spec ??= {}), spec)
    this.#bump(object)
    this.#touch(object)
  }

  podsOf(set: Mutable): Mutable[] {
    return this.all('Pod').filter(
      pod => pod.metadata.ownerReferences?.[0]?.uid === set.metadata.uid,
    )
  }

  /** Returns the PVCs that the pod's StatefulSet created for the pod. */
  claimsOf(pod: Mutable): Mutable[] {
    const set = pod.metadata.ownerReferences?.[0]?.name ?? ''
    return listAt(this.find('StatefulSet', set), 'spec', 'volumeClaimTemplates').flatMap(
      claim =>
        this.find(
          'PersistentVolumeClaim',
          `${textAt(claim, 'metadata', 'name')}-${pod.metadata.name}`,
        ) ?? [],
    )
  }

  /** Records an event of one of Kubernetes' own controllers. */
  tell({ uid }: { readonly uid: string }, message: string, reason: string = ''): void {
    if (this.dropsEvents) return
    const at = formatTime(this.nowMs)
    const metadata = { name: 'event', namespace: '', uid: '', resourceVersion: '' }
    const about = { involvedObject: { uid }, lastTimestamp: at, type: 'Warning', reason, message }
    this.#told.push({ apiVersion: 'v1', kind: 'Event', metadata, ...about })
    if (this.#told.length > EVENTS_MAX) this.#told.shift()
  }

  /** Deletes objects whose owner no longer exists. */
  collectGarbage(): void {
    const alive = new Set([...this.objects.values()].map(object => object.metadata.uid))
    for (const object of this.objects.values()) {
      const owner = object.metadata.ownerReferences?.[0]?.uid
      if (owner === undefined || alive.has(owner) || this.#random.int(2) === 0) continue
      if (object.kind === 'Pod') this.terminate(object)
      else this.delete(object)
    }
  }

  /**
   * Simulates volume expansion. Each PVC's volume grows to the requested size, and then its file
   * system grows.
   */
  runClaims(): void {
    for (const claim of this.all('PersistentVolumeClaim')) {
      const { name } = claim.metadata
      const pod = this.find('Pod', name.slice(name.indexOf('-') + 1))?.metadata.uid ?? ''
      this.setStatus(claim, this.volumes.statusOf(claim, pod, this.nowMs))
    }
  }

  // --- inside ---

  #merge(found: Mutable, manifest: Manifest): void {
    const before = canonicalJson(found.spec)
    if (manifest.kind === 'StatefulSet') {
      checkImmutable(found, manifest)
      checkVariables(found, manifest)
    }
    for (const [field, value] of Object.entries(manifest)) {
      if (field === 'metadata') continue
      const own = structured(value)
      const kept = field === 'spec' ? this.#holdReplicas(found, manifest) : {}
      const merged = isObject(own as never) ? { ...kept, ...(own as object) } : own
      ;(found as unknown as Record<string, unknown>)[field] = merged
    }
    const { metadata } = found
    const owners = mergeOwners(metadata.ownerReferences, manifest.metadata.ownerReferences)
    if (owners.length > 0) metadata.ownerReferences = owners
    metadata.labels = { ...metadata.labels, ...manifest.metadata.labels }
    metadata.annotations = { ...metadata.annotations, ...manifest.metadata.annotations }
    if (canonicalJson(found.spec) !== before) this.#bump(found)
    this.#touch(found)
  }

  /**
   * Returns the `replicas` that a ZkObservers resource gets if the operator applies a manifest
   * without that field. The value falls back to 1 if the operator was the field's only manager.
   * Otherwise it stays the same.
   */
  #holdReplicas({ metadata: { uid }, spec }: Mutable, manifest: Manifest): object {
    if (manifest.kind !== 'ZkObservers') return {}
    const isNamed = objectAt(manifest, 'spec')['replicas'] !== undefined
    const isDropped = this.#ownReplicas.delete(uid) && !isNamed
    if (isNamed) this.#ownReplicas.add(uid)
    return { replicas: isDropped ? 1 : spec?.['replicas'] }
  }

  #bump(object: Mutable): void {
    object.metadata.generation = (object.metadata.generation ?? 0) + 1
  }

  #touch(object: Mutable): void {
    object.metadata.resourceVersion = String(++this.#version)
    this.#remember()
  }

  #remember(): void {
    if (this.staleness === 0) return
    const objects = [...this.objects].filter(([, { kind }]) => SEEN_LATE.has(kind))
    this.#past.push(new Map(objects.map(([id, object]) => [id, structured<LiveObject>(object)])))
    if (this.#past.length > 30) this.#past.shift()
  }

  #call(when: 'before' | 'after', what: string): void {
    this.onCall(when, what)
    if (when === 'before' && this.conflictOdds > 0 && this.#random.int(this.conflictOdds) === 0) {
      throw new KubeError('Conflict', `${what}: another client was faster`)
    }
  }

  #find(key: ObjectKey): Mutable {
    const found = this.objects.get(idOf(key))
    if (found === undefined) throw new KubeError('NotFound', `${key.kind} ${key.name} is gone`)
    return found
  }

  #check(object: Mutable, { uid, resourceVersion }: Precondition): void {
    const { metadata } = object
    if (metadata.uid !== uid) throw new KubeError('Conflict', `${metadata.name} has another uid`)
    if (resourceVersion !== undefined && resourceVersion !== metadata.resourceVersion) {
      throw new KubeError('Conflict', `${metadata.name} has changed`)
    }
  }
}

/**
 * Returns the API server's response to a patch with the wrong uid. The API server reports an
 * attempt to change an immutable field. (For a delete with the wrong uid, it reports a failed
 * precondition.)
 */
function otherUid({ kind, metadata: { name } }: Mutable, uid: string): KubeAnswer {
  const message = `Invalid value: "${uid}": field is immutable`
  const causes = [{ reason: 'FieldValueInvalid', message, field: 'metadata.uid' }]
  const text = `${kind} "${name}" is invalid: metadata.uid: ${message}`
  return { status: 422, body: JSON.stringify({ message: text, details: { causes } }) }
}

function isHealthy(pod: Mutable): boolean {
  const isReady = conditionOf(pod, 'Ready')?.['status'] === 'True'
  return isReady && pod.metadata.deletionTimestamp === undefined
}

function noBudget({ metadata: { name } }: Mutable, needed: number, healthy: number): KubeAnswer {
  const message = `The disruption budget ${name} needs ${needed} healthy pods and has ${healthy} currently`
  const causes = [{ reason: 'DisruptionBudget', message }]
  return { status: 429, body: JSON.stringify({ message: 'Cannot evict pod', details: { causes } }) }
}

/**
 * Simulates the API server's refusal of an environment variable that has both `value` and
 * `valueFrom`. A server-side apply can produce such a variable if another client has set a variable
 * with the same name, because the two are merged.
 */
function checkVariables(found: Mutable, manifest: Manifest): void {
  const envOf = (set: unknown): readonly unknown[] =>
    listAt(listAt(set, 'spec', 'template', 'spec', 'containers')[0], 'env')
  for (const wanted of envOf(manifest)) {
    const other = envOf(found).find(each => textAt(each, 'name') === textAt(wanted, 'name'))
    const hasValue = (entry: unknown): boolean => textAt(entry, 'value') !== undefined
    if (other === undefined || hasValue(other) === hasValue(wanted)) continue
    throw new KubeError('Invalid', 'valueFrom: may not be specified when `value` is not empty')
  }
}

/** Merges owners by uid. At most one of them may be the controller. */
function mergeOwners(
  found: readonly OwnerReference[] = [],
  applied: readonly OwnerReference[] = [],
): readonly OwnerReference[] {
  const uids = new Set(applied.map(owner => owner.uid))
  const owners = [...found.filter(owner => !uids.has(owner.uid)), ...applied]
  if (owners.filter(owner => owner.controller).length > 1) {
    throw new KubeError('Invalid', 'metadata.ownerReferences: only one may be the controller')
  }
  return owners
}

function checkImmutable(found: Mutable, manifest: Manifest): void {
  for (const field of ['volumeClaimTemplates', 'selector', 'serviceName', 'podManagementPolicy']) {
    const now = objectAt(manifest, 'spec')[field]
    if (canonicalJson(found.spec?.[field]) !== canonicalJson(now)) {
      throw new KubeError('Invalid', `spec.${field} of ${found.metadata.name} cannot be changed`)
    }
  }
}

/** Applies a JSON merge patch (RFC 7386). */
export function mergePatch(target: Record<string, unknown>, patch: JsonObject): void {
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete target[key]
    else if (isObject(value)) {
      const inner = isObject(target[key] as never) ? { ...(target[key] as object) } : {}
      target[key] = inner
      mergePatch(inner, value)
    } else target[key] = value
  }
}

function keyFrom({ apiVersion, kind, metadata }: Manifest): ObjectKey {
  return { apiVersion, kind, namespace: metadata.namespace, name: metadata.name }
}

function idOf({ kind, namespace, name }: ObjectKey): string {
  return `${kind}/${namespace}/${name}`
}

/** A deep copy. */
export function structured<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(structured) as T
  const copy: Record<string, unknown> = {}
  // Use `for...in` because `Object.entries` would allocate an array for each field.
  for (const key in value) {
    const inner: unknown = value[key]
    if (inner !== undefined) copy[key] = structured(inner)
  }
  return copy as T
}
