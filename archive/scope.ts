/** Limits a replay to a part of the tree, so that reading a past state needs little memory. */

import { ErrorCode } from '../lib/wire/errors.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { CONFIG_PATH, parentOf, QUOTA_PATH } from '../lib/wire/paths.ts'
import type { Reader } from '../lib/wire/reader.ts'
import type { PathAndData } from '../lib/wire/records/path-and-data.ts'
import type { Txn } from '../lib/wire/records/txn.ts'
import { utf8Bytes } from '../lib/wire/utf8.ts'
import { dataViewOf, isSameRange } from '../lib/wire/views.ts'
import { databaseTarget, type TreeTarget } from '../node/storage/snapshots/tree-stream.ts'
import type { Database } from '../node/tree/database.ts'

/** How much to keep at a path: only the znode, the znode and its children, or its whole subtree. */
export type ScopeDepth = 'znode' | 'children' | 'subtree'

const CHECKED_EVERY_BYTES: number = 1 << 20
/** The approximate memory overhead of a znode or a transaction, not counting its data. */
const RECORD_BYTES = 256

const CREATES: ReadonlySet<number> = new Set([
  OpCode.create,
  OpCode.create2,
  OpCode.createContainer,
  OpCode.createTtl,
])

const QUOTA_PREFIX = `${QUOTA_PATH}/`

/**
 * The part of a tree to keep: the chosen znodes, their parents, and all quotas. The kept znodes
 * have their correct data, ACLs and sequence counters. Their `numChildren` counts only the children
 * that are in the scope.
 */
export class TreeScope {
  /** True if the scope is the whole tree. Only then can it be compared with the leader's digest. */
  readonly isWhole: boolean
  /** Throws ArchiveError if the process is running out of memory. */
  readonly checkMemory: () => void
  readonly #paths = new Set([''])
  readonly #prefixes: readonly string[]
  readonly #firstSubtree: DataView | undefined
  readonly #depth: ScopeDepth
  #uncheckedBytes = 0

  constructor(tops: readonly string[], depth: ScopeDepth, checkMemory: () => void = () => {}) {
    this.isWhole = depth === 'subtree' && tops.includes('/')
    this.checkMemory = checkMemory
    this.#depth = depth
    this.#prefixes = depth === 'znode' ? [] : tops.map(top => (top === '/' ? top : `${top}/`))
    const [first] = depth === 'subtree' ? this.#prefixes : []
    this.#firstSubtree = first === undefined ? undefined : dataViewOf(utf8Bytes(first))
    for (const top of [...tops, QUOTA_PATH, CONFIG_PATH]) {
      for (let path = top; path !== ''; path = parentOf(path)) this.#paths.add(path)
    }
  }

  /** Fills an empty database from a snapshot. */
  loader(database: Database): TreeTarget {
    const all = databaseTarget(database)
    return {
      ...all,
      node: reader => {
        this.#uncheckedBytes += reader.remaining + RECORD_BYTES
        if (this.#isCheckDue()) this.checkMemory()
        if (this.isWhole || this.#holds(peekPath(reader))) all.node(reader)
      },
    }
  }

  apply(database: Database, txn: Txn): void {
    database.apply(txn, (body, node, err) => {
      this.#uncheckedBytes += RECORD_BYTES
      if (!('znode' in body)) return
      this.#uncheckedBytes += body.znode.dataLength
      // `node` is negative if no znode was created. That can happen without an error: in a failed
      // multi, the operations before the failing one report success but have no effect.
      if (this.isWhole || err !== ErrorCode.ok || node < 0 || !CREATES.has(body.type)) return
      // Delete a new znode that is outside the scope. It had to be created first, so that its
      // parent's counters are updated.
      if (!this.#isInFirstSubtree(body.znode) && !this.#holds(body.path)) database.tree.delete(node)
    })
    if (!this.#isCheckDue()) return
    if (database.isWasteful) while (database.compact());
    this.checkMemory()
  }

  /** Decides the usual case without decoding the path. */
  #isInFirstSubtree({ view, pathStart, pathLength }: PathAndData): boolean {
    const prefix = this.#firstSubtree
    if (prefix === undefined || pathLength < prefix.byteLength) return false
    return isSameRange(view, pathStart, prefix, 0, prefix.byteLength)
  }

  #holds(path: string): boolean {
    for (const prefix of this.#prefixes) {
      if (!path.startsWith(prefix)) continue
      if (this.#depth === 'subtree' || !path.includes('/', prefix.length)) return true
    }
    return this.#paths.has(path) || path.startsWith(QUOTA_PREFIX)
  }

  #isCheckDue(): boolean {
    if (this.#uncheckedBytes < CHECKED_EVERY_BYTES) return false
    this.#uncheckedBytes = 0
    return true
  }
}

export const WHOLE_TREE: TreeScope = new TreeScope(['/'], 'subtree')

function peekPath(reader: Reader): string {
  const { position } = reader
  const path = reader.string()
  reader.position = position
  return path ?? ''
}
