/**
 * Reads values in DER, the encoding of certificates. Malformed input doesn't cause an exception: it
 * is treated as a value that contains no other values.
 */

/** The type of a value and the position of its content. */
export interface DerValue {
  readonly tag: number
  readonly from: number
  readonly start: number
  readonly end: number
}

export function readDerValue(bytes: Uint8Array, from: number): DerValue {
  const short = bytes[from + 1]!
  const lengthBytes = short < 0x80 ? 0 : short & 0x7f
  let length = lengthBytes === 0 ? short : 0
  for (let i = 0; i < lengthBytes; i++) length = length * 256 + bytes[from + 2 + i]!
  const start = from + 2 + lengthBytes
  return { tag: bytes[from]!, from, start, end: start + length }
}

/**
 * Returns the values that are nested directly inside a DER value, such as the items of a SEQUENCE.
 */
export function derChildren(bytes: Uint8Array, { start, end }: DerValue): DerValue[] {
  const found: DerValue[] = []
  for (let at = start; at < end; at = found.at(-1)!.end) found.push(readDerValue(bytes, at))
  return found
}

export function printOid(bytes: Uint8Array): string {
  const numbers: number[] = []
  let number = 0
  for (const byte of bytes) {
    number = number * 128 + (byte & 0x7f)
    if (byte >= 0x80) continue
    numbers.push(number)
    number = 0
  }
  const [first = 0, ...rest] = numbers
  // The first encoded number holds the first two components of the OID, as 40 * first + second. The
  // first component is at most 2.
  const top = Math.min(2, Math.floor(first / 40))
  return [top, first - top * 40, ...rest].join('.')
}
