/** Describes a request that exceeds `jute.maxbuffer`, from the part of it that has arrived. */
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'

/** The operations whose record begins with a path, and that can be large. */
const WITH_PATH: ReadonlyMap<number, string> = new Map([
  [OpCode.create, 'create'],
  [OpCode.create2, 'create'],
  [OpCode.createContainer, 'create'],
  [OpCode.createTtl, 'create'],
  [OpCode.setData, 'setData'],
  [OpCode.setAcl, 'setACL'],
  [OpCode.delete, 'delete'],
  [OpCode.check, 'check'],
  [OpCode.exists, 'exists'],
])

/** A frame begins with its length and the xid. */
const TYPE_AT = 8
/** Each operation of a multi begins with its type, a flag and an error code. */
const MULTI_HEADER_BYTES = 9
const PATH_MAX_BYTES = 200

/**
 * Names the operation and the path of a request, as in `setData /a`. `head` is the beginning of its
 * frame. Returns undefined if the request has no path, or if its path hasn't arrived yet.
 */
export function describeOversizedRequest(head: Uint8Array): string | undefined {
  if (head.length < TYPE_AT + 4) return undefined
  if (intAt(head, TYPE_AT) !== OpCode.multi) return operationAt(head, TYPE_AT, TYPE_AT + 4)
  const first = operationAt(head, TYPE_AT + 4, TYPE_AT + 4 + MULTI_HEADER_BYTES)
  return first === undefined ? 'multi' : `multi that begins with ${first}`
}

function operationAt(head: Uint8Array, typeAt: number, recordAt: number): string | undefined {
  const start = recordAt + 4
  if (head.length < start) return undefined
  const name = WITH_PATH.get(intAt(head, typeAt))
  const length = intAt(head, recordAt)
  const known = Math.min(length, PATH_MAX_BYTES, head.length - start)
  if (name === undefined || known <= 0) return undefined
  return `${name} ${decodeUtf8(head, start, start + known)}${known < length ? '…' : ''}`
}
