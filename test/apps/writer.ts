/** A user of an application, who keeps writing and remembers which writes were acknowledged. */
import { deepEqual } from 'node:assert/strict'
import type { Dialogue } from '../interop/clients/dialogue.ts'
import { pause, until } from '../interop/harness/wait.ts'
import { STEP_MS } from './jvm.ts'

export interface Store {
  /** Resolves once the application has acknowledged the write. */
  write(name: string): Promise<void>
  /** The names of all writes that the application has. */
  list(): Promise<readonly string[]>
}

const PACE_MS = 1000

/** The store of a Java program that implements `java/Store.java`. */
export function storeOf(program: Dialogue): Store {
  const ask = async (line: string): Promise<string> => {
    const answer = new RegExp(`^(done|failed) ${line}:(.*)\n`, 'm')
    const [, outcome, text = ''] = await program.ask(line, answer, STEP_MS)
    if (outcome === 'failed') throw new Error(text)
    return text
  }
  return {
    write: async name => void (await ask(`write ${name}`)),
    list: async () => (await ask('list')).trim().split(' '),
  }
}

export class Writer {
  readonly acknowledged: string[] = []
  /** A write may fail while a leader changes, as it does with Apache. */
  readonly failures: string[] = []
  readonly #store: Store
  #isWriting = false
  #loop: Promise<void> = Promise.resolve()

  constructor(store: Store) {
    this.#store = store
  }

  /** Writes during `work`, and then until three more writes have succeeded. Checks all writes. */
  async during(work: () => Promise<void>): Promise<void> {
    this.#isWriting = true
    this.#loop = this.#keepWriting()
    try {
      await work()
      const wanted = this.acknowledged.length + 3
      await this.#until('writes succeed', () => this.acknowledged.length >= wanted)
    } finally {
      this.#isWriting = false
    }
    await this.#loop
    await this.#checkWrites()
  }

  async #keepWriting(): Promise<void> {
    while (this.#isWriting) {
      const name = `w${this.acknowledged.length + this.failures.length}`
      try {
        await this.#store.write(name)
        this.acknowledged.push(name)
      } catch (error) {
        this.failures.push(`${name}: ${String(error)}`)
      }
      await pause(PACE_MS)
    }
  }

  /** A replica that has just started may still be catching up, so this asks repeatedly. */
  async #checkWrites(): Promise<void> {
    let missing = this.acknowledged
    try {
      await this.#until('the application lists every acknowledged write', async () => {
        const stored = new Set(await this.#store.list().catch(() => []))
        missing = this.acknowledged.filter(name => !stored.has(name))
        return missing.length === 0
      })
    } finally {
      deepEqual(missing, [], 'acknowledged writes are missing')
    }
  }

  async #until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await until(what, isSo, STEP_MS, PACE_MS)
    } catch (cause) {
      throw new Error(`${String(cause)}\nThe last failure was ${this.failures.at(-1)}`, { cause })
    }
  }
}
