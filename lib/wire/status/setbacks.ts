/**
 * How often a member has recently crashed or lost its role, as it appears in the answer to
 * `zabstate` (docs/reference/failure-kinds.md).
 */
import { kindIn } from './failure-kinds.ts'

/** Older crashes and losses of a role are not reported. */
export const SETBACKS_KEPT_MS: number = 60 * 60_000
/** A member reports at most this many of each. */
export const SETBACKS_MAX = 20

export const CRASH_KINDS = [
  /** The process had no chance to say why, as after SIGKILL, an abort or a power failure. */
  'killed',
  'internalError',
  'storage',
  'other',
] as const
export type CrashKind = (typeof CRASH_KINDS)[number]

export interface Crash {
  readonly kind: CrashKind
  readonly agoMs: number
  readonly wasLeader: boolean
}

/**
 * Why the loss of a follower or observer can't be held against it. With `leader`, its leader had
 * ended too. That is `unknown` until the member has joined again.
 */
type LossCause = 'leader' | 'unknown'

/** The end of a role that was neither a hand-over nor a reconfiguration. */
export interface RoleLoss {
  readonly agoMs: number
  readonly wasLeader: boolean
  readonly reason: string
  readonly cause?: LossCause
}

export type CrashFields = {
  readonly kind: CrashKind
  readonly ago_ms: number
  readonly was_leader: boolean
}
export type RoleLossFields = {
  readonly ago_ms: number
  readonly was_leader: boolean
  readonly reason: string
  readonly cause?: LossCause
}

export function crashFields({ kind, agoMs, wasLeader }: Crash): CrashFields {
  return { kind, ago_ms: agoMs, was_leader: wasLeader }
}

export function roleLossFields({ agoMs, wasLeader, reason, cause }: RoleLoss): RoleLossFields {
  return { ago_ms: agoMs, was_leader: wasLeader, reason, ...(cause && { cause }) }
}

export function readCrash(value: unknown): Crash | undefined {
  const fields = Object(value) as { readonly [Name in keyof CrashFields]?: unknown }
  const kind = kindIn(CRASH_KINDS, fields.kind)
  if (kind === undefined || typeof fields.ago_ms !== 'number') return undefined
  return { kind, agoMs: fields.ago_ms, wasLeader: fields.was_leader === true }
}

const REASON_MAX = 500

export function readRoleLoss(value: unknown): RoleLoss | undefined {
  const fields = Object(value) as { readonly [Name in keyof RoleLossFields]?: unknown }
  const { ago_ms: agoMs, reason } = fields
  if (typeof agoMs !== 'number' || typeof reason !== 'string') return undefined
  const given = kindIn(['leader'] as const, fields.cause)
  const cause = given === 'other' ? 'unknown' : given
  const wasLeader = fields.was_leader === true
  return { agoMs, wasLeader, reason: reason.slice(0, REASON_MAX), ...(cause && { cause }) }
}
