/**
 * Gauges that Apache does not have: the progress of a member, for alerts and the dashboard. They
 * appear only in a Prometheus scrape. The metrics of lib/base/metric-names.ts are Apache's, and
 * appear in `mntr` too.
 */
import type { AdminView } from './view.ts'

/** Name and meaning. Values are doubles, so after a recovery a zxid is rounded by 16 or more. */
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

/** The current values. A gauge without a value is left out. */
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
