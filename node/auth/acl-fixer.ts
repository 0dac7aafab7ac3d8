import type { Id, RawAcl } from '../../lib/wire/records/data.ts'
import { fixUpAcl } from './acl.ts'
import type { AuthSchemes } from './schemes.ts'

type Fixed = ReturnType<typeof fixUpAcl>

/** The longest ACL that is cached. A longer one would keep too many objects in memory. */
const REMEMBERED_MAX_ENTRIES = 64

interface Remembered {
  readonly raw: readonly RawAcl[]
  /**
   * The client's ids that were substituted for the ACL's `auth` entries. Undefined if the resulting
   * ACL doesn't depend on the client.
   */
  readonly ids: readonly Id[] | undefined
  readonly fixed: Fixed
}

/**
 * Caches the last result of `fixUpAcl`, so that consecutive creates with the same ACL need only one
 * call.
 */
export class AclFixer {
  readonly #schemes: AuthSchemes
  readonly #maxBytes: number
  #last: Remembered | undefined = undefined

  constructor(schemes: AuthSchemes, maxBytes: number) {
    this.#schemes = schemes
    this.#maxBytes = maxBytes
  }

  fixUp(raw: readonly RawAcl[] | null, ids: readonly Id[]): Fixed {
    const last = this.#last
    if (last?.raw === raw && (last.ids === undefined || areSame(last.ids, ids))) return last.fixed
    const fixed = fixUpAcl(this.#schemes, raw, ids, this.#maxBytes)
    if (raw !== null && Math.max(raw.length, fixed.length) <= REMEMBERED_MAX_ENTRIES) {
      const hasAuth = raw.some(({ scheme }) => scheme === 'auth')
      this.#last = { raw, ids: hasAuth ? [...ids] : undefined, fixed }
    }
    return fixed
  }
}

function areSame(ids: readonly Id[], others: readonly Id[]): boolean {
  return (
    ids.length === others.length &&
    ids.every(({ scheme, id }, i) => scheme === others[i]!.scheme && id === others[i]!.id)
  )
}
