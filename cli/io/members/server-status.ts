/** `zkServer.sh status`: the role of the member that runs here. */

import { isAnyHost } from '../../../lib/wire/config-string.ts'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import { memberArguments } from '../../../node/io/process/health-check.ts'
import { environmentAsMap } from '../../../node/io/process/member-config.ts'
import { ownPorts } from '../../../node/io/process/own-ports.ts'
import { CommandError } from '../../errors.ts'
import { tlsOfVariables } from '../settings.ts'
import type { Terminal } from '../terminal.ts'
import { askWord } from './probes.ts'

/** Runs the command, and returns its exit code. Rejects with CommandError. */
export async function serverStatus(
  [command, zooCfg]: readonly string[],
  terminal: Terminal,
): Promise<number> {
  if (command !== 'status') {
    const advice = 'the member is started and stopped with its container'
    throw new CommandError('zkServer.sh status [zoo.cfg]', advice)
  }
  terminal.print(await modeOf(zooCfg, terminal))
  return 0
}

/**
 * Asks the member for its mode. If `zooCfg` is undefined, the member's configuration is found
 * through the arguments of the container's first process.
 */
async function modeOf(zooCfg: string | undefined, terminal: Terminal): Promise<string> {
  const args = zooCfg === undefined ? await memberArguments('main.js') : [zooCfg]
  const { configPath, plain, secure } = ownPorts(args, environmentAsMap(process.env))
  if (configPath !== undefined) terminal.printError(`Using config: ${configPath}`)
  const listener = plain ?? secure
  if (listener === undefined) throw new CommandError('Client port not found in the server configs')
  const { port } = listener
  const host = isAnyHost(listener.host) ? 'localhost' : listener.host
  const isSecure = plain === undefined
  terminal.print(`Client port found: ${port}. Client address: ${host}. Client SSL: ${isSecure}.`)
  const tls = isSecure ? (await tlsOfVariables(process.env)) || {} : undefined
  const { text } = await askWord({ host, port }, 'srvr', tls)
  const mode = srvrMode(text)
  if (mode !== undefined) return `Mode: ${mode}`
  throw new CommandError(
    'Error contacting service. It is probably not running.',
    isSecure ? 'CLIENT_JVMFLAGS names the key and trust store, as for zkCli.sh' : undefined,
  )
}
