/**
 * Remembers how the member's earlier runs have ended, in the file `recentCrashes` in dataDir. The
 * file is only a hint for the tools. It is never synced, nothing waits for it, and the member runs
 * on if it can't be read or written.
 */
import { constants, writeSync } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import { join } from 'node:path'
import { nameSystemError } from '../../../lib/base/io/system-errors.ts'
import type { Log } from '../../../lib/base/ports.ts'
import {
  type Crash,
  type CrashKind,
  SETBACKS_KEPT_MS,
  SETBACKS_MAX,
} from '../../../lib/wire/status/setbacks.ts'
import { EXIT_RESTART, EXIT_STORAGE, EXIT_UNEXPECTED } from './exit-codes.ts'

export const CRASH_FILE = 'recentCrashes'

/**
 * Each line describes one run: how it ended, `L` if the member led at that time, and the time at
 * which the next run noticed the crash. The first line is the latest run, and has no time. Its two
 * letters are overwritten in place, which also works on a full disk.
 */
const RUN_LINE = /^([a-z])([L-])(?: (\d{1,15}))?$/
const FILE_BYTES = 512
const [END_AT, LEADER_AT] = [0, 1]

/** A run begins as `k`, and a process that is killed can't change that. */
const CRASH_LETTERS: Readonly<Record<string, CrashKind>> = {
  k: 'killed',
  i: 'internalError',
  s: 'storage',
  o: 'other',
}
const PLANNED = 'p'
const LETTERS_BY_EXIT_CODE: Readonly<Record<number, string>> = {
  0: PLANNED,
  [EXIT_RESTART]: PLANNED,
  [EXIT_UNEXPECTED]: 'i',
  [EXIT_STORAGE]: 's',
}

interface Run {
  readonly end: string
  readonly wasLeader: boolean
  readonly atMs: number
}

export class CrashHistory {
  readonly #path: string
  readonly #wallMs: () => number
  readonly #log: Log
  #crashes: readonly Run[] = []
  #file: FileHandle | undefined = undefined
  #isLeading = false
  #writing: Promise<unknown> = Promise.resolve()

  constructor(dataDir: string, wallMs: () => number, log: Log) {
    this.#path = join(dataDir, CRASH_FILE)
    this.#wallMs = wallMs
    this.#log = log
  }

  /** Reads the earlier runs, and notes that a new one has begun. Never rejects. */
  async begin(): Promise<void> {
    let file: FileHandle | undefined
    try {
      file = await open(this.#path, constants.O_RDWR | constants.O_CREAT | constants.O_NOFOLLOW)
      const { buffer, bytesRead } = await file.read(Buffer.alloc(FILE_BYTES), 0, FILE_BYTES, 0)
      this.#crashes = this.#crashesIn(buffer.toString('latin1', 0, bytesRead))
      const lines = this.#crashes.map(run => `${run.end}${leaderLetter(run.wasLeader)} ${run.atMs}`)
      await file.write(['k-', ...lines].join('\n').padEnd(FILE_BYTES, '\n'), 0)
      this.#file = file
      if (this.#isLeading) await this.setLeading(true)
    } catch (error) {
      this.#log.info('crashes of this member are not counted', {
        error: String(nameSystemError(error)),
      })
      await file?.close().catch(() => undefined)
    }
  }

  /** Never rejects. */
  setLeading(isLeading: boolean): Promise<unknown> {
    this.#isLeading = isLeading
    const write = (): unknown => this.#file?.write(leaderLetter(this.#isLeading), LEADER_AT)
    return (this.#writing = this.#writing.then(write).catch(() => undefined))
  }

  /** Notes how this run ends. It is synchronous, because the process is already exiting. */
  end(exitCode: number): void {
    if (this.#file === undefined) return
    const end = LETTERS_BY_EXIT_CODE[exitCode] ?? 'o'
    try {
      writeSync(this.#file.fd, `${end}${leaderLetter(this.#isLeading)}`, END_AT)
    } catch {
      // The next run then counts one crash too many.
    }
  }

  /** A member never calls this, because the file stays open until its process ends. */
  async close(): Promise<void> {
    await this.#file?.close()
  }

  /** The latest crash comes first. */
  recent(): readonly Crash[] {
    const nowMs = this.#wallMs()
    return this.#crashes
      .filter(run => isRecent(run, nowMs))
      .map(({ end, wasLeader, atMs }) => {
        return { kind: CRASH_LETTERS[end]!, wasLeader, agoMs: nowMs - atMs }
      })
  }

  #crashesIn(text: string): readonly Run[] {
    const nowMs = this.#wallMs()
    return text
      .split('\n')
      .flatMap((line, i): Run[] => {
        const [, end = '', leader, time] = RUN_LINE.exec(line) ?? []
        if (CRASH_LETTERS[end] === undefined) return []
        return [{ end, wasLeader: leader === 'L', atMs: i === 0 ? nowMs : Number(time) }]
      })
      .filter(run => isRecent(run, nowMs))
      .slice(0, SETBACKS_MAX)
  }
}

function leaderLetter(isLeader: boolean): string {
  return isLeader ? 'L' : '-'
}

/** A time in the future means that the clock has been set back, and says nothing. */
function isRecent({ atMs }: Run, nowMs: number): boolean {
  return atMs <= nowMs && nowMs - atMs < SETBACKS_KEPT_MS
}
