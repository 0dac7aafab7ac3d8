/** Simulates a user who types into the shell on a terminal. */
import { EventEmitter, once } from 'node:events'
import { PassThrough, Writable } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import { CliSession } from '../session.ts'
import { runShell } from '../shell.ts'
import { Terminal } from '../terminal.ts'

const WAIT_MS = 30_000

export class User {
  readonly #input = Object.assign(new PassThrough(), { isTTY: true })
  readonly #printed = new EventEmitter()
  readonly #session: CliSession
  readonly #exitCode: Promise<number>
  #unread = ''

  constructor(server: string, historyFile?: string) {
    const write = (text: Buffer, _: unknown, done: () => void): void => {
      this.#unread += text.toString()
      this.#printed.emit('text')
      done()
    }
    const output = Object.assign(new Writable({ write }), { isTTY: true, columns: 200 })
    const terminal = new Terminal(output, output)
    const settings = { server, options: {} }
    const knobs = { isClassic: false, isJson: false, isInteractive: true }
    this.#session = new CliSession({ settings, terminal, version: '1', ...knobs })
    this.#exitCode = runShell(this.#session, terminal, { input: this.#input, output }, historyFile)
  }

  /**
   * Presses the keys, and waits until the output matches `expected`. Returns the output up to the
   * end of the match.
   */
  async type(keys: string, expected: RegExp): Promise<string> {
    for (const key of keys.replaceAll('\n', '\r')) this.#input.write(key)
    const signal = AbortSignal.timeout(WAIT_MS)
    for (;;) {
      const text = stripVTControlCharacters(this.#unread)
      const found = expected.exec(text)
      if (found !== null) {
        this.#unread = text.slice(found.index + found[0].length)
        return text.slice(0, found.index + found[0].length)
      }
      await once(this.#printed, 'text', { signal }).catch(() => {
        throw new Error(`expected ${expected} in ${text}`)
      })
    }
  }

  async leave(): Promise<void> {
    this.#input.end()
    await this.#exitCode
    await this.#session.end()
  }
}
