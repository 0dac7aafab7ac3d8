/**
 * Keeps the latest lines of the log for `zk report`. They are in shared memory, so that the
 * watchdog's thread can read them while the main thread is stuck.
 */
import type { LogLevel } from '../../../lib/base/ports.ts'

/** Warnings and errors have their own space, so that a flood of other lines can't displace them. */
const WARNINGS_BYTES: number = 64 << 10
const OTHERS_BYTES: number = 192 << 10
const LINE_MAX_BYTES: number = 16 << 10
/** Each ring begins with the position of its next byte. */
const HEAD_BYTES = 4

export class RecentLog {
  readonly memory: SharedArrayBuffer
  readonly #warnings: Buffer
  readonly #others: Buffer

  /** Only one thread may add lines. Others pass its `memory` here to read them. */
  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(WARNINGS_BYTES + OTHERS_BYTES)) {
    this.memory = memory
    this.#warnings = Buffer.from(memory, 0, WARNINGS_BYTES)
    this.#others = Buffer.from(memory, WARNINGS_BYTES)
  }

  /** Adds a JSON line with its line end. */
  add(level: LogLevel, line: string): void {
    const ring = level === 'warn' || level === 'error' ? this.#warnings : this.#others
    const bytes = Buffer.from(line)
    if (bytes.length > LINE_MAX_BYTES) return
    const at = ring.readUInt32LE(0)
    const first = bytes.copy(ring, HEAD_BYTES + at)
    bytes.copy(ring, HEAD_BYTES, first)
    ring.writeUInt32LE((at + bytes.length) % (ring.length - HEAD_BYTES), 0)
  }

  /** The lines in the order of their times, without line ends. */
  lines(): string[] {
    return sortLinesByTime([this.#others, this.#warnings].flatMap(linesOf))
  }
}

/** Sorts JSON lines of the log, which begin with their time. */
export function sortLinesByTime(lines: readonly string[]): string[] {
  const timeOf = (line: string): string => line.slice(0, line.indexOf(','))
  return [...lines].sort((a, b) => Number(timeOf(a) > timeOf(b)) - Number(timeOf(a) < timeOf(b)))
}

function linesOf(ring: Buffer): string[] {
  const at = HEAD_BYTES + ring.readUInt32LE(0)
  const [older, newer] = [ring.subarray(at), ring.subarray(HEAD_BYTES, at)]
  const hasWrapped = older[0] !== 0
  const text = (hasWrapped ? Buffer.concat([older, newer]) : newer).toString()
  // The beginning of the oldest line has been overwritten.
  return text.split('\n').slice(hasWrapped ? 1 : 0, -1)
}
