/** The errors of an archive. Their messages name the object, and are meant for users. */

/**
 * The kinds of errors. `store` means that the store refused or didn't answer, so a retry may
 * succeed. `damaged` means that an object is missing, unreadable or from another archive. `target`
 * means that the archive doesn't contain the requested moment.
 */
type ArchiveErrorKind = 'store' | 'damaged' | 'target'

export class ArchiveError extends Error {
  readonly kind: ArchiveErrorKind
  /** The full name of the damaged object. */
  readonly object: string | undefined

  constructor(kind: ArchiveErrorKind, message: string, object?: string) {
    super(message)
    this.name = 'ArchiveError'
    this.kind = kind
    this.object = object
  }
}

/**
 * A write that the store has answered with a refusal. That is also its answer to overwriting an
 * object in an immutable bucket.
 */
export class WriteRefusal extends ArchiveError {}

/** Google refuses to overwrite an immutable object with the status 403, and Azure with 409. */
export function writeFailure(failure: ArchiveError, status: number | undefined): ArchiveError {
  return status === 403 || status === 409 ? new WriteRefusal('store', failure.message) : failure
}

export function damagedObjectError(object: string, what: string): ArchiveError {
  return new ArchiveError('damaged', `${object}: ${what}`, object)
}

export function coldStorageError(object: string): ArchiveError {
  return damagedObjectError(object, 'is in a cold storage class; restore it in the store first')
}

/**
 * A request that the store refused or didn't answer. URLs in the text lose their user and their
 * query, which can hold a proxy's password, a signature or the ID of an upload.
 */
export function storeFailure(
  object: string,
  ...causes: readonly (string | undefined)[]
): ArchiveError {
  const text = causes
    .filter(Boolean)
    .join(': ')
    .replace(/\/\/[^/\s]*@/g, '//')
    .replace(/(\/\/[^?\s]*)\?\S*/g, '$1')
    .replace(/\s+/g, ' ')
  return new ArchiveError('store', `${object}: ${text}`)
}

export function isDamageError(error: unknown): error is ArchiveError {
  return error instanceof ArchiveError && error.kind === 'damaged'
}

/** Whether an error is about damaged data, even if no older copy may be tried in its place. */
export function concernsDamage(error: unknown): error is ArchiveError {
  return isDamageError(error) || (error instanceof ArchiveError && error.object !== undefined)
}

export function rethrowUnlessDamage(error: unknown): undefined {
  if (isDamageError(error)) return undefined
  throw error
}
