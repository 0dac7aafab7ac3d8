/**
 * `zk health` and `zk hand-over`, which are extended forms of `main.js --health` and
 * `main.js --hand-over`.
 */

import { printHostPort } from '../../../lib/wire/config-string.ts'
import { handOver } from '../../../node/io/process/hand-over-command.ts'
import { healthProblem, memberArguments } from '../../../node/io/process/health-check.ts'
import { environmentAsMap } from '../../../node/io/process/member-config.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth } from './admin-auth.ts'
import {
  findAdminPorts,
  findEnsemble,
  type MemberList,
  namedMembers,
  portForMember,
} from './members.ts'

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
      .map(({ server, role }) => `no member serves at ${server}: ${role}`)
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

const OTHER_PORTS_HINT =
  'If they use other ports, list them with --admin-port port,port in the order of the members.'

export async function handOverCommand(
  { words: [admins], values }: CommandArgs,
  { settings }: ToolContext,
  adminPorts: readonly number[] | undefined,
): Promise<CommandResult> {
  const to = values.get('to')
  if (to !== undefined) parseIntegerArgument('--to', to, 0)
  const lines: string[] = []
  const findAdmins = async (): Promise<readonly string[]> => {
    const ensemble = await findEnsemble(settings, undefined)
    return adminAddressesOf(ensemble, adminPorts ?? (await findAdminPorts(ensemble, settings)))
  }
  const isGuessed = admins === undefined && adminPorts === undefined
  const exitCode = await handOver({
    admins: admins?.split(',') ?? (await findAdmins()),
    to,
    auth: adminAuth(settings),
    print: line => void lines.push(line),
    hintIfUnreached: isGuessed ? OTHER_PORTS_HINT : undefined,
  })
  return {
    text: lines.join('\n'),
    json: { isDone: exitCode === 0, message: lines.join('\n') },
    exitCode,
  }
}

export function adminAddressesOf(
  { members, adminPort }: MemberList,
  adminPorts: readonly number[] | undefined,
): readonly string[] {
  const places = members.map(({ place: { host } }, i) => {
    return printHostPort({ host, port: portForMember(adminPorts ?? [adminPort], i) })
  })
  return [...new Set(places)]
}

export { adminAuth }
