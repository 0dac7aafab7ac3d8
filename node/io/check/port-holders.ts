/** Tells the server that a start would replace from other programs that have one of its ports. */
import { readdirSync, readlinkSync } from 'node:fs'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { Config } from '../../config/config.ts'
import { lockHolderOf } from '../disk/directory-lock.ts'
import type { ListeningSocket } from '../process/socket-table.ts'
import { runningApaches } from './running-apache.ts'

interface Holder {
  readonly name: string
  /** An Apache server with another zoo.cfg, which may be the original of the checked one. */
  readonly isApache: boolean
}

/**
 * Returns a function that says who holds a listening socket. That gives undefined for the server
 * with this data or zoo.cfg, which a start would replace.
 */
export async function portHolders(
  config: Config,
): Promise<(socket: ListeningSocket) => Holder | undefined> {
  // The check of the data directory reports it if that is not accessible.
  const member = await lockHolderOf(config.dataDir).catch(() => undefined)
  const apaches = runningApaches(config)
  return socket => {
    if (member !== undefined && mayHold(member, socket)) return undefined
    const holders = apaches.filter(({ pid }) => mayHold(pid, socket))
    if (holders.some(({ hasSameConfig }) => hasSameConfig)) return undefined
    return holders[0] === undefined
      ? { name: `another program (user id ${socket.uid})`, isApache: false }
      : {
          name: `an Apache server with another zoo.cfg (process ${holders[0].pid})`,
          isApache: true,
        }
  }
}

/**
 * Whether the process may own the socket. Only a process's own user may list its sockets, so
 * otherwise a matching user has to do as proof.
 */
function mayHold(pid: number, { inode, uid }: ListeningSocket): boolean {
  try {
    const folder = `/proc/${pid}/fd`
    return readdirSync(folder).some(fd => targetOf(`${folder}/${fd}`) === `socket:[${inode}]`)
  } catch {
    const owner = /^Uid:\s+(\d+)/m.exec(readSystemFile(`/proc/${pid}/status`))?.[1]
    // In another container, the process is not visible at all.
    return owner === undefined || Number(owner) === uid
  }
}

/** The target of a link in /proc. Undefined if the process has just closed that file. */
function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}
