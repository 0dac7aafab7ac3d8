/** Decides which calls are retried, and when, as client-go does (rest/with_retry.go). */

/** Describes a request to the API server that got no response. */
interface Failure {
  readonly method: string
  readonly error: NodeJS.ErrnoException
  /**
   * True if earlier calls had used the same connection. In that case, the connection was probably
   * closed before this call reached the server.
   */
  readonly isReused: boolean
}

/** Maximum number of retries for a call. */
export const RETRIES_MAX = 10

const RESET_PAUSE_MS = 1000

const RESETS: readonly (string | undefined)[] = ['ECONNRESET', 'EPIPE']

/** Returns the pause that an overloaded API server asks for, or undefined if it asks for none. */
export function requestedRetryDelayMs(
  status: number,
  retryAfter: string | undefined,
): number | undefined {
  if (status !== 429 && status < 500) return undefined
  return /^\d{1,6}$/.test(retryAfter ?? '') ? Number(retryAfter) * 1000 : undefined
}

/** Returns how long to wait before a retry, or undefined if the call must fail. */
export function retryDelayMs({ method, error, isReused }: Failure): number | undefined {
  if (!RESETS.includes(error.code)) return undefined
  if (isReused) return 0
  // Retry only reads, because any other call may already have been executed.
  return method === 'GET' ? RESET_PAUSE_MS : undefined
}
