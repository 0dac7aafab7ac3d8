/** The terminal of a reader of the manual: one bash, which keeps its variables and its jobs. */
import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { within } from '../harness/wait.ts'
import type { CommandResult } from '../peers/command.ts'

/** The test's own values for the paths, addresses and ports in the examples. */
export type Replacements = Readonly<Record<string, string | number>>

const REPOSITORY = join(import.meta.dirname, '..', '..', '..')
const PROGRAMS = { zk: 'cli/io/zk.ts', 'zkCli.sh': 'cli/io/zk-cli.ts', zkcluster: 'node/main.ts' }
/** The sources take the place of an installation. */
const FROM_SOURCES: Replacements = {
  'sudo ': '',
}
/** The reader agrees when asked. This bash has no terminal on which `zk` could ask. */
const CONSENT: Replacements = { 'zk recover ': 'zk recover --yes ' }
const COMMANDS_MS = 90_000

export class Shell implements AsyncDisposable {
  /** The working directory, which is removed at the end. */
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-manual-'))
  readonly #bash: ChildProcessWithoutNullStreams
  readonly #closed: Promise<unknown>
  readonly #replacements: Replacements
  #count = 0

  constructor(replacements: Replacements = {}, env: Readonly<Record<string, string>> = {}) {
    this.#replacements = { ...FROM_SOURCES, ...CONSENT, ...replacements }
    const bin = join(this.folder, 'bin')
    mkdirSync(bin)
    for (const [name, file] of Object.entries(PROGRAMS)) {
      const script = `#!/bin/sh\nexec node "${join(REPOSITORY, file)}" "$@"\n`
      writeFileSync(join(bin, name), script, { mode: 0o755 })
    }
    const path = [bin, dirname(process.execPath), process.env['PATH']].join(':')
    this.#bash = spawn('bash', {
      cwd: this.folder,
      env: { ...process.env, ...env, PATH: path, no_proxy: '*' },
      // In a process group of its own, its jobs end with it, also if the test is killed.
      detached: true,
    })
    this.#closed = once(this.#bash, 'close')
    this.#bash.stdin.write(`trap 'kill -KILL -- -$$' EXIT; trap 'failure=$?' ERR\n`)
  }

  /** Runs all commands. The code is that of the last one that failed, or 0. */
  async capture(commands: string | undefined, more: Replacements = {}): Promise<CommandResult> {
    assert.ok(commands, 'the page has the commands')
    const file = join(this.folder, `typed-${++this.#count}`)
    writeFileSync(file, replaced(commands, { ...this.#replacements, ...more }))
    const source = `. "${file}" </dev/null >"${file}.out" 2>"${file}.err"`
    this.#bash.stdin.write(`failure=0; ${source}; echo $failure\n`)
    const answer: unknown[] = await within(once(this.#bash.stdout, 'data'), commands, COMMANDS_MS)
    return {
      code: Number(String(answer[0])),
      stdout: readFileSync(`${file}.out`, 'utf8'),
      stderr: readFileSync(`${file}.err`, 'utf8'),
    }
  }

  /** Runs commands that must all succeed, and returns what they print. */
  async run(commands: string | undefined, more: Replacements = {}): Promise<string> {
    const { code, stdout, stderr } = await this.capture(commands, more)
    assert.equal(code, 0, `${commands}\n${stdout}${stderr}`)
    return stdout + stderr
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#bash.stdin.end()
    // A command that hangs would keep bash from reading the end of its input.
    this.#bash.kill()
    await this.#closed
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** Replaces in one pass, so that no value is taken for an example. The longest example wins. */
function replaced(text: string, replacements: Replacements): string {
  const examples = Object.keys(replacements).sort((a, b) => b.length - a.length)
  const pattern = new RegExp(examples.map(each => each.replace(/\W/g, '\\$&')).join('|'), 'g')
  return text.replace(pattern, found => String(replacements[found]))
}
