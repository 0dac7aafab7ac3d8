/**
 * A state for each path, in the order in which the paths were added. A Map would do the same, but
 * with half a million paths it takes a quarter of a copy's CPU time, most of it for garbage
 * collection.
 */
export class PathStates<State> {
  readonly #paths: string[] = []
  readonly #states: State[] = []
  /** A hash table with linear probing. Each slot has a hash, and a position plus 1 or else 0. */
  #slots = new Int32Array(64)
  /** The position after the last one that `get` has found. */
  #expected = 0

  get size(): number {
    return this.#paths.length
  }

  get paths(): readonly string[] {
    return this.#paths
  }

  /** Returns the position of the new entry, or -1 if the path is already there. */
  add(path: string, state: State): number {
    const hash = hashOf(path)
    const slot = this.#slotOf(path, hash)
    if (this.#slots[slot + 1] !== 0) return -1
    this.#slots[slot] = hash
    this.#slots[slot + 1] = this.#paths.push(path)
    this.#states.push(state)
    if (4 * this.size > this.#slots.length) this.#grow()
    return this.size - 1
  }

  /** Returns -1 for an unknown path. */
  positionOf(path: string): number {
    return this.#slots[this.#slotOf(path, hashOf(path)) + 1]! - 1
  }

  at(position: number): State | undefined {
    return position < 0 ? undefined : this.#states[position]
  }

  setAt(position: number, state: State): void {
    this.#states[position] = state
  }

  /** This is fastest if the paths are asked for in their own order. */
  get(path: string): State | undefined {
    const position = this.#paths[this.#expected] === path ? this.#expected : this.positionOf(path)
    this.#expected = position + 1
    return this.at(position)
  }

  has(path: string): boolean {
    return this.positionOf(path) >= 0
  }

  /** The paths that have one of these states. */
  having(...wanted: readonly State[]): string[] {
    const states = this.#states
    if (!wanted.some(state => states.includes(state))) return []
    return this.#paths.filter((_, position) => wanted.includes(states[position]!))
  }

  /** Returns the slot of the path, or the free slot where it belongs. */
  #slotOf(path: string, hash: number): number {
    const slots = this.#slots
    const mask = slots.length - 2
    for (let slot = hash & mask; ; slot = (slot + 2) & mask) {
      const entry = slots[slot + 1]!
      if (entry === 0 || (slots[slot] === hash && this.#paths[entry - 1] === path)) return slot
    }
  }

  #grow(): void {
    const old = this.#slots
    this.#slots = new Int32Array(2 * old.length)
    for (let from = 0; from < old.length; from += 2) {
      const entry = old[from + 1]!
      if (entry === 0) continue
      const slot = this.#slotOf(this.#paths[entry - 1]!, old[from]!)
      this.#slots[slot] = old[from]!
      this.#slots[slot + 1] = entry
    }
  }
}

/** FNV-1a, with the well-mixed high bits folded into the low ones that choose the slot. */
function hashOf(path: string): number {
  let hash = 0x811c9dc5 | 0
  for (let i = 0; i < path.length; i++) hash = Math.imul(hash ^ path.charCodeAt(i), 0x01000193)
  return hash ^ (hash >>> 15)
}
