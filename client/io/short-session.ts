/** Opens a short session with one particular member of an ensemble. */

import { withResolver } from '../../lib/base/node-20.ts'
import { type HostPort, printHostPort } from '../../lib/wire/config-string.ts'
import type { ZkClient } from '../client.ts'
import { type ConnectOptions, connect } from './connect.ts'

/**
 * Opens a session, runs `work` in it, and closes it. Waits at most `closeMs` for the session to
 * close.
 */
export async function runInShortSession<T>(
  place: HostPort,
  options: ConnectOptions,
  work: (zk: ZkClient) => Promise<T>,
  closeMs: number = 0,
): Promise<T> {
  const zk = await connect(printHostPort(place), options)
  try {
    return await work(zk)
  } finally {
    const { promise: timeout, resolve } = withResolver<void>()
    const timer = setTimeout(resolve, closeMs)
    await Promise.race([zk.close(), timeout])
    clearTimeout(timer)
  }
}
