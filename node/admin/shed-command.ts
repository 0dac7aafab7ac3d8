/** `shed_connections`, with the request and the answer of Apache's ZOOKEEPER-5015. */
import type { JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

export const SHED = 'shed_connections'
export const SHED_NAMES: readonly string[] = [SHED, 'shed']
export const SHED_BODY_MAX_BYTES = 4096

interface Outcome {
  readonly status: number
  readonly error: string | null
  readonly fields?: JsonObject
}

/** Resolves when the connections are closed. */
export async function shedConnections(view: AdminView, body: string): Promise<Outcome> {
  const percentage = percentageIn(body)
  if (typeof percentage === 'string') return { status: 400, error: percentage }
  const count = await view.shedConnections(percentage)
  if (count === undefined) {
    return { status: 409, error: 'this member is closing connections already' }
  }
  const fields = { connections_shed: count, percentage_requested: percentage }
  return { status: 200, error: null, fields }
}

/** A text is the reason for a refusal. */
function percentageIn(body: string): number | string {
  if (body.trim() === '') return 'Request body is required'
  let request: { readonly percentage?: unknown } | null
  try {
    request = JSON.parse(body) as typeof request
  } catch {
    return 'Invalid JSON or failed to read request body: expected {"percentage": 10} in UTF-8'
  }
  const value = request?.percentage
  if (value === undefined) return 'Missing required field: percentage'
  // Apache also reads a number in quotes, and cuts off a fraction.
  const isNumeric = typeof value === 'number' || (typeof value === 'string' && /\d/.test(value))
  const percentage = isNumeric ? Math.trunc(Number(value)) : Number.NaN
  return percentage >= 0 && percentage <= 100 ? percentage : 'Percentage must be between 0 and 100'
}
