/**
 * Simulates volumes for the tests. It models which sizes the API server lets a
 * PersistentVolumeClaim request, and how the resizer and the kubelets carry out and report a
 * resize.
 */

import { KubeError } from '../../../lib/kubernetes/errors.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { parseQuantity, printQuantity } from '../../api/quantity.ts'
import { objectAt, textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import type { LiveObject } from '../../ports/kube-api.ts'

interface Growth {
  readonly size: string
  readonly sinceMs: number
  /** The uid of the pod that was using the volume when the volume began to grow. */
  readonly pod: string
  /** True if the storage has grown, but the file system hasn't yet. */
  readonly isAtNode: boolean
}

export class TestVolumes {
  /** Whether the StorageClass of the PersistentVolumeClaims allows them to grow. */
  allowsGrowth: boolean = true
  /**
   * How long a mounted file system takes to grow. With Infinity, it doesn't grow until a new pod
   * mounts it.
   */
  growthMs: number = 0
  /** Why the storage can't grow, for example a full pool or a quota. Undefined if it can. */
  poolError: string | undefined
  /**
   * Whether the storage driver gives up when `poolError` is set. If false, the driver keeps trying,
   * and the error appears only in Kubernetes Events.
   */
  isPoolErrorFinal: boolean = true
  /** Why the driver can't grow any file system, mounted or not. Undefined if it can. */
  nodeError: string | undefined
  /**
   * How long the resizer waits before it retries after a `nodeError`. Each retry resets the
   * timestamp of the PVC's FileSystemResizePending condition.
   */
  triesAgainMs: number = 300_000
  /** Whether new claims get volumes. */
  binds: boolean = true
  /** Creates a warning event about the object with this uid. */
  tell: (uid: string, reason: string, message: string) => void = () => {}
  /** The volumes that are growing, by the uid of their claim. */
  readonly #growing = new Map<string, Growth>()

  /**
   * Returns the patch as the API server would apply it, with quantities in canonical form. Throws
   * the API server's error if this change of the claim's spec isn't allowed.
   */
  admit(claim: LiveObject, patch: JsonObject): JsonObject {
    const wanted = sizeOf(patch)
    if (wanted === undefined) return patch
    const name = claim.metadata.name
    const [now, has] = [parseQuantity(sizeOf(claim)) ?? 0, capacityOf(claim)]
    const bytes = parseQuantity(wanted) ?? 0
    if (bytes > now && !this.allowsGrowth) {
      const message = 'the storageclass that provisions the pvc must support resize'
      throw new KubeError('Forbidden', message)
    }
    if (has === undefined && bytes !== now) {
      const message = 'spec is immutable after creation except resources.requests for bound claims'
      throw new KubeError('Invalid', `${name}: ${message}`)
    }
    // A claim may lower its requested size only if the new size is still above its current
    // capacity.
    if (bytes < now && bytes <= (has ?? 0)) {
      throw new KubeError('Invalid', `${name}: field can not be less than status.capacity`)
    }
    return { ...patch, spec: { resources: { requests: { storage: printQuantity(bytes) } } } }
  }

  /**
   * Whether a pod can mount this claim. It can't until the claim has a volume, or while the driver
   * fails to grow the file system.
   */
  canMount(claim: LiveObject): boolean {
    if (capacityOf(claim) === undefined) return false
    const { nodeError } = this
    if (nodeError === undefined || !this.#growing.has(claim.metadata.uid)) return true
    return nodeError.includes('FailedPrecondition')
  }

  /**
   * Advances the simulation of a claim by one step, and returns the claim's new status. `pod` is
   * the uid of the pod that has mounted the claim.
   */
  statusOf(claim: LiveObject, pod: string, nowMs: number): Record<string, unknown> {
    const wanted = this.#sizeInWork(claim)
    const has = textAt(claim, 'status', 'capacity', 'storage')
    if (has === undefined) {
      if (!this.binds) return { phase: 'Pending' }
      return { phase: 'Bound', capacity: { storage: wanted }, conditions: [] }
    }
    const isGrown = (parseQuantity(has) ?? 0) >= (parseQuantity(wanted) ?? 0)
    const problem = isGrown ? undefined : this.#growthOf(claim, wanted, pod, nowMs)
    if (problem === undefined) this.#growing.delete(claim.metadata.uid)
    const capacity = { storage: isGrown || problem !== undefined ? has : wanted }
    return { phase: 'Bound', capacity, conditions: [], ...problem }
  }

  /**
   * Returns the size to which the volume is growing. That is normally the size that the PVC
   * requests. But once the underlying storage has grown, the file system grows to match it, even if
   * the PVC now requests less.
   */
  #sizeInWork(claim: LiveObject): string {
    const known = this.#growing.get(claim.metadata.uid)
    const wanted = sizeOf(claim) ?? '0'
    const isLess = (parseQuantity(wanted) ?? 0) < (parseQuantity(known?.size) ?? 0)
    return known?.isAtNode === true && isLess ? known.size : wanted
  }

  /**
   * Returns the status fields of a claim whose volume is still growing, or undefined if the volume
   * has finished growing.
   */
  #growthOf(
    { metadata: { uid } }: LiveObject,
    size: string,
    pod: string,
    nowMs: number,
  ): Record<string, unknown> | undefined {
    if (this.poolError !== undefined && !this.isPoolErrorFinal) {
      const known = this.#growing.get(uid)?.size === size ? this.#growing.get(uid) : undefined
      const begun = known ?? { size, sinceMs: nowMs, pod, isAtNode: false }
      this.#growing.set(uid, begun)
      this.tell(uid, 'VolumeResizeFailed', this.poolError)
      const conditions = [condition('Resizing', begun.sinceMs)]
      return { conditions, ...allocated(size, 'ControllerResizeInProgress') }
    }
    if (this.poolError !== undefined) {
      const conditions = [condition('ControllerResizeError', nowMs, this.poolError)]
      return { conditions, ...allocated(size, 'ControllerResizeInfeasible') }
    }
    const known = this.#growing.get(uid)
    const isNew = known?.size !== size
    const isTriedAgain =
      this.nodeError !== undefined && nowMs - (known?.sinceMs ?? 0) > this.triesAgainMs
    const begun = isNew || isTriedAgain ? { size, sinceMs: nowMs, pod, isAtNode: true } : known
    this.#growing.set(uid, begun)
    // Kubernetes sets this condition whenever the node has to grow the file system, even if that
    // takes only a moment.
    const pending = condition('FileSystemResizePending', begun.sinceMs)
    if (this.nodeError !== undefined) {
      const conditions = [pending, condition('NodeResizeError', begun.sinceMs, this.nodeError)]
      return { conditions, ...allocated(size, 'NodeResizeInfeasible') }
    }
    const isDone = begun.pod !== pod || nowMs - begun.sinceMs >= this.growthMs
    if (isDone) return undefined
    return { conditions: [pending], ...allocated(size, 'NodeResizePending') }
  }
}

function sizeOf(claim: unknown): string | undefined {
  return textAt(objectAt(claim, 'spec', 'resources', 'requests'), 'storage')
}

function capacityOf(claim: unknown): number | undefined {
  return parseQuantity(textAt(claim, 'status', 'capacity', 'storage'))
}

function condition(type: string, sinceMs: number, message?: string): JsonObject {
  const since = { type, status: 'True', lastTransitionTime: formatTime(sinceMs) }
  return message === undefined ? since : { ...since, message }
}

function allocated(size: string, state: string): Record<string, unknown> {
  return { allocatedResources: { storage: size }, allocatedResourceStatuses: { storage: state } }
}
