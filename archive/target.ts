/**
 * The target of a restore, which is the moment that a user wants to return to, and the format of
 * times.
 */
import { hex, type Zxid, zxid } from '../lib/wire/ids.ts'
import { ArchiveError } from './errors.ts'
import { parseDuration, parseTime } from './time-text.ts'

export { parseDuration }

export type RestoreTarget =
  | { readonly kind: 'newest' }
  /** The state just before the first transaction whose time is later than `timeMs`. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** The state just after a transaction (`zxid`), or just before it (`before`). */
  | {
      readonly kind: 'zxid' | 'before'
      readonly zxid: Zxid
      /**
       * The id of the history in which the zxid was found. The zxid alone can be ambiguous, because
       * an ensemble uses the same zxids again after its disks were reverted to an earlier state.
       */
      readonly history?: string | undefined
    }

export const NEWEST_TARGET: RestoreTarget = { kind: 'newest' }

function parseZxid(text: string): Zxid | undefined {
  return /^0x[0-7]?[0-9a-f]{1,15}$/i.test(text) ? zxid(BigInt(text.toLowerCase())) : undefined
}

/** Parses a zxid, a time, or a duration before `nowMs`. Throws ArchiveError for any other text. */
export function parseRestoreTarget(given: string, nowMs: number): RestoreTarget {
  const text = given.trim()
  const at = parseZxid(text)
  if (at !== undefined) return { kind: 'zxid', zxid: at }
  const agoMs = text === 'now' ? 0 : parseDuration(text.replace(/^-| ago$/, ''))
  const timeMs = agoMs === undefined ? parseTime(text) : nowMs - agoMs
  if (timeMs !== undefined) return { kind: 'time', timeMs }
  const expected =
    'a zxid (0x100000a2f), a time with its zone (2026-11-25T14:05:00Z, or with +01:00) or an age (1h30m)'
  throw new ArchiveError('target', `${JSON.stringify(text)} names no moment; expected ${expected}`)
}

export function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString()
}

export function describeRestoreTarget(target: RestoreTarget): string {
  if (target.kind === 'newest') return 'the newest state'
  if (target.kind === 'time') return timeText(target.timeMs)
  return `${target.kind === 'before' ? 'the state before ' : ''}${hex(target.zxid)}`
}

/** Whether a transaction with this zxid and time comes after the target. */
export function isAfterTarget(target: RestoreTarget, at: Zxid, timeMs: number): boolean {
  switch (target.kind) {
    case 'newest':
      return false
    case 'time':
      return timeMs > target.timeMs
    case 'zxid':
      return at > target.zxid
    case 'before':
      return at >= target.zxid
  }
}
