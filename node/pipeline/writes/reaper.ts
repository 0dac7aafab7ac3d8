import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import type { Config } from '../../config/config.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import { Field } from '../../tree/memory/columns.ts'
import { ttlOf } from '../../tree/owner.ts'
import type { Pipeline } from '../pipeline.ts'
import { proposeReap } from './prepare.ts'

/**
 * The usual time between two batches of deletions. The size of a batch is chosen so that the
 * deletions that `maxPerMinute` allows are spread evenly over the minute.
 */
const WAKE_UP_MS = 100
/**
 * Limits how many deletions may be proposed but not yet applied. The limit is on the total length
 * of their paths.
 */
const IN_FLIGHT_CHARACTERS_MAX = 500_000

/** Deletes containers that became empty and TTL znodes that have expired. */
export class ZnodeReaper {
  readonly #pipeline: Pipeline
  readonly #timers: Timers
  readonly #options: Config['limits']['containers']
  readonly #check: Alarm
  /**
   * The ids of the znodes to delete. We don't store their paths, because all those paths together
   * could take as much memory as the tree.
   */
  #due: number[] = []
  readonly #inFlight = { characters: 0, untilZxid: 0n }
  #next: Alarm | undefined = undefined

  constructor(pipeline: Pipeline, timers: Timers) {
    this.#pipeline = pipeline
    this.#timers = timers
    this.#options = pipeline.config.limits.containers
    this.#check = timers.every(this.#options.checkIntervalMs, () => this.#scan())
  }

  stop(): void {
    this.#check.cancel()
    this.#next?.cancel()
    this.#due = []
  }

  #scan(): void {
    if (this.#due.length > 0) return
    this.#due = reapableZnodes(this.#pipeline.database.tree, this.#rules()).reverse()
    if (this.#due.length > 0) this.#reapSome()
  }

  #rules(): ReapRules {
    const { clock } = this.#pipeline.ports
    return { nowMs: clock.wallMs(), neverUsedMs: this.#options.maxNeverUsedMs }
  }

  #reapSome(): void {
    const perWakeUp = Math.max(1, Math.floor((this.#options.maxPerMinute * WAKE_UP_MS) / 60_000))
    this.#pipeline.cycle(() => this.#propose(perWakeUp))
    if (this.#due.length === 0) return
    const pauseMs = Math.max(1, (60_000 * perWakeUp) / Math.max(1, this.#options.maxPerMinute))
    this.#next = this.#timers.after(pauseMs, () => this.#reapSome())
  }

  #propose(count: number): void {
    const { tree, lastZxid } = this.#pipeline.database
    const [rules, inFlight] = [this.#rules(), this.#inFlight]
    if (lastZxid >= inFlight.untilZxid) inFlight.characters = 0
    for (let i = 0; i < count && inFlight.characters < IN_FLIGHT_CHARACTERS_MAX; i++) {
      const node = this.#due.pop()
      if (node === undefined) return
      // Check the znode again, because minutes may have passed since the scan. The znode may have
      // changed, or its id may have been reused.
      if (!tree.columns.has(node) || !isReapable(tree, node, rules)) continue
      const path = tree.path(node)
      proposeReap(this.#pipeline, path)
      inFlight.characters += path.length
      inFlight.untilZxid = this.#pipeline.lastProposed
    }
  }
}

interface ReapRules {
  readonly nowMs: number
  /**
   * Containers that never had a child are deleted after this long without a change. With 0, they
   * are never deleted.
   */
  readonly neverUsedMs: number
}

/**
 * Returns the ids of the containers and TTL znodes that are due for deletion. The caller proposes a
 * deleteContainer for each of them. Each znode is checked again when its deletion is prepared.
 */
export function reapableZnodes(tree: DataTree, rules: ReapRules): number[] {
  const due: number[] = []
  for (const nodes of [tree.containers, tree.ttlNodes]) {
    for (const node of nodes) if (isReapable(tree, node, rules)) due.push(node)
  }
  return due
}

function isReapable(tree: DataTree, node: number, rules: ReapRules): boolean {
  if (tree.childCount(node) > 0) return false
  if (tree.containers.has(node)) return isContainerDue(tree, node, rules)
  if (!tree.ttlNodes.has(node)) return false
  const { columns } = tree
  const ttlMs = ttlOf(columns.get(node, Field.owner), columns.get(node, Field.owner + 1))
  return rules.nowMs - tree.number(node, Field.mtime) > ttlMs
}

function isContainerDue(tree: DataTree, node: number, rules: ReapRules): boolean {
  if (tree.columns.get(node, Field.cversion) > 0) return true
  return rules.neverUsedMs > 0 && rules.nowMs - tree.number(node, Field.mtime) > rules.neverUsedMs
}
