/** The text of `zk expiries`. */

import { formatDuration } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { ExpiryRow } from '../../lib/wire/status/expired-sessions.ts'
import { SET_ADMIN_AUTH } from '../login-advice.ts'
import { formatTable } from '../table.ts'

export interface ExpiryReport {
  /** The number of members that have answered. */
  readonly checked: number
  /** Why the ensemble may have further members, which weren't asked. */
  readonly gap?: string
  readonly expiries: readonly ExpiryRow[]
  /** The AdminServers that haven't listed their expired sessions. */
  readonly unchecked: readonly string[]
  /** Those of them that ask for a login. */
  readonly needLogin?: readonly string[]
}

const HEAD = ['TIME (UTC)', 'SESSION', 'CLIENT', 'USER', 'MEMBER', 'TIMEOUT', 'EPHEMERALS', 'CAUSE']

export function expiriesText(
  { checked, expiries, gap, unchecked, needLogin = [] }: ExpiryReport,
  match: string = '',
): string {
  const rows = expiries.map(
    ({ atMs, session, client, identity, member, timeoutMs, ephemerals, why }) => {
      const time = new Date(atMs).toISOString().slice(0, 19).replace('T', ' ')
      const cells = [
        time,
        session,
        client,
        identity,
        member,
        formatDuration(timeoutMs),
        ephemerals,
        why,
      ]
      return cells.map(cell => escapeName(String(cell ?? '-')))
    },
  )
  const others = unchecked.filter(admin => !needLogin.includes(admin))
  const closed = `Not checked: ${escapeName(needLogin.join(', '))}. Sessions need a login that may read every znode, so ${SET_ADMIN_AUTH}.`
  const silent = `Not checked: ${escapeName(others.join(', '))}. The AdminServer there may be down, need --admin-port, or belong to Apache or an earlier release.`
  const unlisted = 'Not checked: any other members, because the list of members could not be read.'
  const gaps = [
    ...(needLogin.length > 0 ? [closed] : []),
    ...(others.length > 0 ? [silent] : []),
    ...(gap === undefined ? [] : [unlisted]),
  ]
  const found =
    rows.length === 0
      ? [nothingText(checked, gaps.length === 0, match)]
      : formatTable([HEAD, ...rows])
  return [...found, ...(gaps.length === 0 ? [] : ['', ...gaps])].join('\n')
}

/** Only a leader records an expiry, so a single unchecked member may know all of them. */
function nothingText(checked: number, isComplete: boolean, match: string): string {
  if (checked === 0)
    return 'No member could be asked, so it is unknown whether sessions have expired.'
  const session =
    match === '' ? 'expired session' : `expired session that matches "${escapeName(match)}"`
  if (isComplete) return `No ${session} was found since the members started.`
  return `Only some members could be asked. They know of no ${session}, but the others may.`
}
