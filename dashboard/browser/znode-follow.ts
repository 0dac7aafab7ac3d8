/**
 * The selected znode, kept up to date. A watch reports changes of its data. Its ACL and stat are
 * polled, because servers send no event for a new ACL, and none at all to a user who has lost
 * access.
 */

import type { ZkClient } from '../../client/client.ts'
import { isWatchRefusal } from '../../client/errors.ts'
import { hasErrorCode, raceWithAbort, retryTransient } from '../../client/retry.ts'
import { type AclEntry, ZnodeData } from '../../client/znodes.ts'
import type { Stat } from '../../lib/wire/records/data.ts'

export const POLL_MS = 2000

export interface ZnodeAccess {
  readonly acl: readonly AclEntry[]
  readonly stat: Stat
}

/** What the user may see of a znode. */
export interface ZnodeFacts {
  readonly exists: boolean
  /** Undefined unless the user has the read permission. */
  readonly znode?: ZnodeData
  /** Undefined unless the user has the read or the admin permission. */
  readonly access?: ZnodeAccess
}

/** Yields the facts of a znode now, after each change of its data, and every `POLL_MS`. */
export async function* followZnode(
  zk: ZkClient,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<ZnodeFacts, never, undefined> {
  let wake = (): void => {}
  const watch = (): void => wake()
  const off = zk.on('state', watch)
  let timer: ReturnType<typeof setTimeout> | undefined
  try {
    for (let facts: ZnodeFacts | undefined; ; ) {
      const due = new Promise<void>(resolve => {
        wake = resolve
      })
      const known = facts?.znode
      facts = await retryTransient(zk, () => read(zk, path, known, watch, signal), signal)
      yield facts
      timer = setTimeout(watch, POLL_MS)
      await raceWithAbort(due, signal)
      clearTimeout(timer)
    }
  } finally {
    off()
    clearTimeout(timer)
    zk.removeWatches(path, 'any', { watch }).catch(() => {})
  }
}

async function read(
  zk: ZkClient,
  path: string,
  known: ZnodeData | undefined,
  watch: () => void,
  signal: AbortSignal,
): Promise<ZnodeFacts> {
  const watched = zk.exists(path, { watch, signal }).catch((error: unknown) => {
    if (!isWatchRefusal(error) && !hasErrorCode(error, 'noAuth')) throw error
  })
  let access: ZnodeAccess | undefined
  try {
    access = (await Promise.all([watched, zk.getAcl(path, { signal })]))[1]
    const { stat } = access
    // Only a new value, or a new ACL that may hide the value, needs another read of the data.
    const isKnown = known?.stat.mzxid === stat.mzxid && known.stat.aversion === stat.aversion
    const znode = isKnown ? new ZnodeData(known.data, stat) : await zk.getData(path, { signal })
    return { exists: true, znode, access }
  } catch (error) {
    if (hasErrorCode(error, 'noNode')) return { exists: false }
    if (hasErrorCode(error, 'noAuth')) return { exists: true, ...(access && { access }) }
    throw error
  }
}
