/**
 * The reserve is the part of the tree's memory that is kept for coordination, such as locks. It
 * holds small ephemeral znodes, their parents, and counters. An administrator can also use the
 * reserve to set a quota or an ACL, in order to stop a client that is filling the tree.
 *
 * Each session's limit is a fixed fraction of whatever is still free in the reserve. So each greedy
 * session gets less than the one before, and some memory is always left for a session that needs
 * little (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet
 * switches").
 */
import type { SessionId } from '../../../lib/wire/ids.ts'
import { parentLength } from '../../../lib/wire/path-bytes.ts'
import { isWithin, parentOf, QUOTA_PATH } from '../../../lib/wire/paths.ts'
import { OwnerKind } from '../../tree/owner.ts'
import type { PendingChanges } from '../writes/pending-changes.ts'
import type { PendingNode } from '../writes/pending-nodes.ts'

const SESSION_PART: number = 1 / 64
const EPHEMERAL_VALUE_MAX_BYTES: number = 16 << 10
/**
 * The largest znode value that counts as tiny. It is enough for an epoch, a counter, or the
 * client's IP address, which Curator writes into a znode by default.
 */
export const TINY_VALUE_MAX_BYTES = 40
export const PATH_MAX_BYTES = 1024
/** How many bytes of the reserve one change may use to set a quota or a short ACL. */
const RULE_MAX_BYTES: number = 4 << 10
/**
 * How many unproven parents a session may have. An unproven parent is an empty znode that the
 * session has created with memory from the reserve. We can't tell yet whether that znode is the
 * parent of a lock or ordinary data. Once the session creates an ephemeral znode, we assume that
 * all such znodes are parents of locks, and they no longer count.
 */
const UNPROVEN_MAX = 16
/**
 * `UNPROVEN_MAX` limits the empty znodes that a session may create before an ephemeral one. A
 * session may exceed that limit while such znodes of all sessions use less than this fraction of
 * the reserve. Curator needs this, because it starts all its recipes at once, and so creates many
 * parents before the first ephemeral znode.
 */
const UNCOUNTED_PART: number = 1 / 8
/**
 * All unproven parents (see `UNPROVEN_MAX`) together may normally use half of the reserve. A lower
 * limit applies to a new one that is created under a znode with more than this many children. It is
 * refused once the unproven parents use a quarter of the reserve.
 */
const MANY_CHILDREN = 1000

interface Account {
  readonly session: SessionId
  bytes: number
  /**
   * The memory that was granted to the session for znodes that may be parents of locks. The set is
   * cleared when the session creates an ephemeral znode (see `UNPROVEN_MAX`).
   */
  readonly unproven: Set<Grant>
}

interface Grant {
  readonly account: Account
  bytes: number
}

type Use = 'ephemeral' | 'parent' | 'existing'

export class MemoryReserve {
  readonly sizeBytes: number
  readonly startBytes: number
  readonly #accounts = new Map<SessionId, Account>()
  /**
   * The memory that was granted from the reserve, keyed by the path of the created znode. When the
   * znode is deleted, the memory is refunded to the session that created the znode, even if another
   * session deleted it.
   */
  readonly #grants = new Map<string, Grant>()
  #unprovenBytes = 0

  /** The tree starts to use the reserved memory once its size exceeds `startBytes`. */
  constructor(startBytes: number, sizeBytes: number) {
    this.sizeBytes = sizeBytes
    this.startBytes = startBytes
  }

  /**
   * Checks whether the transaction that `changes` is currently preparing may use the reserved
   * memory. If so, the memory that the transaction needs is added to the session's account.
   */
  grants(session: SessionId, changes: PendingChanges, treeBytes: number): boolean {
    const account = this.#accounts.get(session) ?? { session, bytes: 0, unproven: new Set<Grant>() }
    const freeBytes = this.sizeBytes - Math.max(0, treeBytes - this.startBytes)
    if (account.bytes + changes.growthBytes > freeBytes * SESSION_PART) return false
    const grown = changes.changed().filter(node => node.growthBytes > 0)
    const byUse = Map.groupBy(grown, node => useOf(changes, node))
    const [ephemerals = [], parents = []] = [byUse.get('ephemeral'), byUse.get('parent')]
    if (byUse.has(undefined) || !this.#admitsParents(account, changes, parents)) return false
    for (const node of parents) {
      const grant = this.#grant(account, node)
      account.unproven.add(grant)
      this.#unprovenBytes += grant.bytes
    }
    for (const node of ephemerals) this.#grant(account, node)
    if (ephemerals.length > 0) for (const grant of account.unproven) this.#prove(grant)
    for (const node of byUse.get('existing') ?? []) this.#grant(account, node)
    return true
  }

  /**
   * Finds the znodes that the transaction in `changes` deletes or shrinks, and refunds the freed
   * memory to the sessions that were charged for it. Call this when the transaction is proposed.
   */
  refund(changes: PendingChanges): void {
    if (this.#grants.size === 0) return
    for (const node of changes.changed()) {
      if (node.growthBytes >= 0 || node.length > PATH_MAX_BYTES) continue
      this.#release(node.path, node.exists ? -node.growthBytes : Number.POSITIVE_INFINITY)
    }
  }

  #admitsParents(
    account: Account,
    changes: PendingChanges,
    nodes: readonly PendingNode[],
  ): boolean {
    if (nodes.length === 0) return true
    const hasManySiblings = nodes.some(({ view, start, length }) => {
      if (length === 0) return false
      const parent = changes.lookupBytes(view, start, parentLength(view, start, length))
      return (parent?.childCount ?? 0) > MANY_CHILDREN
    })
    const isCounted = hasManySiblings || this.#unprovenBytes >= this.sizeBytes * UNCOUNTED_PART
    const isTooMany = isCounted && account.unproven.size + nodes.length > UNPROVEN_MAX
    // A session that has exceeded `UNPROVEN_MAX` may still create further znodes along a path that
    // it has begun to create. This matters if a session takes many locks at once. Without the
    // exception, each lock would get only some of its parent znodes, and none could create its
    // ephemeral znode.
    const continuesPath = ({ path }: PendingNode): boolean => {
      const grant = this.#grants.get(parentOf(path))
      if (grant === undefined || !account.unproven.has(grant)) return false
      return changes.lookup(parentOf(path))?.childCount === 1
    }
    if (isTooMany && !nodes.every(continuesPath)) return false
    return this.#unprovenBytes < this.sizeBytes / (hasManySiblings ? 4 : 2)
  }

  /**
   * Adds the bytes by which a znode grows to the session's account. If any session was charged for
   * that znode before, the earlier charge moves to this account too.
   */
  #grant(account: Account, { growthBytes, path }: PendingNode): Grant {
    const grant = { account, bytes: growthBytes + this.#release(path, Number.POSITIVE_INFINITY) }
    account.bytes += grant.bytes
    this.#accounts.set(account.session, account)
    this.#grants.set(path, grant)
    return grant
  }

  /** Refunds up to `mostBytes` of the grant for a path, and returns the refunded amount. */
  #release(path: string, mostBytes: number): number {
    const grant = this.#grants.get(path)
    if (grant === undefined) return 0
    const { account } = grant
    const bytes = Math.min(grant.bytes, mostBytes)
    this.#prove(grant)
    grant.bytes -= bytes
    account.bytes -= bytes
    if (grant.bytes === 0) this.#grants.delete(path)
    if (account.bytes === 0) this.#accounts.delete(account.session)
    return bytes
  }

  #prove(grant: Grant): void {
    if (grant.account.unproven.delete(grant)) this.#unprovenBytes -= grant.bytes
  }
}

/**
 * Returns the purpose for which a change to `node` would use the reserved memory. Returns undefined
 * if the change isn't allowed to use it, as with a znode that holds ordinary data.
 */
function useOf(changes: PendingChanges, node: PendingNode): Use | undefined {
  const kind = changes.kindOf(node)
  const valueBytes = changes.dataLength(node)
  if (node.length > PATH_MAX_BYTES) return undefined
  if (kind === OwnerKind.ephemeral) {
    if (valueBytes > EPHEMERAL_VALUE_MAX_BYTES) return undefined
    return changes.isNew(node) ? 'ephemeral' : 'existing'
  }
  if (!changes.hasNewValue(node) || isWithin(node.path, QUOTA_PATH)) {
    // An administrator must be able to set an ACL or a quota even if the tree is full. But the
    // memory for such a change isn't freed when the session ends, so many such changes could use up
    // the reserve. To limit them, treat them like the empty parent znodes of locks (see
    // `UNPROVEN_MAX`).
    return node.growthBytes > RULE_MAX_BYTES ? undefined : 'parent'
  }
  if (valueBytes > TINY_VALUE_MAX_BYTES) return undefined
  if (!changes.isNew(node)) return 'existing'
  return valueBytes === 0 || kind === OwnerKind.container ? 'parent' : undefined
}
