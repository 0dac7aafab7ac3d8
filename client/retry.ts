/** Retries requests that have failed only because of the current connection, server or session. */
import { isWatchRefusal, ZkError, type ZkErrorCode } from './errors.ts'

/** The part of an AbortSignal that the client uses. */
export interface Signal {
  readonly aborted: boolean
  readonly reason: unknown
  addEventListener(type: 'abort', listener: () => void): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/** The methods of ZkClient that this file needs. */
export interface RetryClient {
  readonly isOver: boolean
  backOff(failures: number, options: { readonly signal?: Signal | undefined }): Promise<void>
}

/** Errors that may not recur with another connection, server or session. */
export const TRANSIENT_ERRORS: readonly ZkErrorCode[] = [
  'connectionLoss',
  'requestTimeout',
  'sessionExpired',
  'sessionMoved',
  'notReadOnly',
]

export function hasErrorCode(error: unknown, ...codes: readonly ZkErrorCode[]): error is ZkError {
  return error instanceof ZkError && codes.includes(error.code)
}

/** Returns the result of a request, or undefined if the request fails with this code. */
export async function ignoreErrorCode<T>(
  code: ZkErrorCode,
  request: Promise<T>,
): Promise<T | undefined> {
  try {
    return await request
  } catch (error) {
    if (hasErrorCode(error, code)) return undefined
    throw error
  }
}

/**
 * Whether the server has refused the request without executing it, and would refuse an immediate
 * retry too.
 */
export function isRefusal(error: unknown): boolean {
  return hasErrorCode(error, 'notReadOnly', 'throttledOp', 'quotaExceeded')
}

/**
 * Whether a retry with the same client can succeed. An exceeded quota isn't retried, so that the
 * caller learns of it.
 */
export function isRetryable(zk: Pick<RetryClient, 'isOver'>, error: unknown): boolean {
  return (
    (hasErrorCode(error, ...TRANSIENT_ERRORS, 'throttledOp') || isWatchRefusal(error)) && !zk.isOver
  )
}

export function throwIfAborted(signal: Signal | undefined): void {
  if (signal?.aborted === true) throw signal.reason
}

/** Decides how long to wait between the attempts of one request. */
export class RetryBackoff {
  readonly #zk: Pick<RetryClient, 'backOff'>
  readonly #signal: Signal | undefined
  #refusals = 0

  constructor(zk: Pick<RetryClient, 'backOff'>, signal: Signal | undefined) {
    this.#zk = zk
    this.#signal = signal
  }

  /**
   * Resolves when the next attempt is due. If the signal has aborted, rejects with the signal's
   * reason.
   */
  async after(error: unknown): Promise<void> {
    // Pause only after a refusal or `sessionMoved`. After other errors, the retry waits for the
    // next connection, and reconnecting has its own back-off.
    if (isRefusal(error) || hasErrorCode(error, 'sessionMoved')) {
      await this.#zk.backOff(++this.#refusals, { signal: this.#signal })
    }
    throwIfAborted(this.#signal)
  }
}

/**
 * Repeats an idempotent request until it is answered. Aborting `signal` prevents further attempts,
 * but doesn't interrupt the current one.
 */
export async function retryTransient<T>(
  zk: RetryClient,
  request: () => Promise<T>,
  signal?: Signal,
): Promise<T> {
  return await repeat(new RetryBackoff(zk, signal), request, error => isRetryable(zk, error))
}

/**
 * Like `retryTransient`, but also retries while a quota is exceeded. Recipes use it when they have
 * to create or update their znodes again, for example when a candidate rejoins an election.
 */
export async function retryAlsoOverQuota<T>(
  zk: RetryClient,
  request: () => Promise<T>,
  signal?: Signal,
): Promise<T> {
  return await repeat(
    new RetryBackoff(zk, signal),
    request,
    error => isRetryable(zk, error) || (isRefusal(error) && !zk.isOver),
  )
}

async function repeat<T>(
  retry: RetryBackoff,
  request: () => Promise<T>,
  isRepeated: (error: unknown) => boolean,
): Promise<T> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      if (!isRepeated(error)) throw error
      await retry.after(error)
    }
  }
}

/**
 * Waits for `work`, but rejects as soon as the signal aborts. The work itself keeps running after
 * an abort. If it succeeds later, its result is passed to `undo`.
 */
export async function raceWithAbort<T>(
  work: Promise<T>,
  signal: Signal | undefined,
  undo: (result: T) => unknown = () => {},
): Promise<T> {
  if (signal === undefined || signal === null) return await work
  let off = (): void => {}
  const aborted = new Promise<never>((_, reject) => {
    const onAbort = (): void => reject(signal.reason)
    signal.addEventListener('abort', onAbort)
    off = () => signal.removeEventListener('abort', onAbort)
    if (signal.aborted) onAbort()
  })
  try {
    return await Promise.race([aborted, work])
  } catch (error) {
    if (signal.aborted) work.then(undo).catch(() => {})
    throw error
  } finally {
    off()
  }
}
