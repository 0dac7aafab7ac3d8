import type { Acl, Id } from '../../lib/wire/records/data.ts'

interface Known {
  /**
   * The number of ids when this was computed. That reveals any change, because connections gain ids
   * but never lose one.
   */
  readonly idCount: number
  readonly byList: WeakMap<readonly Acl[], number>
}

/**
 * Remembers which permissions long ACLs give to the ids of a connection. A list can have tens of
 * thousands of entries, and one request can check it as many times. Without this cache that would
 * block the member for hours.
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
