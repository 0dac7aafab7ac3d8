/**
 * `zk health` and `zk hand-over`, which are extended forms of `main.js --health` and
 * `main.js --hand-over`.
 */

import { escapeName } from '../../../lib/base/escape-text.ts'
import { handOver } from '../../../node/io/process/hand-over-command.ts'
import { healthProblem, memberArguments } from '../../../node/io/process/health-check.ts'
import { environmentAsMap } from '../../../node/io/process/member-config.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { adminGapText } from '../../status/status-findings.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth } from './admin-login.ts'
import { adminsOf, findEnsemble, namedAdmins, namedMembers, withAdmins } from './members.ts'

/**
 * Runs `zk health`. It checks the member of a given zoo.cfg, or else the servers that the user
 * named, or else the member on this machine.
 */
export async function runHealth(
  { words: [zooCfg] }: CommandArgs,
  { settings }: ToolContext,
): Promise<CommandResult> {
  if (zooCfg === undefined && settings.isNamed === true) {
    const members = await namedMembers(settings)
    const reasons = members
      .filter(({ isServing }) => !isServing)
      .map(({ server, role, refusal, join }) => {
        const why = (refusal ?? join)?.reason
        return `no member serves at ${server}: ${role}${why ? `: ${escapeName(why)}` : ''}`
      })
    const reason = reasons.length === 0 ? undefined : reasons.join('\n')
    return healthResult(reason, members.length)
  }
  const args = zooCfg === undefined ? await memberArguments('main.js') : [zooCfg]
  return healthResult(await healthProblem(args, environmentAsMap(process.env)), 1)
}

function healthResult(reason: string | undefined, members: number): CommandResult {
  const isHealthy = reason === undefined
  const text = reason ?? (members === 1 ? 'The member serves.' : `All ${members} members serve.`)
  return { text, json: { isHealthy, reason }, exitCode: isHealthy ? 0 : 1 }
}

export async function handOverCommand(
  { words: [list], values }: CommandArgs,
  { settings }: ToolContext,
  adminPorts: readonly number[] | undefined,
): Promise<CommandResult> {
  const to = values.get('to')
  if (to !== undefined) parseIntegerArgument('--to', to, 0)
  const lines: string[] = []
  const print = (line: string): void => void lines.push(line)
  const members =
    list === undefined
      ? await withAdmins(await findEnsemble(settings, undefined), settings, adminPorts)
      : []
  const found =
    list === undefined ? { admins: adminsOf(members) } : await namedAdmins(list, settings)
  if (found.admins.length === 0)
    print('Nothing was changed, because no AdminServer of these members was found.')
  const exitCode =
    found.admins.length === 0
      ? 1
      : await handOver({ ...found, to, auth: adminAuth(settings), print })
  const gap = adminGapText(members)
  if (exitCode !== 0 && gap !== '') print(gap)
  return {
    text: lines.join('\n'),
    json: { isDone: exitCode === 0, message: lines.join('\n') },
    exitCode,
  }
}
