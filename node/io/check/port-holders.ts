/**
 * Finds out who holds a port that the member needs: either the server that this member would
 * replace, or another program.
 */
import { readdirSync, readlinkSync } from 'node:fs'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { Config } from '../../config/config.ts'
import { lockHolderOf } from '../disk/directory-lock.ts'
import type { ListeningSocket } from '../process/socket-table.ts'
import { runningApaches } from './running-apache.ts'

interface Holder {
  readonly name: string
  /**
   * True if the port is held by an Apache server that was started with a different zoo.cfg. That
   * may still be the server to replace, because the zoo.cfg being checked may be a copy of the
   * server's.
   */
  readonly isApache: boolean
}

/**
 * Returns a function that says who holds a listening socket. The function returns undefined if the
 * holder is the server that this member would replace, which is the one with the same data
 * directory or zoo.cfg.
 */
export async function portHolders(
  config: Config,
): Promise<(socket: ListeningSocket) => Holder | undefined> {
  // Ignore errors here. `checkDataAccess` reports a data directory that isn't accessible.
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
 * Whether the process may own the socket. Only the user who runs a process may list its sockets. If
 * we can't list them, we assume that the process owns the socket when both belong to the same user.
 */
function mayHold(pid: number, { inode, uid }: ListeningSocket): boolean {
  try {
    const folder = `/proc/${pid}/fd`
    return readdirSync(folder).some(fd => targetOf(`${folder}/${fd}`) === `socket:[${inode}]`)
  } catch {
    const owner = /^Uid:\s+(\d+)/m.exec(readSystemFile(`/proc/${pid}/status`))?.[1]
    // If the process runs in another container, it isn't visible at all, so assume that it owns the
    // socket.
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
