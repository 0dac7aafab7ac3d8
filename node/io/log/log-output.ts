/** Writes log lines to standard output, even if its reader or its disk fails. */
import { fstatSync, writeSync } from 'node:fs'
import type { Writable } from 'node:stream'

type Output = Pick<Writable, 'write' | 'writableLength'>

const STDOUT = 1

/**
 * Returns standard output. If it is a file, a failed write throws, but later writes work again once
 * the disk allows it.
 */
export function standardOutput(): Output {
  // Ignore write errors, which occur if the process that reads the log exits.
  process.stdout.on('error', () => undefined)
  const kind = fstatSync(STDOUT)
  if (kind.isFIFO() || kind.isSocket() || process.stdout.isTTY) return process.stdout
  // Bypass `process.stdout`, because that stream would stop for good after the first write to a
  // full disk.
  return { writableLength: 0, write: (line: string) => writeSync(STDOUT, line) > 0 }
}

/**
 * Whether standard output goes to systemd's journal. It isn't enough that JOURNAL_STREAM is set,
 * because a child process with redirected output inherits that variable too.
 */
export function writesToJournal(): boolean {
  const { dev, ino } = fstatSync(STDOUT, { bigint: true })
  return process.env['JOURNAL_STREAM'] === `${dev}:${ino}`
}

/**
 * The maximum size of the log output that may wait for a slow reader. Further lines are dropped.
 */
const UNREAD_BYTES_MAX: number = 16 * 1024 * 1024

/**
 * Returns a function that writes a line of the server log. That function never fails, because a
 * member must keep running even if it can't log. It drops lines if the disk is full, or if too much
 * output is waiting for a stalled reader. As soon as a line can be written again, `onLost` is
 * called with the number of dropped lines.
 */
export function lineWriter(
  output: Output,
  onLost: (count: number) => void,
): (line: string) => void {
  let lost = 0
  return line => {
    if (!isTaken(output, line)) {
      lost++
      return
    }
    const count = lost
    lost = 0
    if (count > 0) onLost(count)
  }
}

function isTaken(output: Output, line: string): boolean {
  if (output.writableLength >= UNREAD_BYTES_MAX) return false
  try {
    output.write(line)
    return true
  } catch {
    return false
  }
}
