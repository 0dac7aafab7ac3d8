import type { Acl, Id } from '../../lib/wire/records/data.ts'

interface Known {
  /**
   * How many ids the connection had when `byList` was created. Comparing the count detects any
   * change, because a connection can gain ids but never loses one.
   */
  readonly idCount: number
  readonly byList: WeakMap<readonly Acl[], number>
}

/**
 * Remembers which permissions long ACLs give to the ids of a connection. An ACL can have tens of
 * thousands of entries, and a single request can check it tens of thousands of times. Without this
 * cache, such a request would block the member for hours.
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
