/** `zk expiries`: asks every member which sessions it has expired while it was the leader. */
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { ADMIN_TIMEOUT_MS } from '../../../lib/base/io/admin-client.ts'
import type { AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import { expiryRows } from '../../../lib/wire/status/expired-sessions.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { expiriesText } from '../../status/expiries.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth, askWithLogin } from './admin-login.ts'
import { adminsOf, ensembleStatus } from './members.ts'

const ROWS = '20'

export async function runExpiries(
  { values, words: [zooCfg] }: CommandArgs,
  { settings }: ToolContext,
  adminPorts: readonly number[] | undefined,
): Promise<CommandResult> {
  const count = parseIntegerArgument('--rows', values.get('rows') ?? ROWS, 1)
  const { members, gap } = await ensembleStatus(settings, zooCfg, adminPorts)
  const found = adminsOf(members)
  const admins = found.map(({ address }) => address)
  const missed = members
    .filter(({ admin }) => admin === undefined)
    .map(({ missedAdmin, server }) =>
      missedAdmin?.cause === 'silent' ? missedAdmin.admin : server,
    )
  const ask = (admin: AdminServer): Promise<AdminAnswer | undefined> =>
    askWithLogin(admin, 'expiries', ADMIN_TIMEOUT_MS, adminAuth(settings)).catch(() => undefined)
  const answers = await Promise.all(found.map(ask))
  const known = answers
    .filter(answer => answer?.['error'] === null)
    .filter(each => each !== undefined)
  const match = values.get('match') ?? ''
  const needLogin = admins.filter(
    (_, i) => answers[i]?.['needs_login'] === true && answers[i]?.['error'] !== null,
  )
  const report = {
    checked: known.length,
    ...(gap !== undefined && { gap }),
    expiries: expiryRows(known, match).slice(0, count),
    unchecked: [
      ...new Set([...admins.filter((_, i) => answers[i]?.['error'] !== null), ...missed]),
    ],
    ...(needLogin.length > 0 && { needLogin }),
  }
  return { text: expiriesText(report, match), json: report, exitCode: known.length > 0 ? 0 : 1 }
}
