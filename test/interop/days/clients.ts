/** The client programs of a day. Each answers a line of input with a line of JSON. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { within } from '../harness/wait.ts'
import { javaProgram } from '../peers/compiled.ts'
import { curatorClassPath } from '../peers/curator.ts'
import type { Workload } from './day.ts'

/** What has not recovered by itself after this time needs a person. */
export const PATIENCE_MS = 90_000

/** What the applications have seen since the step began. */
export interface Report {
  /** Sessions whose member is not stopped in this step. */
  readonly bystanders: number
  /** Bystanders that have lost their connection. */
  readonly disconnected: number
  readonly expired: number
  /** The longest that a client has waited for a connection, or for a published value. */
  readonly longestWaitMs: number
  /** Clients that still lack a connection, their registrations or the published value. */
  readonly waiting: number
  readonly updates: number
  readonly locks: number
  /** Refused requests and lost writes, since the day began. */
  readonly faults: readonly string[]
}

export class Clients<Answer> {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #lines: AsyncIterator<string, undefined>
  #logTail = ''

  constructor([program = '', ...args]: readonly string[]) {
    this.#child = spawn(program, args)
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]()
    const log = (text: unknown): void => {
      this.#logTail = (this.#logTail + String(text)).slice(-2000)
    }
    this.#child.stderr.on('data', log)
    this.#child.stdin.on('error', log)
  }

  async ask(command: string): Promise<Answer> {
    this.#child.stdin.write(`${command}\n`)
    const { value } = await within(this.#lines.next(), `clients finish "${command}"`, PATIENCE_MS)
    if (value === undefined) throw new Error(`the client program has ended: ${this.#logTail}`)
    return JSON.parse(value) as Answer
  }

  stop(): void {
    this.#child.kill('SIGKILL')
  }
}

export async function startApplications(
  prefix: readonly string[],
  hosts: readonly string[],
  workload: Workload,
): Promise<Clients<Report>> {
  const source = join(import.meta.dirname, 'Applications.java')
  const classPath = await javaProgram(source, await curatorClassPath())
  const properties = {
    ...workload,
    hosts: hosts.join(),
    // With SASL the client looks up the name of each address, and the namespace has no DNS.
    'zookeeper.sasl.client': false,
    // A stack trace for each reconnect would take more CPU than the members do.
    'slf4j.provider': 'org.slf4j.helpers.NOP_FallbackServiceProvider',
  }
  const flags = Object.entries(properties).map(([key, value]) => `-D${key}=${value}`)
  const tuning = ['-Xms2g', '-Xmx2g', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
  return new Clients([...prefix, 'java', ...tuning, ...flags, '-cp', classPath, 'Applications'])
}

/** The program answers with the number of readers that were disconnected or refused. */
export function startReaders(prefix: readonly string[], hosts: readonly string[]): Clients<number> {
  const program = join(import.meta.dirname, 'readers.ts')
  return new Clients([...prefix, process.execPath, program, ...hosts])
}
