/**
 * Executes commands one after the other, and holds the ZooKeeper session that they use. A command
 * such as `connect` may replace that session.
 */

import { readFileSync } from 'node:fs'
import { ZkError } from '../../client/errors.ts'
import { connectAsProbe } from '../../client/io/connect.ts'
import {
  connect,
  type SessionState,
  type WatchEvent,
  type ZkClient,
} from '../../client/io/index.ts'
import { escapedJson, escapeName } from '../../lib/base/escape-text.ts'
import { readText } from '../../node/io/disk/text-file.ts'
import { readChoiceOption } from '../argument-values.ts'
import type { CommandContext, CommandResult } from '../command.ts'
import { COMMANDS } from '../commands.ts'
import { completionScript, SHELLS } from '../completion-script.ts'
import { CommandError, commandError, EXIT_FAILED, EXIT_NO_COMMAND, errorText } from '../errors.ts'
import { commandHelpText } from '../help.ts'
import { znodeExists } from '../transfer/transfer-plan.ts'
import { resolvePath } from '../working-path.ts'
import { asksForHelp, hasOption, parseCommand } from './arguments.ts'
import { POINT_IN_TIME_TOOLS } from './backups/backup-tools.ts'
import {
  COMMAND_FORMS,
  COMMAND_NAMES,
  commandsText,
  formsOfCommand,
  LOCAL_COMMANDS,
  type LocalCommandName,
  PROGRAM_USAGE,
} from './command-catalog.ts'
import { decompress } from './decompress.ts'
import { openTextFile, readBytes, writeNewFile } from './files.ts'
import { dateText } from './local-dates.ts'
import { takeWithheldLogins } from './members/admin-login.ts'
import { memoryGuard } from './memory-guard.ts'
import { PACE_CLOCK } from './pace-clock.ts'
import { CommandRun } from './run.ts'
import type { ConnectionSettings } from './settings.ts'
import { acceptsSize, checkSize, type ProbedEnsemble, REQUEST_MAX_BYTES } from './size-probe.ts'
import type { Terminal } from './terminal.ts'
import { TOOLS } from './tools.ts'

export interface SessionOptions {
  readonly settings: ConnectionSettings
  readonly terminal: Terminal
  readonly version: string
  /**
   * If true, the session behaves like zkCli.sh: errors have one line, and changes of the connection
   * are printed.
   */
  readonly isClassic: boolean
  readonly isJson: boolean
  /**
   * True in the interactive shell of `zk`, where paths may be relative and an expired session is
   * renewed.
   */
  readonly isInteractive?: boolean
}

/**
 * More of a file is read only if the members accept that much. Reading the wrong file could
 * otherwise exhaust the memory of a member's container.
 */
const FILE_BYTES = 16 << 20

/** The names of states and events in zkCli.sh. */
const STATES: Readonly<Record<SessionState, string>> = {
  connecting: 'Disconnected',
  connected: 'SyncConnected',
  'read-only': 'ConnectedReadOnly',
  expired: 'Expired',
  closed: 'Closed',
}
const EVENTS: Readonly<Record<WatchEvent['type'], string>> = {
  created: 'NodeCreated',
  deleted: 'NodeDeleted',
  dataChanged: 'NodeDataChanged',
  childrenChanged: 'NodeChildrenChanged',
  reconnected: 'None',
}

const EXPIRED =
  'The session has expired, with its ephemeral znodes. A new one begins when a server answers.'

export class CliSession {
  readonly #options: SessionOptions
  #server: string
  #zk: ZkClient | undefined
  /** The connect string of each client that this session has opened. */
  readonly #addresses = new WeakMap<ZkClient, string>()
  #printsWatches = true
  #here: string | undefined
  #before = '/'
  #running: CommandRun | undefined
  /** True while the commands come from the shell. */
  isShell = false
  /**
   * Called after a message was printed between two commands. The user may be typing at that moment.
   */
  onNote: () => void = () => {}
  /** Asks the user to confirm an action. Returns undefined in a script, which has no terminal. */
  confirm: (question: string, signal: AbortSignal) => Promise<boolean | undefined> = async () =>
    undefined

  constructor(options: SessionOptions) {
    this.#options = options
    this.#server = options.settings.server
    this.#here = options.isInteractive === true ? '/' : undefined
  }

  get isClassic(): boolean {
    return this.#options.isClassic
  }

  /**
   * The znode that relative paths start from. It is undefined in a script that hasn't used `cd`.
   */
  get here(): string | undefined {
    return this.#here
  }

  get server(): string {
    return this.#server
  }

  get zk(): ZkClient | undefined {
    return this.#zk
  }

  /** The state as shown in the prompt of zkCli.sh. */
  get state(): string {
    const state = this.#zk?.state ?? 'closed'
    return state === 'read-only' ? 'CONNECTEDREADONLY' : state.toUpperCase()
  }

  async connect(server: string, signal?: AbortSignal): Promise<void> {
    await this.#zk?.close()
    if (server !== this.#server && this.#here !== undefined) this.#here = '/'
    this.#server = server
    const { terminal, isClassic, isInteractive = false } = this.#options
    const zk = await this.#connect(server, signal, isInteractive)
    this.#zk = zk
    zk.on('state', state => {
      if (!isInteractive) return
      if (state === 'expired') terminal.printError(`\n${EXPIRED}`)
      if (state !== 'closed') this.#noted()
    })
    if (!isClassic) return
    this.#printEvent(`state:${STATES[zk.state]} type:None path:null zxid: -1`)
    zk.on('state', state => this.#printEvent(`state:${STATES[state]} type:None path:null zxid: -1`))
  }

  /**
   * Ends the session without printing events, so that a script's output ends with the result of its
   * last command.
   */
  async end(): Promise<void> {
    this.#printsWatches = false
    await this.#zk?.close()
  }

  /** Stops the running command. Returns false if no command is running. */
  stop(): boolean {
    this.#running?.stop()
    return this.#running !== undefined
  }

  /** Runs a command and returns its exit code. It never rejects. */
  async execute([name = '', ...words]: readonly string[]): Promise<number> {
    const { terminal, isJson, isClassic } = this.#options
    const run = new CommandRun(terminal)
    this.#running = run
    try {
      const result = await run.result(this.#run(name, words, run))
      this.#print(result, isJson || result.wantsJson, [...run.skipped])
      const skipCode = run.endSkipping()
      if (skipCode === undefined) return result.exitCode ?? 0
      return isClassic ? EXIT_FAILED : skipCode
    } catch (thrown) {
      return this.fail(thrown, hasOption(words, '--json', '-json'))
    } finally {
      for (const line of takeWithheldLogins()) terminal.printError(escapeName(line))
      this.#running = undefined
    }
  }

  #print(
    { text, lines, json, value, isPrinted }: CommandResult,
    isJson: boolean,
    skipped: string[],
  ): void {
    const { terminal } = this.#options
    if (isPrinted === true) return
    if (isJson) {
      terminal.print(
        escapedJson(skipped.length > 0 ? { ...(json as object), skipped } : (json ?? {})),
      )
    } else if (value !== undefined) terminal.printValue(text ?? '', value, !this.isShell)
    else if (text !== undefined) terminal.print(text)
    else for (const line of lines ?? []) terminal.print(line)
  }

  /** Prints the error of a command. Returns its exit code. */
  fail(thrown: unknown, wantsJson: boolean = false): number {
    const { terminal, isClassic, isJson } = this.#options
    const error = commandError(thrown)
    const style = isClassic ? 'classic' : 'plain'
    terminal.printError(errorText(error, isJson || wantsJson ? 'json' : style))
    return error.exitCode
  }

  async #run(
    name: string,
    words: readonly string[],
    run: CommandRun,
  ): Promise<CommandResult & { wantsJson: boolean }> {
    const { terminal } = run
    if (asksForHelp(words) && COMMAND_NAMES.includes(name)) {
      return await this.#run('help', [name], run)
    }
    if (Object.hasOwn(LOCAL_COMMANDS, name)) {
      const given = parseCommand(name, LOCAL_COMMANDS[name as LocalCommandName], words)
      const result = await this.#runLocal(name as LocalCommandName, given.words, run)
      return { ...result, wantsJson: given.isJson }
    }
    const isPast = words.some(word => /^--(at|to|before)(=|$)/.test(word))
    const tools = isPast ? { ...TOOLS, ...POINT_IN_TIME_TOOLS } : TOOLS
    const tool = Object.hasOwn(tools, name) ? tools[name] : undefined
    if (tool !== undefined) {
      const given = parseCommand(name, tool, words, this.#here)
      const wantsJson = given.isJson || this.#options.isJson
      const { settings: started } = this.#options
      const isNamed = started.isNamed === true || this.#server !== started.server
      const settings = { ...started, server: this.#server, isNamed }
      const opened: Opened[] = []
      const job = async (addresses?: string, isProbe = false): Promise<CommandContext> => {
        const zk =
          addresses === undefined && (!isProbe || this.#zk !== undefined)
            ? await this.#client(run)
            : await this.#open(addresses ?? this.#server, run, opened, isProbe)
        return this.#world(zk, run, opened)
      }
      const world = {
        settings,
        terminal,
        signal: run.signal,
        wantsJson,
        isShell: this.isShell,
        confirm: this.#asker(run),
        demandConsent: this.#asker(run, { refusesScripts: true }),
        job,
      }
      try {
        return { ...(await tool.run(given, world)), wantsJson }
      } finally {
        for (const each of opened) await each.close()
      }
    }
    const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined
    if (command === undefined) {
      if (this.isClassic) terminal.printError(commandsText(true))
      throw notFound(name)
    }
    const given = parseCommand(name, command, words, this.#here)
    const opened: Opened[] = []
    try {
      const result = await command.run(given, this.#world(await this.#client(run), run, opened))
      return { ...result, wantsJson: given.isJson }
    } finally {
      for (const each of opened) await each.close()
    }
  }

  async #client({ signal }: CommandRun): Promise<ZkClient> {
    if (this.#zk === undefined) await this.connect(this.#server, signal)
    const { zk } = this
    if (zk !== undefined && !zk.isOver) return zk
    throw new CommandError('Not connected', '`connect` begins a new session')
  }

  async #changeHere(word: string, run: CommandRun): Promise<CommandResult> {
    const here = this.#here ?? '/'
    const path = word === '-' ? this.#before : resolvePath(here, word.replace(/(?<=.)\/$/, ''))
    const isFound = await znodeExists(await this.#client(run), path)
    if (!isFound) throw new ZkError('noNode', { operation: 'exists', path })
    run.signal.throwIfAborted()
    this.#before = here
    this.#here = path
    return { json: { path } }
  }

  async #runLocal(
    name: LocalCommandName,
    [word]: readonly string[],
    run: CommandRun,
  ): Promise<CommandResult> {
    switch (name) {
      case 'cd':
        return await this.#changeHere(word ?? '/', run)
      case 'pwd':
        return { text: escapeName(this.#here ?? '/'), json: { path: this.#here ?? '/' } }
      case 'close':
        await this.#zk?.close()
        return {}
      case 'completion': {
        const script = completionScript(
          readChoiceOption('The shell', word, SHELLS),
          PROGRAM_USAGE,
          COMMAND_FORMS,
        )
        return { text: script, json: { script } }
      }
      case 'connect':
        await this.connect(word ?? this.#server, run.signal)
        return { json: { server: this.#server } }
      case 'help':
        if (word !== undefined && !COMMAND_NAMES.includes(word)) throw notFound(word)
        return {
          text:
            word === undefined
              ? commandsText(this.isClassic)
              : commandHelpText(formsOfCommand(word)),
          json: { commands: word === undefined ? COMMAND_NAMES : [word] },
        }
      case 'printwatches':
        if (word !== undefined) this.#printsWatches = word === 'on'
        else return { text: `printwatches is ${this.#printsWatches ? 'on' : 'off'}` }
        return {}
      case 'version': {
        const { version } = this.#options
        return { text: `ZooKeeper CLI version: zkcluster ${version}`, json: { version } }
      }
    }
  }

  #asker(
    { signal, terminal }: CommandRun,
    { refusesScripts = false } = {},
  ): CommandContext['confirm'] {
    return async (question, afterYes) => {
      terminal.endProgress()
      const isConfirmed = await this.confirm(question, signal)
      signal.throwIfAborted()
      if (isConfirmed === false) throw new CommandError('Nothing was changed')
      if (isConfirmed === true) await afterYes?.()
      if (isConfirmed === undefined && refusesScripts) {
        throw new CommandError(
          'Nothing was changed: this command needs a confirmation, and there is no terminal to ask on',
          'check the plan, and then add --yes',
        )
      }
    }
  }

  #world(zk: ZkClient, run: CommandRun, opened: Opened[]): CommandContext {
    const { settings, isClassic } = this.#options
    const { terminal, signal } = run
    const checked = (path: string): string => {
      if (path !== '-' || !this.isShell) return path
      throw new CommandError(
        'This shell already reads its commands from the standard input',
        'name a file',
      )
    }
    const probed = (client: ZkClient): ProbedEnsemble => ({
      zk: client,
      addresses: this.#addresses.get(client) ?? this.#server,
      options: { ...settings.options, signal },
      note: line => terminal.printError(line),
    })
    return {
      zk,
      isClassic,
      here: this.#here,
      note: line => terminal.printError(line),
      progress: (what, done, total) => run.progress(what, done, total),
      skip: (path, reason) => run.warnSkipped(path, reason),
      checkMemory: memoryGuard(),
      confirm: this.#asker(run),
      watch: this.#watch,
      printEvent: (type, path) => {
        this.#printEvent(`state:SyncConnected type:${type} path:${escapeName(path)} zxid: -1`)
      },
      clock: PACE_CLOCK,
      dateText,
      decompress,
      checkSize: async (target, write) => {
        await checkSize(probed(target), write)
        signal.throwIfAborted()
      },
      readFile: path => (checked(path) === '-' ? readFileSync(0, 'utf8') : readText(path)),
      readBytes: async path => {
        const own = settings.options.requestMaxBytes
        const raise = async (): Promise<number> =>
          own ?? ((await acceptsSize(probed(zk), FILE_BYTES)) ? REQUEST_MAX_BYTES : FILE_BYTES)
        const bytes = await readBytes(checked(path), own ?? FILE_BYTES, raise)
        signal.throwIfAborted()
        return bytes
      },
      openText: async path => {
        const file = await openTextFile(checked(path))
        opened.push(file)
        return file.text
      },
      write: async (path, text) => {
        if (path !== undefined) await writeNewFile(path, text)
        else await terminal.writeAll(text)
      },
      open: addresses => this.#open(addresses, run, opened),
    }
  }

  /**
   * Opens a client. Unless the user has set `jute.maxbuffer`, it doesn't have the library's default
   * limit, because commands check large writes against the members' limit instead (`checkSize`).
   */
  async #connect(
    addresses: string,
    signal: AbortSignal | undefined,
    renew: boolean,
    open: typeof connectAsProbe = connect,
  ): Promise<ZkClient> {
    const { options } = this.#options.settings
    const requestMaxBytes = options.requestMaxBytes ?? REQUEST_MAX_BYTES
    const zk = await open(addresses, { ...options, requestMaxBytes, renew, signal })
    this.#addresses.set(zk, addresses)
    return zk
  }

  async #open(
    addresses: string,
    { signal }: CommandRun,
    opened: Opened[],
    isProbe = false,
  ): Promise<ZkClient> {
    const other = await this.#connect(addresses, signal, false, isProbe ? connectAsProbe : connect)
    opened.push(other)
    return other
  }

  /**
   * All watches share this one function, so that a watch that is set twice prints its event only
   * once.
   */
  readonly #watch = ({ type, path, zxid }: WatchEvent): void => {
    const event = `type:${EVENTS[type]} path:${escapeName(path)} zxid: ${zxid ?? -1}`
    if (type !== 'reconnected') this.#printEvent(`state:SyncConnected ${event}`)
  }

  #printEvent(event: string): void {
    if (!this.#printsWatches) return
    this.#options.terminal.print(`\nWATCHER::\n\nWatchedEvent ${event}`)
    this.#noted()
  }

  #noted(): void {
    if (this.#running === undefined) this.onNote()
  }
}

/** A connection or a file that a command has opened. It is closed when the command ends. */
interface Opened {
  close(): Promise<void>
}

function notFound(name: string): CommandError {
  const advice = '`help` lists the commands'
  return new CommandError(`Command not found: ${escapeName(name)}`, advice, EXIT_NO_COMMAND)
}
