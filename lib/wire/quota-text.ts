/** The text in a quota's znodes: its limits and its usage. */
import { decodeUtf8 } from './utf8.ts'

/** Usage or limits of a subtree; -1 is "no limit" (client.md "Quotas"). */
export interface QuotaNumbers {
  readonly count: number
  readonly bytes: number
  readonly countHardLimit: number
  readonly byteHardLimit: number
}

/**
 * The size limit for the text of a quota. Clients write this text, and it is parsed for every
 * change in the subtree, so a long text would slow down all of those changes. The longest text that
 * we print has 150 bytes.
 */
const QUOTA_TEXT_MAX_BYTES = 1000

const SEPARATORS = /[,;]+/

/** What a stored text says. Older servers accepted any text, so parts of it may be unreadable. */
export interface StoredQuota {
  /** The numbers of the readable entries. */
  readonly numbers: QuotaNumbers
  readonly isMalformed: boolean
}

/**
 * Parses `count=N,bytes=M`. If there are hard limits, this is followed by
 * `=;byteHardLimit=X;countHardLimit=Y`. Like Apache 3.9.7, it skips malformed entries. It also
 * skips the entries beyond the size limit.
 */
export function parseQuota(data: Uint8Array | null): StoredQuota {
  const numbers = { count: -1, bytes: -1, countHardLimit: -1, byteHardLimit: -1 }
  if (data === null) return { numbers, isMalformed: true }
  const entries = decodeUtf8(data, 0, Math.min(data.length, QUOTA_TEXT_MAX_BYTES)).split(SEPARATORS)
  let isMalformed = data.length > QUOTA_TEXT_MAX_BYTES
  // The size limit may have cut the last number short.
  if (isMalformed) entries.pop()
  for (const entry of entries) {
    if (entry === '') continue
    const [key = '', value] = entry.split('=')
    const number = value === '' ? -1 : Number(value)
    if (!Number.isInteger(number)) isMalformed = true
    else if (Object.hasOwn(numbers, key)) numbers[key as keyof typeof numbers] = number
  }
  return { numbers, isMalformed }
}

/**
 * Whether a request may store this text. Apart from the size limit, this is the rule of Apache
 * 3.9.7 (`StatsTrack.isValidStatsData`), which is stricter than `parseQuota`.
 */
export function isValidQuotaText(data: Uint8Array | null): boolean {
  if (data === null || data.length > QUOTA_TEXT_MAX_BYTES) return false
  return splitAsJava(decodeUtf8(data, 0, data.length), SEPARATORS).every(entry => {
    const [key, value] = splitAsJava(entry, /=/)
    return key !== '' && value !== undefined && (value === '' || isLong(value))
  })
}

/** Java's `String.split` drops empty parts at the end. */
function splitAsJava(text: string, separator: RegExp): readonly string[] {
  const parts = text.split(separator)
  while (parts.at(-1) === '') parts.pop()
  return parts
}

function isLong(text: string): boolean {
  return /^[+-]?\d+$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text)
}

export function printQuota(numbers: QuotaNumbers): string {
  const hard: string[] = []
  if (numbers.byteHardLimit >= 0) hard.push(`;byteHardLimit=${numbers.byteHardLimit}`)
  if (numbers.countHardLimit >= 0) hard.push(`;countHardLimit=${numbers.countHardLimit}`)
  const soft = `count=${numbers.count},bytes=${numbers.bytes}`
  return hard.length === 0 ? soft : `${soft}=${hard.join('')}`
}
