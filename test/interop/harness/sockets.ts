/** The TCP sockets of a process, as Linux lists them. */
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, readlinkSync } from 'node:fs'

interface Socket {
  readonly local: number
  readonly remote: number
  readonly state: string
  readonly inode: string
}

/** States of include/net/tcp_states.h, in hexadecimal. */
const ESTABLISHED = '01'
const LISTEN = '0A'

/** Whether the process accepts connections on a port in its own network namespace. */
export function listensOn(pid: number, port: number): boolean {
  // `npm test` also runs on macOS, which has no /proc.
  if (process.platform !== 'linux') {
    return (
      spawnSync('lsof', ['-nP', '-a', `-p${pid}`, `-iTCP:${port}`, '-sTCP:LISTEN']).status === 0
    )
  }
  return socketsAround(pid).some(({ state, local }) => state === LISTEN && local === port)
}

/** Whether the process has an established connection to a port of another process. */
export function isConnectedTo(pid: number, port: number): boolean {
  const calls = socketsAround(pid).filter(({ state, remote }) => {
    return state === ESTABLISHED && remote === port
  })
  if (calls.length === 0) return false
  const own = openFiles(pid)
  return calls.some(({ inode }) => own.has(`socket:[${inode}]`))
}

/** All sockets in the network namespace of the process, including those of other processes. */
function socketsAround(pid: number): readonly Socket[] {
  return ['tcp', 'tcp6'].flatMap(table => {
    const [, ...rows] = readFileSync(`/proc/${pid}/net/${table}`, 'utf8').trim().split('\n')
    return rows.map(row => {
      const [, local = '', remote = '', state = '', , , , , , inode = ''] = row.trim().split(/\s+/)
      return { local: portOf(local), remote: portOf(remote), state, inode }
    })
  })
}

function portOf(address: string): number {
  return Number.parseInt(address.slice(address.indexOf(':') + 1), 16)
}

function openFiles(pid: number): ReadonlySet<string> {
  const folder = `/proc/${pid}/fd`
  const files = new Set<string>()
  for (const name of readdirSync(folder)) {
    try {
      files.add(readlinkSync(`${folder}/${name}`))
    } catch (error) {
      // The socket was closed after the folder was listed.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
  return files
}
