/**
 * Finds folders and transaction logs that this process can't write because another user owns them.
 * A member runs this check before it changes any of its files.
 */
import { accessSync, constants, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

const { R_OK, W_OK, X_OK } = constants

/**
 * Returns the reason why this process can't use these folders or the transaction logs in them, or
 * undefined if it can. Missing folders are ignored.
 */
export function writeAccessProblem(folders: readonly string[]): string | undefined {
  for (const folder of folders) {
    const access = accessTo(folder, R_OK | W_OK | X_OK)
    if (access === 'denied') return describe(folder)
    if (access === 'unknown') continue
    const logs = readdirSync(folder).filter(name => /^log\.[0-9a-f]+$/.test(name))
    const log = logs
      .map(name => join(folder, name))
      .find(path => accessTo(path, R_OK | W_OK) === 'denied')
    if (log !== undefined) return describe(log)
  }
  return undefined
}

/**
 * Checks whether this process has a permission. Any error other than EACCES, such as a read-only
 * file system, gives `unknown` and is reported later.
 */
function accessTo(path: string, mode: number): 'granted' | 'denied' | 'unknown' {
  try {
    accessSync(path, mode)
    return 'granted'
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES' ? 'denied' : 'unknown'
  }
}

function describe(path: string): string {
  const { uid } = statSync(path)
  const me = process.getuid?.()
  const ways = [
    ...(uid === 0 || uid === me ? [] : [`pod.securityContext.runAsUser: ${uid}`]),
    `files that user ${me} may write (docs/migrate/volumes.md#files-of-another-user)`,
  ]
  return `${path} belongs to user ${uid}, and user ${me} may not write it; expected ${ways.join(', or ')}`
}
