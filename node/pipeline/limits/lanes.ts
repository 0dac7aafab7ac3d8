/**
 * Limits the memory of the writes in flight. Before a write is parsed, its memory is estimated (its
 * weight). Writes are counted in lanes, and a write waits if its lane is full. Heavy writes have a
 * lane of their own, so that lighter ones never wait for them.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import type { TxnBody } from '../../../lib/wire/records/txn.ts'

/**
 * Writes whose estimated memory (their weight) is at most this are not counted in any lane.
 * `globalOutstandingLimit` already limits their total memory well enough.
 */
export const UNWEIGHED_BYTES: number = 2 << 10
const HEAVY_BYTES: number = 128 << 10
/**
 * The memory per byte of a parsed request, because each part of a multi and each ACL entry becomes
 * several objects.
 */
const PARSED_PER_BYTE = 16
const TXN_BYTES = 256
/** A record up to this size is too short for its ACL to affect its weight. */
const SHORT_RECORD_BYTES = 256

/**
 * Estimates the memory that a write needs in flight. Its record is bytes[start, end). The client's
 * ids count too, because they are forwarded with the write, and are copied into an ACL that
 * contains `auth`.
 */
export function writeWeight(
  type: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  idBytes: number,
): number {
  const sizeBytes = end - start + idBytes
  if (type === OpCode.multi || type === OpCode.setAcl) return sizeBytes * PARSED_PER_BYTE
  const hasAcl = type !== OpCode.setData && type !== OpCode.delete
  if (!hasAcl || end - start < SHORT_RECORD_BYTES) return sizeBytes
  const aclAt = afterField(bytes, afterField(bytes, start, end), end)
  return sizeBytes + (end - aclAt) * PARSED_PER_BYTE
}

/** The weight of a transaction whose log entry has this size. */
export function txnWeight(body: TxnBody, sizeBytes: number): number {
  const hasParts = body.type === OpCode.multi || ('acl' in body && body.acl.length > 1)
  return TXN_BYTES + sizeBytes * (hasParts ? PARSED_PER_BYTE : 1)
}

/**
 * Whether a multi would need megabytes once it is parsed. The member checks its memory use before
 * it parses such a multi. After parsing, the multi's operations are in use, so a garbage collection
 * could not free them.
 */
export function isHugeMulti(type: number, sizeBytes: number): boolean {
  return type === OpCode.multi && sizeBytes > HEAVY_BYTES
}

function afterField(bytes: Uint8Array, at: number, end: number): number {
  return at + 4 > end ? end : Math.min(end, at + 4 + Math.max(0, intAt(bytes, at)))
}

export class Lanes {
  #lightBytes = 0
  #heavyBytes = 0

  get bytes(): number {
    return this.#lightBytes + this.#heavyBytes
  }

  isFull(weight: number, maxBytes: number): boolean {
    return (weight > HEAVY_BYTES ? this.#heavyBytes : this.#lightBytes) >= maxBytes
  }

  enter(weight: number): void {
    this.#add(weight, weight)
  }

  leave(weight: number): void {
    this.#add(weight, -weight)
    invariant(this.#lightBytes >= 0 && this.#heavyBytes >= 0, 'no write leaves its lane twice')
  }

  #add(weight: number, bytes: number): void {
    if (weight > HEAVY_BYTES) this.#heavyBytes += bytes
    else this.#lightBytes += bytes
  }
}
