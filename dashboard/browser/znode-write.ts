/**
 * Sends the user's changes now or never. The client would keep a request until it has reconnected,
 * when the user no longer expects it and the znode may be another one.
 */
import type { ZkClient } from '../../client/client.ts'
import { ZkError } from '../../client/errors.ts'

const NOT_CONNECTED =
  'The page is not connected to a member with a quorum. Try again when it has reconnected.'

/**
 * Runs `work` with a signal that aborts when the connection is lost, which cancels the requests
 * that are not sent yet. A write that is already sent fails with `mayHaveHappened` before that.
 */
export async function whileConnected<T>(
  zk: ZkClient,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (zk.state !== 'connected') throw new Error(`Nothing was changed. ${NOT_CONNECTED}`)
  const lost = new AbortController()
  const off = zk.on('state', () => lost.abort(new Error(NOT_CONNECTED)))
  try {
    return await work(lost.signal)
  } finally {
    off()
  }
}

/**
 * Waits for a write. If its reply is lost, waits for the next connection and calls `isApplied`,
 * which must read the znode. If that fails too, rejects with the error of the write.
 */
export async function confirmWrite(
  zk: ZkClient,
  write: Promise<unknown>,
  isApplied: () => Promise<boolean>,
): Promise<void> {
  try {
    await write
  } catch (error) {
    if (!(error instanceof ZkError && error.mayHaveHappened)) throw error
    const isDone = await zk
      .sync()
      .then(isApplied)
      .catch(() => Promise.reject(error))
    if (isDone) return
    throw new Error('The connection was lost, and your change is not stored. Try again.', {
      cause: error,
    })
  }
}
