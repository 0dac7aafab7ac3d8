import type { Acl, Id } from '../../lib/wire/records/data.ts'

interface Known {
  /**
   * The number of auth ids that the connection had when `byList` was created. A connection can gain
   * ids but never loses one. So if this number is unchanged, the ids are unchanged too.
   */
  readonly idCount: number
  readonly byList: WeakMap<readonly Acl[], number>
}

/**
 * Caches the permissions that a connection has under a long ACL. An ACL can have tens of thousands
 * of entries, and a single request can check it tens of thousands of times. Without this cache,
 * such a request would block the member for hours.
 */
export class LongAcls {
  readonly #known = new WeakMap<readonly Id[], Known>()

  /** The permissions of all entries for which `grants` returns true. */
  perms(acl: readonly Acl[], ids: readonly Id[], grants: (entry: Acl) => boolean): number {
    let known = this.#known.get(ids)
    if (known?.idCount !== ids.length) {
      known = { idCount: ids.length, byList: new WeakMap() }
      this.#known.set(ids, known)
    }
    let perms = known.byList.get(acl)
    if (perms === undefined) {
      perms = 0
      for (const entry of acl) if (grants(entry)) perms |= entry.perms
      known.byList.set(acl, perms)
    }
    return perms
  }
}
