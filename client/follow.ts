/** Follows a znode's content with one-shot watches, which every server supports. */

import { isWatchRefusal } from './errors.ts'
import {
  hasErrorCode,
  ignoreErrorCode,
  isRetryable,
  RetryBackoff,
  type RetryClient,
} from './retry.ts'
import type { Signal } from './send-request.ts'
import type { Watch } from './watch.ts'
import type { Watcher } from './watches.ts'
import type { ZnodeData } from './znodes.ts'

interface Readable extends Pick<RetryClient, 'backOff'> {
  getData(path: string, options: Options): Promise<ZnodeData>
  exists(path: string, options: Options): Promise<unknown>
}

interface Options {
  readonly watch: Watcher | undefined
  readonly signal: Signal | undefined
}

/**
 * Yields the content of a znode after each change. `watch` must return a Watch that ends when the
 * client is closed or its session expires.
 */
export async function* followZnodeData(
  client: Readable,
  path: string,
  watch: () => Watch,
  signal: Signal | undefined,
): AsyncGenerator<ZnodeData | undefined, void, undefined> {
  const changes = watch()
  const options = { signal, watch: changes.notify }
  const onAbort = (): void => {
    changes.end(signal?.reason)
    // Close the watch now. The generator may never get to clean up, because the caller may never
    // ask for another value.
    void changes.close()
  }
  signal?.addEventListener('abort', onAbort)
  let isBegun = false
  let last: ZnodeData | undefined
  try {
    for (let retry = new RetryBackoff(client, signal), isPolled = false; ; ) {
      let found: Found
      try {
        found = await read(client, path, options)
      } catch (error) {
        if (!isRetryable(changes, error)) throw error
        await retry.after(error)
        continue
      }
      const { value, refusal } = found
      isBegun = true
      if (!isPolled || value?.stat.mzxid !== last?.stat.mzxid) yield value
      last = value
      isPolled = refusal !== undefined
      if (isPolled) await retry.after(refusal)
      else if ((await changes.next()).done === true) return
      else retry = new RetryBackoff(client, signal)
    }
  } catch (error) {
    // The loop ends without an error when the client closes, even in the middle of a read.
    if (!isBegun || !hasErrorCode(error, 'closing')) throw error
  } finally {
    signal?.removeEventListener('abort', onAbort)
    await changes.close()
  }
}

interface Found {
  /** The znode's content. Undefined if it does not exist. */
  readonly value: ZnodeData | undefined
  /**
   * The error with which the server refused the watch, if it did. `followZnodeData` must then poll
   * instead.
   */
  readonly refusal?: unknown
}

/** Reads the content and sets a watch for the next change. */
async function read(client: Readable, path: string, options: Options): Promise<Found> {
  let refusal: unknown
  try {
    if ((await client.exists(path, options)) === undefined) return { value: undefined }
  } catch (error) {
    if (!isWatchRefusal(error)) throw error
    refusal = error
  }
  // The znode may have been deleted since `exists` answered. The watch will report that deletion.
  const value = await ignoreErrorCode(
    'noNode',
    client.getData(path, { ...options, watch: undefined }),
  )
  return { value, refusal }
}
