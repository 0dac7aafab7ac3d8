import { RingQueue } from './ring.ts'

/** How many deleted keys may keep their entry in the table, in case they are set again. */
const TOMBSTONES_MAX = 128

interface Slot<V> {
  value: V | undefined
  hasTombstone: boolean
}

/**
 * A Map for a large table in which a few keys come and go all the time. V8's Map leaves a deleted
 * entry in its hash chain until the table is full. So each time the same key is deleted and set
 * again, its chain gets longer and lookups get slower. This class keeps the entry of a deleted key
 * for a while, and reuses the entry if the key is set again.
 */
export class SteadyMap<K, V extends object | number> {
  readonly #slots = new Map<K, Slot<V>>()
  readonly #tombstones = new RingQueue<readonly [K, Slot<V>]>()
  #size = 0

  get size(): number {
    return this.#size
  }

  get(key: K): V | undefined {
    return this.#slots.get(key)?.value
  }

  set(key: K, value: V): void {
    const slot = this.#slots.get(key)
    if (slot?.value === undefined) this.#size++
    if (slot === undefined) this.#slots.set(key, { value, hasTombstone: false })
    else slot.value = value
  }

  delete(key: K): void {
    const slot = this.#slots.get(key)
    if (slot?.value === undefined) return
    slot.value = undefined
    this.#size--
    if (slot.hasTombstone) return
    slot.hasTombstone = true
    this.#tombstones.push([key, slot])
    if (this.#tombstones.length <= TOMBSTONES_MAX) return
    const [oldKey, oldSlot] = this.#tombstones.shift()!
    oldSlot.hasTombstone = false
    if (oldSlot.value === undefined) this.#slots.delete(oldKey)
  }

  *keys(): Generator<K> {
    for (const [key] of this) yield key
  }

  *[Symbol.iterator](): Generator<readonly [K, V]> {
    for (const [key, { value }] of this.#slots) if (value !== undefined) yield [key, value]
  }
}
