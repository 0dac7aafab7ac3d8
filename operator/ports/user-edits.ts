/** Detects changes that users make to a ZkCluster or ZkObservers. */
import { canonical } from '../api/manifest.ts'
import type { LiveObject } from './kube-api.ts'

/**
 * Filters watch events. Without this filter, each of the operator's own status updates would
 * trigger another reconciliation.
 */
export class UserEdits {
  readonly #known = new Map<string, string>()

  /**
   * Checks whether a Kubernetes watch event reports more than just a change of the object's status.
   */
  isEdit(type: string, { metadata }: LiveObject): boolean {
    const { uid, generation, deletionTimestamp, labels, annotations } = metadata
    const state = canonical({ generation, deletionTimestamp, labels, annotations })
    const before = this.#known.get(uid)
    if (type === 'DELETED') this.#known.delete(uid)
    else this.#known.set(uid, state)
    return type !== 'MODIFIED' || state !== before
  }
}
