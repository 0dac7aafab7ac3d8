/** Finds the znode paths in any kind of request, without decoding the request into objects. */
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, Reader } from '../../../lib/wire/reader.ts'

/** A path in a request. It is located at bytes[start, start + length). */
export interface PathInRequest {
  readonly start: number
  readonly length: number
  /**
   * The size in bytes of the part of the request that concerns this path, including any data and
   * ACL.
   */
  readonly sizeBytes: number
  readonly setsWatch: boolean
}

const reader = new Reader(undefined, 2 ** 31 - 1)

/**
 * Returns the paths in the request at bytes[start, end). If the request is malformed, returns the
 * paths that were found before the error.
 */
export function pathsInRequest(
  type: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): PathInRequest[] {
  const found: PathInRequest[] = []
  reader.reset(bytes, start, end)
  try {
    if (type === OpCode.multi || type === OpCode.multiRead) readParts(found)
    else if (type === OpCode.setWatches || type === OpCode.setWatches2) readLists(found)
    else if (!WITHOUT_PATH.has(type)) found.push(readRecord(type))
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
  }
  return found
}

const WITHOUT_PATH: ReadonlySet<number> = new Set([
  OpCode.ping,
  OpCode.whoAmI,
  OpCode.reconfig,
  OpCode.createSession,
  OpCode.closeSession,
])

function readParts(found: PathInRequest[]): void {
  for (;;) {
    const type = reader.int()
    if (reader.boolean()) return
    reader.int()
    // A read inside a multi sets no watch.
    found.push({ ...readRecord(type), setsWatch: false })
  }
}

function readLists(found: PathInRequest[]): void {
  reader.long()
  while (reader.remaining > 0) {
    for (let left = reader.int(); left > 0; left--) {
      const length = Math.max(0, reader.range())
      found.push({ start: reader.rangeStart, length, sizeBytes: length + 4, setsWatch: true })
    }
  }
}

/** Reads one of the records that a multi can contain, all the way to its end. */
function readRecord(type: number): PathInRequest {
  const from = reader.position
  const length = Math.max(0, reader.range())
  const start = reader.rangeStart
  let setsWatch = type === OpCode.addWatch
  switch (type) {
    case OpCode.exists:
    case OpCode.getData:
    case OpCode.getChildren:
    case OpCode.getChildren2:
      setsWatch = reader.boolean()
      break
    case OpCode.create:
    case OpCode.create2:
    case OpCode.createContainer:
    case OpCode.createTtl:
      reader.range()
      for (let left = reader.int(); left > 0; left--) {
        reader.int()
        reader.range()
        reader.range()
      }
      reader.int()
      if (type === OpCode.createTtl) reader.longAsNumber()
      break
    case OpCode.setData:
      reader.range()
      reader.int()
      break
    case OpCode.delete:
    case OpCode.check:
      reader.int()
      break
    default:
  }
  return { start, length, sizeBytes: reader.position - from, setsWatch }
}
