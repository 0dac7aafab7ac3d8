/** What can go wrong with an archive. Messages name the object, and are meant for users. */

/**
 * `store`: the store did not answer or refused, so another attempt may succeed. `damaged`: an
 * object is missing, foreign or unreadable. `target`: the archive does not hold that moment.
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

export function damaged(object: string, what: string): ArchiveError {
  return new ArchiveError('damaged', `${object}: ${what}`, object)
}

export function inColdStorage(object: string): ArchiveError {
  return damaged(object, 'is in a cold storage class; restore it in the store first')
}

export function isDamage(error: unknown): error is ArchiveError {
  return error instanceof ArchiveError && error.kind === 'damaged'
}

export function unlessDamage(error: unknown): undefined {
  if (isDamage(error)) return undefined
  throw error
}
