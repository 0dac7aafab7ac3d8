import { renameSync, writeFileSync } from 'node:fs'

/**
 * Replaces a small file atomically. So a full disk or a power failure leaves no empty or partial
 * file, which the next start would use.
 */
export function writeWhole(path: string, text: string, mode: number = 0o666): void {
  const temporary = `${path}.new`
  writeFileSync(temporary, text, { mode, flush: true })
  renameSync(temporary, path)
}
