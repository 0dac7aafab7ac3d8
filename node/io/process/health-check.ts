/**
 * A health check that works with every configuration. The image's HEALTHCHECK uses it as a fallback
 * (tools/docker-healthcheck.sh). `zk health` uses it too, so it must also run on Node.js 20.
 */
import { readFileSync } from 'node:fs'
import { get as getHttp } from 'node:http'
import { get as getHttps } from 'node:https'
import { basename } from 'node:path'
import { askPlainFourLetterWord } from '../../../lib/base/io/query-member.ts'
import { type HostPort, isAnyHost, printHostPort } from '../../../lib/wire/config-string.ts'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import { type OwnPorts, ownPorts } from './own-ports.ts'
import { findProgram } from './run-program.ts'

const TIMEOUT_MS = 3000

/**
 * Checks the health of the member that is configured by `args` and the environment. Returns
 * undefined if the member serves in a quorum, and otherwise the problem.
 *
 * It asks the AdminServer first. If that doesn't confirm that the member serves, it tries the
 * client port, because a member runs without its AdminServer if another program has taken the
 * AdminServer's port. Neither check is possible if the AdminServer demands client certificates and
 * there is no plaintext client port. A running process then counts as healthy.
 */
export async function healthProblem(
  args: readonly string[],
  environment: ReadonlyMap<string, string>,
): Promise<string | undefined> {
  let ports: OwnPorts
  try {
    ports = ownPorts(args, environment)
  } catch (error) {
    // The configuration is invalid, so the member can't have started. Report the configuration
    // error as the health problem.
    return (error as Error).message
  }
  const { admin, plain } = ports
  const status = admin && ((await ask(getHttp, admin)) ?? (await ask(getHttps, admin)))
  if (status === 200) return undefined
  if (plain !== undefined) {
    return (await servesAt(plain)) ? undefined : `no member serves at ${printHostPort(near(plain))}`
  }
  if (admin === undefined) return ports.denied
  if (typeof status === 'string') return undefined
  const place = printHostPort(near(admin))
  return status === undefined
    ? `no AdminServer answers at ${place}`
    : `the AdminServer at ${place} says ${status}`
}

/**
 * The words on the container's command line that merely say to start a member. They are removed to
 * get the arguments that configure the member.
 */
const STARTERS: ReadonlySet<string> = new Set(['zkServer.sh', 'start-foreground'])

/**
 * The arguments that configure this container's member. Outside a container there are none, and
 * only the environment is used.
 */
export async function memberArguments(program: string): Promise<readonly string[]> {
  const started = containerArguments(program).filter(word => !STARTERS.has(word))
  if (!started.includes('--pod')) return started
  const { POD_PATHS } = await import('./pod.ts')
  const { ADOPT_VARIABLE, dataDirOn } = await import('../../config/adopted-disk.ts')
  return [`${dataDirOn(POD_PATHS.data, process.env[ADOPT_VARIABLE])}/conf/zoo.cfg`]
}

/**
 * Returns the command-line arguments of the member in this container. They are read from the
 * container's first process, which is either the member or an init process that started it (`docker
 * run --init`). Outside a container, the result is empty.
 */
export function containerArguments(
  program: string,
  commandLine: string = '/proc/1/cmdline',
): string[] {
  let words: string[]
  try {
    words = readFileSync(commandLine, 'utf8').split('\0').slice(0, -1)
  } catch {
    return []
  }
  const place = words.findIndex(word => basename(word) === basename(program))
  const args = place === -1 ? [] : words.slice(place + 1)
  // The first argument may name another program, as in `docker run IMAGE bash`. The image's entry
  // point then runs that program instead of a member, although the container's init process still
  // shows the entry point on its command line. Return no arguments in that case.
  const [first = ''] = args
  return STARTERS.has(first) || findProgram(first) === undefined ? args : []
}

/**
 * Checks whether the member at this address is serving, and isn't read-only. It uses `srvr`,
 * because every member answers that command.
 */
async function servesAt(place: HostPort): Promise<boolean> {
  const { host, port } = near(place)
  const mode = srvrMode((await askPlainFourLetterWord(host, port, 'srvr', TIMEOUT_MS)).text)
  return mode !== undefined && mode !== 'read-only'
}

function near({ host, port }: HostPort): HostPort {
  return { host: isAnyHost(host) ? '127.0.0.1' : host, port }
}

function ask(
  get: typeof getHttp | typeof getHttps,
  place: HostPort,
): Promise<number | string | undefined> {
  return new Promise(resolve => {
    const target = { ...near(place), path: '/ready', timeout: TIMEOUT_MS }
    // Don't verify the certificate. We are connecting to the local machine, so the names in the
    // certificate don't matter.
    const request = get({ ...target, rejectUnauthorized: false, agent: false }, response => {
      response.resume()
      resolve(response.statusCode)
    })
    let failure: string | undefined
    request.on('socket', socket => {
      socket.once('secureConnect', () => (failure = 'closed after the handshake'))
    })
    request.on('timeout', () => request.destroy())
    request.on('error', () => resolve(failure))
  })
}
