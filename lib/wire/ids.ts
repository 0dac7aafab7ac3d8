/**
 * The 64-bit identifiers. They are bigints in memory, and are read and written through a DataView.
 */

declare const zxidBrand: unique symbol
declare const sessionBrand: unique symbol

/** A transaction id, `epoch << 32 | counter`. Zxids are compared as signed 64-bit numbers. */
export type Zxid = bigint & { readonly [zxidBrand]: true }
/**
 * A session id. Its top byte is the id of the member that created it, so it is negative for server
 * ids from 128 on.
 */
export type SessionId = bigint & { readonly [sessionBrand]: true }
/** A server id, which is the `N` in `server.N`. */
export type PeerId = number

export const NO_ZXID: Zxid = 0n as Zxid

export function zxid(value: bigint): Zxid {
  return BigInt.asIntN(64, value) as Zxid
}

export function sessionId(value: bigint): SessionId {
  return BigInt.asIntN(64, value) as SessionId
}

/** Returns the upper half of a zxid, as a signed number. */
export function epochOf(value: Zxid): number {
  return highWord(value)
}

export function counterOf(value: Zxid): number {
  return lowWord(value) >>> 0
}

export function makeZxid(epoch: number, counter: number): Zxid {
  return zxid((BigInt(epoch) << 32n) | BigInt(counter >>> 0))
}

/**
 * A scratch buffer for splitting a bigint into two words. Using a shift instead would allocate a
 * new bigint, and take ten times as long.
 */
const words = new DataView(new ArrayBuffer(8))

/**
 * `highWord` and `lowWord` return the halves of a 64-bit value as signed 32-bit words, which is how
 * the tree stores them.
 */
export function highWord(value: bigint): number {
  words.setBigInt64(0, value)
  return words.getInt32(0)
}

export function lowWord(value: bigint): number {
  words.setBigInt64(0, value)
  return words.getInt32(4)
}

/** Joins two 32-bit words into a signed 64-bit value. */
export function int64FromWords(high: number, low: number): bigint {
  words.setInt32(0, high)
  words.setInt32(4, low)
  return words.getBigInt64(0)
}

/** Formats a value as in file names: unsigned, in lower-case hexadecimal, without 0x. */
export function hexDigits(value: bigint): string {
  return BigInt.asUintN(64, value).toString(16)
}

/** Formats a value as in logs and four-letter words, in hexadecimal with 0x. */
export function hex(value: bigint): string {
  return `0x${hexDigits(value)}`
}

/**
 * The largest jump in the epoch that `isPlausibleEpoch` accepts. The jump is measured from the last
 * known epoch, or from CLOCK_EPOCH_MAX if that is higher. A real jump can come from a series of
 * failed elections, each of which raises the epoch. But no such series is this long.
 */
const EPOCH_LEAP_MAX: number = 1 << 20

/**
 * The highest epoch that `unseenEpoch` derives from the clock. The clock reaches this value in the
 * year 2060. The limit leaves half of all possible epochs for later elections.
 */
const CLOCK_EPOCH_MAX: number = 1 << 30
const CLOCK_START_MS: number = Date.UTC(2026, 0, 1)
/**
 * The amount by which `unseenEpoch` raises the epoch if the clock doesn't give a higher one. We
 * assume that an ensemble has fewer elections than this between the time of a backup and the time
 * when that backup is restored.
 */
const EPOCHS_UNKNOWN = 10_000

/**
 * Whether `epoch` is plausible for a member whose newest transaction is from the epoch `known`. A
 * new leader continues from the highest epoch of any voter. So without this check, a damaged epoch
 * file on one voter could make the ensemble jump to the last possible epoch.
 */
export function isPlausibleEpoch(epoch: number, known: number): boolean {
  return epoch <= Math.max(known, CLOCK_EPOCH_MAX) + EPOCH_LEAP_MAX
}

/**
 * Returns the first epoch for a restored or recovered ensemble. `known` is the highest epoch on its
 * disks.
 *
 * The new epoch must be higher than any that clients have seen, because a member refuses a client
 * that has seen a later zxid than the member's own. But clients may have seen epochs above `known`.
 * Those epochs may come from members that are now lost, or from an earlier restore.
 *
 * So we use the number of seconds since 2026 as the epoch. Epochs grow more slowly than that
 * number, because no ensemble elects a leader every second. If the number isn't above `known`, we
 * return `known + EPOCHS_UNKNOWN` instead.
 */
export function unseenEpoch(known: number, wallMs: number): number {
  const seconds = Math.min(Math.floor((wallMs - CLOCK_START_MS) / 1000), CLOCK_EPOCH_MAX)
  return seconds > known ? seconds : known + EPOCHS_UNKNOWN
}

/**
 * Converts an epoch that `unseenEpoch` took from the clock back into a time. The result is one
 * second too late for each election that has raised the epoch since then.
 */
export function epochTimeMs(epoch: number): number {
  return CLOCK_START_MS + epoch * 1000
}
