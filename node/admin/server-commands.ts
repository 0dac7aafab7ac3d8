/** AdminServer commands about the member itself: configuration, statistics, last snapshot. */

import { fourDecimals } from '../../lib/base/java-format.ts'
import type { SizeStats } from '../../lib/base/server-stats.ts'
import { hexDigits } from '../../lib/wire/ids.ts'
import { DIGEST_VERSION } from '../../lib/wire/records/txn.ts'
import { connectionLists } from './client-commands.ts'
import {
  type AdminCommand,
  adminCommand,
  asChangingCommand,
  type QueryParameters,
  withOnlyDetails,
} from './command.ts'
import { DETAILS_HIDDEN } from './details.ts'
import { identityFields } from './diagnostics.ts'
import { resetServerStats } from './gauges.ts'
import { JsonDouble, JsonEntries, type JsonObject } from './json.ts'
import { monitorEntries } from './mntr.ts'
import type { AdminView } from './view.ts'

export const SERVER_COMMANDS: readonly AdminCommand[] = [
  adminCommand('configuration', ['conf', 'config'], (view, _query, visibility) => {
    const conf = view.configuration()
    return {
      client_port: conf.clientPort,
      ...(visibility.showsDetails()
        ? { data_dir: conf.dataDir, data_log_dir: conf.dataLogDir }
        : DETAILS_HIDDEN),
      tick_time: conf.tickTimeMs,
      max_client_cnxns: conf.maxClientConnections,
      min_session_timeout: conf.minSessionTimeoutMs,
      max_session_timeout: conf.maxSessionTimeoutMs,
      server_id: conf.serverId,
      client_port_listen_backlog: conf.clientPortListenBacklog,
    }
  }),
  adminCommand('hash', [], view => ({
    digests: view.digests().map(({ zxid, digest }) => ({
      zxid,
      digest: BigInt.asIntN(64, digest),
      digest_version: DIGEST_VERSION,
    })),
  })),
  adminCommand('dirs', [], view => {
    const sizes = view.directorySizes()
    return { datadir_size: sizes.dataDirBytes, logdir_size: sizes.logDirBytes }
  }),
  // Apache has no `disk` command. This command also works without a quorum, because a full disk may
  // be what has caused the loss of the quorum.
  adminCommand('disk', [], diskFields, false),
  withOnlyDetails(
    adminCommand(
      'environment',
      ['env', 'envi'],
      view => Object.fromEntries(view.environment()),
      false,
    ),
  ),
  adminCommand('get_trace_mask', ['gtmk'], view => ({ tracemask: view.traceMask() }), false),
  asChangingCommand(adminCommand('set_trace_mask', ['stmk'], setTraceMask, false)),
  withOnlyDetails(
    adminCommand('initial_configuration', ['icfg'], view => ({
      initial_configuration: view.initialConfiguration(),
    })),
  ),
  adminCommand('is_read_only', ['isro'], view => ({ read_only: view.mode() === 'read-only' })),
  adminCommand('last_snapshot', ['lsnp'], view => {
    const last = view.lastSnapshot()
    return {
      zxid: hexDigits(last?.zxid ?? -1n),
      timestamp: last === undefined ? -1 : Math.floor(last.takenAtMs / 1000),
    }
  }),
  adminCommand(
    'monitor',
    ['mntr'],
    (view, _query, visibility) => new JsonEntries(monitorEntries(view, visibility)),
  ),
  adminCommand('ruok', [], () => ({})),
  adminCommand('server_stats', ['srvr'], serverStats),
  adminCommand('stats', ['stat'], (view, _query, visibility) => ({
    ...serverStats(view),
    ...connectionLists(view, visibility, true),
  })),
  asChangingCommand(
    adminCommand('stat_reset', ['srst'], view => {
      resetServerStats(view)
      return {}
    }),
  ),
  withOnlyDetails(adminCommand('system_properties', ['sysp'], sortedProperties, false)),
]

function sortedProperties(view: AdminView): JsonEntries {
  return new JsonEntries([...view.systemProperties()].sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** The answer to `disk`. It also says whose AdminServer this is, even without a quorum. */
function diskFields(view: AdminView): JsonObject {
  const volume = view.volume()
  return {
    ...identityFields(view),
    instance: view.instance ?? null,
    free_bytes: volume?.freeBytes ?? null,
    size_bytes: volume?.sizeBytes ?? null,
  }
}

const LONG = /^[+-]?\d{1,19}$/

function setTraceMask(view: AdminView, query: QueryParameters): JsonObject {
  const text = query.get('traceMask')
  const mask = text !== undefined && LONG.test(text) ? BigInt(text.replace('+', '')) : undefined
  if (mask === undefined || BigInt.asIntN(64, mask) !== mask) {
    return { error: 'setTraceMask requires long traceMask argument' }
  }
  view.setTraceMask(mask)
  return { tracemask: mask }
}

function sizes(stats: SizeStats): JsonObject {
  return {
    last_buffer_size: stats.lastBytes,
    min_buffer_size: stats.minBytes,
    max_buffer_size: stats.maxBytes,
  }
}

function serverStats(view: AdminView): JsonObject {
  const { stats } = view
  return {
    version: view.version,
    read_only: view.mode() === 'read-only',
    server_stats: statsObject(view),
    client_response: sizes(stats.clientResponse),
    ...(view.mode() === 'leader' ? { proposal_stats: sizes(stats.proposal) } : {}),
    node_count: view.treeCounts().nodeCount,
  }
}

function statsObject(view: AdminView): JsonObject {
  const { stats } = view
  const directories = view.directorySizes()
  return {
    packets_sent: stats.packetsSent,
    packets_received: stats.packetsReceived,
    fsync_threshold_exceed_count: stats.fsyncThresholdExceedCount,
    client_response_stats: sizes(stats.clientResponse),
    data_dir_size: directories.dataDirBytes,
    log_dir_size: directories.logDirBytes,
    provider_null: false,
    last_processed_zxid: view.lastProcessedZxid(),
    outstanding_requests: view.outstandingRequests(),
    server_state: view.mode(),
    avg_latency: new JsonDouble(fourDecimals(stats.latencyAverageMs)),
    max_latency: stats.latencyMaxMs,
    min_latency: stats.latencyMinMs,
    num_alive_client_connections: view.connectionCounts().alive,
    uptime: view.uptimeMs(),
    auth_failed_count: stats.authFailedCount,
    // Apache's JSON library, Jackson, derives this odd key from the Java name MTLSRemote.
    non_mtlsremote_conn_count: stats.nonMtlsRemoteConnectionCount,
    non_mtlslocal_conn_count: stats.nonMtlsLocalConnectionCount,
  }
}
