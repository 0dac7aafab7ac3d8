/**
 * The metrics of a member that Apache doesn't have, each with its description for
 * docs/reference/metrics.md. Apache's metrics are in lib/base/metric-names.ts.
 */
import type { AdminView } from './view.ts'

/**
 * The gauges that zkcluster adds to a Prometheus scrape, for alerts and the Grafana dashboard.
 * Prometheus stores values as doubles, so it shows zxids above 2^53 rounded. Zxids can get that
 * high after a recovery from a lost quorum.
 */
export const STATE_GAUGES = {
  zkcluster_last_zxid: 'The zxid of the last applied transaction, as epoch * 2^32 + counter.',
  zkcluster_config_version: "The version of the ensemble's dynamic configuration, which is a zxid.",
  zkcluster_has_leader:
    '1 if this member is the leader, is in sync with the leader, or runs standalone.',
  zkcluster_refused:
    '1 if this member is waiting for an administrator to choose which data to keep.',
  zkcluster_split:
    '1 if this member is serving clients and has detected a second leader (split brain).',
  zkcluster_set_aside_folders:
    'The number of directories with set-aside data that you have not deleted yet.',
  zkcluster_lost_files:
    '1 if files that this member needs for its next start have been deleted. Its memory may then be the last copy of the data.',
  zkcluster_log_write_stalled_seconds:
    'How long the current write to the transaction log has been running, or 0 if there is none.',
  zkcluster_utilization:
    'CPU usage in the last ten seconds, as a fraction of the CPU that is available to the member.',
  zkcluster_tree_bytes: 'The memory that the znodes and their ACLs use.',
  zkcluster_tree_max_bytes:
    'The memory limit for znodes, at which the member rejects writes that add data.',
  zkcluster_max_buffer_bytes: "The member's `jute.maxbuffer`, which limits the size of a request.",
  zkcluster_largest_value_bytes:
    'The size of the largest value of a znode, or 0 if all are below 16 KiB.',
  zkcluster_largest_child_list_bytes:
    'The size of the largest list of children as a client receives it, or 0 if no znode has 64 children.',
  zkcluster_watches_bytes: 'The memory that the watches on this member use.',
  zkcluster_watches_max_bytes:
    'The memory limit for watches, at which the member starts to reject new watches.',
  zkcluster_clients_bytes:
    'The memory that connections, watches, requests, replies and unsent events use.',
  zkcluster_clients_max_bytes:
    'The memory limit for clients, above which the member disconnects those that use the most.',
  zkcluster_memory_disconnections:
    'The number of clients that were disconnected for lack of memory since the member started.',
  zkcluster_memory_refused_writes:
    'The number of writes that were rejected for lack of memory since the member started.',
  zkcluster_memory_refused_watches:
    'The number of watches that were rejected for lack of memory since the member started.',
  zkcluster_snapshot_timestamp_seconds: 'The time when the newest snapshot was written.',
  zkcluster_transactions_since_snapshot: 'The number of transactions since the newest snapshot.',
  zkcluster_certificate_not_before_timestamp_seconds:
    "The time when this member's TLS certificate became valid. If it has several certificates, this refers to the one that expires first.",
  zkcluster_certificate_not_after_timestamp_seconds:
    "The time when the first of this member's TLS certificates expires.",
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
  const largest = view.largestZnodes()
  const values: Record<StateGauge, number | undefined> = {
    zkcluster_last_zxid: Number(view.lastProcessedZxid()),
    zkcluster_config_version: version === undefined ? undefined : Number(`0x${version}`),
    zkcluster_has_leader: Number(view.isServing() && view.mode() !== 'read-only'),
    zkcluster_refused: quorum && Number(quorum.refusal !== undefined),
    zkcluster_split: quorum && Number(quorum.split !== undefined),
    zkcluster_set_aside_folders: disk.setAside.length,
    zkcluster_lost_files: Number(view.lostFiles !== undefined),
    zkcluster_log_write_stalled_seconds: disk.logWriteMs / 1000,
    zkcluster_utilization: view.load().utilization,
    zkcluster_tree_bytes: memory.treeBytes,
    zkcluster_tree_max_bytes: memory.treeMaxBytes,
    zkcluster_max_buffer_bytes: largest.maxBufferBytes,
    zkcluster_largest_value_bytes: largest.value?.bytes ?? 0,
    zkcluster_largest_child_list_bytes: largest.childList?.bytes ?? 0,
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

/** Our gauges about the delays between members. They have labels, and only ensembles have them. */
export const DELAY_GAUGES = {
  zkcluster_slow_member:
    '1 for each slow member or link that this member has detected. The label `member` names the slow member, and `kind` is `cpu`, `network`, `link` or `quorumPort`. For a link, `peer` names the other end.',
  zkcluster_round_trip_seconds:
    'The average round-trip time to the member in the label `peer`, over the last six seconds.',
  zkcluster_write_estimate_seconds:
    'How long a write would take if the voter in the label `member` were the leader.',
  zkcluster_process_delay_seconds:
    "The average delay of this member's timers. It rises when the process pauses or is short of CPU.",
} as const

export interface DelaySample {
  readonly name: keyof typeof DELAY_GAUGES
  readonly labels: Readonly<Record<string, number | string>>
  readonly value: number
}

export function readDelayGauges(view: AdminView): readonly DelaySample[] {
  const delays = view.delays()
  const me = view.quorum()?.peerId ?? -1
  const own = delays?.reports.get(me)
  if (delays === undefined || own === undefined) return []
  const samples: DelaySample[] = []
  for (const { kind, member, others } of delays.findings) {
    const labels = { member, kind, ...(kind === 'link' && { peer: others.join() }) }
    samples.push({ name: 'zkcluster_slow_member', labels, value: 1 })
  }
  // Export 0 for each kind of delay that this member doesn't have, so that the metric exists on a
  // healthy member too.
  for (const kind of ['cpu', 'network', 'quorumPort']) {
    if (delays.findings.some(each => each.member === me && each.kind === kind)) continue
    samples.push({ name: 'zkcluster_slow_member', labels: { member: me, kind }, value: 0 })
  }
  for (const { to: peer, meanMs } of own.links) {
    samples.push({ name: 'zkcluster_round_trip_seconds', labels: { peer }, value: meanMs / 1000 })
  }
  for (const [member, ms] of delays.writeMs) {
    if (!Number.isFinite(ms)) continue
    samples.push({ name: 'zkcluster_write_estimate_seconds', labels: { member }, value: ms / 1000 })
  }
  return [
    ...samples,
    { name: 'zkcluster_process_delay_seconds', labels: {}, value: own.cpuMs / 1000 },
  ]
}

/**
 * The keys that zkcluster adds to the commands `mntr` and `monitor`. The operator and `zk` read
 * these keys. `mntr` adds the prefix `zk_` to each key.
 */
export const MNTR_GAUGES = {
  memory_limit_bytes: 'The memory that the member may use in total.',
  memory_used_bytes: 'The memory that the znodes and their ACLs use.',
  memory_refusal_bytes:
    'The memory limit for znodes, at which the member rejects writes that add data.',
  memory_clients_bytes:
    'The memory that connections, watches, requests, replies and unsent events use.',
  memory_clients_max_bytes:
    'The memory that clients may use in total. Above it, the member disconnects those that use the most.',
  load_utilization_percent:
    "How busy the member is, not counting time spent waiting for the disk. This is the higher of two values. One is the process's CPU usage as a share of its CPU limit. The other is the main thread's CPU usage as a share of the time in which it could get a core.",
  load_write_utilization_percent:
    'An estimate of the utilization that writes cause. It assumes that a write costs as much as five reads, but no more than 1 ms of CPU time.',
  load_reads_per_second: 'The rate of replies to reads and pings, and of watch events.',
  load_busiest_client_percent: 'The share of the requests that came from the busiest connection.',
  load_ephemeral_owners: 'The number of connections whose sessions own ephemeral znodes.',
  load_ephemeral_owner_requests_percent:
    'The share of the requests that came from sessions with ephemeral znodes.',
  load_cpu_pressure_percent:
    'The percentage of time in which the main thread was running or waiting for a core. This is the highest value of the last 90 seconds.',
  max_buffer_bytes: "The member's `jute.maxbuffer`, which limits the size of a request.",
  largest_value_bytes: 'The size of the largest value of a znode, or 0 if all are below 16 KiB.',
  largest_child_list_bytes:
    'The size of the largest list of children as a client receives it, or 0 if no znode has 64 children.',
} as const

/** Reads the current values, in the order in which they are printed. */
export function readMntrGauges(view: AdminView): readonly (readonly [string, number])[] {
  const memory = view.memory()
  const load = view.load()
  const largest = view.largestZnodes()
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
    max_buffer_bytes: largest.maxBufferBytes,
    largest_value_bytes: largest.value?.bytes ?? 0,
    largest_child_list_bytes: largest.childList?.bytes ?? 0,
  }
  return Object.entries(values)
}
