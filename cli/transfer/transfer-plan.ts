/**
 * Plans a copy of znodes. It compares the znodes to be copied with those in the ensemble, before
 * anything is written.
 */
import type { ZkClient } from '../../client/client.ts'
import { readEach, type Unread } from '../../client/read-each.ts'
import { hasErrorCode, ignoreErrorCode } from '../../client/retry.ts'
import type { ExportedZnode } from '../../client/subtree/export-file.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { aclEntriesOf, isDigestHidden } from '../../client/subtree/read.ts'
import { type Batch, ignoreDeletedZnode, rebatched } from '../../client/subtree/requests.ts'
import { lowestCounterAfter, sequenceCounterOf } from '../../client/subtree/sequence.ts'
import { pipelined } from '../../client/subtree/window.ts'
import { isSameAclList } from '../../client/subtree/znode-json.ts'
import { type AclEntry, grantsToEveryone } from '../../client/znodes.ts'
import { isSameBytes } from '../../lib/base/bytes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { isLostAcl, LOST_ACL_REMEDY, lostAclsText } from '../../lib/wire/lost-acl.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { parentOf } from '../../lib/wire/paths.ts'
import { CommandError } from '../errors.ts'
import {
  createBytes,
  MULTI_OVERHEAD_BYTES,
  type SizedWrite,
  setDataBytes,
} from '../request-size.ts'
import { PathStates } from './path-states.ts'

/**
 * The znodes to copy. Each call yields all of them again, parents first, so they needn't fit into
 * memory.
 */
export type ZnodeSource = () =>
  | AsyncIterable<readonly ExportedZnode[]>
  | Iterable<readonly ExportedZnode[]>

/**
 * How a znode that is to be copied compares with the one at the same path in the ensemble.
 * `unfinished` means that an earlier run has written the znode, but hasn't set its final ACL.
 * `ephemeral` means that the ensemble has an ephemeral znode at this path or above it.
 * `unreadable` means that the znode exists, and is protected from this user as in the source.
 */
export type ZnodeCopyState =
  | 'missing'
  | 'same'
  | 'unfinished'
  | 'otherData'
  | 'otherAcl'
  | 'otherBoth'
  | 'ephemeral'
  | 'unreadable'

export interface SequenceCounter {
  wanted: number
  /**
   * The value that the sequence counter will reach just by creating the children that are still
   * missing.
   */
  reached: number
  /**
   * True if the source recorded the counter. Otherwise `wanted` is inferred from the names of the
   * children.
   */
  readonly isKnown: boolean
  /** Whether any of the znode's children is missing. */
  getsChildren?: boolean
}

export interface TransferPlan {
  readonly states: PathStates<ZnodeCopyState>
  /** The missing ancestors of the copied znodes, from the top down. */
  readonly parents: readonly string[]
  /** The sequence counter of each znode that has or had children. */
  readonly counters: ReadonlyMap<string, SequenceCounter>
  /** The largest request that creates a missing znode, and the largest that overwrites data. */
  readonly largest: Readonly<Partial<Record<'create' | 'setData', SizedWrite>>>
  /** Whether a znode that is missing or differs has an ACL that doesn't allow everyone everything. */
  readonly writesProtectedZnodes: boolean
  /** Each id in the ACLs of the missing and of the differing znodes, with a znode that has it. */
  readonly aclIds: Readonly<Record<'missing' | 'differing', readonly UsedAclId[]>>
}

export interface UsedAclId {
  readonly entry: AclEntry
  readonly path: string
}

/**
 * While znodes are being copied, some of them get a temporary ACL. This entry is added to such an
 * ACL, so that a later run can tell that the znode is unfinished. The entry grants no permissions,
 * and its id matches no password.
 */
export const UNFINISHED_ACL_ENTRY: AclEntry = {
  scheme: 'digest',
  id: 'zk-copy:unfinished',
  perms: 0,
}

/** Room for the two entries that a temporary ACL adds. */
const TEMPORARY_ACL_BYTES = 80

/**
 * Compares the source with the ensemble. Rejects with CommandError if a znode can't be compared.
 */
export async function planTransfer(job: SubtreeJob, source: ZnodeSource): Promise<TransferPlan> {
  const planner = new Planner(job)
  // A value is read only if it is as long as the source's, so the source's sizes limit the window.
  const batches = rebatched(source(), ({ path, data }) => path.length + (data?.length ?? 0))
  job.progress('comparing', 0, undefined)
  for await (const comparisons of pipelined(batches, batch => planner.compare(batch))) {
    await planner.record(comparisons)
  }
  return planner.finish()
}

interface Comparison {
  readonly znode: ExportedZnode
  /** The positions of the znode and of its parent in the source. A parent outside it has -1. */
  readonly position: number
  readonly parentPosition: number
  state: ZnodeCopyState
  /** The current value of the znode's sequence counter. */
  reached: number
}

class Planner {
  readonly #job: SubtreeJob
  readonly #states = new PathStates<ZnodeCopyState>()
  readonly #parents = new Set<string>()
  /** The parents outside the source that have been looked for. */
  readonly #sought = new Set<string>()
  readonly #counters = new Map<string, SequenceCounter>()
  /** The current sequence counters of the existing znodes, except those that are 0. */
  readonly #present = new Map<string, number>()
  readonly #largest: Partial<Record<'create' | 'setData', SizedWrite>> = {}
  readonly #lost: string[] = []
  /** The unreadable znodes whose parents are readable. */
  readonly #unreadable: Comparison[] = []
  readonly #aclIds = {
    missing: new Map<string, UsedAclId>(),
    differing: new Map<string, UsedAclId>(),
  }
  #lastParent = -1
  #hasChanges = false
  #writesProtectedZnodes = false

  constructor(job: SubtreeJob) {
    this.#job = job
  }

  /** Asks the ensemble about each znode, unless its parent is already known to be missing. */
  async compare({ items }: Batch<ExportedZnode>): Promise<readonly Comparison[]> {
    const states = this.#states
    const comparisons = items.map((znode): Comparison => {
      const { path } = znode
      const parentPosition = this.#parentPositionOf(path)
      // Any other state is provisional, until `record` replaces it.
      const state = states.at(parentPosition) === 'missing' ? 'missing' : 'same'
      const position = states.add(path, state)
      if (position < 0) {
        throw new CommandError(`${escapeName(path)} occurs twice`, 'nothing was changed')
      }
      return { znode, position, parentPosition, state, reached: 0 }
    })
    const open = comparisons.filter(({ state }) => state !== 'missing')
    await compareAll(this.#job.zk, open)
    for (const { position, state } of open) states.setAt(position, state)
    return comparisons
  }

  /** Most znodes have the same parent as the one before them, which saves a lookup. */
  #parentPositionOf(path: string): number {
    const last = this.#lastParent < 0 ? undefined : this.#states.paths[this.#lastParent]
    const isSibling = last?.length === path.lastIndexOf('/') && path.startsWith(last)
    if (!isSibling) this.#lastParent = this.#states.positionOf(parentOrRoot(path))
    return this.#lastParent
  }

  /** Adds the results to the plan. They must come in the order of the source. */
  async record(comparisons: readonly Comparison[]): Promise<void> {
    const { zk, progress, checkMemory } = this.#job
    for (const each of comparisons) {
      const { path } = each.znode
      if (this.#parents.size > 0 && this.#parents.has(path)) {
        const fault = `${escapeName(path)} must come before its children`
        throw new CommandError(fault, 'nothing was changed')
      }
      this.#add(each)
      if (each.parentPosition >= 0 || each.state !== 'missing') continue
      if (this.#sought.has(parentOf(path))) continue
      this.#sought.add(parentOf(path))
      for (const parent of await missingParents(zk, path)) this.#parents.add(parent)
    }
    checkMemory?.()
    progress('comparing', this.#states.size, undefined)
  }

  #add(comparison: Comparison): void {
    const { znode, position, parentPosition, reached, state } = comparison
    const { acl, path, sequence } = znode
    const above = this.#states.at(parentPosition)
    if (isLostAcl(acl)) this.#lost.push(path)
    if (state === 'ephemeral' || above === 'ephemeral') {
      this.#states.setAt(position, 'ephemeral')
      return
    }
    // A copy protects a znode only when all its children exist, so this parent is someone else's.
    if (above === 'unreadable' && state === 'missing') throw unreadableError(parentOrRoot(path))
    if (state === 'unreadable' && above !== 'unreadable') this.#unreadable.push(comparison)
    if (reached > 0) this.#present.set(path, reached)
    if (sequence !== undefined && state !== 'unreadable') {
      this.#counters.set(path, { wanted: sequence, reached, isKnown: true, getsChildren: false })
    }
    if (above !== undefined && above !== 'unreadable') this.#countChild(comparison)
    if (state === 'same' || state === 'unreadable') return
    this.#hasChanges = true
    this.#writesProtectedZnodes ||= !grantsToEveryone(acl, Perms.all)
    if (state !== 'otherData') this.#noteAclIds(znode, state === 'missing' ? state : 'differing')
    if (state === 'unfinished' || state === 'otherAcl') return
    const kind = state === 'missing' ? 'create' : 'setData'
    const bytes = requestBytes(this.#job.zk.chroot, znode, kind)
    if (bytes > (this.#largest[kind]?.bytes ?? 0)) this.#largest[kind] = { path, bytes }
  }

  #noteAclIds({ acl, path }: ExportedZnode, state: 'missing' | 'differing'): void {
    const ids = this.#aclIds[state]
    for (const entry of acl) {
      if (entry.scheme === 'world' && entry.id === 'anyone') continue
      const key = `${entry.scheme}:${entry.id}`
      if (!ids.has(key)) ids.set(key, { entry, path })
    }
  }

  #countChild({ znode, parentPosition, state }: Comparison): void {
    const parent = this.#states.paths[parentPosition]!
    let counter = this.#counters.get(parent)
    if (counter === undefined) {
      const reached = this.#present.get(parent) ?? 0
      counter = { wanted: 0, reached, isKnown: false, getsChildren: false }
      this.#counters.set(parent, counter)
    }
    if (state === 'missing') {
      counter.reached++
      counter.getsChildren = true
    }
    if (!counter.isKnown) counter.wanted = Math.max(counter.wanted, lowestCounterAfter(znode.path))
  }

  finish(): TransferPlan {
    this.#reportUnreadable()
    const lost = this.#lost
    if (lost.length > 0) {
      const text = lostAclsText({ count: lost.length, paths: lost.sort() })
      this.#job.note(`Warning: ${text} ${LOST_ACL_REMEDY}`)
    }
    return {
      states: this.#states,
      parents: [...this.#parents],
      counters: this.#counters,
      largest: this.#largest,
      writesProtectedZnodes: this.#writesProtectedZnodes,
      aclIds: {
        missing: [...this.#aclIds.missing.values()],
        differing: [...this.#aclIds.differing.values()],
      },
    }
  }

  /**
   * An interrupted run may have created znodes that its user can't read. They must not keep the next
   * run from doing the rest. If there is no rest, the user has probably forgotten to log in.
   */
  #reportUnreadable(): void {
    const [first] = this.#unreadable
    if (first === undefined) return
    const raisesCounter = [...this.#counters.values()].some(each => each.wanted > each.reached)
    if (!this.#hasChanges && !raisesCounter) throw unreadableError(first.znode.path)
    const { note, skip } = this.#job
    let ours = 0
    for (const { znode, parentPosition } of this.#unreadable) {
      if (this.#states.at(parentPosition) === 'unfinished') ours++
      else skip(znode.path, 'it exists, and you may not read and compare it')
    }
    if (ours === 0) return
    note(`${ours} znodes that the interrupted run has protected are not compared again`)
  }
}

function unreadableError(path: string): CommandError {
  return new CommandError(
    `${escapeName(path)} is there, but its ACL does not let you read and compare it`,
    'log in as a user with the permission `r`, or as super: ZK_AUTH=digest:user:password',
  )
}

function requestBytes(chroot: string, znode: ExportedZnode, kind: 'create' | 'setData'): number {
  const { path, data, acl, sequence } = znode
  if (kind === 'setData') return setDataBytes(chroot, path, data?.length ?? 0)
  const mayGetTemporaryAcl = sequence !== undefined && !grantsToEveryone(acl, Perms.all)
  const extraBytes = MULTI_OVERHEAD_BYTES + (mayGetTemporaryAcl ? TEMPORARY_ACL_BYTES : 0)
  return createBytes(chroot, path, data?.length ?? 0, znode) + extraBytes
}

export function parentOrRoot(path: string): string {
  return parentOf(path) || '/'
}

/** Compares znodes with those at the same paths in the ensemble, and fills in the results. */
async function compareAll(zk: ZkClient, all: readonly Comparison[]): Promise<void> {
  const pathsOf = (some: readonly Comparison[]): string[] => some.map(({ znode }) => znode.path)
  const found = await readEach(zk, 'getAcl', pathsOf(all), ({ acl, stat }, i) => {
    const comparison = all[i]!
    if (stat.ephemeralOwner !== 0n) return 'ephemeral'
    comparison.reached = sequenceCounterOf(stat)
    const state = stateByAcl(aclEntriesOf(acl), comparison.znode.acl)
    return stat.dataLength === (comparison.znode.data?.length ?? 0) ? state : WITH_OTHER_DATA[state]
  })
  for (const [i, each] of all.entries()) setState(each, found[i]!)
  const alike = all.filter(({ state }) => Object.hasOwn(WITH_OTHER_DATA, state))
  const states = await readEach(zk, 'getData', pathsOf(alike), ({ data }, i) => {
    const { state, znode } = alike[i]!
    return isSameBytes(data, znode.data) ? state : WITH_OTHER_DATA[state as AclState]
  })
  for (const [i, each] of alike.entries()) setState(each, states[i]!)
}

/** The states of a znode whose data is the same. */
type AclState = 'same' | 'unfinished' | 'otherAcl'

const WITH_OTHER_DATA: Readonly<Record<AclState, ZnodeCopyState>> = {
  same: 'otherData',
  unfinished: 'otherBoth',
  otherAcl: 'otherBoth',
}

function stateByAcl(acl: readonly AclEntry[], wanted: readonly AclEntry[]): AclState {
  // The server hides the digest hashes in an ACL from users who may not change that ACL. If the
  // hashes are hidden, compare the ACLs without them. Hidden hashes don't prove that the ACLs
  // differ, because the ACL being copied may itself forbid this user to change it. An earlier run
  // may already have set that ACL.
  if (isSameAcl(acl, acl.some(isDigestHidden) ? wanted.map(hidden) : wanted)) return 'same'
  return isUnfinished(acl) ? 'unfinished' : 'otherAcl'
}

function setState(comparison: Comparison, found: ZnodeCopyState | Unread): void {
  const { path, acl } = comparison.znode
  if (found === 'noAuth' && grantsToEveryone(acl, Perms.read)) throw unreadableError(path)
  if (found === 'noNode') comparison.reached = 0
  comparison.state = found === 'noNode' ? 'missing' : found === 'noAuth' ? 'unreadable' : found
}

function isUnfinished(acl: readonly AclEntry[]): boolean {
  return acl.some(({ id }) => id === UNFINISHED_ACL_ENTRY.id)
}

/**
 * Returns an ACL entry with its hash hidden, as servers show it to clients that may not change the
 * ACL.
 */
function hidden(entry: AclEntry): AclEntry {
  return entry.scheme === 'digest' ? { ...entry, id: entry.id.replace(/:.*/s, ':x') } : entry
}

function isSameAcl(a: readonly AclEntry[], b: readonly AclEntry[]): boolean {
  const text = (acl: readonly AclEntry[]): string => {
    return acl
      .map(({ scheme, id, perms }) => JSON.stringify([scheme, id, perms]))
      .sort()
      .join()
  }
  return isSameAclList(a, b) || text(a) === text(b)
}

/** The missing parents of a znode, highest first. */
export async function missingParents(zk: ZkClient, top: string): Promise<readonly string[]> {
  const missing: string[] = []
  for (let path = parentOf(top); path !== '' && !(await znodeExists(zk, path)); ) {
    missing.unshift(path)
    path = parentOf(path)
  }
  return missing
}

/** Returns the highest ancestor of `top` that still has a temporary ACL from an interrupted run. */
export async function unfinishedParent(zk: ZkClient, top: string): Promise<string | undefined> {
  let highest: string | undefined
  for (let path = parentOf(top); path !== ''; path = parentOf(path)) {
    const found = await ignoreErrorCode('noAuth', ignoreDeletedZnode(zk.getAcl(path)))
    if (isUnfinished(found?.acl ?? [])) highest = path
  }
  return highest
}

/**
 * Whether a znode exists. A znode that the user may not read counts as existing, because its ACL
 * may still allow new children.
 */
export async function znodeExists(zk: ZkClient, path: string): Promise<boolean> {
  try {
    return (await zk.exists(path)) !== undefined
  } catch (error) {
    if (hasErrorCode(error, 'noAuth')) return true
    throw error
  }
}
