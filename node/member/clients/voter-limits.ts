/**
 * Tracks the largest tree that each voter can hold. Every member remembers these limits across role
 * changes and restarts. Otherwise a new leader wouldn't know the limit of a voter that is down. The
 * tree could then grow so large that this voter can't start again.
 */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { VoterLimit } from '../../pipeline/memory/tree-limit.ts'

export type TreeLimits = ReadonlyMap<PeerId, number>

export interface SavedTreeLimits {
  load(): TreeLimits
  /** Saves the limits in the background. It never throws, even if the write fails. */
  save(limits: TreeLimits): void
}

export class VoterLimits {
  readonly #store: SavedTreeLimits | undefined
  #all: TreeLimits

  constructor(store: SavedTreeLimits | undefined) {
    this.#store = store
    this.#all = store?.load() ?? new Map()
  }

  /** All limits. Every change produces a new object. */
  get all(): TreeLimits {
    return this.#all
  }

  /** Sets a member's limit, or removes it if the member reports none. */
  set(id: PeerId, bytes: number | undefined): void {
    if (this.#all.get(id) === bytes) return
    const all = new Map(this.#all)
    if (bytes === undefined) all.delete(id)
    else all.set(id, bytes)
    this.#all = all
    this.#store?.save(all)
  }

  /** Adopts the leader's limits, given as pairs of an id and a number of bytes. */
  replace(pairs: readonly number[]): void {
    const ids = pairs.filter((_, i) => i % 2 === 0)
    for (const id of this.#all.keys()) if (!ids.includes(id)) this.set(id, undefined)
    for (const [i, id] of ids.entries()) this.set(id, pairs[2 * i + 1])
  }

  smallest(ids: readonly PeerId[]): VoterLimit | undefined {
    let limit: VoterLimit | undefined
    for (const member of ids) {
      const bytes = this.#all.get(member)
      if (bytes !== undefined && bytes < (limit?.bytes ?? Infinity)) limit = { bytes, member }
    }
    return limit
  }
}
