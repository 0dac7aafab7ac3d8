/** Runs typed commands and returns what they print. */
import { equal, match } from 'node:assert/strict'
import { Readable, Writable } from 'node:stream'
import type { ConnectOptions } from '../../../client/io/index.ts'
import { CliSession } from '../session.ts'
import { runShell } from '../shell.ts'
import { Terminal } from '../terminal.ts'

export interface Printed {
  readonly out: string
  readonly err: string
  /** The exit code of the shell. */
  readonly exitCode: number
}

interface Knobs {
  readonly isClassic?: boolean
  readonly isJson?: boolean
  readonly isTTY?: boolean
  /** Behaves as if the user had given the option -server. */
  readonly isNamed?: boolean
  readonly options?: ConnectOptions
  /** Answers questions in place of a user. */
  readonly confirm?: CliSession['confirm']
}

/** Sends lines to a shell, and then ends its input. */
export async function typed(
  server: string,
  lines: readonly string[],
  {
    isClassic = false,
    isJson = false,
    isTTY = false,
    isNamed = false,
    options,
    confirm,
  }: Knobs = {},
): Promise<Printed> {
  const printed = { out: '', err: '' }
  const into = (name: 'out' | 'err') => ({
    isTTY,
    write: (text: string | Uint8Array) => (printed[name] += Buffer.from(text).toString()),
  })
  const terminal = new Terminal(into('out'), into('err'))
  const settings = { server, isNamed, options: { sessionTimeoutMs: 10_000, ...options } }
  const session = new CliSession({ settings, terminal, version: '1', isClassic, isJson })
  if (confirm !== undefined) session.confirm = confirm
  const streams = { input: Readable.from(lines.map(line => `${line}\n`)), output: new Writable() }
  try {
    const exitCode = await runShell(session, terminal, streams)
    return { ...printed, exitCode }
  } finally {
    await session.end()
  }
}

export const DECLINES: Knobs = { confirm: async () => false }

/**
 * Simulates a user who answers yes to a confirmation prompt. `work` runs while the prompt is shown.
 */
export function meanwhile(work: () => unknown): Knobs {
  return {
    confirm: async () => {
      await work()
      return true
    },
  }
}

interface Commands {
  /** Expects success, and returns the output. */
  readonly run: (line: string, knobs?: Knobs) => Promise<string>
  readonly refused: (line: string, reason: RegExp, knobs?: Knobs) => Promise<void>
}

export function commandsAt(server: string): Commands {
  return {
    run: async (line, knobs) => {
      const { out, err, exitCode } = await typed(server, [line], knobs)
      equal(exitCode, 0, `${line}\n${out}${err}`)
      return out
    },
    refused: async (line, reason, knobs) => {
      const { out, err, exitCode } = await typed(server, [line], knobs)
      match(`${out}${err}`, reason)
      equal(exitCode, 1, line)
    },
  }
}
