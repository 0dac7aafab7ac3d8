/**
 * Warns if a backup seems to come from an ensemble other than the one that the client is connected
 * to.
 */
import { CLOCK_SKEW_MS } from '../../../archive/catalog.ts'
import type { PastState } from '../../../archive/history.ts'
import type { ZkClient } from '../../../client/client.ts'
import { ignoreErrorCode } from '../../../client/retry.ts'
import { toFullPath } from '../../../client/subtree/export-file.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { isAnyHost, parseMembership, printHostPort } from '../../../lib/wire/config-string.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import type { ChrootedPath } from './past-state.ts'

/**
 * Returns a warning if the backed-up state seems to come from another ensemble. This isn't an
 * error, because the members may simply have moved to other addresses, or the user may really want
 * another ensemble's data.
 */
export async function foreignHistoryWarning(
  zk: ZkClient,
  state: PastState,
  paths: ChrootedPath,
): Promise<string | undefined> {
  const sign = (await otherCreation(zk, state, paths)) ?? (await otherMembers(zk, state))
  return sign && escapeName(`WARNING: this may be the history of ANOTHER ensemble: ${sign}`)
}

/**
 * Looks for evidence that the backup comes from another ensemble. It reads the znode at `path` and
 * its ancestors from the live ensemble. Each of these znodes that is older than the backup must
 * also be in the backup, with the same creation time. Returns a description of the first mismatch.
 */
async function otherCreation(
  zk: ZkClient,
  { database: { tree, lastZxid }, timeMs }: PastState,
  { path, chroot }: ChrootedPath,
): Promise<string | undefined> {
  for (let each = path; ; each = parentOf(each) || '/') {
    const live = await ignoreErrorCode('noAuth', zk.exists(each))
    if (live !== undefined && (live.czxid <= lastZxid || live.ctime < timeMs - CLOCK_SKEW_MS)) {
      const id = tree.find(toFullPath(chroot, each))
      if (id < 0 || tree.stat(id).ctime !== live.ctime)
        return `it lacks the creation of the present ${each}`
    }
    if (each === '/') return undefined
  }
}

async function otherMembers(zk: ZkClient, { origin }: PastState): Promise<string | undefined> {
  if (origin === undefined || origin.members.length === 0) return undefined
  // The list of live members may be empty. A standalone server has no `server.N` lines, and an ACL
  // may forbid reading the configuration.
  const live = await quorumPorts(zk).catch(() => [])
  if (live.length === 0 || live.some(each => origin.members.includes(each))) return undefined
  return `it names none of the members ${live.join()}`
}

async function quorumPorts(zk: ZkClient): Promise<readonly string[]> {
  const { members } = parseMembership((await zk.getConfig()).text, true)
  return members
    .flatMap(({ addresses }) => addresses)
    .filter(({ host }) => !isAnyHost(host))
    .map(({ host, quorumPort }) => printHostPort({ host, port: quorumPort }))
}
