/** Saves an edited ACL, for one znode or for its whole subtree. */
import type { ZkClient } from '../../client/client.ts'
import type { ProgressCallback } from '../../client/subtree/job.ts'
import { setSubtreeAcl } from '../../client/subtree/set-acl.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { confirmWrite, whileConnected } from './znode-write.ts'

const CONFLICT = 'Another client has changed this ACL. Open the dialog again to see it.'
const SKIPPED_SHOWN = 5

interface AclJob {
  readonly zk: ZkClient
  readonly signal: AbortSignal
  readonly progress: ProgressCallback
}

interface AclChange {
  readonly path: string
  /** The stat of the znode when the user saw its ACL. */
  readonly base: Stat
  readonly acl: readonly AclEntry[]
  readonly isDeep: boolean
  /** Called when the znode at `path` has its new ACL, even if a descendant then fails. */
  readonly onTopChanged: () => void
}

/** Changes nothing if another client has changed the ACL at `path`, or replaced that znode. */
export async function saveAcl({ zk, signal, progress }: AclJob, change: AclChange): Promise<void> {
  const { path, base, acl, isDeep, onTopChanged } = change
  const isApplied = async (): Promise<boolean> => {
    const now = await zk.getAcl(path)
    const isNext = now.stat.czxid === base.czxid && now.stat.aversion === base.aversion + 1
    return isNext && acl.every(entry => now.acl.some(stored => isStoredAs(entry, stored)))
  }
  await whileConnected(zk, async connected => {
    const options = { signal: connected }
    await zk.sync(path, options)
    const { stat } = await zk.getAcl(path, options)
    if (stat.czxid !== base.czxid || stat.aversion !== base.aversion) throw new Error(CONFLICT)
    const setAcl = async (each: string): Promise<unknown> => {
      signal.throwIfAborted()
      if (each !== path) return await zk.setAcl(each, acl, options)
      const write = zk.setAcl(path, acl, { ...options, version: base.aversion })
      return await confirmWrite(zk, write, isApplied).then(onTopChanged)
    }
    if (!isDeep) return void (await setAcl(path))
    const skipped = new Set<string>()
    const skip = (each: string): void => void skipped.add(each)
    const changed = await setSubtreeAcl({ zk, progress, skip }, path, setAcl)
    if (skipped.size === 0) return
    const names = [...skipped].slice(0, SKIPPED_SHOWN).join(', ')
    const more = skipped.size > SKIPPED_SHOWN ? ' and others' : ''
    throw new Error(
      `${formatCount(changed)} ACLs are changed, but not all at and below ${names}${more}. ` +
        'Log in as a user with read and admin permission there, and save again.',
    )
  })
}

/** Servers replace `auth` with the user's identities, and may hide the hash of a digest user. */
function isStoredAs(entry: AclEntry, stored: AclEntry): boolean {
  if (entry.perms !== stored.perms) return false
  if (entry.scheme === 'auth') return true
  const ids = [entry.id, entry.id.replace(/:.*/s, ':x')]
  return entry.scheme === stored.scheme && ids.includes(stored.id)
}
