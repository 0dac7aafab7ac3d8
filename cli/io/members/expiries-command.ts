/** `zk expiries`: asks every member which sessions it has expired while it was the leader. */
import { parseAddresses } from '../../../client/addresses.ts'
import { askAdmin } from '../../../lib/base/io/ask.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { expiryRows } from '../../../lib/wire/expired-sessions.ts'
import type { CommandArgs, Result } from '../../command.ts'
import { expiriesText } from '../../expiries.ts'
import { integerOf } from '../../given.ts'
import type { ToolWorld } from '../tool.ts'
import { adminPortOf, ensembleStatus, portFor } from './members.ts'

const ROWS = '20'

export async function expiries(
  { values, words: [zooCfg] }: CommandArgs,
  { settings }: ToolWorld,
  adminPorts: readonly number[] | undefined,
): Promise<Result> {
  const count = integerOf('--rows', values.get('rows') ?? ROWS, 1)
  const { members } = await ensembleStatus(settings, zooCfg, adminPorts)
  const ports = adminPorts ?? [adminPortOf(zooCfg)]
  const admins = members.map(({ server }, i) => {
    const { host } = parseAddresses(server).servers[0]!
    return printHostPort({ host, port: portFor(ports, i) })
  })
  const answers = await Promise.all(admins.map(admin => askAdmin(admin, 'expiries')))
  const known = answers
    .filter(answer => answer?.['error'] === null)
    .filter(each => each !== undefined)
  const report = {
    expiries: expiryRows(known, values.get('match') ?? '').slice(0, count),
    unchecked: [...new Set(admins.filter((_, i) => answers[i]?.['error'] !== null))],
  }
  return { text: expiriesText(report), json: report, exitCode: known.length > 0 ? 0 : 1 }
}
