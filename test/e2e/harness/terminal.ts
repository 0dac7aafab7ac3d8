/** Runs commands of the manual as a reader does. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { outputOf } from './members.ts'
import { NAME } from './scenario-setup.ts'

/** A shell with a current namespace and `zk`, in a folder that has the charts and manifests. */
export class Terminal implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'terminal-'))
  readonly #namespace: string

  constructor(namespace: string = 'default') {
    this.#namespace = namespace
    for (const each of ['charts', 'manifests']) symlinkSync(resolve(each), join(this.folder, each))
  }

  /** Returns the output. Rejects at the first command that fails. Background jobs end with it. */
  async type(commands: string | undefined): Promise<string> {
    assert.ok(commands !== undefined, 'the manual has these commands')
    const setUp = `cd ${this.folder}; export HELM_NAMESPACE=${this.#namespace}
      shopt -s expand_aliases; alias kubectl='kubectl -n ${this.#namespace}'
      zk() { ${resolve('node_modules/.bin/node')} ${resolve('cli/io/zk.ts')} "$@"; }
      trap 'for job in $(jobs -pr); do kill $job; done' EXIT`
    return outputOf('bash', '-ec', `${setUp}\n${commands}`)
  }

  /** Types one block of commands from a section of the manual. */
  follow(page: string, heading: string, block: number = 0): Promise<string> {
    return this.type(commandBlocks(page, heading)[block])
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true })
  }
}

/**
 * Like `Terminal.follow`, with the ensemble of scenario-setup.ts in the place of the manual's `zk`.
 */
export async function follow(page: string, heading: string, block: number = 0): Promise<string> {
  using terminal = new Terminal()
  const commands = commandBlocks(page, heading)[block]
  return await terminal.type(commands?.replaceAll(/(?<=\b(?:zk|statefulset|pdb)[ /])zk\b/g, NAME))
}
