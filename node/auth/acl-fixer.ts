import type { Log } from '../../lib/base/ports.ts'
import type { Acl, Id, RawAcl } from '../../lib/wire/records/data.ts'
import { fixUpAcl } from './acl.ts'
import type { AuthSchemes } from './schemes.ts'
import { X509 } from './x509.ts'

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
  readonly #log: Pick<Log, 'warn'>
  #last: Remembered | undefined = undefined
  #hasWarned = false

  constructor(schemes: AuthSchemes, maxBytes: number, log: Pick<Log, 'warn'>) {
    this.#log = log
    this.#schemes = schemes
    this.#maxBytes = maxBytes
  }

  fixUp(raw: readonly RawAcl[] | null, ids: readonly Id[]): Fixed {
    const last = this.#last
    if (last?.raw === raw && (last.ids === undefined || areSame(last.ids, ids))) return last.fixed
    const fixed = fixUpAcl(this.#schemes, raw, ids, this.#maxBytes)
    if (typeof fixed !== 'string') this.#warnOfEmptySubject(fixed)
    if (raw !== null && Math.max(raw.length, fixed.length) <= REMEMBERED_MAX_ENTRIES) {
      const hasAuth = raw.some(({ scheme }) => scheme === 'auth')
      this.#last = { raw, ids: hasAuth ? [...ids] : undefined, fixed }
    }
    return fixed
  }

  /** The entry is stored all the same, so that existing znodes can be copied with their ACLs. */
  #warnOfEmptySubject(acl: readonly Acl[]): void {
    if (this.#hasWarned || !acl.some(({ id }) => id.scheme === X509 && id.id === '')) return
    this.#hasWarned = true
    this.#log.warn('an ACL names the empty certificate subject, which matches no client', {
      remedy: 'Issue certificates with a subject, or log in with SASL.',
    })
  }
}

function areSame(ids: readonly Id[], others: readonly Id[]): boolean {
  return (
    ids.length === others.length &&
    ids.every(({ scheme, id }, i) => scheme === others[i]!.scheme && id === others[i]!.id)
  )
}
