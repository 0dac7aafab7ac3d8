/** The errors of the Kubernetes API, and the answers that cause them. */

export type KubeErrorReason =
  | 'NotFound'
  /** Another client has changed the object first, or a precondition doesn't hold. */
  | 'Conflict'
  | 'Invalid'
  | 'Forbidden'
  /** No answer, or an internal error of the API server. */
  | 'Unavailable'

/** These errors persist until the request or the permissions change. */
export const PERMANENT_ERROR_REASONS: readonly KubeErrorReason[] = ['Forbidden', 'Invalid']

export class KubeError extends Error {
  readonly reason: KubeErrorReason

  constructor(reason: KubeErrorReason, message: string) {
    super(message)
    this.name = 'KubeError'
    this.reason = reason
  }
}

/** Thrown when a PodDisruptionBudget doesn't currently allow an eviction. */
export class BudgetError extends KubeError {
  constructor(message: string) {
    super('Unavailable', message)
  }
}

export function hasErrorReason(
  error: unknown,
  ...reasons: readonly KubeErrorReason[]
): error is KubeError {
  return error instanceof KubeError && reasons.includes(error.reason)
}

/**
 * Returns the result of `call`, or undefined if the call fails with `reason`. Other errors are
 * rethrown.
 */
export async function ignoreKubeError<T>(
  reason: KubeErrorReason,
  call: Promise<T>,
): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (hasErrorReason(error, reason)) return undefined
    throw error
  }
}

export interface KubeAnswer {
  readonly status: number
  readonly body: string
}

const REASONS: Readonly<Record<number, KubeErrorReason>> = {
  400: 'Invalid',
  401: 'Forbidden',
  403: 'Forbidden',
  404: 'NotFound',
  409: 'Conflict',
  410: 'NotFound',
  422: 'Invalid',
}

/**
 * Matches errors about invalid objects. A server-side apply refuses some invalid objects with
 * status 500, as if the API server had failed. Examples are unknown fields, text instead of a
 * number, and `1Gb` of memory.
 */
const MALFORMED = /^failed to (create typed patch|convert new) object/

/**
 * Matches the error for evicting a pod that has several PodDisruptionBudgets. It has status 500,
 * but lasts until a user deletes one of the budgets.
 */
const NOT_EVICTABLE = /more than one PodDisruptionBudget/

/** The fields of a Kubernetes `Status` that describe an error. */
interface Status {
  readonly message?: string
  readonly details?: { readonly causes?: readonly Cause[] }
}

interface Cause {
  readonly field?: string
  readonly reason?: string
  readonly message?: string
}

export function kubeErrorOf({ status, body }: KubeAnswer): KubeError {
  const { message = body.slice(0, 500), details } = statusOf(body)
  const budget = details?.causes?.find(({ reason }) => reason === 'DisruptionBudget')
  if (budget !== undefined) return new BudgetError(budget.message ?? message)
  return new KubeError(reasonOf(status, message, details), `${status}: ${message}`)
}

function reasonOf(status: number, message: string, details: Status['details']): KubeErrorReason {
  if (MALFORMED.test(message) || NOT_EVICTABLE.test(message)) return 'Invalid'
  // Treat an error about `metadata.uid` as a conflict. It means that the object was replaced by a
  // new one with the same name, and the patch still has the old uid.
  if (details?.causes?.some(({ field }) => field === 'metadata.uid') === true) return 'Conflict'
  return REASONS[status] ?? 'Unavailable'
}

function statusOf(body: string): Status {
  try {
    return (JSON.parse(body) as Status | null) ?? {}
  } catch {
    // Proxies may answer with other formats.
    return {}
  }
}
