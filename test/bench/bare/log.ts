/**
 * A log with group commit, written as a standalone member writes its own, but without checksums.
 * Members of an ensemble don't write on the event loop, which a stalled disk would freeze.
 */
import { constants, ftruncateSync, openSync } from 'node:fs'
import { OpenLog } from '../../../node/io/disk/open-log.ts'

const FILE_BYTES: number = 64 << 20

export class BareLog {
  readonly #fd: number
  readonly #directFd: number
  readonly #onDurable: (batch: number) => void
  #file: OpenLog | undefined = undefined
  #position = 0
  #parts: Buffer[] = []
  #entries = 0
  #batch = 0
  #isBusy = false

  constructor(path: string, onDurable: (batch: number) => void) {
    const flags = constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC
    this.#fd = openSync(path, flags)
    this.#directFd = openSync(path, flags | constants.O_DIRECT)
    this.#onDurable = onDurable
  }

  append(batch: number, entries: number, bytes: Buffer): void {
    this.#parts.push(bytes)
    this.#entries += entries
    this.#batch = batch
    if (!this.#isBusy) this.#write()
  }

  #write(): void {
    this.#isBusy = true
    const file = this.#file
    if (file === undefined || this.#position >= FILE_BYTES) {
      this.#beginFile()
      return
    }
    const [bytes, batch, isLone] = [Buffer.concat(this.#parts), this.#batch, this.#entries === 1]
    this.#parts = []
    this.#entries = 0
    const at = this.#position
    this.#position += bytes.length
    const done = (error?: Error): void => {
      if (error !== undefined) throw error
      this.#isBusy = false
      if (this.#parts.length > 0) this.#write()
      this.#onDurable(batch)
    }
    if (isLone) {
      file.writeNow(bytes, at)
      done()
    } else file.write(bytes, at, done)
  }

  /** The new file of a member has no blocks either. */
  #beginFile(): void {
    ftruncateSync(this.#fd, 0)
    this.#position = 0
    this.#file = new OpenLog(this.#fd, false, this.#directFd)
    this.#file.extend(FILE_BYTES, error => {
      if (error !== undefined) throw error
      this.#write()
    })
  }
}
