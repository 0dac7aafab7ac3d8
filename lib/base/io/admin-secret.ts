/**
 * The administrator's secret, which a member writes to files that only its own user can read
 * (docs/reference/admin-server.md "The administrator's secret"). This is the format, and the way in
 * which tools find and use the secret.
 */
import { createHmac } from 'node:crypto'
import { closeSync, constants, openSync, readdirSync, readSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'

/** The name of the file in `dataDir`. */
export const SECRET_FILE = 'adminSecret'
export const SECRET_SCHEME = 'secret'
/** The request header in which tools send their proofs, with commas between them. */
export const PROOF_HEADER = 'x-admin-proof'

export const TEMPORARY_FOLDER = '/tmp'
export const SHARED_MEMORY = '/dev/shm'
/** In those two folders, the name continues with the AdminServer's port, the pid and random digits. */
export const COPY_PREFIX = 'zkcluster-admin-'

/** Where our packages, images and pods have their `dataDir`. */
const USUAL_DATA_DIRS = [
  '/var/lib/zkcluster',
  '/data',
  '/data/data',
  '/bitnami/zookeeper/data',
  '/var/lib/zookeeper/data',
]
/** More proofs than this could make a request's head too long. */
export const PROOFS_MAX = 100
const FILE_BYTES_MAX = 128
const FILE_TEXT = /^Authorization: secret ([0-9a-f]{64})\n$/

/** The file is a header line, so that `curl -H @file` can send it. */
export function secretFileText(secret: string): string {
  return `Authorization: ${SECRET_SCHEME} ${secret}\n`
}

/**
 * Proves that the sender knows the secret. It is valid only at the address and port for which it
 * was made, so another program that gets it can't pass it on to the member.
 */
export function proofOf(secret: string, address: string = '', port: number = 0): string {
  return createHmac('sha256', secret)
    .update(`${unmapped(address)} ${port}`)
    .digest('base64url')
}

function unmapped(address: string): string {
  return address.replace(/^::ffff:/, '')
}

/** The secrets that this user can read. A tool looks only in places that no server has named. */
class LocalSecrets {
  /** Only tools turn this on. A member must not lend these rights to the dashboard's users. */
  isUsed = false
  readonly #dataDirs = new Set(USUAL_DATA_DIRS)

  /** Uses the secrets, unless the user has chosen other credentials for the AdminServer. */
  useUnlessOverridden(environment: NodeJS.ProcessEnv): void {
    this.isUsed = environment['ZK_ADMIN_AUTH'] === undefined
    this.addDataDir(environment['ZOO_DATA_DIR'])
  }

  addDataDir(folder: string | undefined): void {
    if (folder) this.#dataDirs.add(folder)
  }

  /** The secrets that may belong to the AdminServer on `port`, or to any. */
  read(port?: number): readonly string[] {
    const prefix = port === undefined ? COPY_PREFIX : `${COPY_PREFIX}${port}-`
    const copies = [TEMPORARY_FOLDER, SHARED_MEMORY].flatMap(folder =>
      namesIn(folder).flatMap(name => (name.startsWith(prefix) ? [join(folder, name)] : [])),
    )
    const paths = [...[...this.#dataDirs].map(folder => join(folder, SECRET_FILE)), ...copies]
    return [...new Set(paths.flatMap(secretIn))]
  }

  /** Returns the value of `PROOF_HEADER` for a connection, or '' if it leaves this machine. */
  proofsFor({ localAddress, remoteAddress = '', remotePort }: Socket): string {
    if (remoteAddress !== localAddress && !unmapped(remoteAddress).startsWith('127.')) return ''
    const secrets = this.read(remotePort).slice(0, PROOFS_MAX)
    return secrets.map(secret => proofOf(secret, remoteAddress, remotePort)).join()
  }
}

export const LOCAL_SECRETS: LocalSecrets = new LocalSecrets()

function namesIn(folder: string): readonly string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

/** Any user can put a link or a pipe into /tmp, so links aren't followed, and nothing waits. */
function secretIn(path: string): readonly string[] {
  let file: number | undefined
  try {
    file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    const bytes = Buffer.alloc(FILE_BYTES_MAX)
    return FILE_TEXT.exec(bytes.toString('latin1', 0, readSync(file, bytes)))?.slice(1) ?? []
  } catch {
    return []
  } finally {
    if (file !== undefined) closeSync(file)
  }
}
