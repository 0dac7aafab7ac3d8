/**
 * Checks that a path still leads to the log that was created there. The link count of the open file
 * would show only a deletion, and not a renamed folder or a mount that hides it.
 */
import fs, { type BigIntStats } from 'node:fs'
import { isMissingFileError } from '../../storage/storage-error.ts'

const BIG = { bigint: true } as const

export class LogPlace {
  readonly #path: string
  /** Undefined if the file was gone right after its creation. */
  readonly #created: BigIntStats | undefined

  /**
   * Call this while the file is open, which keeps its inode number from being reused. The number is
   * read through the path, because some file systems report another one for a descriptor.
   */
  static async of(path: string): Promise<LogPlace> {
    return new LogPlace(path, await fs.promises.stat(path, BIG).catch(() => undefined))
  }

  private constructor(path: string, created: BigIntStats | undefined) {
    this.#path = path
    this.#created = created
  }

  /**
   * Reports whether the file is at its path, and has at least `leastSize` bytes. The answer is also
   * true if the path can't be examined, because that doesn't show a loss.
   */
  holds(leastSize: number, done: (isThere: boolean) => void): void {
    fs.stat(this.#path, BIG, (error, found) => {
      done(error === null ? this.#matches(found, leastSize) : !isMissingFileError(error))
    })
  }

  /** Like `holds`, but synchronous. */
  holdsNow(leastSize: number): boolean {
    try {
      return this.#matches(fs.statSync(this.#path, BIG), leastSize)
    } catch (error) {
      return !isMissingFileError(error)
    }
  }

  /**
   * Returns when the file was last modified, or undefined if `holds` would report false. Rejects if
   * the path can't be examined.
   */
  async modifiedNs(leastSize: number): Promise<bigint | undefined> {
    try {
      const found = await fs.promises.stat(this.#path, BIG)
      return this.#matches(found, leastSize) ? found.mtimeNs : undefined
    } catch (error) {
      if (isMissingFileError(error)) return undefined
      throw error
    }
  }

  #matches({ dev, ino, size }: BigIntStats, leastSize: number): boolean {
    return dev === this.#created?.dev && ino === this.#created.ino && size >= leastSize
  }
}
