/** Quotes the log of a member that doesn't serve, for the causes that no finding knows. */
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { formatDuration } from '../../../lib/base/amounts.ts'
import { ADMIN_TIMEOUT_MS } from '../../../lib/base/io/admin-client.ts'
import { type AdminAnswer, asList, asText } from '../../../lib/wire/status/admin-answers.ts'
import type { EnsembleStatus } from '../../status/status.ts'
import { askWithLogin } from './admin-login.ts'

/** An older warning is hardly about what is wrong now. */
const RELEVANT_MS: number = 15 * 60_000
const QUOTED_MAX = 500
/** Every start repeats the advice on the settings, and a finding already says why a join fails. */
const IRRELEVANT: ReadonlySet<unknown> = new Set(['configuration', 'cannot join the ensemble'])

/** Returns undefined if there is no recent warning, or if the user may not read the log. */
export async function latestWarning(
  admin: AdminServer,
  auth: string | undefined,
): Promise<string | undefined> {
  return quoteLatestWarning(await recentLog(admin, auth), Date.now())
}

/** A member that the leader turns away sees only a closed connection, but the leader logs why. */
export async function withLeaderWarnings(
  status: EnsembleStatus,
  auth: string,
): Promise<EnsembleStatus> {
  const admin = status.members.find(({ role }) => role === 'leader')?.admin
  if (admin === undefined || !status.members.some(({ state }) => state === 'out')) return status
  const lines = await recentLog(admin, auth)
  const members = status.members.map(member => {
    if (member.state !== 'out' || member.id === undefined) return member
    const leaderWarning = quoteLatestWarning(lines, Date.now(), member.id)
    return leaderWarning === undefined ? member : { ...member, leaderWarning }
  })
  return { ...status, members }
}

async function recentLog(admin: AdminServer, auth: string | undefined): Promise<readonly string[]> {
  const answer = await askWithLogin(admin, 'recent_log', ADMIN_TIMEOUT_MS, auth).catch(
    () => undefined,
  )
  return asList(answer?.['lines'], asText)
}

/** `lines` are JSON lines, with the oldest first. `about` selects the warnings about a member. */
export function quoteLatestWarning(
  lines: readonly string[],
  nowMs: number,
  about?: number,
): string | undefined {
  const entry = lines
    .map(parsed)
    .findLast(each => isRelevant(each) && (about === undefined || each['member'] === about))
  const { ts, level: _level, myid: _myid, event, ...fields } = entry ?? {}
  const agoMs = nowMs - Date.parse(String(ts))
  if (!(agoMs < RELEVANT_MS)) return undefined
  const details = Object.entries(fields).map(
    ([name, value]) => `${name}: ${asText(value) ?? JSON.stringify(value)}`,
  )
  const text = `${String(event)}${details.length === 0 ? '' : ` (${details.join(', ')})`}`
  const ago = agoMs < 1000 ? 'just now' : `${formatDuration(agoMs)} ago`
  return `${ago}: "${text.slice(0, QUOTED_MAX)}"`
}

function isRelevant({ level, event, client }: AdminAnswer): boolean {
  // A warning about a client says nothing about the member, and any stranger can cause one.
  if (client !== undefined || IRRELEVANT.has(event)) return false
  return level === 'warn' || level === 'error'
}

function parsed(line: string): AdminAnswer {
  try {
    return Object(JSON.parse(line)) as AdminAnswer
  } catch {
    return {}
  }
}
