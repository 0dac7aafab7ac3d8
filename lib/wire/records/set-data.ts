import type { OpCode } from '../opcodes.ts'
import type { Reader } from '../reader.ts'
import { type PathAndData, pathAndData, readPathAndData } from './path-and-data.ts'

type SetDataType = typeof OpCode.setData | typeof OpCode.reconfig

/** A setData as it appears in requests, log entries and packets: path, value, version. */
export class SetDataRecord {
  /** The operation. A reconfig is stored like a setData of /zookeeper/config with version -1. */
  readonly type: SetDataType
  readonly znode: PathAndData
  /** The expected version in a request, or the resulting version in a transaction. */
  readonly version: number

  constructor(type: SetDataType, znode: PathAndData, version: number) {
    this.type = type
    this.znode = znode
    this.version = version
  }

  get path(): string {
    return this.znode.path
  }

  get data(): Uint8Array | null {
    return this.znode.data
  }
}

/** Throws JuteError. */
export function readSetDataRecord(type: SetDataType, reader: Reader): SetDataRecord {
  return new SetDataRecord(type, readPathAndData(reader), reader.int())
}

/** Builds a setData record from its fields, instead of parsing it from bytes. */
export function setDataRecord(
  type: SetDataType,
  path: string,
  data: Uint8Array | null,
  version: number,
): SetDataRecord {
  return new SetDataRecord(type, pathAndData(path, data), version)
}
