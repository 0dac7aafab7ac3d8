/** `zk` and its archiver, as processes. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ArchiverStatus, CopyStatus } from '../../../lib/wire/status/archiver-status.ts'
import { http } from '../harness/http.ts'
import { startLogged } from '../harness/logged-process.ts'
import { poll } from '../harness/wait.ts'
import { type CommandResult, capture } from '../peers/command.ts'

export const ZK: string = join(import.meta.dirname, '..', '..', '..', 'cli', 'io', 'zk.ts')
const TOKEN = 'made-up'
const STATUS_MS = 60_000

type Environment = Readonly<Record<string, string>>

export function zk(env: Environment, ...args: readonly string[]): Promise<CommandResult> {
  return capture(process.execPath, [ZK, ...args], { env })
}

/** The command must succeed. */
export async function zkJson<T>(env: Environment, ...args: readonly string[]): Promise<T> {
  const { code, stdout, stderr } = await zk(env, '--json', ...args)
  assert.equal(code, 0, stdout + stderr)
  return JSON.parse(stdout) as T
}

export class ArchiverProcess {
  readonly #args: readonly string[]
  readonly #env: Environment
  readonly #port: number
  readonly #logFile: string
  #process: ReturnType<typeof startLogged> | undefined = undefined
  readonly #killNow = (): void => void this.#process?.child.kill('SIGKILL')

  /** `entry`: the script of `zk`. */
  constructor(
    args: readonly string[],
    env: Environment,
    port: number,
    folder: string,
    entry: string = ZK,
  ) {
    this.#args = [entry, 'archive', '--listen', `127.0.0.1:${port}`, ...args]
    this.#env = env
    this.#port = port
    this.#logFile = join(folder, 'archiver.log')
  }

  get pid(): number {
    return this.#process?.child.pid ?? 0
  }

  start(): void {
    const env = { ...process.env, ...this.#env, ZK_ARCHIVE_TOKEN: TOKEN }
    this.#process = startLogged(process.execPath, this.#args, this.#logFile, { env })
    process.once('exit', this.#killNow)
  }

  /** Returns the exit code. */
  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<number | null | undefined> {
    this.#process?.child.kill(signal)
    await this.#process?.exited
    process.off('exit', this.#killNow)
    return this.#process?.child.exitCode
  }

  async until(what: string, isSo: (status: ArchiverStatus) => boolean): Promise<ArchiverStatus> {
    let last: ArchiverStatus | undefined
    const matchingStatus = async (): Promise<ArchiverStatus | undefined> => {
      const answer = await http(this.#port, '/status').catch(() => undefined)
      last = answer && (JSON.parse(answer.text) as ArchiverStatus)
      return last !== undefined && isSo(last) ? last : undefined
    }
    return await poll(what, matchingStatus, STATUS_MS, 100).catch((cause: unknown) => {
      const log = readFileSync(this.#logFile, 'utf8').slice(-4000)
      throw new Error(`${what}: ${JSON.stringify(last)}\n${log}`, { cause })
    })
  }

  /** Waits until it is healthy, and the store has this transaction. */
  reaches(zxid: bigint): Promise<ArchiverStatus> {
    return this.until(
      `the archive reaches 0x${zxid.toString(16)}`,
      ({ reason, lastZxid }) => reason === 'Archiving' && BigInt(lastZxid ?? -1) >= zxid,
    )
  }

  async copy(name: string): Promise<CopyStatus> {
    const headers = { authorization: `Bearer ${TOKEN}` }
    assert.equal((await http(this.#port, `/copies/${name}`, { method: 'POST' })).status, 401)
    assert.equal(
      (await http(this.#port, `/copies/${name}`, { method: 'POST', headers })).status,
      200,
    )
    const { requests } = await this.until(
      'the copy is verified',
      each => each.requests[name] != null,
    )
    return requests[name]!
  }
}
