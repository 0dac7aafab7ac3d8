/** Runs other programs for the release and the quickstart. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

export const ROOT: string = join(import.meta.dirname, '..', '..')

/** An expected error whose message is enough for the user, so no stack trace is printed. */
export class Failure extends Error {}

/** A program and its arguments. */
export type Command = readonly string[]

export function isInstalled(program: string): boolean {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  return folders.some(folder => existsSync(join(folder, program)))
}

/** Returns the standard output. Throws Failure with all output if the program fails. */
export function run(command: Command, input: string = ''): string {
  const [program = '', ...args] = command
  const options = { cwd: ROOT, input, encoding: 'utf8', maxBuffer: 64 << 20 } as const
  const { status, stdout, stderr, error } = spawnSync(program, args, options)
  if (status === 0) return stdout
  const reason = error?.message ?? `${stdout}${stderr}`.trim()
  throw new Failure(`${shellLine(command)} failed:\n${reason}`)
}

/** Runs a slow program with its output on the terminal, so that the user sees its progress. */
export function runShown(command: Command): void {
  const [program = '', ...args] = command
  const { status, error } = spawnSync(program, args, { cwd: ROOT, stdio: 'inherit' })
  if (status !== 0) throw new Failure(`${shellLine(command)} failed ${error?.message ?? ''}`)
}

/** The command as a user can paste it into a shell. */
export function shellLine(command: Command): string {
  const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`
  return command.map(word => (/^[\w@%+=:,./-]+$/.test(word) ? word : quoted(word))).join(' ')
}

export function say(line: string): void {
  process.stdout.write(`${line}\n`)
}

/**
 * Runs a program's main function. A Failure is printed and gives exit code 1. A wrong option prints
 * the usage and gives exit code 2.
 */
export function runMain(usage: string, main: () => void): void {
  try {
    main()
  } catch (error) {
    const { message, code = '' } = error as NodeJS.ErrnoException
    const isUsage = code.startsWith('ERR_PARSE_ARGS')
    if (!isUsage && !(error instanceof Failure)) throw error
    process.stderr.write(isUsage ? `${message}\n${usage}\n` : `${message}\n`)
    process.exitCode = isUsage ? 2 : 1
  }
}
