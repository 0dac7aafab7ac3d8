import { OpCode } from '../opcodes.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'
import { type Acl, readAcls, writeAcls } from './data.ts'
import { type PathAndData, pathAndData, readPathAndData } from './path-and-data.ts'

type CreateType =
  | typeof OpCode.create
  | typeof OpCode.create2
  | typeof OpCode.createContainer
  | typeof OpCode.createTtl

/** The transaction of a create. */
export class CreateTxn {
  readonly type: CreateType
  readonly znode: PathAndData
  readonly acl: readonly Acl[]
  readonly ephemeral: boolean
  /**
   * The number of children ever created under the parent, including this one. It is -1 in
   * transactions from ZooKeeper 3.4, which didn't record the number. Applying such a transaction
   * adds one to the number that the parent has in the tree.
   */
  readonly parentCVersion: number
  /** Milliseconds; 0 unless type is createTtl. */
  readonly ttlMs: number

  constructor(
    type: CreateType,
    znode: PathAndData,
    acl: readonly Acl[],
    ephemeral: boolean,
    parentCVersion: number,
    ttlMs: number,
  ) {
    this.type = type
    this.znode = znode
    this.acl = acl
    this.ephemeral = ephemeral
    this.parentCVersion = parentCVersion
    this.ttlMs = ttlMs
  }

  get path(): string {
    return this.znode.path
  }

  get data(): Uint8Array | null {
    return this.znode.data
  }
}

type Fields = 'type' | 'path' | 'data' | 'acl' | 'ephemeral' | 'parentCVersion' | 'ttlMs'

/** Builds a create transaction from its fields, instead of parsing it from bytes. */
export function createRecord(fields: Pick<CreateTxn, Fields>): CreateTxn {
  const { type, path, data, acl, ephemeral, parentCVersion, ttlMs } = fields
  return new CreateTxn(type, pathAndData(path, data), acl, ephemeral, parentCVersion, ttlMs)
}

/** Throws JuteError. */
export function readCreate(type: CreateType, reader: Reader): CreateTxn {
  const znode = readPathAndData(reader)
  const acl = readAcls(reader) ?? []
  const named = type === OpCode.create || type === OpCode.create2
  const ephemeral = named ? reader.boolean() : false
  // ZooKeeper 3.4 writes a shorter record (CreateTxnV0) that has no parentCVersion. We recognise
  // that record by what is left at this point: either nothing, or only a 12-byte digest.
  const old = type === OpCode.create && (reader.remaining === 0 || reader.remaining === 12)
  const parentCVersion = old ? -1 : reader.int()
  const ttlMs = type === OpCode.createTtl ? reader.longAsNumber() : 0
  return new CreateTxn(type, znode, acl, ephemeral, parentCVersion, ttlMs)
}

export function writeCreate(writer: Writer, body: CreateTxn): void {
  writeAcls(body.znode.write(writer), body.acl)
  if (body.type === OpCode.create || body.type === OpCode.create2) writer.boolean(body.ephemeral)
  // A parentCVersion of -1 means that the record was read in ZooKeeper 3.4's format, which lacks
  // that field. Write the record back in the same format.
  if (body.parentCVersion !== -1 || body.type !== OpCode.create) writer.int(body.parentCVersion)
  if (body.type === OpCode.createTtl) writer.longFromNumber(body.ttlMs)
}
