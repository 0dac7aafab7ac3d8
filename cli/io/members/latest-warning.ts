/** Quotes the log of a member that doesn't serve, for the causes that no finding knows. */
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { formatDuration } from '../../../lib/base/amounts.ts'
import { ADMIN_TIMEOUT_MS } from '../../../lib/base/io/admin-client.ts'
import { type AdminAnswer, asList, asText } from '../../../lib/wire/admin-answers.ts'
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
  const answer = await askWithLogin(admin, 'recent_log', ADMIN_TIMEOUT_MS, auth).catch(
    () => undefined,
  )
  return quoteLatestWarning(asList(answer?.['lines'], asText), Date.now())
}

/** `lines` are JSON lines, with the oldest first. */
export function quoteLatestWarning(lines: readonly string[], nowMs: number): string | undefined {
  const entry = lines.map(parsed).findLast(isRelevant)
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
