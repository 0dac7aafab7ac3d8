/**
 * Implements the AdminServer command `shed_connections`. Its request and answer follow Apache's
 * ZOOKEEPER-5015.
 */
import type { ShedRequest } from '../../lib/base/rebalance.ts'
import type { JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

export const SHED_COMMAND = 'shed_connections'
export const SHED_COMMAND_NAMES: readonly string[] = [SHED_COMMAND, 'shed']
export const SHED_BODY_MAX_BYTES = 4096
const UNREADY_SECONDS_MAX = 600

interface Outcome {
  readonly status: number
  readonly error: string | null
  readonly fields?: JsonObject
}

/** Resolves when the connections are closed. */
export async function shedConnections(view: AdminView, body: string): Promise<Outcome> {
  const request = requestIn(body)
  if (typeof request === 'string') return { status: 400, error: request }
  const { percentage, unreadySeconds } = request
  if (unreadySeconds !== undefined) view.withdraw(unreadySeconds * 1000)
  const count = await view.shedConnections(request)
  if (count === undefined) {
    return { status: 409, error: 'this member is closing connections already' }
  }
  const fields = { connections_shed: count, percentage_requested: percentage }
  return { status: 200, error: null, fields }
}

/** Parses the request. If it is invalid, returns the reason as a string. */
function requestIn(body: string): ShedRequest | string {
  if (body.trim() === '') return 'Request body is required'
  let request: Readonly<Record<string, unknown>> | null
  try {
    request = JSON.parse(body) as typeof request
  } catch {
    return 'Invalid JSON or failed to read request body: expected {"percentage": 10} in UTF-8'
  }
  const {
    percentage: value,
    exempt_ephemeral_owners: exemptsOwners = false,
    unready_seconds: unreadySeconds,
  } = request ?? {}
  if (value === undefined) return 'Missing required field: percentage'
  // Like Apache, also accept a number in quotes, and ignore any digits after the decimal point.
  const isNumeric = typeof value === 'number' || (typeof value === 'string' && /\d/.test(value))
  const percentage = isNumeric ? Math.trunc(Number(value)) : Number.NaN
  if (!isUpTo(percentage, 100)) return 'Percentage must be between 0 and 100'
  if (typeof exemptsOwners !== 'boolean') return 'exempt_ephemeral_owners must be true or false'
  if (unreadySeconds === undefined) return { percentage, exemptsOwners }
  return isUpTo(unreadySeconds, UNREADY_SECONDS_MAX)
    ? { percentage, exemptsOwners, unreadySeconds }
    : `unready_seconds must be a number between 0 and ${UNREADY_SECONDS_MAX}`
}

function isUpTo(value: unknown, max: number): value is number {
  return typeof value === 'number' && value >= 0 && value <= max
}
