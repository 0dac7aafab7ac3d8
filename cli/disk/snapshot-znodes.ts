/**
 * Converts the znodes of a snapshot to text, JSON or the export format, and compares the znodes of
 * two snapshots.
 */

import { type ExportedZnode, toRelativePath } from '../../client/subtree/export-file.ts'
import { isIncludedInCopy } from '../../client/subtree/read.ts'
import { sequenceCounterOf } from '../../client/subtree/sequence.ts'
import { type AclJson, aclJson, type DataJson, dataJson } from '../../client/subtree/znode-json.ts'
import { isSameBytes } from '../../lib/base/bytes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { QUOTA_LIMITS_NAME, QUOTA_PATH } from '../../lib/wire/paths.ts'
import { parseQuota } from '../../lib/wire/quota-text.ts'
import type { Acl, Stat } from '../../lib/wire/records/data.ts'
import { NOT_FOUND, ROOT } from '../../node/tree/data-tree.ts'
import type { Database } from '../../node/tree/database.ts'
import { Field } from '../../node/tree/memory/columns.ts'
import { OwnerKind, ttlOf } from '../../node/tree/owner.ts'
import { CommandError } from '../errors.ts'
import { statJson } from '../stat-text.ts'
import type { SnapshotRead } from './snapshot-file.ts'
import { bytesPreview } from './txn-text.ts'

export interface StoredZnode {
  readonly id: number
  readonly path: string
}

/** Returns the znode after `id` in the subtree of `top`, parents first, or NOT_FOUND at its end. */
function nextBelow({ tree }: Database, top: number, id: number): number {
  let next = tree.firstChild(id)
  for (let above = id; next < 0; above = tree.parent(above)) {
    if (above === top) return NOT_FOUND
    next = tree.nextSibling(above)
  }
  return next
}

function pathOf({ tree }: Database, id: number): string {
  return id === ROOT ? '/' : tree.path(id)
}

/** Yields a znode and its descendants, parents first. Yields nothing if it doesn't exist. */
export function* znodesBelow(database: Database, top: string): Generator<StoredZnode> {
  const first = database.tree.find(top)
  for (let id = first; id !== NOT_FOUND; id = nextBelow(database, first, id)) {
    yield { id, path: pathOf(database, id) }
  }
}

export function ephemeralsBelow(database: Database, top: string): readonly string[] {
  const { tree } = database
  const paths: string[] = []
  const first = tree.ephemerals.count === 0 ? NOT_FOUND : tree.find(top)
  for (let id = first; id !== NOT_FOUND; id = nextBelow(database, first, id)) {
    if (tree.ownerKind(id) === OwnerKind.ephemeral) paths.push(pathOf(database, id))
  }
  return paths
}

function aclOf({ tree }: Database, id: number): readonly AclJson[] {
  return aclJson(tree.acl(id).map(({ perms, id }) => ({ perms, ...id })))
}

/**
 * Returns the stat with `ephemeralOwner` as it is stored in the snapshot. Unlike the value that
 * clients see, the stored value also shows whether a znode is a container or has a TTL.
 */
function statOf({ tree }: Database, id: number): Stat {
  return { ...tree.stat(id), ephemeralOwner: tree.owner(id) }
}

export interface StoredZnodeJson extends DataJson {
  readonly path: string
  readonly acl: readonly AclJson[]
  readonly stat: ReturnType<typeof statJson>
}

export function storedZnodeJson(database: Database, { id, path }: StoredZnode): StoredZnodeJson {
  const data = dataJson(database.tree.data(id))
  return { path, ...data, acl: aclOf(database, id), stat: statJson(statOf(database, id)) }
}

export function storedZnodeText(
  { database, dropped }: SnapshotRead,
  { id, path }: StoredZnode,
): string {
  const stat = statJson(statOf(database, id))
  const acls = aclOf(database, id).map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`)
  const data = bytesPreview(
    database.tree.borrowedData(id),
    dropped.size === 0 ? 0 : dropped.get(path),
  )
  const words = [path, data, `version ${stat['dataVersion']}`, stat['mtime'], acls.join(',')]
  return escapeName(words.filter(word => word !== '').join('  '))
}

function ttlMsOf({ tree: { columns } }: Database, id: number): number {
  return ttlOf(columns.get(id, Field.owner), columns.get(id, Field.owner + 1))
}

function quotaOf({ tree }: Database, path: string): ExportedZnode['quota'] {
  const id = tree.find(`${QUOTA_PATH}${path}/${QUOTA_LIMITS_NAME}`)
  if (id === NOT_FOUND) return undefined
  const { numbers } = parseQuota(tree.data(id))
  return Object.fromEntries(Object.entries(numbers).filter(([, limit]) => limit >= 0))
}

/** Most znodes have never had a child, and building their whole stat would be slow. */
function counterOf({ tree }: Database, id: number): number {
  return tree.columns.get(id, Field.cversion) === 0 ? 0 : sequenceCounterOf(tree.stat(id))
}

const BATCH_COUNT = 1000
const BATCH_BYTES: number = 1 << 20

/**
 * Yields batches of the znodes in the form that `zk import` reads, with paths that are relative to
 * `chroot`. As in an export, ephemeral znodes and /zookeeper are left out. The values aren't copied,
 * so the tree must not change afterwards.
 */
export function* znodesForExport(
  database: Database,
  top: string,
  chroot: string = '/',
): Generator<readonly ExportedZnode[]> {
  const { tree } = database
  const first = tree.find(top)
  if (first === NOT_FOUND || tree.ownerKind(first) === OwnerKind.ephemeral) {
    throw new CommandError(`The snapshot has no ${escapeName(top)}, or it is ephemeral`)
  }
  const limited = new Set(tree.quotas.subjects)
  const acls = new Map<readonly Acl[], ExportedZnode['acl']>()
  let batch: ExportedZnode[] = []
  let bytes = 0
  for (let id = first; id !== NOT_FOUND; id = nextBelow(database, first, id)) {
    const kind = tree.ownerKind(id)
    const path = pathOf(database, id)
    if (kind === OwnerKind.ephemeral || !isIncludedInCopy(path, top)) continue
    const stored = tree.acl(id)
    if (!acls.has(stored))
      acls.set(
        stored,
        stored.map(({ perms, id }) => ({ perms, ...id })),
      )
    const data = tree.borrowedData(id)
    batch.push({
      path: toRelativePath(path, chroot),
      data,
      acl: acls.get(stored)!,
      mode: kind === OwnerKind.container ? 'container' : undefined,
      ttlMs: kind === OwnerKind.ttl ? ttlMsOf(database, id) : undefined,
      sequence: counterOf(database, id) || undefined,
      quota: limited.size > 0 && limited.has(path) ? quotaOf(database, path) : undefined,
    })
    bytes += data?.length ?? 0
    if (batch.length < BATCH_COUNT && bytes < BATCH_BYTES) continue
    yield batch
    batch = []
    bytes = 0
    acls.clear()
  }
  yield batch
}

export interface ZnodeDifference {
  readonly path: string
  /** Which snapshot has the znode, or the parts in which the two versions differ. */
  readonly what: 'only in the first' | 'only in the second' | readonly ('data' | 'acl' | 'owner')[]
}

export function* compareTrees(
  left: Database,
  right: Database,
  top: string,
): Generator<ZnodeDifference> {
  for (const { id, path } of znodesBelow(left, top)) {
    const other = right.tree.find(path)
    if (other === NOT_FOUND) {
      yield { path, what: 'only in the first' }
      continue
    }
    const data = left.tree.data(id)
    const otherData = right.tree.data(other)
    const isSameAcl = JSON.stringify(aclOf(left, id)) === JSON.stringify(aclOf(right, other))
    const what = [
      ...(isSameBytes(data, otherData) ? [] : (['data'] as const)),
      ...(isSameAcl ? [] : (['acl'] as const)),
      ...(left.tree.owner(id) === right.tree.owner(other) ? [] : (['owner'] as const)),
    ]
    if (what.length > 0) yield { path, what }
  }
  for (const { path } of znodesBelow(right, top)) {
    if (left.tree.find(path) === NOT_FOUND) yield { path, what: 'only in the second' }
  }
}

export function differenceText({ path, what }: ZnodeDifference): string {
  if (what === 'only in the first') return `- ${escapeName(path)}`
  if (what === 'only in the second') return `+ ${escapeName(path)}`
  return `~ ${escapeName(path)}  ${what.join(', ')}`
}
