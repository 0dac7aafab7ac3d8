/**
 * The metrics of a member that Apache doesn't have, each with its description for
 * docs/reference/metrics.md. Apache's metrics are in lib/base/metric-names.ts.
 */
import type { AdminView } from './view.ts'

/**
 * Our gauges in a Prometheus scrape, for alerts and the Grafana dashboard. Values are doubles, so
 * after a recovery a zxid is rounded by 16 or more.
 */
export const STATE_GAUGES = {
  zkcluster_last_zxid: 'zxid of the last applied transaction: epoch * 2^32 + counter',
  zkcluster_config_version: 'version of the configuration of the ensemble, which is a zxid',
  zkcluster_has_leader: '1 while this member leads, is in sync with a leader, or serves standalone',
  zkcluster_refused: '1 while this member waits for an administrator to choose which data to keep',
  zkcluster_split: '1 while this member serves, and hears members that serve under another leader',
  zkcluster_set_aside_folders: 'folders with data that was set aside, until they are deleted',
  zkcluster_log_write_stalled_seconds: 'age of the log write in progress; 0 if there is none',
  zkcluster_utilization: 'CPU used in the last ten seconds, as a share of what the member can use',
  zkcluster_tree_bytes: 'memory that the znodes and their ACL lists need',
  zkcluster_tree_max_bytes: 'size of the tree at which writes that add data are refused',
  zkcluster_watches_bytes: 'memory that the watches of this member need',
  zkcluster_watches_max_bytes: 'memory use of watches at which new ones are refused',
  zkcluster_clients_bytes: 'memory that connections, watches, requests and replies need',
  zkcluster_clients_max_bytes: 'memory use of clients above which the largest are disconnected',
  zkcluster_memory_disconnections: 'clients disconnected for lack of memory since the start',
  zkcluster_memory_refused_writes: 'writes refused for lack of memory since the start',
  zkcluster_memory_refused_watches: 'watches refused for lack of memory since the start',
  zkcluster_snapshot_timestamp_seconds: 'when the newest snapshot was written',
  zkcluster_transactions_since_snapshot: 'logged transactions that the newest snapshot lacks',
  zkcluster_certificate_not_before_timestamp_seconds:
    'when the TLS certificate that expires first became valid',
  zkcluster_certificate_not_after_timestamp_seconds:
    'earliest expiry of the TLS certificates of this member',
} as const

type StateGauge = keyof typeof STATE_GAUGES

/** Reads the current values, and leaves out the gauges that have none. */
export function readStateGauges(view: AdminView): readonly (readonly [StateGauge, number])[] {
  const quorum = view.quorum()
  const version = /^version=([0-9a-f]+)$/m.exec(quorum?.membership ?? '')?.[1]
  const disk = view.disk()
  const memory = view.memory()
  const snapshot = view.lastSnapshot()
  const certificate = view.certificate()
  const values: Record<StateGauge, number | undefined> = {
    zkcluster_last_zxid: Number(view.lastProcessedZxid()),
    zkcluster_config_version: version === undefined ? undefined : Number(`0x${version}`),
    zkcluster_has_leader: Number(view.isServing() && view.mode() !== 'read-only'),
    zkcluster_refused: quorum && Number(quorum.refusal !== undefined),
    zkcluster_split: quorum && Number(quorum.split !== undefined),
    zkcluster_set_aside_folders: disk.setAside.length,
    zkcluster_log_write_stalled_seconds: disk.logWriteMs / 1000,
    zkcluster_utilization: view.load().utilization,
    zkcluster_tree_bytes: memory.treeBytes,
    zkcluster_tree_max_bytes: memory.treeMaxBytes,
    zkcluster_watches_bytes: memory.watchesBytes,
    zkcluster_watches_max_bytes: memory.watchesMaxBytes,
    zkcluster_clients_bytes: memory.clientsBytes,
    zkcluster_clients_max_bytes: memory.clientsMaxBytes,
    zkcluster_memory_disconnections: memory.disconnections,
    zkcluster_memory_refused_writes: memory.refusedWrites,
    zkcluster_memory_refused_watches: memory.refusedWatches,
    zkcluster_snapshot_timestamp_seconds: snapshot && snapshot.takenAtMs / 1000,
    zkcluster_transactions_since_snapshot: snapshot?.txnsSince,
    zkcluster_certificate_not_before_timestamp_seconds: certificate && certificate.fromMs / 1000,
    zkcluster_certificate_not_after_timestamp_seconds: certificate && certificate.untilMs / 1000,
  }
  return Object.entries(values).filter(
    (each): each is [StateGauge, number] => each[1] !== undefined,
  )
}

/** Our keys in `mntr` and `monitor`, where the operator and `zk` read them. `mntr` adds `zk_`. */
export const MNTR_GAUGES = {
  memory_limit_bytes: 'The memory that the member may use in total.',
  memory_used_bytes: 'The memory that the znodes and their ACL lists need.',
  memory_refusal_bytes: 'The size of the tree at which writes that add data are refused.',
  memory_clients_bytes: 'The memory that connections, watches, requests and replies need.',
  memory_clients_max_bytes:
    'The memory that clients may use in total. Above it, the member disconnects those that use the most.',
  load_utilization_percent:
    "The process's CPU time as a share of its CPU limit. If the main thread is busier, this is its CPU time as a share of the time in which a core was available to it. Waiting for the disk doesn't count.",
  load_write_utilization_percent:
    'An estimate of the utilization that writes cause. It assumes that a write costs as much as five reads, but no more than 1 ms of CPU time.',
  load_reads_per_second: 'The rate of replies to reads and pings, and of watch events.',
  load_busiest_client_percent: 'The share of the requests that came from the busiest connection.',
  load_ephemeral_owners: 'The number of connections whose sessions own ephemeral znodes.',
  load_ephemeral_owner_requests_percent:
    'The share of the requests that came from sessions with ephemeral znodes.',
  load_cpu_pressure_percent:
    'The share of the time in which the main thread ran or waited for a core, at its peak in the last 90 seconds.',
} as const

/** Reads the current values, in the order in which they are printed. */
export function readMntrGauges(view: AdminView): readonly (readonly [string, number])[] {
  const memory = view.memory()
  const load = view.load()
  const values: Record<keyof typeof MNTR_GAUGES, number> = {
    memory_limit_bytes: memory.limitBytes,
    memory_used_bytes: memory.treeBytes,
    memory_refusal_bytes: memory.treeMaxBytes,
    memory_clients_bytes: memory.clientsBytes,
    memory_clients_max_bytes: memory.clientsMaxBytes,
    load_utilization_percent: Math.round(100 * load.utilization),
    load_write_utilization_percent: Math.round(100 * load.writeUtilization),
    load_reads_per_second: Math.round(load.readsPerSecond),
    load_busiest_client_percent: Math.round(100 * load.busiestClientShare),
    load_ephemeral_owners: load.ephemeralOwners,
    load_ephemeral_owner_requests_percent: Math.round(100 * load.ownerShare),
    load_cpu_pressure_percent: Math.round(100 * load.cpuPressure),
  }
  return Object.entries(values)
}
