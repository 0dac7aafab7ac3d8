/** The answer of the AdminServer to `expiries`, for `zk expiries` and the dashboard. */
import { type AdminAnswer, asList, asNumber, asText } from './admin-answers.ts'

/** One expired session. A field is null if no member has reported it. */
export interface ExpiryRow {
  /** When the session expired, by the wall clock of the member that decided it. */
  readonly atMs: number
  readonly session: string
  readonly client: string | null
  readonly identity: string | null
  readonly member: number | null
  readonly timeoutMs: number
  readonly ephemerals: number
  readonly cause: string
  readonly why: string
}

/**
 * Merges the members' answers into one list, newest row first. Each member knows only the sessions
 * that it expired while it was the leader.
 */
export function expiryRows(answers: readonly AdminAnswer[], filter: string): readonly ExpiryRow[] {
  const wanted = filter.trim().toLowerCase()
  const rows = answers.flatMap(answer => asList(answer['expiries'], rowOf))
  // Remove duplicate rows, because two of the queried addresses may lead to the same member.
  return [...new Map(rows.map(row => [row.session, row])).values()]
    .filter(row =>
      `${row.session} ${row.client ?? ''} ${row.identity ?? ''}`.toLowerCase().includes(wanted),
    )
    .sort((a, b) => b.atMs - a.atMs)
}

function rowOf(value: unknown): ExpiryRow | undefined {
  const fields = (value ?? {}) as AdminAnswer
  const session = asText(fields['session'])
  if (session === undefined) return undefined
  return {
    atMs: asNumber(fields['time']) ?? 0,
    session,
    client: asText(fields['client']) ?? null,
    identity: asText(fields['identity']) ?? null,
    member: asNumber(fields['member']) ?? null,
    timeoutMs: asNumber(fields['timeout_ms']) ?? 0,
    ephemerals: asNumber(fields['ephemerals']) ?? 0,
    cause: asText(fields['cause']) ?? 'unknown',
    why: asText(fields['why']) ?? '',
  }
}
