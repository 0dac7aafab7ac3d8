/**
 * The operator's interface to Kubernetes. operator/io implements it, and tests use a fake
 * (`TestKube`).
 */
import { textOfBase64 } from '../../lib/wire/base64.ts'
import type { Kind } from '../api/kinds.ts'
import type { JsonObject, Manifest, ObjectKey, ObjectRef } from '../api/manifest.ts'
import { textAt } from '../api/read.ts'

/** An object as the API server returns it. */
export interface LiveObject extends Manifest {
  readonly metadata: Manifest['metadata'] & {
    readonly uid: string
    readonly resourceVersion: string
    readonly generation?: number
    readonly creationTimestamp?: string
    readonly deletionTimestamp?: string
  }
}

export interface Precondition {
  readonly uid: string
  readonly resourceVersion?: string
}

export interface RemoveOptions {
  /** If true, the objects that the deleted object owns are kept, such as a StatefulSet's pods. */
  readonly orphan?: boolean
}

export interface EventRecord {
  readonly about: ObjectRef
  readonly type: 'Normal' | 'Warning'
  /** A single machine-readable word. */
  readonly reason: string
  readonly message: string
}

/**
 * The Kubernetes API. Reads are live, except in a check (controller/check.ts) and for the objects
 * of cache/application-index.ts. All failures are reported as KubeError.
 */
export interface KubeApi {
  /**
   * True if the option `guardPods` is on. A cluster may then use only Secrets that are labelled
   * with its name.
   */
  readonly guardsPods?: boolean
  /** Reads an object, or returns undefined if it doesn't exist. */
  get(key: ObjectKey): Promise<LiveObject | undefined>
  /**
   * Lists objects. `selector` is a label selector such as `a=b,c=d`, and an empty one selects all.
   */
  list(kind: Kind, namespace: string, selector: string): Promise<readonly LiveObject[]>
  /** Performs a server-side apply with the operator's field manager, and overrides conflicts. */
  apply(manifest: Manifest): Promise<void>
  /**
   * Preserves fields that the operator is about to stop managing, by applying their current values
   * with a second field manager. Otherwise the API server would remove those fields once the
   * operator's manifest omits them. Rejects with a conflict if the values have changed.
   */
  keep(manifest: Manifest): Promise<void>
  /**
   * Like `apply`, for the status subresource. With a `resourceVersion`, it rejects with a conflict
   * if the object has changed.
   */
  applyStatus(manifest: Manifest): Promise<void>
  /** Sends a merge patch. Fails if the object's uid or resource version differs from `only`. */
  patch(key: ObjectKey, patch: JsonObject, only: Precondition): Promise<void>
  /**
   * Replaces the labels and the whole pod template of an existing StatefulSet with those of `set`,
   * even if other clients own some of their fields. Rejects with a conflict if the StatefulSet has
   * a different `resourceVersion`.
   */
  replaceTemplate(set: Manifest, resourceVersion: string): Promise<void>
  remove(key: ObjectKey, only: Precondition, options?: RemoveOptions): Promise<void>
  /**
   * Evicts a pod, as a node drain does. Rejects with BudgetError if the pod's PodDisruptionBudget
   * allows no more disruptions.
   */
  evict(pod: ObjectKey, only: Precondition): Promise<void>
  /** Records an event. It never rejects, because a lost event must not fail a reconciliation. */
  record(event: EventRecord): Promise<void>
  /** Lists the events about exactly this object. Kubernetes keeps events for an hour. */
  eventsAbout(about: ObjectRef): Promise<readonly LiveObject[]>
}

/** Returns a client like `kube`, in which some methods are replaced. */
export function overriding(kube: KubeApi, methods: Partial<KubeApi>): KubeApi {
  return {
    guardsPods: kube.guardsPods === true,
    get: (...args) => kube.get(...args),
    list: (...args) => kube.list(...args),
    apply: (...args) => kube.apply(...args),
    keep: (...args) => kube.keep(...args),
    applyStatus: (...args) => kube.applyStatus(...args),
    patch: (...args) => kube.patch(...args),
    replaceTemplate: (...args) => kube.replaceTemplate(...args),
    remove: (...args) => kube.remove(...args),
    evict: (...args) => kube.evict(...args),
    record: (...args) => kube.record(...args),
    eventsAbout: (...args) => kube.eventsAbout(...args),
    ...methods,
  }
}

/** Sets annotations of an object; null removes one. */
export function annotate(
  kube: KubeApi,
  { apiVersion, kind, namespace, name, uid }: ObjectRef,
  annotations: JsonObject,
): Promise<void> {
  return kube.patch({ apiVersion, kind, namespace, name }, { metadata: { annotations } }, { uid })
}

/** The decoded value of a key in a Secret. Empty if the Secret or the key is missing. */
export function secretText(secret: unknown, key: string): string {
  return textOfBase64(textAt(secret, 'data', key) ?? '')
}
