/**
 * Reads and writes the file `treeLimits` in dataDir. It has a line `id=bytes` for each voter,
 * giving the size of the largest tree that the voter can hold. The file may be missing.
 */
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Log } from '../../../lib/base/ports.ts'
import type { SavedTreeLimits, TreeLimits } from '../../member/clients/voter-limits.ts'
import { LOCAL_FILES } from '../../storage/metadata/side-files.ts'
import { readText } from './text-file.ts'

export class TreeLimitsFile implements SavedTreeLimits {
  readonly #path: string
  readonly #log: Log
  #unwritten: TreeLimits | undefined = undefined
  #writing: Promise<void> = Promise.resolve()

  constructor(dataDir: string, log: Log) {
    this.#path = join(dataDir, LOCAL_FILES.treeLimits)
    this.#log = log
  }

  load(): TreeLimits {
    try {
      const lines = [...readText(this.#path).matchAll(/^(\d{1,15})=(\d{1,15})\r?\n/gm)]
      return new Map(lines.map(([, id, bytes]) => [Number(id), Number(bytes)]))
    } catch {
      return new Map()
    }
  }

  save(limits: TreeLimits): void {
    if (this.#unwritten === undefined) this.#writing = this.#writing.then(() => this.#write())
    this.#unwritten = limits
  }

  async #write(): Promise<void> {
    const text = [...(this.#unwritten ?? [])].map(([id, bytes]) => `${id}=${bytes}\n`).join('')
    this.#unwritten = undefined
    try {
      await writeFile(`${this.#path}.new`, text, { flush: true })
      await rename(`${this.#path}.new`, this.#path)
    } catch (error) {
      this.#log.warn('the memory limits of the voters are not saved', { error: String(error) })
    }
  }
}
