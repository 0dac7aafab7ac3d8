/** The programs `zk` and `zkCli.sh`. */

import { readFileSync, writeFileSync } from 'node:fs'
import { setFlagsFromString } from 'node:v8'
import { LOCAL_SECRETS } from '../../lib/base/io/admin-secret.ts'
import { COMMANDS } from '../commands.ts'
import { EXIT_STOPPED } from '../errors.ts'
import { commandHelpText } from '../help.ts'
import { asksForHelp, hasOption, parseWords } from './arguments.ts'
import { commandsText, PROGRAM_USAGE } from './command-catalog.ts'
import { historyPath } from './history-file.ts'
import { isTerminal, Keyboard, type StandardStreams } from './keyboard.ts'
import { hasPlentyOfMemory } from './memory-guard.ts'
import { runProgram } from './program.ts'
import { CliSession } from './session.ts'
import { type ConnectionSettings, readConnectionSettings, START_OPTIONS } from './settings.ts'
import { runShell } from './shell.ts'
import type { Terminal } from './terminal.ts'

/**
 * The commands that walk a whole tree. `zk` limits its memory use while it runs one of them. People
 * often run these commands in the pod of a member that is short of memory, and `zk` then shares
 * that member's memory limit.
 */
const WALKS = [
  'du',
  'doctor',
  'deleteall',
  'rm',
  'export',
  'import',
  'find',
  'cp',
  'mv',
  'tree',
  'ls',
]

/** These walks take a third less CPU time with a larger heap, and get one if there is room. */
const COPIES = ['import', 'cp', 'mv']

/** Runs the program. With `isClassic`, it prints exactly what zkCli.sh prints. */
export async function main(args: readonly string[], isClassic: boolean): Promise<void> {
  await runProgram(terminal => run(args, isClassic, terminal), hasOption(args, '--json', '-json'))
}

async function run(
  args: readonly string[],
  isClassic: boolean,
  terminal: Terminal,
): Promise<number> {
  const at = commandAt(args)
  const name = nameOf(isClassic)
  const start = at === args.length && asksForHelp(args) ? ['--help'] : args.slice(0, at)
  const given = parseWords(start, START_OPTIONS, `${name} ${PROGRAM_USAGE.usage}`)
  const command = args.slice(at)
  if (given.flags.has('help')) {
    terminal.print(
      `${commandHelpText([{ ...PROGRAM_USAGE, name }]).trimStart()}\n\n${isClassic ? 'Commands:\n' : ''}${commandsText(isClassic)}`,
    )
    return 0
  }
  const isRoomyCopy = COPIES.includes(command[0] ?? '') && hasPlentyOfMemory()
  if ((command.length === 0 || WALKS.includes(command[0] ?? '')) && !isRoomyCopy) growHeapSlowly()
  if (command[0] !== 'archive') spareMember()
  const settings: ConnectionSettings = await readConnectionSettings(given, process.env)
  LOCAL_SECRETS.useUnlessOverridden(process.env)
  const isJson = given.flags.has('json')
  // Use a getter, so that `process.stdin` is opened only when it is needed. Merely opening it can
  // affect other programs in the same shell pipeline.
  const streams = {
    get input() {
      return process.stdin
    },
    output: process.stdout,
  }
  const isInteractive = command.length === 0 && !isClassic && isTerminal(streams)
  const options = { settings, terminal, version: version(), isClassic, isJson, isInteractive }
  const session = new CliSession(options)
  if (given.flags.has('version')) return await session.execute(['version'])
  if (isClassic) terminal.print(`Connecting to ${settings.server}`)
  try {
    if (command.length > 0) return await runCommand(session, command, streams)
    if (isClassic) terminal.print('Welcome to ZooKeeper!')
    await session.connect(settings.server)
    const history = isInteractive ? historyPath(process.env) : undefined
    return await runShell(session, terminal, streams, history)
  } finally {
    await session.end()
  }
}

/**
 * Runs one command. If the user interrupts a znode command with Ctrl-C, the command reports how far
 * it got.
 */
async function runCommand(
  session: CliSession,
  command: readonly string[],
  streams: StandardStreams,
): Promise<number> {
  session.confirm = async (question, signal) => {
    if (!isTerminal(streams)) return undefined
    const keyboard = new Keyboard(streams, stop)
    return await keyboard.confirm(question, signal).finally(() => keyboard.close())
  }
  const stop = (): boolean => session.stop()
  if (!Object.hasOwn(COMMANDS, command[0] ?? '') && command[0] !== 'undo')
    return await session.execute(command)
  process.on('SIGINT', stop)
  const exitCode = await session.execute(command)
  process.off('SIGINT', stop)
  if (exitCode !== EXIT_STOPPED) return exitCode
  // End the process by sending it SIGINT, rather than with an exit code. If a shell script calls
  // `zk` in a loop, Ctrl-C stops that loop only if `zk` has died from the signal.
  process.kill(process.pid, 'SIGINT')
  return exitCode
}

function growHeapSlowly(): void {
  // By default, V8 sizes the heap for the whole container, and lets it reach several times the size
  // of the live data.
  setFlagsFromString('--semi-space-growth-factor=1')
  setFlagsFromString('--heap-growing-percent=30')
}

function spareMember(): void {
  try {
    // When memory runs out, make the kernel kill zk instead of the largest process, which is the
    // member (proc_pid_oom_score_adj(5)). This does not help on Kubernetes with cgroup v2, where
    // all processes of the container are killed together by default.
    writeFileSync('/proc/self/oom_score_adj', '1000')
  } catch {
    // Ignore the error, because only Linux has this file, and some sandboxes forbid writing to it.
  }
}

function nameOf(isClassic: boolean): string {
  return isClassic ? 'zkCli.sh' : 'zk'
}

/** Returns the index in `args` of the command name, which follows the program's own options. */
function commandAt(args: readonly string[]): number {
  for (let at = 0; at < args.length; at++) {
    const name = /^--?(.+)$/.exec(args[at] ?? '')?.[1]
    if (name === undefined) return at
    if (Object.hasOwn(START_OPTIONS, name) && START_OPTIONS[name]?.value !== undefined) at++
  }
  return args.length
}

/**
 * Reads the version from package.json. The built JavaScript has the same relative path to it as
 * this file.
 */
function version(): string {
  const path = new URL('../../package.json', import.meta.url)
  return (JSON.parse(readFileSync(path, 'utf8')) as { version: string }).version
}
