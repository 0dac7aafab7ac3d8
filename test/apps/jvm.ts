/** The Java processes of one application. They share a folder, which holds their logs. */
import type { ChildProcess } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { Dialogue } from '../interop/clients/dialogue.ts'
import { startLogged } from '../interop/harness/logged-process.ts'
import { until, within } from '../interop/harness/wait.ts'
import { run } from '../interop/peers/command.ts'
import { logTo } from '../interop/peers/maven.ts'

/** How long any step may take. JVMs are slow on a busy machine. */
export const STEP_MS = 300_000

const SMALL = ['-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
const OPENS = ['java.lang', 'java.nio', 'sun.nio.ch', 'jdk.internal.misc'].map(
  name => `--add-opens=java.base/${name}=ALL-UNNAMED`,
)

const LOG4J2 = `rootLogger.level=INFO
rootLogger.appenderRef.out.ref=out
appender.out.type=Console
appender.out.name=out
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=%d{ISO8601} %-5p %c{1} - %m%n
`

export class Jvm {
  readonly name: string
  readonly #logFile: string
  readonly #child: ChildProcess
  readonly #exited: Promise<void>

  constructor(name: string, args: readonly string[], logFile: string) {
    const { child, exited } = startLogged('java', args, logFile, { cwd: dirname(logFile) })
    this.name = name
    this.#logFile = logFile
    this.#child = child
    this.#exited = exited
  }

  get log(): string {
    return readFileSync(this.#logFile, 'utf8')
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  /** Waits until the log matches. Fails if the process ends before that. */
  async logs(pattern: RegExp): Promise<void> {
    const isLogged = (): boolean => {
      const { isRunning, log } = this
      if (pattern.test(log)) return true
      if (!isRunning) throw new Error(`${this.name} ended:\n${log.slice(-3000)}`)
      return false
    }
    await until(`${this.name} logs ${pattern}`, isLogged, STEP_MS, 500)
  }

  /** Waits until the process ends by itself, and returns its exit code. */
  async ends(): Promise<number | null> {
    await within(this.#exited, `${this.name} ends`, STEP_MS)
    return this.#child.exitCode
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#child.kill(signal)
    await this.ends()
  }
}

export class Jvms {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-app-'))
  /** Flags for every process that starts from now on. */
  readonly flags: string[] = []
  readonly #classPath: string
  readonly #started: Jvm[] = []
  readonly #dialogues: Dialogue[] = []

  constructor(libraries: string) {
    this.#classPath = `${this.folder}:${libraries}`
    this.write('log4j.properties', logTo('System.out'))
    this.write('log4j2.properties', LOG4J2)
    process.once('exit', () => {
      for (const jvm of this.running) void jvm.stop('SIGKILL')
      for (const dialogue of this.#dialogues) void dialogue.end()
    })
  }

  get running(): readonly Jvm[] {
    return this.#started.filter(({ isRunning }) => isRunning)
  }

  /** Writes a file into the folder, which is on the class path. Returns the file's path. */
  write(name: string, text: string): string {
    const path = join(this.folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
    return path
  }

  /** Compiles one class of the folder `java`, and the classes that it uses. */
  async compile(name: string): Promise<void> {
    const sources = join(import.meta.dirname, 'java')
    const paths = ['-cp', this.#classPath, '-sourcepath', sources, '-d', this.folder]
    const flags = SMALL.map(flag => `-J${flag}`)
    await run('javac', [...flags, '-proc:none', ...paths, join(sources, `${name}.java`)])
  }

  start(name: string, ...args: readonly string[]): Jvm {
    const logFile = join(this.folder, `${this.#started.length + 1}-${name}.log`)
    const jvm = new Jvm(name, this.#commandLine(args), logFile)
    this.#started.push(jvm)
    return jvm
  }

  /** Runs a command that must succeed. */
  async run(name: string, ...args: readonly string[]): Promise<void> {
    const jvm = this.start(name, ...args)
    if ((await jvm.ends()) !== 0) throw new Error(`${name} failed:\n${jvm.log.slice(-3000)}`)
  }

  /** Starts a program that reads commands. */
  talkTo(...args: readonly string[]): Dialogue {
    const dialogue = new Dialogue('java', this.#commandLine(args), {})
    this.#dialogues.push(dialogue)
    return dialogue
  }

  /** Kills all processes, and removes the folder unless `keep` is set. */
  async stop(keep: boolean): Promise<void> {
    await Promise.all(this.#dialogues.map(dialogue => dialogue.end()))
    await Promise.all(this.running.map(jvm => jvm.stop('SIGKILL')))
    if (keep) console.error(`The logs and data of the application stay in ${this.folder}`)
    else rmSync(this.folder, { recursive: true, force: true })
  }

  #commandLine(args: readonly string[]): readonly string[] {
    return [...SMALL, ...OPENS, ...this.flags, '-cp', this.#classPath, ...args]
  }
}

/** The text of a file such as core-site.xml or hbase-site.xml. */
export function siteXml(settings: Readonly<Record<string, string | number | boolean>>): string {
  const properties = Object.entries(settings).map(
    ([name, value]) => `<property><name>${name}</name><value>${value}</value></property>\n`,
  )
  return `<configuration>\n${properties.join('')}</configuration>\n`
}
