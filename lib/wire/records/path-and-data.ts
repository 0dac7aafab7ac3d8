import type { Reader } from '../reader.ts'
import { decodeUtf8 } from '../utf8.ts'
import { bytesInRange } from '../views.ts'
import { RecordWriter, type Writer } from '../writer.ts'

const EMPTY: Uint8Array = new Uint8Array(0)

/** Bytes that won't change any more, and a DataView for reading them. */
interface Source {
  readonly bytes: Uint8Array
  readonly view: DataView
}

/**
 * A path and the value that follows it, as they are encoded for create and setData in requests, log
 * entries and packets. Most operations don't need the path as a string or the value as an array, so
 * both are created on demand.
 */
export class PathAndData {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly pathStart: number
  /** The length of the path, or -1 for a null path, which only a request can have. */
  readonly pathLength: number
  /** The length of the data, or -1 for null. */
  readonly dataLength: number
  #path: string | undefined = undefined

  constructor({ bytes, view }: Source, pathStart: number, pathLength: number, dataLength: number) {
    this.bytes = bytes
    this.view = view
    this.pathStart = pathStart
    this.pathLength = pathLength
    this.dataLength = dataLength
  }

  get dataStart(): number {
    return this.pathStart + Math.max(0, this.pathLength) + 4
  }

  /** The path as a string. A null path gives ''. */
  get path(): string {
    const { bytes, pathStart, pathLength } = this
    return (this.#path ??= decodeUtf8(bytes, pathStart, pathStart + Math.max(0, pathLength)))
  }

  get pathOrNull(): string | null {
    return this.pathLength < 0 ? null : this.path
  }

  /** The znode's value. It is a view into `bytes`, not a copy. */
  get data(): Uint8Array | null {
    const { view, dataStart, dataLength } = this
    if (dataLength <= 0) return dataLength < 0 ? null : EMPTY
    return bytesInRange(view, dataStart, dataLength)
  }

  write(writer: Writer): Writer {
    const start = this.pathStart - 4
    return writer.rawRange(this.view, start, this.dataStart + Math.max(0, this.dataLength) - start)
  }
}

const copies = new RecordWriter()

/**
 * Reads a path and its value. The bytes are copied unless the reader's `bytesStay` is true. Throws
 * JuteError.
 */
export function readPathAndData(reader: Reader): PathAndData {
  const start = reader.position
  const pathLength = reader.range()
  const dataLength = reader.range()
  if (reader.bytesStay) return new PathAndData(reader, start + 4, pathLength, dataLength)
  const length = reader.position - start
  const copy = copies.begin(length).rawRange(reader.view, start, length)
  return new PathAndData(copy, copies.start + 4, pathLength, dataLength)
}

export function pathAndData(path: string, data: Uint8Array | null): PathAndData {
  const copy = copies.begin(path.length + (data?.length ?? 0)).string(path)
  const pathStart = copies.start + 4
  const pathLength = copy.length - pathStart
  return new PathAndData(copy.buffer(data), pathStart, pathLength, data?.length ?? -1)
}

/**
 * Returns a copy in which the ASCII text `suffix` is appended to the path. The path must not be
 * null.
 */
export function withSuffix(znode: PathAndData, suffix: string): PathAndData {
  const { view, pathStart, pathLength, dataStart, dataLength } = znode
  const length = pathLength + suffix.length
  const dataBytes = Math.max(0, dataLength)
  const copy = copies.begin(length + dataBytes)
  copy.int(length).rawRange(view, pathStart, pathLength)
  for (let i = 0; i < suffix.length; i++) copy.byte(suffix.charCodeAt(i))
  copy.int(dataLength).rawRange(view, dataStart, dataBytes)
  return new PathAndData(copy, copies.start + 4, length, dataLength)
}
