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
import { dataPreview } from './txn-text.ts'

export interface StoredZnode {
  readonly id: number
  readonly path: string
}

/** Yields a znode and its descendants, parents first. Yields nothing if it doesn't exist. */
export function* znodesBelow({ tree }: Database, top: string): Generator<StoredZnode> {
  const begin = tree.find(top)
  if (begin === NOT_FOUND) return
  for (let id = begin; ; ) {
    yield { id, path: id === ROOT ? '/' : tree.path(id) }
    let next = tree.firstChild(id)
    while (next < 0) {
      if (id === begin) return
      next = tree.nextSibling(id)
      if (next < 0) id = tree.parent(id)
    }
    id = next
  }
}

export function ephemeralsBelow(database: Database, top: string): readonly string[] {
  const paths: string[] = []
  for (const { id, path } of znodesBelow(database, top)) {
    if (database.tree.ownerKind(id) === OwnerKind.ephemeral) paths.push(path)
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

export function storedZnodeText({ path, stat, acl, ...data }: StoredZnodeJson): string {
  const acls = acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join(',')
  const words = [path, dataPreview(data), `version ${stat['dataVersion']}`, stat['mtime'], acls]
  return escapeName(words.filter(word => word !== '').join('  '))
}

function modeOf({ tree }: Database, id: number): Pick<ExportedZnode, 'mode' | 'ttlMs'> {
  const { columns } = tree
  const kind = tree.ownerKind(id)
  if (kind === OwnerKind.container) return { mode: 'container' }
  if (kind !== OwnerKind.ttl) return {}
  return { ttlMs: ttlOf(columns.get(id, Field.owner), columns.get(id, Field.owner + 1)) }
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
  for (const { id, path } of znodesBelow(database, top)) {
    if (tree.ownerKind(id) === OwnerKind.ephemeral || !isIncludedInCopy(path, top)) continue
    const stored = tree.acl(id)
    const acl = acls.get(stored) ?? stored.map(({ perms, id }) => ({ perms, ...id }))
    const data = tree.borrowedData(id)
    acls.set(stored, acl)
    batch.push({
      path: toRelativePath(path, chroot),
      data,
      acl,
      sequence: counterOf(database, id) || undefined,
      quota: limited.size > 0 && limited.has(path) ? quotaOf(database, path) : undefined,
      ...modeOf(database, id),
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
