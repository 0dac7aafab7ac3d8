/**
 * The tree with its sessions and watches, and how transactions change them. Live requests, recovery
 * and learners all use this code (disk.md "Fuzzy snapshots and replay").
 */
import { failInvariant, unreachable } from '../../lib/base/invariant.ts'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { type SessionId, type Zxid, zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { parentLength } from '../../lib/wire/path-bytes.ts'
import type { CreateTxn } from '../../lib/wire/records/create.ts'
import type { SetDataRecord } from '../../lib/wire/records/set-data.ts'
import type {
  CloseSessionTxn,
  MultiTxn,
  SetAclTxn,
  SingleTxn,
  Txn,
} from '../../lib/wire/records/txn.ts'
import { DataTree, NOT_FOUND, ROOT, type TreeOptions } from './data-tree.ts'
import { isSystemPath } from './digests/digest.ts'
import { type AnyPath, EncodedPath } from './encoded-path.ts'
import { isClientWrite, newestStatChange, SYSTEM_ZNODE_COUNT } from './last-write.ts'
import { Field } from './memory/columns.ts'
import { ownerWords } from './owner.ts'
import { Watches } from './watches/watches.ts'
import type { OnZnodeMoved } from './znodes.ts'

/**
 * Called after each single operation. `node` is the znode that the operation created or changed, or
 * NOT_FOUND. `err` is `ErrorCode.ok`, or the reason why the operation was refused or skipped during
 * a replay.
 */
export type OnOperationApplied = (body: SingleTxn, node: number, err: ErrorCode) => void

/** The state that snapshots and logs store: the tree, the sessions and the last zxid. */
export class Database {
  readonly tree: DataTree
  /** Global sessions and their time-outs in milliseconds. */
  readonly sessions: Map<SessionId, number> = new Map()
  readonly watches: Watches
  lastZxid: Zxid = zxid(0n)
  /**
   * How many znodes a closeSession has deleted without naming them. Only Apache and releases before
   * 0.9.0 propose such transactions. A replay over a fuzzy snapshot may miss these deletions.
   */
  unnamedDeletions = 0
  /**
   * The newest transaction in which a client changed a znode, or undefined if none has been
   * applied.
   */
  #writeZxid: Zxid | undefined = undefined
  #writeMs = 0
  /**
   * If this database is a placeholder made by `standIn`, this is the number of znodes in the real
   * database. Otherwise it is undefined.
   */
  #standsFor: number | undefined = undefined
  readonly #path = new EncodedPath()
  readonly #parentPath = new EncodedPath()
  #compaction: Iterator<undefined> | undefined = undefined
  #onMoved: OnZnodeMoved | undefined = undefined

  constructor(options: TreeOptions) {
    this.tree = new DataTree(options)
    this.watches = new Watches(options.hashSeed)
  }

  /** The number of znodes that clients have created. */
  get znodeCount(): number {
    return this.#standsFor ?? Math.max(0, this.tree.nodeCount - SYSTEM_ZNODE_COUNT)
  }

  get isStandIn(): boolean {
    return this.#standsFor !== undefined
  }

  /**
   * Returns an empty placeholder that reports this database's zxids and znode count. The member
   * uses the placeholder after it has discarded this database to make room for a new tree. The
   * placeholder must never be changed, served or written to disk.
   */
  standIn(): Database {
    const standIn = new Database(this.tree.options)
    const { zxid: writeZxid, timeMs } = this.lastWrite()
    standIn.lastZxid = this.lastZxid
    standIn.#writeZxid = writeZxid
    standIn.#writeMs = timeMs
    standIn.#standsFor = this.znodeCount
    return standIn
  }

  /** Whether `compact` has work to do. */
  get isWasteful(): boolean {
    const { tree, watches } = this
    if (this.#compaction !== undefined) return true
    return tree.isWasteful || watches.data.isWasteful || watches.child.isWasteful
  }

  /**
   * Does one short step of compaction, which frees unused memory. The ids of znodes may change.
   * Returns true if more steps follow, and false when the compaction has finished. After that,
   * `isWasteful` says whether to compact again.
   */
  compact(onMoved?: OnZnodeMoved): boolean {
    this.#onMoved = onMoved
    this.#compaction ??= this.#compactAll()
    if (this.#compaction.next().done !== true) return true
    this.#compaction = undefined
    return false
  }

  *#compactAll(): Generator<undefined> {
    yield* this.tree.compact((id, newId, hash) => this.#onMoved?.(id, newId, hash))
    yield* this.watches.data.compact()
    yield* this.watches.child.compact()
  }

  /**
   * Applies a transaction. This is the only way to change the database's content. Returns `ok`, or
   * an error code if an operation doesn't match the state of the tree. Such a mismatch can happen
   * when the log is replayed over a fuzzy snapshot.
   */
  apply(txn: Txn, applied?: OnOperationApplied): ErrorCode {
    if (this.#standsFor !== undefined) failInvariant('a stand-in is never changed')
    this.tree.begin(txn.zxid, txn.timeMs)
    const { body } = txn
    const err =
      body.type === OpCode.multi
        ? this.#applyMulti(txn, body, applied)
        : this.#applySingle(txn, body, applied)
    if (txn.zxid > this.lastZxid) this.lastZxid = txn.zxid
    if (isClientWrite(body)) {
      this.#writeZxid = txn.zxid
      this.#writeMs = txn.timeMs
    }
    return err
  }

  /** Zxid and time of the newest change that a client made; both 0 if there is none. */
  lastWrite(): { readonly zxid: Zxid; readonly timeMs: number } {
    if (this.#writeZxid === undefined) {
      ;[this.#writeZxid, this.#writeMs] = newestStatChange(this.tree)
    }
    return { zxid: this.#writeZxid, timeMs: this.#writeMs }
  }

  #applyMulti(txn: Txn, body: MultiTxn, applied?: OnOperationApplied): ErrorCode {
    // All or nothing: if one part is an error, no part is applied.
    const failed = body.txns.some(part => part.type === OpCode.error)
    let first: ErrorCode = ErrorCode.ok
    for (const part of body.txns) {
      if (failed && part.type !== OpCode.error) {
        applied?.(part, NOT_FOUND, ErrorCode.ok)
        continue
      }
      const err = this.#applySingle(txn, part, applied)
      if (first === ErrorCode.ok) first = err
    }
    return first
  }

  #applySingle(txn: Txn, body: SingleTxn, applied?: OnOperationApplied): ErrorCode {
    switch (body.type) {
      case OpCode.setData:
      case OpCode.reconfig:
        return this.#applySetData(txn, body, applied)
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
      case OpCode.createTtl:
        return this.#applyCreate(txn, body, applied)
      case OpCode.delete:
      case OpCode.deleteContainer:
        return report(applied, body, NOT_FOUND, this.#deleteNode(txn, body.path))
      case OpCode.setAcl:
        return this.#applySetAcl(body, applied)
      case OpCode.check:
        return report(applied, body, NOT_FOUND, ErrorCode.ok)
      case OpCode.createSession:
        this.sessions.set(txn.clientId, body.timeoutMs)
        return report(applied, body, NOT_FOUND, ErrorCode.ok)
      case OpCode.closeSession:
        this.#applyCloseSession(txn, body)
        return report(applied, body, NOT_FOUND, ErrorCode.ok)
      case OpCode.error:
        applied?.(body, NOT_FOUND, body.err as ErrorCode)
        return ErrorCode.ok
      default:
        return unreachable(body)
    }
  }

  #applyCreate(txn: Txn, body: CreateTxn, applied?: OnOperationApplied): ErrorCode {
    const { tree, watches } = this
    const { view, pathStart, pathLength, dataLength } = body.znode
    const slash = parentLength(view, pathStart, pathLength)
    const parent = slash < 0 ? NOT_FOUND : tree.findBytes(view, pathStart, slash)
    if (parent === NOT_FOUND) {
      // During a replay, the parent may be missing because it is deleted later in the log.
      return report(applied, body, NOT_FOUND, ErrorCode.noNode)
    }
    const cversion =
      body.parentCVersion === -1
        ? (tree.columns.get(parent, Field.cversion) + 1) | 0
        : body.parentCVersion
    const existing = tree.findBytes(view, pathStart, pathLength)
    if (existing !== NOT_FOUND) {
      // The znode already exists, because we are replaying the log over a fuzzy snapshot that
      // contains a later state of it (ZOOKEEPER-1269). The snapshot may still contain the parent as
      // it was before this create, so update the parent.
      this.#createAgain(txn, body, existing)
      tree.raiseCversion(parent, cversion)
      return report(applied, body, existing, ErrorCode.nodeExists)
    }
    const [ownerHigh, ownerLow] = ownerWords(body, txn.clientId)
    const node = tree.create(parent, body.znode, body.acl, ownerHigh, ownerLow)
    tree.raiseCversion(parent, cversion)
    // Reading `body.path` decodes the path into a string, so do it only if quotas may be affected.
    if (!tree.quotas.isEmpty || isSystemPath(view, pathStart, pathLength)) {
      tree.quotas.created(body.path, Math.max(0, dataLength))
    }
    if (watches.size > 0) {
      const path = this.#path.ofRange(view, pathStart, pathLength)
      // The tree's list is one object for all znodes with this ACL, so a watcher checks it once.
      const acl = tree.acl(node)
      watches.created(path, acl, clientPath(this.#parentOf(path)), tree.acl(parent), txn.zxid)
    }
    return report(applied, body, node, ErrorCode.ok)
  }

  /**
   * Takes back what the replay may have done to the znode so far. If a closeSession didn't name an
   * earlier znode at this path, that znode's last writes have landed on this one.
   */
  #createAgain(txn: Txn, body: CreateTxn, node: number): void {
    const { tree } = this
    tree.setAcl(node, body.acl, 0)
    if (tree.long(node, Field.mzxid) < txn.zxid) this.#setValue(node, body, 0)
  }

  #deleteNode(txn: Txn, path: string): ErrorCode {
    const { tree, watches } = this
    const encoded = this.#path.of(path)
    const node = tree.find(encoded)
    if (node === NOT_FOUND || node === ROOT) {
      // During a replay over a fuzzy snapshot, the znode may already be gone while its parent
      // doesn't reflect the delete yet. So update the parent even if the znode is missing.
      const parent = tree.find(this.#parentOf(encoded))
      if (parent !== NOT_FOUND) tree.raisePzxid(parent)
      return ErrorCode.noNode
    }
    const acl = tree.acl(node)
    const dataLength = Math.max(0, tree.columns.get(node, Field.dataLength))
    // During a replay over a fuzzy snapshot, the znode may already have a child that the log
    // creates only later. Delete the child too. The replay creates it again when it reaches that
    // transaction.
    if (tree.childCount(node) > 0) {
      for (const name of tree.childNames(node)) this.#deleteNode(txn, `${path}/${name}`)
      // Encode the path again, because deleting the children has overwritten the buffer.
      encoded.of(path)
    }
    const parent = tree.parent(node)
    tree.delete(node)
    tree.raisePzxid(parent)
    tree.quotas.deleted(path, dataLength)
    if (watches.size > 0) {
      watches.deleted(encoded, acl, clientPath(this.#parentOf(encoded)), tree.acl(parent), txn.zxid)
    }
    return ErrorCode.ok
  }

  #parentOf({ view, start, length }: EncodedPath): EncodedPath {
    return this.#parentPath.ofRange(view, start, Math.max(0, parentLength(view, start, length)))
  }

  #applySetData(txn: Txn, body: SetDataRecord, applied?: OnOperationApplied): ErrorCode {
    const { tree, watches } = this
    const { view, pathStart, pathLength } = body.znode
    const path = this.#path.ofRange(view, pathStart, pathLength)
    const node = tree.find(path)
    if (node === NOT_FOUND) {
      return report(applied, body, NOT_FOUND, ErrorCode.noNode)
    }
    this.#setValue(node, body, body.version)
    if (watches.size > 0) watches.dataChanged(clientPath(path), tree.acl(node), txn.zxid)
    return report(applied, body, node, ErrorCode.ok)
  }

  #setValue(node: number, body: CreateTxn | SetDataRecord, version: number): void {
    const { tree } = this
    const { view, dataStart, dataLength } = body.znode
    const before = Math.max(0, tree.columns.get(node, Field.dataLength))
    tree.setRange(node, view, dataStart, dataLength, version)
    if (!tree.quotas.isEmpty) {
      tree.quotas.dataChanged(body.path, Math.max(0, dataLength) - before)
    }
  }

  #applySetAcl(body: SetAclTxn, applied?: OnOperationApplied): ErrorCode {
    const node = this.tree.find(body.path)
    if (node === NOT_FOUND) {
      return report(applied, body, NOT_FOUND, ErrorCode.noNode)
    }
    this.tree.setAcl(node, body.acl, body.version)
    return report(applied, body, node, ErrorCode.ok)
  }

  #applyCloseSession(txn: Txn, body: CloseSessionTxn): void {
    const { tree } = this
    this.sessions.delete(txn.clientId)
    for (const path of body.paths ?? []) this.#deleteNode(txn, path)
    // Also delete whatever the session still owns. Some logs record no list of paths, and a replay
    // over a fuzzy snapshot may find znodes that aren't in the list.
    const rest = [...tree.ephemerals.of(txn.clientId)].map(node => tree.path(node))
    for (const path of rest) this.#deleteNode(txn, path)
    this.unnamedDeletions += rest.length
  }
}

function report(
  applied: OnOperationApplied | undefined,
  body: SingleTxn,
  node: number,
  err: ErrorCode,
): ErrorCode {
  applied?.(body, node, err)
  return err
}

/** Converts a path for clients, who know the root as '/'. In transactions it is ''. */
function clientPath(path: EncodedPath): AnyPath {
  return path.length === 0 ? '/' : path
}
