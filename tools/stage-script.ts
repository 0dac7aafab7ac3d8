import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

/**
 * Copies a script for an image. It also fixes the line endings and the mode, because a checkout on
 * Windows may have CRLF and no executable bit.
 */
export function stageScript(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true })
  writeFileSync(to, readFileSync(from, 'utf8').replaceAll('\r\n', '\n'))
  chmodSync(to, 0o755)
}
