/** AdminServer commands about clients: connections, sessions, ephemerals, watches. */

import { hostAndPort } from '../../lib/base/java-format.ts'
import { operationName } from '../pipeline/ops/table.ts'
import { type AdminCommand, adminCommand, asChangingCommand, withOnlyDetails } from './command.ts'
import { DETAILS_HIDDEN, type Visibility } from './details.ts'
import { JsonEntries, type JsonObject, type JsonValue } from './json.ts'
import { mapLazily } from './lazy-collections.ts'
import type { AdminView, ConnectionView, LazyGroups } from './view.ts'

export const CLIENT_COMMANDS: readonly AdminCommand[] = [
  asChangingCommand(
    adminCommand('connection_stat_reset', ['crst'], view => {
      view.resetConnectionStats()
      return {}
    }),
  ),
  adminCommand('connections', ['cons'], (view, query, visibility) =>
    // The dashboard sets `users=true`. Apache's answer has no such field.
    connectionLists(view, visibility, false, query.get('users') === 'true'),
  ),
  withOnlyDetails(
    adminCommand('dump', [], view => ({
      expiry_time_to_session_ids: expiryTimes(view),
      session_id_to_ephemeral_paths: keyed(view.ephemerals()),
    })),
  ),
  withOnlyDetails(
    adminCommand('watches', ['wchc'], (view, query) =>
      query.get('kinds') === 'true' ? watchesWithKinds(view) : watchedPaths(view, query),
    ),
  ),
  withOnlyDetails(
    adminCommand('watches_by_path', ['wchp'], view => ({
      path_to_session_ids: keyed(view.watchesByPath()),
    })),
  ),
  adminCommand('watch_summary', ['wchs'], view => {
    const { connectionCount, pathCount, watchCount } = view.watchSummary()
    return {
      num_connections: connectionCount,
      num_paths: pathCount,
      num_total_watches: watchCount,
    }
  }),
]

function watchedPaths(view: AdminView, query: ReadonlyMap<string, string>): JsonObject {
  return {
    session_id_to_watched_paths: keyed(view.watchesBySession()),
    // The child watches are left out by default, because Apache's answer doesn't include them.
    ...(query.get('children') === 'true' && {
      session_id_to_watched_parents: keyed(view.childWatchesBySession()),
    }),
  }
}

function watchesWithKinds(view: AdminView): JsonObject {
  return { sessions: mapLazily(view.watches(), ([id, watches]) => ({ session_id: id, watches })) }
}

function keyed(groups: LazyGroups<string | bigint, JsonValue>): JsonEntries {
  return new JsonEntries(mapLazily(groups, ([key, values]) => [String(key), values]))
}

/**
 * Lists the global sessions by their expiry time. The list is empty on learners, which don't expire
 * sessions.
 */
function expiryTimes(view: AdminView): JsonValue {
  const sessions = view.sessions()
  const buckets = sessions.kind === 'expiring' ? sessions.global : []
  return new Map(
    buckets
      .toSorted((a, b) => a.expiresAtMonotonicMs - b.expiresAtMonotonicMs)
      .map(bucket => [
        String(Math.floor(bucket.expiresAtMonotonicMs)),
        mapLazily(bucket.sessions, ({ id }) => id),
      ]),
  )
}

/**
 * Lists the connections of the plain and the secure client port. `isBrief` leaves out the fields of
 * each connection's session.
 */
export function connectionLists(
  view: AdminView,
  visibility: Visibility,
  isBrief: boolean,
  hasUsers: boolean = false,
): JsonObject {
  const showsDetails = visibility.showsDetails()
  const list = (isSecure: boolean): JsonValue =>
    mapLazily(view.connections(isSecure), connection => {
      const fields = connectionFields(connection, isBrief, showsDetails)
      return hasUsers && showsDetails ? { ...fields, user: connection.user?.() ?? '' } : fields
    })
  return {
    connections: list(false),
    secure_connections: list(true),
    ...(!showsDetails && DETAILS_HIDDEN),
  }
}

function connectionFields(
  connection: ConnectionView,
  isBrief: boolean,
  showsDetails: boolean,
): JsonObject {
  const { address, port } = connection.remote
  const brief = {
    ...(showsDetails && { remote_socket_address: hostAndPort(address, port) }),
    interest_ops: connection.interestOps,
    outstanding_requests: connection.outstandingRequests,
    packets_received: connection.packetsReceived,
    packets_sent: connection.packetsSent,
  }
  if (isBrief) return brief
  return {
    ...brief,
    ...(showsDetails && { session_id: connection.sessionId }),
    last_operation: operationName(connection.lastOperation),
    established: Math.floor(connection.establishedAtMs),
    session_timeout: connection.sessionTimeoutMs,
    last_cxid: connection.lastCxid,
    last_zxid: connection.lastZxid,
    last_response_time: Math.floor(connection.lastResponseAtMs),
    last_latency: Math.floor(connection.lastLatencyMs),
    min_latency: Math.floor(connection.minLatencyMs),
    avg_latency: Math.floor(connection.averageLatencyMs),
    max_latency: Math.floor(connection.maxLatencyMs),
  }
}
