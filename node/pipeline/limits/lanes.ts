/**
 * Limits the memory of the writes in flight. Before a write is parsed, its memory is estimated, and
 * the estimate is called its weight. Light and heavy writes are counted against separate limits,
 * called lanes. A write waits only if its own lane is full, so light writes never wait for heavy
 * ones.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import type { TxnBody } from '../../../lib/wire/records/txn.ts'

/**
 * A write doesn't count towards the memory limits of `WriteLanes` if its estimated memory is at
 * most this many bytes. `globalOutstandingLimit` already limits the total memory of such small
 * writes well enough.
 */
export const UNWEIGHED_BYTES: number = 2 << 10
/** Above this weight, a learner's writes also wait for its link (`FORWARDED_FULL_BYTES`). */
export const LONG_WRITE_BYTES: number = 64 << 10
export const HEAVY_WRITE_BYTES: number = 128 << 10
/**
 * The memory that each byte of a request needs after parsing. Each operation of a multi and each
 * ACL entry becomes several objects.
 */
const PARSED_PER_BYTE = 16
const TXN_BYTES = 256
/** In a request up to this size, the ACL is too small to matter for the memory estimate. */
const SHORT_RECORD_BYTES = 256

/**
 * Estimates the memory that a write needs while it is in flight. The request is in bytes[start,
 * end). `idBytes` is the size of the client's authenticated ids. They count because they are
 * forwarded with the write, and are copied into any ACL that uses the scheme `auth`.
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

/** Estimates the memory that a transaction needs. `sizeBytes` is the size of its log entry. */
export function txnWeight(body: TxnBody, sizeBytes: number): number {
  const hasParts = body.type === OpCode.multi || ('acl' in body && body.acl.length > 1)
  return TXN_BYTES + sizeBytes * (hasParts ? PARSED_PER_BYTE : 1)
}

/**
 * Checks whether a multi would need megabytes of memory after parsing. The member reviews its
 * memory use before it parses such a multi, because the review may trigger a garbage collection.
 * After parsing, a collection would free less, because the parsed operations would still be in use.
 */
export function isHugeMulti(type: number, sizeBytes: number): boolean {
  return type === OpCode.multi && sizeBytes > HEAVY_WRITE_BYTES
}

function afterField(bytes: Uint8Array, at: number, end: number): number {
  return at + 4 > end ? end : Math.min(end, at + 4 + Math.max(0, intAt(bytes, at)))
}

export class WriteLanes {
  #lightBytes = 0
  #heavyBytes = 0

  get bytes(): number {
    return this.#lightBytes + this.#heavyBytes
  }

  isFull(weight: number, maxBytes: number): boolean {
    return (weight > HEAVY_WRITE_BYTES ? this.#heavyBytes : this.#lightBytes) >= maxBytes
  }

  enter(weight: number): void {
    this.#add(weight, weight)
  }

  leave(weight: number): void {
    this.#add(weight, -weight)
    invariant(this.#lightBytes >= 0 && this.#heavyBytes >= 0, 'no write leaves its lane twice')
  }

  #add(weight: number, bytes: number): void {
    if (weight > HEAVY_WRITE_BYTES) this.#heavyBytes += bytes
    else this.#lightBytes += bytes
  }
}
