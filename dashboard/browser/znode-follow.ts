/** The selected znode, kept up to date by a watch. */

import type { ZkClient } from '../../client/client.ts'
import { retryTransient } from '../../client/retry.ts'
import { ignoreDeletedZnode } from '../../client/subtree/requests.ts'
import type { AclEntry, ZnodeData } from '../../client/znodes.ts'

export interface ZnodeWithAcl {
  readonly znode: ZnodeData
  readonly acl: readonly AclEntry[]
}

/** Yields the znode now and after each change of its data; undefined while it does not exist. */
export async function* followZnode(
  zk: ZkClient,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<ZnodeWithAcl | undefined, void, undefined> {
  for await (const znode of zk.follow(path, { signal })) {
    if (znode === undefined) {
      yield undefined
      continue
    }
    // The znode may have been deleted since its data was read.
    const answer = await ignoreDeletedZnode(
      retryTransient(zk, () => zk.getAcl(path, { signal }), signal),
    )
    yield answer && { znode, acl: answer.acl }
  }
}
