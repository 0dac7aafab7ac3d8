/** Transactions and znodes as Apache's TxnLogToolkit and SnapshotFormatter print them. */

import { encodeBase64 } from '../../lib/wire/base64.ts'
import { hex, hexDigits } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import type { Acl } from '../../lib/wire/records/data.ts'
import { type Txn, type TxnBody, writeTxnBody } from '../../lib/wire/records/txn.ts'
import { decodeUtf8 } from '../../lib/wire/utf8.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { Database } from '../../node/tree/database.ts'
import { Field } from '../../node/tree/memory/columns.ts'
import { type StoredZnode, znodesBelow } from './snapshot-znodes.ts'
import { txnName } from './txn-text.ts'

type DateText = (wallMs: number) => string

/** Jute's text form of a string. */
function quoted(text: string): string {
  const signs = /[\0\n\r,}%]/g
  return `'${text.replace(signs, sign => `%${hexByte(sign.charCodeAt(0))}`)}`
}

function hexByte(byte: number): string {
  return byte.toString(16).toUpperCase().padStart(2, '0')
}

function textOf(data: Uint8Array | null): string {
  return data === null ? '' : decodeUtf8(data, 0, data.length)
}

function aclText({ perms, id }: Acl): string {
  return `${perms},s{${quoted(id.scheme)},${quoted(id.id)}}`
}

/** Formats an ACL as Java prints a list. Each entry ends with a newline. */
function aclList(acl: readonly Acl[]): string {
  return `[${acl.map(each => `${aclText(each)}\n`).join(', ')}]`
}

function bodyText(body: TxnBody): string {
  switch (body.type) {
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl: {
      const { type, path, data, acl, ephemeral, parentCVersion, ttlMs } = body
      const isNamed = type === OpCode.create || type === OpCode.create2
      const words = [path, textOf(data), aclList(acl), ...(isNamed ? [ephemeral] : [])]
      return [...words, parentCVersion, ...(type === OpCode.createTtl ? [ttlMs] : [])].join(',')
    }
    case OpCode.setData:
    case OpCode.reconfig:
      return `${body.path},${textOf(body.data)},${body.version}`
    case OpCode.delete:
    case OpCode.deleteContainer:
      return quoted(body.path)
    case OpCode.setAcl: {
      const acl = body.acl.map(each => `s{${aclText(each)}}`).join(',')
      return `${quoted(body.path)},v{${acl}},${body.version}`
    }
    case OpCode.check:
      return `${quoted(body.path)},${body.version}`
    case OpCode.createSession:
      return String(body.timeoutMs)
    case OpCode.closeSession:
      return body.paths === null ? '' : `v{${body.paths.map(quoted).join(',')}}`
    case OpCode.error:
      return String(body.err)
    case OpCode.multi:
      // Apache prints the raw bytes of each operation in a multi as if they were text.
      return body.txns.map(each => `${txnName(each.type)}:${bytesText(each)}`).join(';')
  }
}

function bytesText(body: TxnBody): string {
  const writer = new Writer()
  writeTxnBody(writer, body)
  return textOf(writer.written())
}

export function apacheTxnText(txn: Txn, dateText: DateText): string {
  const { timeMs, clientId, cxid, zxid, body } = txn
  const place = `session ${hex(clientId)} cxid ${hex(BigInt(cxid))} zxid ${hex(zxid)}`
  return `${dateText(timeMs)} ${place} ${txnName(body.type)} ${bodyText(body)}`
}

/** Java's `%#016x`. */
function paddedHex(value: bigint): string {
  return `0x${hexDigits(value).padStart(14, '0')}`
}

/**
 * Yields the lines that SnapshotFormatter prints. `withData` is its option `-d`, and `named` is the
 * zxid in the file's name.
 */
export function* apacheSnapshotLines(
  database: Database,
  named: bigint,
  withData: boolean,
  dateText: DateText,
): Generator<string> {
  const { tree, sessions } = database
  let last = named
  // Add 1, because Apache counts the root twice.
  yield `ZNode Details (count=${tree.nodeCount + 1}):`
  for (const znode of znodesBelow(database, '/')) {
    const { mzxid, pzxid } = tree.stat(znode.id)
    if (mzxid > last) last = mzxid
    if (pzxid > last) last = pzxid
    yield `----\n${znodeText(database, znode, withData, dateText)}`
  }
  yield '----\nSession Details (sid, timeout, ephemeralCount):'
  for (const [id, timeoutMs] of sessions) {
    yield `${paddedHex(id)}, ${timeoutMs}, ${[...tree.ephemerals.of(id)].length}`
  }
  yield `----\nLast zxid: ${hex(last)}`
}

function znodeText(
  { tree }: Database,
  { id, path }: StoredZnode,
  withData: boolean,
  dateText: DateText,
): string {
  const { czxid, mzxid, pzxid, ctime, mtime, version, aversion, dataLength } = tree.stat(id)
  const data = withData ? `data = ${encodeBase64(tree.data(id) ?? EMPTY)}` : undefined
  return [
    path,
    `  cZxid = ${paddedHex(czxid)}`,
    `  ctime = ${dateText(ctime)}`,
    `  mZxid = ${paddedHex(mzxid)}`,
    `  mtime = ${dateText(mtime)}`,
    `  pZxid = ${paddedHex(pzxid)}`,
    // Print the stored cversion, which counts only the creations of children. The cversion that
    // clients see also counts deletions.
    `  cversion = ${tree.columns.get(id, Field.cversion)}`,
    `  dataVersion = ${version}`,
    `  aclVersion = ${aversion}`,
    `  ephemeralOwner = ${paddedHex(tree.owner(id))}`,
    `  ${data ?? `dataLength = ${dataLength}`}`,
  ].join('\n')
}

const EMPTY = new Uint8Array(0)

/** Yields the snapshot as JSON for ncdu, a tool that shows where the space goes. */
export function* apacheSnapshotJson(database: Database, nowMs: number): Generator<string> {
  const { tree } = database
  const about = { progname: 'SnapshotFormatter.java', progver: '0.01', timestamp: nowMs }
  yield `[1,0,${JSON.stringify(about)}`
  /** The znodes whose JSON arrays have been opened but not yet closed, outermost first. */
  const open: number[] = []
  let ino = 1000
  for (const { id, path } of znodesBelow(database, '/')) {
    while (open.length > 0 && open.at(-1) !== tree.parent(id)) {
      open.pop()
      yield ']'
    }
    const size = tree.data(id)?.length ?? 0
    const name = path === '/' ? path : path.slice(path.lastIndexOf('/') + 1)
    const json = JSON.stringify({ name, asize: size, dsize: size, dev: 0, ino: ++ino })
    if (tree.childCount(id) > 0) {
      open.push(id)
      yield `,[${json}`
    } else yield `,${json}`
  }
  yield ']'.repeat(open.length + 1)
}
