/**
 * Stores the shell's command history between runs. The shell still works if the history file can't
 * be used.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

export const HISTORY_MAX = 1000

/** The path of the history file, or undefined if no history is saved. */
export function historyPath(env: NodeJS.ProcessEnv): string | undefined {
  try {
    return (env['ZK_HISTORY'] ?? join(homedir(), '.zk_history')) || undefined
  } catch {
    // In a container, the user may have no home directory.
    return undefined
  }
}

/** Reads the history, oldest line first, and shortens the file if it has grown too long. */
export function readHistory(path: string): string[] {
  try {
    const lines = readFileSync(path, 'utf8').split(/\r?\n/).filter(Boolean)
    const kept = lines.slice(-HISTORY_MAX)
    if (lines.length > 2 * HISTORY_MAX) writeFileSync(path, `${kept.join('\n')}\n`)
    return kept
  } catch {
    return []
  }
}

/**
 * Appends a line to the history file. Appending lets several shells share the file. Lines that may
 * contain a password are not saved.
 */
export function saveLine(path: string, line: string): void {
  if (/^\s|addauth|digest[ :]/i.test(line)) return
  try {
    appendFileSync(path, `${line}\n`, { mode: 0o600 })
  } catch {
    // Ignore the error, because the file system of a container is often read-only.
  }
}
