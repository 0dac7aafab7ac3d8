/**
 * Alerts about members, each with test series that must make it fire. In an expression, `%name%`
 * stands for a threshold, which is a chart value with its default in THRESHOLDS. `%own%` stands for
 * the selector of the members: all members, or those of the chart's release. Every scrape target
 * needs the label zk_cluster. On Kubernetes, targets also have namespace, pod and zk_role.
 */

export interface Alert {
  readonly name: string
  readonly severity: 'critical' | 'warning' | 'info'
  readonly expr: string
  /**
   * An extra condition for the standalone rule files, which may also be loaded in installations
   * where this alert doesn't apply.
   */
  readonly appliesIf?: string
  readonly for: string
  readonly summary: string
  /** What the administrator should do. */
  readonly description: string
  /** Input of the unit test: series and values in promtool's notation, one value a minute. */
  readonly fires: Readonly<Record<string, string>>
  /**
   * How many minutes the test series needs until the alert's condition holds, in addition to `for`
   * and the range in the expression.
   */
  readonly holdsAfterMinutes?: number
}

export const THRESHOLDS: Readonly<Record<string, number>> = {
  readLatencyMs: 500,
  updateLatencyMs: 1000,
  fsyncMs: 100,
  hangSeconds: 10,
  outstandingRequests: 100,
  openFilesRatio: 0.7,
  pendingSyncs: 10,
  elections: 3,
  restarts: 3,
  znodes: 1_000_000,
  watches: 1_000_000,
  connections: 5000,
  // Half of a member's default memory limit.
  dataBytes: 536_870_912,
  heapRatio: 0.8,
  memoryRatio: 0.8,
  maxBufferRatio: 0.8,
  // Members can't see the jute.maxbuffer of their clients, so this is the Java client's default.
  clientMaxBufferBytes: 1_048_575,
  snapshotMs: 60_000,
  snapshotHours: 24,
  // Ten times snapCount. The age of the last snapshot would be a poor measure, because an idle
  // member needs no new snapshot.
  snapshotTransactions: 1_000_000,
  volumeFreeRatio: 0.2,
  notReadyMinutes: 30,
  certificateDays: 14,
}

const CLUSTER = 'namespace, zk_cluster'
const M = '{zk_cluster="zk",namespace="apps",pod="zk-0"}'
const ZK = '{%own%}'
/** The member's name in an alert: its pod, or its scrape address outside Kubernetes. */
const MEMBER = '{{ or $labels.pod $labels.instance }}'
const CERTIFICATE = 'zkcluster_certificate_not'

/** An alert for any increase of a counter within five minutes. */
function counted(
  name: string,
  severity: Alert['severity'],
  metric: string,
  summary: string,
  description: string,
): Alert {
  return {
    name,
    severity,
    expr: `increase(${metric}${ZK}[5m]) > 0`,
    for: '0m',
    summary,
    description,
    fires: { [`${metric}${M}`]: '0+5x20' },
  }
}

/** An alert for a gauge above a threshold. */
function above(
  name: string,
  metric: string,
  threshold: string,
  duration: string,
  summary: string,
  description: string,
): Alert {
  return {
    name,
    severity: 'warning',
    expr: `${metric}${ZK} > %${threshold}%`,
    for: duration,
    summary,
    description,
    fires: { [`${metric}${M}`]: `${(THRESHOLDS[threshold] ?? 0) * 2}x40` },
  }
}

function latency(name: string, metric: string, threshold: string, what: string): Alert {
  return {
    name,
    severity: 'warning',
    expr: `${metric}{%own%,quantile="0.99"} > %${threshold}%`,
    for: '15m',
    summary: `${MEMBER}: ${what} take {{ $value | printf "%.0f" }} ms`,
    description: 'Check the disk (fsynctime), pauses of the process and the load.',
    fires: {
      [`${metric}{zk_cluster="zk",namespace="apps",pod="zk-0",quantile="0.99"}`]: '5000x40',
    },
  }
}

const SNAPSHOT_ALERTS: readonly Alert[] = [
  {
    name: 'ZkSnapshotOld',
    severity: 'warning',
    expr:
      `time() - zkcluster_snapshot_timestamp_seconds${ZK} > %snapshotHours% * 3600 and ` +
      `zkcluster_transactions_since_snapshot${ZK} > %snapshotTransactions%`,
    for: '5m',
    summary: `${MEMBER} has not written a snapshot for {{ $value | humanizeDuration }}`,
    description:
      'Its next start must replay all later transactions. Its log has the reason, such as a full disk.',
    fires: {
      [`zkcluster_snapshot_timestamp_seconds${M}`]: '0x1500',
      [`zkcluster_transactions_since_snapshot${M}`]: '2000000x1500',
    },
    holdsAfterMinutes: 24 * 60,
  },
  counted(
    'ZkSnapshotsFail',
    'warning',
    'snapshot_error_count',
    `${MEMBER} cannot write snapshots`,
    'Its log has the reason, such as a full disk.',
  ),
  {
    name: 'ZkSnapshotsSlow',
    severity: 'warning',
    expr: `increase(snapshottime_sum${ZK}[1h]) / increase(snapshottime_count${ZK}[1h]) > %snapshotMs%`,
    for: '5m',
    summary: `${MEMBER}: a snapshot takes {{ $value | printf "%.0f" }} ms`,
    description: 'The member continues to serve, but learners that need a snapshot wait as long.',
    fires: { [`snapshottime_sum${M}`]: '0+90000x90', [`snapshottime_count${M}`]: '0+1x90' },
  },
]

/**
 * Matches the PersistentVolumeClaims of the members. Their names are derived from the members'
 * pods, because other applications may name their claims in the same way.
 */
const OWN_CLAIMS = ['data', 'log']
  .map(volume => `label_replace(up${ZK}, "persistentvolumeclaim", "${volume}-$1", "pod", "(.+)")`)
  .join(' or ')
const AND_OWN = `and on (namespace, persistentvolumeclaim) (${OWN_CLAIMS})`
const CLAIM = '{namespace="apps",persistentvolumeclaim="log-zk-0"}'

const VOLUME_ALERTS: readonly Alert[] = [
  {
    name: 'ZkVolumeFull',
    severity: 'critical',
    expr:
      'kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes ' +
      `< %volumeFreeRatio% ${AND_OWN}`,
    for: '5m',
    summary: 'PVC {{ $labels.persistentvolumeclaim }} is almost full',
    description: 'Raise spec.storage.data.size or spec.storage.log.size.',
    fires: {
      [`up${M}`]: '1x20',
      [`kubelet_volume_stats_available_bytes${CLAIM}`]: '1x20',
      [`kubelet_volume_stats_capacity_bytes${CLAIM}`]: '10x20',
    },
  },
  {
    name: 'ZkVolumeFillsUp',
    severity: 'warning',
    expr: `predict_linear(kubelet_volume_stats_available_bytes[6h], 86400) < 0 ${AND_OWN}`,
    for: '1h',
    summary: 'PVC {{ $labels.persistentvolumeclaim }} will be full within a day',
    description: 'Raise its size, or keep fewer snapshots (autopurge).',
    fires: {
      [`up${M}`]: '1x900',
      [`kubelet_volume_stats_available_bytes${CLAIM}`]: '100000-100x900',
    },
  },
]

export const MEMBER_ALERTS: readonly Alert[] = [
  {
    name: 'ZkMemberDown',
    severity: 'critical',
    expr: `up${ZK} == 0`,
    for: '2m',
    summary: `${MEMBER} cannot be scraped`,
    description: 'Check whether the process or pod is running, and read its log.',
    fires: { [`up${M}`]: '0x20' },
  },
  {
    name: 'ZkNoLeader',
    severity: 'critical',
    // During a migration, the leader is an old server that isn't scraped, so also accept followers
    // that report having a leader. leader_uptime is still needed, because Apache doesn't export
    // zkcluster_has_leader.
    expr:
      `count by (${CLUSTER}) (up${ZK}) unless ` +
      `count by (${CLUSTER}) (leader_uptime${ZK} or zkcluster_has_leader${ZK} == 1)`,
    for: '1m',
    summary: '{{ $labels.zk_cluster }} has no leader',
    description:
      'Clients cannot write. Run zk status to find the cause, and do not delete any data.',
    fires: { [`up${M}`]: '1x20', [`zkcluster_has_leader${M}`]: '0x20' },
  },
  {
    name: 'ZkTwoLeaders',
    severity: 'critical',
    expr: `count by (${CLUSTER}) (leader_uptime${ZK}) > 1`,
    for: '1m',
    summary:
      '{{ $value | printf "%.0f" }} members of {{ $labels.zk_cluster }} claim to be the leader',
    description: 'A former leader is cut off, or two ensembles have the same name.',
    fires: {
      [`leader_uptime${M}`]: '1000x20',
      'leader_uptime{zk_cluster="zk",namespace="apps",pod="zk-1"}': '1000x20',
    },
  },
  {
    name: 'ZkSplit',
    severity: 'critical',
    expr: `max by (${CLUSTER}) (zkcluster_split${ZK}) == 1`,
    for: '0m',
    summary: '{{ $labels.zk_cluster }} is split into two ensembles, and both accept writes',
    description:
      'The writes of one side will be lost. Choose which side to keep as soon as possible.',
    fires: { [`zkcluster_split${M}`]: '1x20' },
  },
  {
    name: 'ZkWrongDisk',
    severity: 'critical',
    expr: `zkcluster_refused${ZK} == 1`,
    for: '1m',
    summary: `${MEMBER} cannot join, because its data differs from that of the other members`,
    description: 'Compare the disks with zk recover before you delete anything.',
    fires: { [`zkcluster_refused${M}`]: '1x20' },
  },
  {
    name: 'ZkDataSetAside',
    severity: 'warning',
    expr: `zkcluster_set_aside_folders${ZK} > 0`,
    for: '0m',
    summary: `${MEMBER} keeps data that the ensemble does not serve`,
    description: 'Save the znodes that you still need, then remove the set-aside folder.',
    fires: { [`zkcluster_set_aside_folders${M}`]: '1x20' },
  },
  {
    name: 'ZkFilesLost',
    severity: 'critical',
    expr: `zkcluster_lost_files${ZK} > 0`,
    for: '0m',
    summary: `${MEMBER} has lost its snapshot or transaction log`,
    description: "Its memory may be the last copy of the data. Don't kill it, but save its data.",
    fires: { [`zkcluster_lost_files${M}`]: '1x20' },
  },
  {
    name: 'ZkDiskHangs',
    severity: 'critical',
    // A separate alert is needed, because ZkDiskSlow measures only writes that have finished.
    expr: `zkcluster_log_write_stalled_seconds${ZK} > %hangSeconds%`,
    for: '0m',
    summary: `${MEMBER}: a write of its log has hung for {{ $value | humanizeDuration }}`,
    description: 'The member cannot acknowledge writes. Check its disk and its host.',
    fires: { [`zkcluster_log_write_stalled_seconds${M}`]: '0+60x20' },
    holdsAfterMinutes: 1,
  },
  {
    name: 'ZkMemberSlow',
    severity: 'warning',
    // Aggregate by the slow member, because several members report the same finding, and the slow
    // member itself may not be scraped at all.
    expr: `max by (${CLUSTER}, member, kind) (zkcluster_slow_member{%own%,kind!="quorumPort"}) > 0`,
    for: '2m',
    summary: 'Member {{ $labels.member }} is slow, because of its {{ $labels.kind }}',
    description: 'Run zk status, which names the member or link and its delay.',
    fires: { [`zkcluster_slow_member${M.replace('{', '{member="2",kind="network",')}`]: '1x20' },
  },
  {
    name: 'ZkRestartUnsafe',
    severity: 'warning',
    // A voter that is down and lists that differ have their own alerts, and the size of a small
    // ensemble is no fault.
    expr: `max by (${CLUSTER}, kind) (zkcluster_stop_obstacle{%own%,kind!="down",kind!="size",kind!="lists"}) > 0`,
    for: '5m',
    summary:
      'The ensemble would not survive a restart or a crash of some member ({{ $labels.kind }})',
    description: 'Restart no member yet. Run zk ok-to-stop, which names the fault and its remedy.',
    fires: { [`zkcluster_stop_obstacle${M.replace('{', '{kind="connection",')}`]: '1x20' },
  },
  {
    name: 'ZkVoterListsDiffer',
    severity: 'warning',
    expr: `max by (${CLUSTER}) (zkcluster_voter_lists_differ{%own%,quorums="overlapping"} or zkcluster_stop_obstacle{%own%,kind="lists"}) > 0`,
    // Adding or removing a voter without reconfig takes a restart of every member.
    for: '1h',
    summary: 'The members have counted different voters for an hour',
    description:
      'A change of the voters is unfinished. zk status says which members use which list.',
    fires: { [`zkcluster_voter_lists_differ${M.replace('{', '{quorums="overlapping",')}`]: '1x80' },
  },
  {
    name: 'ZkQuorumsMayNotOverlap',
    severity: 'critical',
    expr: `max by (${CLUSTER}) (zkcluster_voter_lists_differ{%own%,quorums="disjoint"}) > 0`,
    for: '10m',
    summary: 'The members count such different voters that a partition could give two leaders',
    description:
      'Run zk status, give every member the same server lines, and restart those with a wrong list.',
    fires: { [`zkcluster_voter_lists_differ${M.replace('{', '{quorums="disjoint",')}`]: '1x20' },
  },
  {
    name: 'ZkQuorumPortClosed',
    severity: 'warning',
    expr: `max by (${CLUSTER}, member, kind) (zkcluster_slow_member{%own%,kind="quorumPort"}) > 0`,
    for: '5m',
    summary: 'Other members cannot connect to the quorum port of member {{ $labels.member }}',
    description: 'Elections take longer. Open that port in the firewall for all other members.',
    fires: { [`zkcluster_slow_member${M.replace('{', '{member="2",kind="quorumPort",')}`]: '1x20' },
  },
  {
    name: 'ZkMemoryFull',
    severity: 'critical',
    expr: `zkcluster_tree_bytes${ZK} >= zkcluster_tree_max_bytes${ZK} or zkcluster_watches_bytes${ZK} >= zkcluster_watches_max_bytes${ZK}`,
    for: '0m',
    summary: `${MEMBER} has no memory for more znodes or watches`,
    description: 'Clients get errors. Run zk du and zk top to see what uses the memory.',
    fires: { [`zkcluster_tree_bytes${M}`]: '100x20', [`zkcluster_tree_max_bytes${M}`]: '100x20' },
  },
  {
    name: 'ZkMemoryFillsUp',
    severity: 'warning',
    expr: `zkcluster_tree_bytes${ZK} / zkcluster_tree_max_bytes${ZK} > %memoryRatio% or zkcluster_watches_bytes${ZK} / zkcluster_watches_max_bytes${ZK} > %memoryRatio%`,
    for: '5m',
    summary: `${MEMBER} uses {{ $value | humanizePercentage }} of its memory for znodes or watches`,
    description:
      'At the limit, clients get errors. Raise the memory limit, or delete data that its application no longer needs.',
    fires: { [`zkcluster_tree_bytes${M}`]: '90x20', [`zkcluster_tree_max_bytes${M}`]: '100x20' },
  },
  // All members have the same znodes, so these two alerts fire once per ensemble.
  {
    name: 'ZkValueNearLimit',
    severity: 'warning',
    expr: `max by (${CLUSTER}) (zkcluster_largest_value_bytes${ZK} / zkcluster_max_buffer_bytes${ZK}) > %maxBufferRatio%`,
    for: '5m',
    summary:
      '{{ $labels.zk_cluster }}: a znode has reached {{ $value | humanizePercentage }} of jute.maxbuffer',
    description:
      'A write above the limit fails with ConnectionLoss. Find the znode with zk doctor, and raise jute.maxbuffer on the members and then in the application.',
    fires: {
      [`zkcluster_largest_value_bytes${M}`]: '3500000x20',
      [`zkcluster_max_buffer_bytes${M}`]: '4194304x20',
    },
  },
  {
    name: 'ZkChildListNearLimit',
    severity: 'warning',
    expr: `max by (${CLUSTER}) (zkcluster_largest_child_list_bytes${ZK}) / %clientMaxBufferBytes% > %maxBufferRatio%`,
    for: '5m',
    summary:
      "{{ $labels.zk_cluster }}: a list of children has reached {{ $value | humanizePercentage }} of the clients' jute.maxbuffer",
    description:
      'Above their own limit, Java clients get ConnectionLoss when they list the children. Find the znode with zk doctor. Raise jute.maxbuffer in the application, and then the threshold clientMaxBufferBytes.',
    fires: {
      [`zkcluster_largest_child_list_bytes${M}`]: '900000x20',
      // A higher limit on the members doesn't help a client that has the default.
      [`zkcluster_max_buffer_bytes${M}`]: '4194304x20',
    },
  },
  {
    name: 'ZkNoMargin',
    severity: 'critical',
    expr: `synced_followers${ZK} - floor(quorum_size${ZK} / 2) < 1 and quorum_size${ZK} > 2`,
    for: '10m',
    summary: '{{ $labels.zk_cluster }}: the loss of one more voter stops the ensemble',
    description: 'A voter is missing. Find it with zk status, and postpone any maintenance.',
    fires: { [`synced_followers${M}`]: '1x30', [`quorum_size${M}`]: '3x30' },
  },
  {
    name: 'ZkVoterNotSynced',
    severity: 'warning',
    expr: `synced_followers${ZK} < quorum_size${ZK} - 1`,
    for: '5m',
    summary: '{{ $labels.zk_cluster }}: only {{ $value | printf "%.0f" }} followers are synced',
    description: 'A voter is down or too slow.',
    fires: { [`synced_followers${M}`]: '3x30', [`quorum_size${M}`]: '5x30' },
  },
  latency('ZkReadsSlow', 'readlatency', 'readLatencyMs', 'reads'),
  latency('ZkWritesSlow', 'updatelatency', 'updateLatencyMs', 'writes'),
  {
    name: 'ZkDiskSlow',
    severity: 'warning',
    expr: `rate(fsynctime_sum${ZK}[5m]) / rate(fsynctime_count${ZK}[5m]) > %fsyncMs%`,
    for: '5m',
    summary: `${MEMBER}: syncing its log takes {{ $value | printf "%.0f" }} ms`,
    description: 'Put the transaction log on a faster disk of its own.',
    fires: { [`fsynctime_sum${M}`]: '0+60000x30', [`fsynctime_count${M}`]: '0+60x30' },
  },
  above(
    'ZkOutstandingRequests',
    'outstanding_requests',
    'outstandingRequests',
    '10m',
    `${MEMBER}: {{ $value | printf "%.0f" }} requests are waiting`,
    'The member gets more requests than it can answer.',
  ),
  {
    name: 'ZkFileDescriptors',
    severity: 'warning',
    expr: `open_file_descriptor_count${ZK} / max_file_descriptor_count${ZK} > %openFilesRatio%`,
    for: '10m',
    summary: `${MEMBER} uses most of its file descriptors`,
    description: 'Check the number of connections, or raise the limit of open files.',
    fires: {
      [`open_file_descriptor_count${M}`]: '90x30',
      [`max_file_descriptor_count${M}`]: '100x30',
    },
  },
  above(
    'ZkPendingSyncs',
    'pending_syncs',
    'pendingSyncs',
    '5m',
    `${MEMBER}: {{ $value | printf "%.0f" }} syncs are pending`,
    'Followers do not answer the leader in time.',
  ),
  {
    name: 'ZkElections',
    severity: 'warning',
    expr: `increase(election_time_count${ZK}[30m]) > %elections%`,
    for: '0m',
    summary: `${MEMBER} took part in {{ $value | printf "%.0f" }} elections within half an hour`,
    description: 'The leader changes repeatedly: check the network and pauses of the process.',
    fires: { [`election_time_count${M}`]: '0+1x60' },
  },
  {
    name: 'ZkRestarts',
    severity: 'warning',
    expr: `changes(process_start_time_seconds${ZK}[1h]) > %restarts%`,
    for: '0m',
    summary: `${MEMBER} started {{ $value | printf "%.0f" }} times within an hour`,
    description: 'The log of the previous run shows why the member stopped.',
    fires: { [`process_start_time_seconds${M}`]: '0+10x60' },
  },
  counted(
    'ZkConnectionsRejected',
    'warning',
    'connection_rejected',
    `${MEMBER} rejects connections`,
    'A client address has reached maxClientCnxns, all clients together maxCnxns, or file descriptors have run out.',
  ),
  counted(
    'ZkRequestsThrottled',
    'warning',
    'request_throttle_wait_count',
    `${MEMBER} delays requests`,
    'The request throttle has reached its limit.',
  ),
  counted(
    'ZkStaleRequestsDropped',
    'warning',
    'stale_requests_dropped',
    `${MEMBER} drops stale requests`,
    'Requests waited longer than their clients.',
  ),
  counted(
    'ZkLargeRequestsRejected',
    'warning',
    'large_requests_rejected',
    `${MEMBER} rejects large requests`,
    'The limit largeRequestMaxBytes is reached.',
  ),
  {
    name: 'ZkDigestMismatch',
    severity: 'critical',
    // Don't use `increase`. It would miss a mismatch found at startup, which is counted before the
    // first scrape.
    expr: `digest_mismatches_count${ZK} > 0`,
    for: '0m',
    summary: `${MEMBER} had different data from its leader`,
    description:
      'The member sets its data aside and gets a snapshot from the leader. The alert ends when the member restarts.',
    fires: { [`digest_mismatches_count${M}`]: '1x20' },
  },
  counted(
    'ZkEnsembleAuthFailed',
    'warning',
    'ensemble_auth_fail',
    `${MEMBER} gets connections for another ensemble`,
    'A client has the wrong address.',
  ),
  counted(
    'ZkHandshakesFailed',
    'warning',
    'unsuccessful_handshake',
    `${MEMBER}: TLS handshakes fail`,
    'Clients have a wrong or expired certificate, or a probe checks the port without TLS.',
  ),
  {
    name: 'ZkCertificateEnds',
    severity: 'warning',
    // Also require that less than a fifth of the lifetime is left. Otherwise short-lived
    // certificates would always fire, although they are renewed when a third of their lifetime is
    // left.
    expr:
      `${CERTIFICATE}_after_timestamp_seconds${ZK} - time() < %certificateDays% * 86400 and ` +
      `(${CERTIFICATE}_after_timestamp_seconds${ZK} - time()) / ` +
      `(${CERTIFICATE}_after_timestamp_seconds${ZK} - ${CERTIFICATE}_before_timestamp_seconds${ZK}) ` +
      '< 0.2',
    for: '10m',
    summary: `${MEMBER}: its certificate expires in {{ $value | humanizeDuration }}`,
    description:
      'It was not renewed, or the member cannot use the new one: its log has the reason.',
    fires: {
      [`${CERTIFICATE}_before_timestamp_seconds${M}`]: '-900000x30',
      [`${CERTIFICATE}_after_timestamp_seconds${M}`]: '100000x30',
    },
  },
  counted(
    'ZkSessionlessConnections',
    'info',
    'sessionless_connections_expired',
    `${MEMBER}: connections without a session`,
    'A program such as a port check connects, but does not speak the protocol.',
  ),
  above(
    'ZkManyZnodes',
    'znode_count',
    'znodes',
    '5m',
    `${MEMBER} has {{ $value | printf "%.0f" }} znodes`,
    'With more znodes, members take longer to start and to synchronise.',
  ),
  above(
    'ZkManyWatches',
    'watch_count',
    'watches',
    '5m',
    `${MEMBER} has {{ $value | printf "%.0f" }} watches`,
    'A change of a path with many watches causes a burst of events.',
  ),
  above(
    'ZkMuchData',
    'approximate_data_size',
    'dataBytes',
    '5m',
    `${MEMBER} holds {{ $value | humanize1024 }}B of data`,
    'ZooKeeper keeps all of it in memory.',
  ),
  {
    name: 'ZkHeapFull',
    severity: 'warning',
    // The JavaScript heap is reported as the area `nonheap`. The area `heap` holds the znodes, as
    // in Apache.
    expr: `jvm_memory_bytes_used{%own%,area="nonheap"} / jvm_memory_bytes_max${ZK} > %heapRatio%`,
    for: '5m',
    summary: `${MEMBER} uses {{ $value | humanizePercentage }} of its heap`,
    description:
      'The heap holds connections, sessions and ACL lists, but no znodes: check their numbers.',
    fires: {
      [`jvm_memory_bytes_used${M.replace('}', ',area="nonheap"}')}`]: '90x20',
      [`jvm_memory_bytes_max${M.replace('}', ',area="nonheap"}')}`]: '100x20',
    },
  },
  above(
    'ZkManyConnections',
    'num_alive_connections',
    'connections',
    '5m',
    `${MEMBER} has {{ $value | printf "%.0f" }} connections`,
    'Look for clients that leak connections, or add observers.',
  ),
  {
    name: 'ZkMemberBehind',
    severity: 'warning',
    // Compare with the highest zxid of two minutes ago. The difference between current zxids would
    // mislead, because members are scraped at different times.
    expr:
      `zkcluster_last_zxid${ZK} < on (${CLUSTER}) group_left ` +
      `max by (${CLUSTER}) (zkcluster_last_zxid${ZK} offset 2m)`,
    for: '3m',
    summary: `${MEMBER} is more than two minutes behind`,
    description: 'It serves old data. Check its disk, its network and its log.',
    fires: {
      [`zkcluster_last_zxid${M}`]: '100x20',
      [`zkcluster_last_zxid${M.replace('zk-0', 'zk-1')}`]: '100+100x20',
    },
    holdsAfterMinutes: 3,
  },
  {
    name: 'ZkConfigurationsDiffer',
    severity: 'warning',
    expr:
      `max by (${CLUSTER}) (zkcluster_config_version${ZK}) != ` +
      `min by (${CLUSTER}) (zkcluster_config_version${ZK})`,
    for: '5m',
    summary: 'members of {{ $labels.zk_cluster }} have different configurations',
    description:
      "A member has missed a reconfiguration: the command conf shows each member's version.",
    fires: {
      [`zkcluster_config_version${M}`]: '100x20',
      [`zkcluster_config_version${M.replace('zk-0', 'zk-1')}`]: '200x20',
    },
  },
  ...SNAPSHOT_ALERTS,
  ...VOLUME_ALERTS,
]
