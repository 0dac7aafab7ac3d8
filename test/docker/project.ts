/** A Compose project that belongs to one test, and is removed with its volumes afterwards. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import type { TestContext } from 'node:test'
import { promisify, stripVTControlCharacters } from 'node:util'
import { until } from '../interop/harness/wait.ts'

export const NODE = 'zkcluster-node:test'
export const MINIMAL = 'zkcluster-minimal:test'
export const OPERATOR = 'zkcluster-operator:test'
export const OFFICIAL = 'zkcluster-as-official:test'
export const BITNAMI = 'zkcluster-as-bitnami:test'

const WAIT_SECONDS = 180

export async function docker(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('docker', args, { maxBuffer: 64 << 20 })).stdout.trim()
}

/** The services zoo1, zoo2 and zoo3. */
export function three(service: (id: number) => object): Record<string, object> {
  return Object.fromEntries([1, 2, 3].map(id => [`zoo${id}`, service(id)]))
}

interface Container {
  readonly Mounts: readonly { readonly Name?: string; readonly Destination: string }[]
  readonly State: { readonly Running: boolean; readonly ExitCode: number }
}

export class Project {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-test-'))
  readonly #name: string
  /** `down` leaves anonymous volumes behind, and a later `down --volumes` does not find them. */
  readonly #volumes = new Set<string>()

  constructor(t: TestContext, name?: string) {
    this.#name = name ?? basename(this.folder).toLowerCase()
    t.after(async () => {
      if (!t.passed) t.diagnostic(await this.compose('logs', '--tail=30'))
      await this.compose('down', '--volumes', '--timeout=0')
      if (this.#volumes.size > 0) await docker('volume', 'rm', '--force', ...this.#volumes)
      rmSync(this.folder, { recursive: true })
    })
  }

  define(services: Record<string, object>, volumes: Record<string, object> = {}): this {
    return this.save('compose.yaml', JSON.stringify({ services, volumes }))
  }

  save(name: string, text: string): this {
    const path = join(this.folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
    return this
  }

  /** Runs commands as a user would type them in the project's folder. */
  async shell(script: string, ...args: readonly string[]): Promise<string> {
    const env = { ...process.env, COMPOSE_PROJECT_NAME: this.#name, COMPOSE_FILE: undefined }
    const options = { cwd: this.folder, env, maxBuffer: 64 << 20 }
    const running = promisify(execFile)('sh', ['-ec', script, 'sh', ...args], options)
    running.child.stdin?.end()
    return (await running).stdout.trim()
  }

  compose(...args: readonly string[]): Promise<string> {
    return this.shell('exec docker compose "$@"', ...args)
  }

  /** Resolves when Docker reports every service as healthy. */
  async up(): Promise<void> {
    await this.compose('up', '--wait', `--wait-timeout=${WAIT_SECONDS}`)
  }

  async down(...services: readonly string[]): Promise<void> {
    for (const { Mounts } of await this.inspect(...services)) {
      for (const { Name } of Mounts) if (Name !== undefined) this.#volumes.add(Name)
    }
    await this.compose('down', ...services)
  }

  exec(service: string, ...command: readonly string[]): Promise<string> {
    return this.compose('exec', '-T', service, ...command)
  }

  zk(service: string, line: string): Promise<string> {
    return this.exec(service, 'zk', ...line.split(' '))
  }

  /** A remedy has worked only if the servers can write, start again and read that write. */
  async assertCured(service: string): Promise<void> {
    const path = `/cured-${Date.now()}`
    await this.zk(service, `create ${path} written`)
    await this.compose('kill')
    await this.up()
    assert.equal(await this.zk(service, `get ${path}`), 'written')
  }

  async inspect(...services: readonly string[]): Promise<readonly Container[]> {
    const ids = await this.compose('ps', '--all', '--quiet', ...services)
    return JSON.parse(await docker('inspect', ...ids.split('\n'))) as Container[]
  }

  logOf(service: string): Promise<string> {
    return this.compose('logs', '--no-log-prefix', service).then(stripVTControlCharacters)
  }

  awaitLog(service: string, line: RegExp): Promise<void> {
    return eventually(`${service} logs ${line}`, async () => line.test(await this.logOf(service)))
  }

  async exitCodeOf(service: string): Promise<number | undefined> {
    const state = async () => (await this.inspect(service))[0]?.State
    await eventually(`${service} ends`, async () => (await state())?.Running === false)
    return (await state())?.ExitCode
  }
}

export function eventually(what: string, isSo: () => Promise<boolean>): Promise<void> {
  return until(what, () => isSo().catch(() => false), WAIT_SECONDS * 1000, 1000)
}
