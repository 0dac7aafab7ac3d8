import { type PeerId, type SessionId, sessionId } from '../../lib/wire/ids.ts'

const PASSWORD_SECRET = 0xb3415c00n
const MULTIPLIER = 0x5deece66dn
const MASK = (1n << 48n) - 1n
const LONG_MIN = -(1n << 63n)

export const PASSWORD_BYTES = 16

/**
 * Returns the first session id that a member gives out. The top byte is its server id, followed by
 * 40 bits of the current time. Later ids count up from there, as Apache's do. They stay below the
 * first id of the next start unless a member opens 65,536 sessions per millisecond.
 */
export function firstSessionId(nowMs: number, serverId: PeerId): SessionId {
  const time = BigInt.asUintN(64, BigInt(Math.floor(nowMs)) << 24n) >> 8n
  const id = BigInt.asIntN(64, time | (BigInt(serverId) << 56n))
  return sessionId(id === LONG_MIN ? id + 1n : id)
}

/**
 * Computes the public password of a session, as Apache does. It is the first 16 bytes of Java's `Random(id ^ secret)`, so
 * that every member can check the password that another one gave out.
 */
export function sessionPassword(id: SessionId): Uint8Array {
  const password = new Uint8Array(PASSWORD_BYTES)
  let state = (BigInt.asUintN(64, id) ^ PASSWORD_SECRET ^ MULTIPLIER) & MASK
  for (let at = 0; at < PASSWORD_BYTES; at += 4) {
    state = (state * MULTIPLIER + 0xbn) & MASK
    const word = Number((state >> 16n) & 0xffffffffn)
    for (let i = 0; i < 4; i++) password[at + i] = word >>> (8 * i)
  }
  return password
}

/** Takes the same time for right and wrong passwords, as far as JavaScript allows. */
export function isSamePassword(right: Uint8Array, password: Uint8Array): boolean {
  if (password.length !== right.length) return false
  let difference = 0
  for (let i = 0; i < right.length; i++) difference |= right[i]! ^ password[i]!
  return difference === 0
}
