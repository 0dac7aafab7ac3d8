/** Transactions as `zk log` prints them. */

import { type AclJson, aclJson, type DataJson, dataJson } from '../../client/subtree/znode-json.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { errorName } from '../../lib/wire/errors.ts'
import { hex } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import type { Acl } from '../../lib/wire/records/data.ts'
import type { Txn, TxnBody } from '../../lib/wire/records/txn.ts'
import { timeJson } from '../stat-text.ts'

/** The operations whose names Apache spells differently from `OpCode`. */
const SPELLINGS: Readonly<Record<string, string>> = { createTtl: 'createTTL', setAcl: 'setACL' }

const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(OpCode).map(([name, type]) => [type, SPELLINGS[name] ?? name]),
)

/** The name that Apache's tools print. */
export function txnName(type: TxnBody['type']): string {
  return NAMES.get(type) ?? `unknown ${type}`
}

export interface ChangeJson extends DataJson {
  readonly type: string
  readonly path?: string
  readonly acl?: readonly AclJson[]
  readonly version?: number
  readonly ephemeral?: true
  readonly ttlMs?: number
  readonly timeoutMs?: number
  /** The ephemeral znodes that are deleted when a session closes. */
  readonly paths?: readonly string[]
  readonly error?: number
  readonly changes?: readonly ChangeJson[]
}

function changeJson(body: TxnBody): ChangeJson {
  const type = txnName(body.type)
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl: {
      const { path, data, acl, ephemeral, ttlMs } = body
      const kind = { ...(ephemeral && { ephemeral }), ...(ttlMs > 0 && { ttlMs }) }
      return { type, path, ...dataJson(data), acl: aclJson(acl.map(entryOf)), ...kind }
    }
    case OpCode.setData:
    case OpCode.reconfig:
      return { type, path: body.path, ...dataJson(body.data), version: body.version }
    case OpCode.setAcl:
      return { type, path: body.path, acl: aclJson(body.acl.map(entryOf)), version: body.version }
    case OpCode.check:
      return { type, path: body.path, version: body.version }
    case OpCode.delete:
    case OpCode.deleteContainer:
      return { type, path: body.path }
    case OpCode.createSession:
      return { type, timeoutMs: body.timeoutMs }
    case OpCode.closeSession:
      return body.paths === null ? { type } : { type, paths: body.paths }
    case OpCode.error:
      return { type, error: body.err }
    case OpCode.multi:
      return { type, changes: body.txns.map(changeJson) }
  }
}

function entryOf({ perms, id: { scheme, id } }: Acl): AclEntry {
  return { perms, scheme, id }
}

export interface TxnJson extends ChangeJson {
  readonly zxid: string
  readonly time: string | number
  readonly session: string
  readonly cxid: number
}

export function txnJson({ zxid, timeMs, clientId, cxid, body }: Txn): TxnJson {
  const place = { zxid: hex(zxid), time: timeJson(timeMs), session: hex(clientId), cxid }
  return { ...place, ...changeJson(body) }
}

/** A line for the transaction, and one for each change in a multi. */
export function txnText({ zxid, time, session, ...change }: TxnJson): string {
  const head = `${time}  ${zxid}  ${session}`
  const indent = ' '.repeat(head.length + 2)
  const rest = (change.changes ?? []).map(each => `\n${indent}  ${changeText(each)}`)
  return `${head}  ${changeText(change)}${rest.join('')}`
}

/** Longer values are truncated to this many characters. */
const SHOWN_MAX = 60

/**
 * Returns the beginning of text data, or the size of binary data. Returns '' if there is no data.
 */
function dataPreview({ data, base64 }: DataJson): string {
  if (base64 !== undefined)
    return `(${Math.floor((base64.replace(/=+$/, '').length * 3) / 4)} bytes)`
  if (typeof data !== 'string') return ''
  return `"${data.length > SHOWN_MAX ? `${data.slice(0, SHOWN_MAX)}…` : data}"`
}

/** The bytes that `bytesPreview` needs. A character has up to four. */
export const PREVIEW_BYTES: number = 4 * (SHOWN_MAX + 2)

/** Like `dataPreview`, but only decodes the beginning. `data` may lack its last `droppedBytes`. */
export function bytesPreview(data: Uint8Array | null, droppedBytes: number = 0): string {
  if (data === null) return ''
  // The cut must not split a character.
  let end = PREVIEW_BYTES - 1
  for (let back = 0; back < 3 && ((data[end] ?? 0) & 0xc0) === 0x80; back++) end--
  const head = dataJson(data.subarray(0, end))
  return head.base64 === undefined ? dataPreview(head) : `(${data.length + droppedBytes} bytes)`
}

function changeText({ type, path, data, base64, ...change }: ChangeJson): string {
  const { acl, version, ephemeral, ttlMs, timeoutMs, paths, error } = change
  const words: (string | false | undefined)[] = [
    type,
    path,
    dataPreview({ data, base64 }),
    acl?.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join(','),
    version !== undefined && `version ${version}`,
    ephemeral && 'ephemeral',
    ttlMs !== undefined && `ttl ${ttlMs} ms`,
    timeoutMs !== undefined && `timeout ${timeoutMs} ms`,
    paths?.join(' '),
    error !== undefined && `${error} ${errorName(error)}`,
  ]
  return escapeName(words.filter(word => typeof word === 'string' && word !== '').join(' '))
}

/**
 * Returns the part of a transaction that affects `top` or a znode below it, or undefined if no part
 * does.
 */
export function txnPartInSubtree<T extends ChangeJson>(change: T, top: string): T | undefined {
  const below = top.endsWith('/') ? top : `${top}/`
  const isIn = (path: string): boolean => path === top || path.startsWith(below)
  const { path, paths, changes } = change
  if (path !== undefined) return isIn(path) ? change : undefined
  const ownPaths = paths?.filter(isIn) ?? []
  if (ownPaths.length > 0) return { ...change, paths: ownPaths }
  const ownChanges = changes?.filter(each => txnPartInSubtree(each, top) !== undefined) ?? []
  return ownChanges.length > 0 ? { ...change, changes: ownChanges } : undefined
}
