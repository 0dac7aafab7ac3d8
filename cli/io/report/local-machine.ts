/**
 * Finds out about members on this machine without their help. That matters if a member is stuck,
 * stopped or has crashed. Apart from log files, all of this needs Linux.
 */
import { execFile } from 'node:child_process'
import { lookup } from 'node:dns/promises'
import { readdirSync, readlinkSync } from 'node:fs'
import { open, stat } from 'node:fs/promises'
import { connect } from 'node:net'
import { networkInterfaces } from 'node:os'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { LOCAL_SECRETS } from '../../../lib/base/io/admin-secret.ts'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import { readAnswer } from '../../../lib/base/io/query-member.ts'
import { type HostPort, isAnyHost, isLoopback } from '../../../lib/wire/config-string.ts'
import { type AdminAnswer, asList, asText } from '../../../lib/wire/status/admin-answers.ts'
import { decodeText } from '../../../node/io/disk/text-file.ts'
import { listeningSockets } from '../../../node/io/process/socket-table.ts'
import { WATCHDOG_SOCKET_PREFIX } from '../../../node/io/watchdog/protocol.ts'
import { unsealLog } from '../../../node/io/watchdog/sealed-log.ts'

const TAIL_BYTES: number = 512 << 10
const ANSWER_MS = 4000

/** What the watchdog of a stuck member tells. */
export interface StuckMember {
  readonly identity: AdminAnswer
  /** The fields of the log line about the stall, as they are now. */
  readonly stall: AdminAnswer
  readonly stack: unknown
  /** Undefined if the log needs the administrator's secret, and this user can't read that. */
  readonly lines: readonly string[] | undefined
}

export async function stuckMembers(): Promise<readonly StuckMember[]> {
  const sockets = readSystemFile('/proc/self/net/unix')
  const names = new Set(sockets.match(new RegExp(`(?<=@)${WATCHDOG_SOCKET_PREFIX}\\d+@*$`, 'gm')))
  const answers = await Promise.all(
    // The kernel shows zero bytes as `@`. Some versions of Node.js pad a name with them.
    [...names].map(name => readAnswer(connect(`\0${name.replaceAll('@', '\0')}`), ANSWER_MS)),
  )
  return answers.flatMap(({ text }) => {
    try {
      const { identity, stall, stack, lines, sealedLog } = JSON.parse(text) as AdminAnswer
      return [
        {
          identity: Object(identity) as AdminAnswer,
          stall: Object(stall) as AdminAnswer,
          stack,
          lines:
            typeof sealedLog === 'string'
              ? unsealLog(sealedLog, LOCAL_SECRETS.read())
              : asList(lines, asText),
        },
      ]
    } catch {
      // The member has recovered meanwhile.
      return []
    }
  })
}

/** The IP addresses of `host` that belong to this machine. */
export async function resolveToOwnAddresses(host: string): Promise<readonly string[]> {
  const own = Object.values(networkInterfaces()).flatMap(list => list?.map(each => each.address))
  const found = await lookup(host, { all: true }).catch(() => [])
  return found.map(each => each.address).filter(ip => isLoopback(ip) || own.includes(ip))
}

/** The process that listens on a port, if this user may look into it. */
export function findListeningProcess(
  addresses: readonly string[],
  port: number,
): number | undefined {
  const links = (listeningSockets() ?? [])
    .filter(each => each.port === port)
    .filter(({ host }) => isAnyHost(host) || host.includes(':') || addresses.includes(host))
    .map(({ inode }) => `socket:[${inode}]`)
  if (links.length === 0) return undefined
  const holds = (pid: string): boolean =>
    orElse(() => readdirSync(`/proc/${pid}/fd`), []).some(fd =>
      links.includes(orElse(() => readlinkSync(`/proc/${pid}/fd/${fd}`), '')),
    )
  const pid = readdirSync('/proc').find(name => /^\d+$/.test(name) && holds(name))
  return pid === undefined ? undefined : Number(pid)
}

/** The zoo.cfg on the command line of a process. */
export function configFileOf(pid: number): string | undefined {
  const words = readSystemFile(`/proc/${pid}/cmdline`).split('\0')
  const path = words.findLast(word => word.endsWith('.cfg'))
  return path === undefined ? undefined : resolve(`/proc/${pid}/cwd`, path)
}

function orElse<T>(read: () => T, fallback: T): T {
  try {
    return read()
  } catch {
    return fallback
  }
}

/** Reads the end of a file, beginning with a whole line. */
export async function readFileTail(path: string): Promise<string> {
  // Opening a pipe could block, and reading it would take lines away from its reader.
  const found = await stat(path)
  if (!found.isFile()) throw new Error('it is not a regular file')
  const file = await open(path)
  try {
    const read = async (position: number, length: number): Promise<Buffer> => {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position)
      return buffer.subarray(0, bytesRead)
    }
    // Keep the byte order mark and an even offset, because Windows saves output as UTF-16.
    const from = Math.max(2, found.size - TAIL_BYTES + (found.size % 2))
    const text = decodeText(Buffer.concat([await read(0, 2), await read(from, TAIL_BYTES)]))
    return (from > 2 ? text.slice(text.indexOf('\n') + 1) : text).replaceAll('\r\n', '\n')
  } finally {
    await file.close()
  }
}

/** The latest lines of our systemd unit, or '' if there is no such unit. */
export async function journalLines(): Promise<string> {
  const args = ['--unit=zkcluster', '--lines=2000', '--output=cat', '--no-pager', '--quiet']
  const options = { timeout: ANSWER_MS, maxBuffer: 8 * TAIL_BYTES }
  return await promisify(execFile)('journalctl', args, options).then(
    ({ stdout }) => stdout,
    () => '',
  )
}

/** Whether the kernel accepts a connection, which it does even for a process that is stuck. */
export function acceptsConnections({ host, port }: HostPort): Promise<boolean> {
  const socket = connect({ host, port }, () => socket.destroy())
  return readAnswer(socket, ANSWER_MS / 2).then(({ wasConnected }) => wasConnected)
}
