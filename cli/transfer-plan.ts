/**
 * Plans a copy of znodes. It compares the znodes to be copied with those in the ensemble, before
 * anything is written.
 */
import type { ZkClient } from '../client/client.ts'
import { hasErrorCode, ignoreErrorCode } from '../client/retry.ts'
import type { ExportedZnode } from '../client/subtree/export-file.ts'
import type { SubtreeJob } from '../client/subtree/job.ts'
import { isDigestHidden } from '../client/subtree/read.ts'
import { ignoreDeletedZnode, mapConcurrently, valueBatches } from '../client/subtree/requests.ts'
import { lowestCounterAfter, sequenceCounterOf } from '../client/subtree/sequence.ts'
import { type AclEntry, grantsToEveryone } from '../client/znodes.ts'
import { isSameBytes } from '../lib/base/bytes.ts'
import { escapeName } from '../lib/base/escape-text.ts'
import { isLostAcl, LOST_ACL_REMEDY, lostAclsText } from '../lib/wire/lost-acl.ts'
import { Perms } from '../lib/wire/opcodes.ts'
import { parentOf } from '../lib/wire/paths.ts'
import { CommandError, EXIT_STOPPED } from './errors.ts'
import {
  createBytes,
  MULTI_OVERHEAD_BYTES,
  type SizedWrite,
  setDataBytes,
  type WritingJob,
} from './request-size.ts'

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
 */
export type ZnodeCopyState =
  | 'missing'
  | 'same'
  | 'unfinished'
  | 'otherData'
  | 'otherAcl'
  | 'otherBoth'
  | 'ephemeral'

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
}

export interface TransferPlan {
  readonly states: ReadonlyMap<string, ZnodeCopyState>
  /** The missing ancestors of the copied znodes, from the top down. */
  readonly parents: readonly string[]
  /** The sequence counter of each znode that has or had children. */
  readonly counters: ReadonlyMap<string, SequenceCounter>
  /** The largest request that creates a missing znode, and the largest that overwrites data. */
  readonly largest: Readonly<Partial<Record<'create' | 'setData', SizedWrite>>>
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
export async function planTransfer(
  { zk, note, progress }: SubtreeJob,
  source: ZnodeSource,
): Promise<TransferPlan> {
  const lost: string[] = []
  const states = new Map<string, ZnodeCopyState>()
  const parents = new Set<string>()
  const counters = new Map<string, SequenceCounter>()
  /** The current sequence counters of the existing znodes, except those that are 0. */
  const present = new Map<string, number>()
  const largest: Partial<Record<'create' | 'setData', SizedWrite>> = {}
  for await (const batch of source()) {
    progress('comparing', states.size, undefined)
    const found = await compareAll(
      zk,
      batch.filter(({ path }) => states.get(parentOrRoot(path)) !== 'missing'),
    )
    for (const znode of batch) {
      const { acl, path, sequence } = znode
      if (isLostAcl(acl)) lost.push(path)
      if (states.has(path) || parents.has(path)) {
        const fault = states.has(path) ? 'occurs twice' : 'must come before its children'
        throw new CommandError(`${escapeName(path)} ${fault}`, 'nothing was changed')
      }
      const [state, reached] = found.get(path) ?? MISSING
      if (state === 'ephemeral' || states.get(parentOrRoot(path)) === 'ephemeral') {
        states.set(path, 'ephemeral')
        continue
      }
      if (reached > 0) present.set(path, reached)
      if (sequence !== undefined) counters.set(path, { wanted: sequence, reached, isKnown: true })
      const parent = parentOrRoot(path)
      if (states.has(parent)) {
        const first = { wanted: 0, reached: present.get(parent) ?? 0, isKnown: false }
        const counter = counters.get(parent) ?? first
        if (state === 'missing') counter.reached++
        if (!counter.isKnown) counter.wanted = Math.max(counter.wanted, lowestCounterAfter(path))
        counters.set(parent, counter)
      } else if (state === 'missing') {
        for (const each of await missingParents(zk, path)) parents.add(each)
      }
      states.set(path, state)
      if (state !== 'missing' && state !== 'otherData' && state !== 'otherBoth') continue
      const kind = state === 'missing' ? 'create' : 'setData'
      const bytes = requestBytes(zk.chroot, znode, kind)
      if (bytes > (largest[kind]?.bytes ?? 0)) largest[kind] = { path, bytes }
    }
  }
  if (lost.length > 0) {
    note(`Warning: ${lostAclsText({ count: lost.length, paths: lost.sort() })} ${LOST_ACL_REMEDY}`)
  }
  return { states, parents: [...parents], counters, largest }
}

function requestBytes(chroot: string, znode: ExportedZnode, kind: 'create' | 'setData'): number {
  const { path, data, acl, sequence } = znode
  if (kind === 'setData') return setDataBytes(chroot, path, data?.length ?? 0)
  const mayGetTemporaryAcl = sequence !== undefined && !grantsToEveryone(acl, Perms.all)
  const extraBytes = MULTI_OVERHEAD_BYTES + (mayGetTemporaryAcl ? TEMPORARY_ACL_BYTES : 0)
  return createBytes(chroot, path, data?.length ?? 0, znode) + extraBytes
}

/**
 * Rejects with CommandError if a znode of the plan is too large to be written. Call this before the
 * first write, so that a copy doesn't stop halfway. A dry run only warns.
 */
export async function checkSizes(
  { zk, checkSize, note }: WritingJob,
  { largest: { create, setData } }: TransferPlan,
  { overwrites, isDry }: { readonly overwrites: boolean; readonly isDry: boolean },
): Promise<void> {
  const write = overwrites && (setData?.bytes ?? 0) > (create?.bytes ?? 0) ? setData : create
  try {
    if (write !== undefined) await checkSize(zk, write)
  } catch (error) {
    if (!isDry || !(error instanceof CommandError) || error.exitCode === EXIT_STOPPED) throw error
    note(`A real run would change nothing: ${error.message}.`)
  }
}

/** The paths that have one of these states, parents first. */
export function pathsInStates(
  { states }: TransferPlan,
  ...wanted: readonly ZnodeCopyState[]
): string[] {
  const paths: string[] = []
  for (const [path, state] of states) if (wanted.includes(state)) paths.push(path)
  return paths
}

export function parentOrRoot(path: string): string {
  return parentOf(path) || '/'
}

/** A znode's state in the ensemble, and the current value of its sequence counter. */
type Found = readonly [ZnodeCopyState, number]

const MISSING: Found = ['missing', 0]

/**
 * Compares `znodes` with the znodes at the same paths in the ensemble. It reads those in batches to
 * limit memory use, because their values may be much larger than the values in `znodes`.
 */
async function compareAll(
  zk: ZkClient,
  znodes: readonly ExportedZnode[],
): Promise<ReadonlyMap<string, Found>> {
  const wanted = new Map(znodes.map(znode => [znode.path, znode]))
  const found = new Map<string, Found>()
  for await (const paths of valueBatches(zk, [...wanted.keys()])) {
    await mapConcurrently(paths, async path =>
      found.set(path, await compare(zk, wanted.get(path)!)),
    )
  }
  return found
}

async function compare(zk: ZkClient, wanted: ExportedZnode): Promise<Found> {
  const { path } = wanted
  const request = Promise.all([zk.getData(path), zk.getAcl(path)])
  const found = await ignoreDeletedZnode(request).catch((error: unknown) => {
    if (!hasErrorCode(error, 'noAuth')) throw error
    throw new CommandError(
      `${escapeName(path)} is there, but its ACL does not let you read and compare it`,
      'log in as a user with the permission `r`, or as super: ZK_AUTH=digest:user:password',
    )
  })
  if (found === undefined) return MISSING
  const [{ data, stat }, { acl }] = found
  if (stat.ephemeralOwner !== 0n) return ['ephemeral', 0]
  // The server hides the digest hashes in an ACL from users who may not change that ACL. If the
  // hashes are hidden, compare the ACLs without them. Hidden hashes don't prove that the ACLs
  // differ, because the ACL being copied may itself forbid this user to change it. An earlier run
  // may already have set that ACL.
  const hasAcl = isSameAcl(acl, acl.some(isDigestHidden) ? wanted.acl.map(hidden) : wanted.acl)
  const sequence = sequenceCounterOf(stat)
  if (!isSameBytes(data, wanted.data)) return [hasAcl ? 'otherData' : 'otherBoth', sequence]
  if (hasAcl) return ['same', sequence]
  return [isUnfinished(acl) ? 'unfinished' : 'otherAcl', sequence]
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
  return text(a) === text(b)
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
