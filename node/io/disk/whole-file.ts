import { renameSync, writeFileSync } from 'node:fs'

/**
 * Replaces a small file atomically. Otherwise a full disk or a power failure could leave an empty
 * or partial file, and the next start would use it.
 */
export function writeWholeFile(path: string, text: string, mode: number = 0o666): void {
  const temporary = `${path}.new`
  writeFileSync(temporary, text, { mode, flush: true })
  renameSync(temporary, path)
}
