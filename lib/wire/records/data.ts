/** Records of Jute's data module (client.md "Shared records"). */
import type { Reader } from '../reader.ts'
import { Writer } from '../writer.ts'
import { RepeatedList } from './repeated-list.ts'

export interface Id {
  readonly scheme: string
  readonly id: string
}

export interface Acl {
  readonly perms: number
  readonly id: Id
}

/** The metadata of a znode. The fields are in wire order, and take 68 bytes. */
export interface Stat {
  /** The zxid (transaction id) that created the znode. */
  readonly czxid: bigint
  /** The zxid that last changed its data. */
  readonly mzxid: bigint
  /** When the znode was created, in milliseconds since 1970. */
  readonly ctime: number
  /** When its data was last changed, in milliseconds since 1970. */
  readonly mtime: number
  /** How often its data has been changed. */
  readonly version: number
  /** How often its list of children has been changed. */
  readonly cversion: number
  /** How often its ACL has been changed. */
  readonly aversion: number
  /** The id of the session that owns an ephemeral znode, and 0 for a persistent one. */
  readonly ephemeralOwner: bigint
  readonly dataLength: number
  readonly numChildren: number
  /** The zxid that last added or removed a child. */
  readonly pzxid: bigint
}

export const STAT_BYTES = 68

export const OPEN_ACL: readonly Acl[] = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
export const READ_ONLY_ACL: readonly Acl[] = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }]

/** An ACL as a client sent it. Scheme and id may be null until they have been checked. */
export interface RawAcl {
  readonly perms: number
  readonly scheme: string | null
  readonly id: string | null
}

export function readRawAcl(reader: Reader): RawAcl {
  return { perms: reader.int(), scheme: reader.string(), id: reader.string() }
}

export function readId(reader: Reader): Id {
  return { scheme: reader.text(), id: reader.text() }
}

export function writeId(writer: Writer, id: Id): void {
  writer.string(id.scheme).string(id.id)
}

export function readAcl(reader: Reader): Acl {
  return { perms: reader.int(), id: readId(reader) }
}

export function writeAcl(writer: Writer, acl: Acl): void {
  writer.int(acl.perms)
  writeId(writer, acl.id)
}

export function readStat(reader: Reader): Stat {
  return {
    czxid: reader.long(),
    mzxid: reader.long(),
    ctime: reader.longAsNumber(),
    mtime: reader.longAsNumber(),
    version: reader.int(),
    cversion: reader.int(),
    aversion: reader.int(),
    ephemeralOwner: reader.long(),
    dataLength: reader.int(),
    numChildren: reader.int(),
    pzxid: reader.long(),
  }
}

export function writeStat(writer: Writer, stat: Stat): void {
  writer
    .long(stat.czxid)
    .long(stat.mzxid)
    .longFromNumber(stat.ctime)
    .longFromNumber(stat.mtime)
    .int(stat.version)
    .int(stat.cversion)
    .int(stat.aversion)
    .long(stat.ephemeralOwner)
    .int(stat.dataLength)
    .int(stat.numChildren)
    .long(stat.pzxid)
}

const OPEN_RAW_ACL: readonly RawAcl[] = [{ perms: 31, scheme: 'world', id: 'anyone' }]
const OPEN: Writer = new Writer(32).vector(OPEN_ACL, writeAcl)
const lastRead = new RepeatedList<Acl>()
const lastReadRaw = new RepeatedList<RawAcl>()
const lastWritten = new RepeatedList<Acl>()

/**
 * Reads an ACL, which may be null. For the open ACL, which nearly all znodes have, it returns the
 * shared object `OPEN_ACL`.
 */
export function readAcls(reader: Reader): readonly Acl[] | null {
  return reader.skipIf(OPEN.view, 0, OPEN.length) ? OPEN_ACL : lastRead.read(reader, readAcl)
}

export function readRawAcls(reader: Reader): readonly RawAcl[] | null {
  return reader.skipIf(OPEN.view, 0, OPEN.length)
    ? OPEN_RAW_ACL
    : lastReadRaw.read(reader, readRawAcl)
}

export function writeAcls(writer: Writer, acl: readonly Acl[]): void {
  if (acl === OPEN_ACL) writer.rawRange(OPEN.view, 0, OPEN.length)
  else lastWritten.write(writer, acl, writeAcl)
}
