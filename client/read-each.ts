/**
 * Sends the same kind of read for many paths, with one promise for all of them. The methods of
 * ZkClient keep several promises and closures alive for each request. With a thousand requests in
 * flight, the garbage collector then takes more time than everything else.
 */

import { ErrorCode } from '../lib/wire/errors.ts'
import type { Reader } from '../lib/wire/reader.ts'
import { OPERATIONS, type ResultOf } from '../lib/wire/records/operations.ts'
import type { Writer } from '../lib/wire/writer.ts'
import type { Call } from './calls.ts'
import { Chroot } from './chroot.ts'
import { driverOf, type ZkClient } from './client.ts'
import { replyError } from './errors.ts'
import { unreadableAnswerError } from './send-request.ts'

type ReadName = 'exists' | 'getAcl' | 'getChildren' | 'getData'

/** The answers that concern only one znode, and so don't fail the whole batch. */
export type Unread = 'noNode' | 'noAuth'

/**
 * Reads each path, and returns the results in the same order. `convert` is called as soon as an
 * answer arrives, and should keep only what is needed of it. The promise settles when all requests
 * have ended, and rejects with the first error that isn't an `Unread`.
 */
export function readEach<N extends ReadName, R>(
  zk: ZkClient,
  operation: N,
  paths: readonly string[],
  convert: (answer: ResultOf<N>, index: number) => R,
): Promise<(R | Unread)[]> {
  return new Promise((resolve, reject) => {
    const { type, write, read } = OPERATIONS[operation] as (typeof OPERATIONS)['getData']
    const chroot = new Chroot(zk.chroot)
    const fullPaths = paths.map(path => chroot.full(operation, path))
    const results = paths.map((): R | Unread => 'noNode')
    let rest = paths.length
    let failure: unknown
    const batch: ReadBatch = {
      operation,
      type,
      write: (writer, index) => write(writer, { path: fullPaths[index]!, watch: false }),
      take: (reader, index) => convert(read(reader), index),
      results,
      end: error => {
        failure ??= error
        if (--rest > 0) return
        if (failure === undefined) resolve(results)
        else reject(failure)
      },
    }
    if (rest === 0) resolve(results)
    const driver = driverOf(zk)
    paths.forEach((path, index) => void driver.ask(new BatchedRead(batch, path, index)))
  })
}

interface ReadBatch {
  readonly operation: string
  readonly type: number
  readonly write: (writer: Writer, index: number) => void
  readonly take: (reader: Reader, index: number) => unknown
  readonly results: unknown[]
  /** Called once for each request. */
  readonly end: (error?: unknown) => void
}

class BatchedRead implements Call {
  readonly path: string
  readonly #batch: ReadBatch
  readonly #index: number

  constructor(batch: ReadBatch, path: string, index: number) {
    this.path = path
    this.#batch = batch
    this.#index = index
  }

  get operation(): string {
    return this.#batch.operation
  }

  get type(): number {
    return this.#batch.type
  }

  get isWrite(): boolean {
    return false
  }

  get write(): Call['write'] {
    return writer => this.#batch.write(writer, this.#index)
  }

  answered(err: number, reader: Reader): void {
    const { results, take, end } = this.#batch
    let failure: unknown
    try {
      if (err === ErrorCode.ok) results[this.#index] = take(reader, this.#index)
      else if (err === ErrorCode.noNode) results[this.#index] = 'noNode'
      else if (err === ErrorCode.noAuth) results[this.#index] = 'noAuth'
      else failure = replyError(err, this)
    } catch (error) {
      failure = unreadableAnswerError(this, error)
    }
    end(failure)
  }

  failed(error: unknown): void {
    this.#batch.end(error)
  }
}
