/** The text of `zk expiries`. */
import { shownDuration } from '../lib/base/amounts.ts'
import { shownName } from '../lib/base/shown.ts'
import type { ExpiryRow } from '../lib/wire/expired-sessions.ts'
import { tableOf } from './table.ts'

export interface ExpiryReport {
  readonly expiries: readonly ExpiryRow[]
  /** The AdminServers that haven't answered, or that don't know the command. */
  readonly unchecked: readonly string[]
}

const HEAD = ['TIME (UTC)', 'SESSION', 'CLIENT', 'USER', 'MEMBER', 'TIMEOUT', 'EPHEMERALS', 'CAUSE']

export function expiriesText({ expiries, unchecked }: ExpiryReport): string {
  const rows = expiries.map(
    ({ atMs, session, client, identity, member, timeoutMs, ephemerals, why }) => {
      const time = new Date(atMs).toISOString().slice(0, 19).replace('T', ' ')
      const cells = [
        time,
        session,
        client,
        identity,
        member,
        shownDuration(timeoutMs),
        ephemerals,
        why,
      ]
      return cells.map(cell => shownName(String(cell ?? '-')))
    },
  )
  const found =
    rows.length === 0
      ? ['No expired session was found since the members started.']
      : tableOf([HEAD, ...rows])
  if (unchecked.length === 0) return found.join('\n')
  const gap = `Not checked: ${shownName(unchecked.join(', '))}. The AdminServer there may be down, need --admin-port, or belong to Apache or an earlier release.`
  return [...found, '', gap].join('\n')
}
