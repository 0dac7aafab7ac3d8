/** Turns a request into a promise. */

import { errorMessageOf } from '../lib/base/error-message.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import type { Reader } from '../lib/wire/reader.ts'
import {
  type FieldsOf,
  OPERATIONS,
  type OperationName,
  type ResultOf,
} from '../lib/wire/records/operations.ts'
import type { Writer } from '../lib/wire/writer.ts'
import type { PendingCall } from './calls.ts'
import type { SessionDriver } from './driver.ts'
import { type Asked, replyError, ZkError } from './errors.ts'
import type { Signal } from './retry.ts'

export type { Signal }

export interface Request<T> extends Asked {
  readonly type: number
  readonly isWrite: boolean
  readonly write: (writer: Writer) => unknown
  /** Called as soon as the answer arrives, before any later message of the server is handled. */
  readonly read: (reader: Reader) => T
  /**
   * Called instead of `read` if the znode does not exist. Set this for requests such as `exists`,
   * for which a missing znode isn't an error.
   */
  readonly readMissing?: (() => T) | undefined
  /**
   * Set this to read a long answer piece by piece. It is called with the size of the answer's body,
   * and returns a function that receives each piece. After the last piece, `read` is called with an
   * empty body. If the request is sent again, `stream` is called again.
   */
  readonly stream?: ((bodyBytes: number) => (piece: Uint8Array) => void) | undefined
}

/**
 * Sends a request. Rejects with ZkError, or with the signal's abort reason. An aborted request that
 * was already sent may still take effect. Its answer is ignored.
 */
export async function sendRequest<T>(
  driver: SessionDriver,
  request: Request<T>,
  signal: Signal | undefined,
): Promise<T> {
  try {
    const { diagnostics } = driver
    if (diagnostics?.isTracing() !== true) return await promise(driver, request, signal)
    const message = { operation: request.operation, path: request.path, server: driver.server }
    return await diagnostics.trace(message, () => promise(driver, request, signal))
  } catch (error) {
    // The error was created when the answer arrived, so its stack trace doesn't show the caller.
    // Capture the trace again here, where V8 knows the async callers.
    if (error instanceof ZkError) (Error as StackOwner).captureStackTrace?.(error, sendRequest)
    throw error
  }
}

/** V8 has `Error.captureStackTrace`, but other JavaScript engines may not. */
type StackOwner = ErrorConstructor & {
  readonly captureStackTrace?: (error: Error, below: unknown) => void
}

/** Operations that are never sent twice. */
const WRITES: ReadonlySet<OperationName> = new Set<OperationName>([
  'delete',
  'setData',
  'setAcl',
  'multi',
  'reconfig',
])

/**
 * Sends the request for `operation`. `path` is the path that the application passed, relative to
 * the chroot.
 */
export function sendOperation<N extends OperationName>(
  driver: SessionDriver,
  operation: N,
  path: string | undefined,
  fields: FieldsOf<N>,
  signal: Signal | undefined,
  read: (reader: Reader) => ResultOf<N> = OPERATIONS[operation].read,
): Promise<ResultOf<N>> {
  const { type, write } = OPERATIONS[operation]
  const request = {
    operation,
    path,
    type,
    isWrite: WRITES.has(operation),
    write: (writer: Writer) => write(writer, fields),
    read,
  }
  return sendRequest(driver, request, signal)
}

function promise<T>(
  driver: SessionDriver,
  request: Request<T>,
  signal: Signal | undefined,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    if (signal?.aborted === true) throw signal.reason
    let pending: PendingCall | undefined
    const onAbort = (): void => {
      if (pending !== undefined) pending.isOver = true
      done()
      reject(signal?.reason)
    }
    const done = (): void => signal?.removeEventListener('abort', onAbort)
    signal?.addEventListener('abort', onAbort)
    const { operation, path, type, isWrite, write, stream } = request
    pending = driver.ask({
      operation,
      path,
      type,
      isWrite,
      write,
      stream,
      answered: (err, reader) => {
        done()
        try {
          resolve(resultOf(request, err, reader))
        } catch (error) {
          reject(error instanceof ZkError ? error : unreadableAnswerError(request, error))
        }
      },
      failed: error => {
        done()
        reject(error)
      },
    })
  })
}

function resultOf<T>(request: Request<T>, err: number, reader: Reader): T {
  if (err === ErrorCode.ok) return request.read(reader)
  if (err === ErrorCode.noNode && request.readMissing !== undefined) return request.readMissing()
  throw replyError(err, request)
}

export function unreadableAnswerError(
  request: Asked & { readonly isWrite: boolean },
  error: unknown,
): ZkError {
  const reason = `the answer cannot be read: ${errorMessageOf(error)}`
  return new ZkError('marshallingError', request, { reason, mayHaveHappened: request.isWrite })
}
