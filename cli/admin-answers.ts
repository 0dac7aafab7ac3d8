/**
 * Reads a member's role and zxid from the answers of its AdminServer, as a substitute for `srvr`.
 */
import { type AdminAnswers, monitorMode, readZabState } from '../lib/wire/admin-answers.ts'

/**
 * Returns the member's role as `srvr` would name it. For a member without a quorum, returns
 * `not serving`.
 */
export function reportedRole({ monitor }: AdminAnswers): string {
  return monitorMode(monitor) ?? 'not serving'
}

export function reportedZxid({ zabState }: AdminAnswers): bigint | undefined {
  return parseZxid(readZabState(zabState).lastZxid)
}

/** Parses a zxid such as `0x10000002a`. Returns undefined for anything else. */
export function parseZxid(text: unknown): bigint | undefined {
  return typeof text === 'string' && /^0x[0-9a-f]{1,16}$/i.test(text) ? BigInt(text) : undefined
}
