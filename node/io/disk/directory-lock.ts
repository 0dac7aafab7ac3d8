/**
 * Two processes on one data directory would destroy it, so a member locks the directory. The lock
 * is an abstract Unix socket whose name is derived from the directory. The kernel frees that name
 * no matter how the process ends, whereas a PID file can be left behind.
 *
 * This works on Linux only; other systems have no lock. Containers with separate network namespaces
 * don't see each other's abstract sockets, so the member also listens on a socket file in the
 * directory. A killed process leaves that file behind, but connecting to it fails.
 *
 * Apache takes no such lock. We detect a running Apache server by the transaction log that it keeps
 * open while it has clients.
 */
import { constants, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { platform } from 'node:process'
import { readAnswer } from '../../../lib/base/io/query-member.ts'

/** A directory that is in use by another process. */
export interface TakenDirectory {
  readonly path: string
  /**
   * The pid of the other process, as seen in its own container. Undefined if that process didn't
   * report it.
   */
  readonly pid: number | undefined
}

const ANSWER_MS = 500
const SOCKET_NAME = 'in-use.sock'
const { O_RDWR, O_WRONLY } = constants

/** The directories that this process has locked. The locks are held until the process ends. */
export class DirectoryLocks {
  readonly #names = new Set<string>()

  /**
   * Locks the directories. Directories that don't exist yet are skipped, so call this method again
   * once they have been created. Returns a directory that another process uses, if there is one.
   */
  async take(paths: readonly string[]): Promise<TakenDirectory | undefined> {
    if (platform !== 'linux') return undefined
    for (const path of paths) {
      const name = lockNameOf(path)
      if (name === undefined || this.#names.has(name)) continue
      const apache = javaWriterIn(path)
      if (apache !== undefined) return { path, pid: apache }
      if (!(await take(name))) return { path, pid: (await ownerOf(name))?.pid }
      this.#names.add(name)
      const other = await takeSocket(join(path, SOCKET_NAME))
      if (other !== undefined) return { path, pid: other.pid }
    }
    return undefined
  }
}

/**
 * Returns the id of the zkcluster process that has locked this directory, without trying to take
 * the lock.
 */
export async function lockHolderOf(path: string): Promise<number | undefined> {
  const name = platform === 'linux' ? lockNameOf(path) : undefined
  return name === undefined ? undefined : (await ownerOf(name))?.pid
}

/** The name of the directory's lock. Undefined if the directory does not exist. */
function lockNameOf(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false })
  return found && `\0zkcluster-${found.dev}-${found.ino}`
}

/**
 * Locks a directory by listening on the socket file `path`. If another process holds the lock,
 * returns that owner instead. On a file system that doesn't support sockets, nothing is locked.
 */
async function takeSocket(path: string): Promise<Owner | undefined> {
  const remove = (): void => {
    try {
      rmSync(path, { force: true })
    } catch {
      // Ignore the error. The socket file can't be removed if the disk has become read-only. Other
      // code reports a read-only disk and stops the member.
    }
  }
  if (!(await take(path))) {
    const owner = await ownerOf(path)
    if (owner !== undefined) return owner
    remove()
    await take(path)
  }
  // Remove the socket at exit, because some copy programs fail on sockets.
  process.once('exit', remove)
  return undefined
}

function take(name: string): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const server = createServer(socket => {
    socket.on('error', () => {})
    socket.end(String(process.pid))
  })
  server.unref()
  server.once('error', error => {
    resolve((error as NodeJS.ErrnoException).code !== 'EADDRINUSE')
  })
  // Make the socket file writable for everyone, so that processes of other users can ask who holds
  // the lock.
  server.listen({ path: name, writableAll: !name.startsWith('\0') }, () => resolve(true))
  return promise
}

interface Owner {
  /** Undefined if the process doesn't answer, for example because it is suspended. */
  readonly pid: number | undefined
}

/** Asks the owner of a lock for its process id. Returns undefined if the owner no longer exists. */
async function ownerOf(name: string): Promise<Owner | undefined> {
  const { text, wasConnected } = await readAnswer(connect(name), ANSWER_MS)
  return wasConnected ? { pid: Number(text) || undefined } : undefined
}

/**
 * Returns the pid of a Java process that is writing a transaction log in the directory `path`. A
 * process is found only if we have permission to read its entry in /proc.
 */
function javaWriterIn(path: string): number | undefined {
  const logs = new Set(
    namesIn(`${path}/version-2`)
      .filter(name => name.startsWith('log.'))
      .map(name => identityOf(`${path}/version-2/${name}`)),
  )
  if (logs.size === 0) return undefined
  for (const pid of namesIn('/proc').filter(name => /^\d+$/.test(name))) {
    try {
      if (readFileSync(`/proc/${pid}/comm`, 'latin1') !== 'java\n') continue
      if (namesIn(`/proc/${pid}/fd`).some(fd => writes(pid, fd, logs))) return Number(pid)
    } catch {
      // The process has ended since /proc was listed.
    }
  }
  return undefined
}

function writes(pid: string, fd: string, files: ReadonlySet<string>): boolean {
  const file = `/proc/${pid}/fd/${fd}`
  // Check the file's name before calling `stat` in `identityOf`. `stat` may block if the file is on
  // a network file system.
  if (!readlinkSync(file).includes('/log.') || !files.has(identityOf(file))) return false
  const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/fdinfo/${fd}`, 'latin1'))?.[1]
  return (Number.parseInt(flags ?? '0', 8) & (O_WRONLY | O_RDWR)) !== 0
}

function identityOf(file: string): string {
  const { dev, ino } = statSync(file, { bigint: true })
  return `${dev}-${ino}`
}

/** Lists a directory. The result is empty if it doesn't exist or can't be read. */
function namesIn(dir: string): string[] {
  try {
    return readdirSync(dir)
  } catch {
    return []
  }
}
