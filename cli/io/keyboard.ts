/** The lines that a user types, or a script sends: commands, and answers to questions. */
import { createInterface, type Interface, type ReadLineOptions } from 'node:readline/promises'
import { escapeName } from '../../lib/base/escape-text.ts'

export interface StandardStreams {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean }
  readonly output: NodeJS.WritableStream & { readonly isTTY?: boolean }
}

export function isTerminal({ input, output }: StandardStreams): boolean {
  return input.isTTY === true && output.isTTY === true
}

export class Keyboard {
  readonly #lines: Interface
  readonly #output: StandardStreams['output'] | undefined
  /** Lines that arrived while a command was running. */
  #waiting: string[] = []
  #wake: () => void = () => {}
  #isClosed = false
  #endQuestion: () => void = () => {}

  /** `onInterrupt` is called for Ctrl-C. It returns false if there is nothing to stop. */
  constructor(
    streams: StandardStreams,
    onInterrupt: () => boolean,
    options: Pick<ReadLineOptions, 'completer' | 'history' | 'historySize'> = {},
  ) {
    const output = isTerminal(streams) ? streams.output : undefined
    this.#output = output
    const terminal = output !== undefined
    this.#lines = createInterface({ ...options, input: streams.input, output, terminal })
    this.#lines.on('line', line => {
      this.#waiting.push(line)
      // Stop reading until the buffered lines have been executed, because a script may be too large
      // to hold in memory.
      if (!terminal) this.#lines.pause()
      this.#wake()
    })
    this.#lines.on('close', () => {
      this.#isClosed = true
      this.#endQuestion()
      this.#wake()
    })
    this.#lines.on('SIGINT', () => {
      const typed = this.#lines.line
      this.#waiting = []
      this.#lines.write('', { ctrl: true, name: 'e' })
      output?.write('^C\n')
      const isStopping = onInterrupt()
      if (isStopping) this.#lines.setPrompt('')
      if (typed !== '') this.#lines.write('', { ctrl: true, name: 'u' })
      if (!isStopping) this.#lines.prompt()
    })
  }

  /** Returns the next line, or undefined when the input has ended. */
  async next(): Promise<string | undefined> {
    while (this.#waiting.length === 0 && !this.#isClosed) {
      this.#lines.resume()
      await new Promise<void>(resolve => (this.#wake = resolve))
    }
    return this.#waiting.shift()
  }

  prompt(text: string): void {
    if (this.#output === undefined || this.#isClosed) return
    this.#lines.setPrompt(text)
    this.#lines.prompt(true)
  }

  /** Asks a question. Lines that were typed or pasted before it don't count as an answer. */
  async confirm(question: string, signal: AbortSignal): Promise<boolean> {
    if (this.#isClosed) return false
    this.#lines.write('', { ctrl: true, name: 'u' })
    const answer = await new Promise<string>(resolve => {
      this.#endQuestion = () => resolve('')
      const asked = this.#lines.question(`${escapeName(question)} [y/N] `, { signal })
      asked.then(resolve, this.#endQuestion)
    })
    return /^y(es)?$/i.test(answer.trim())
  }

  close(): void {
    this.#lines.close()
  }
}
