/** Whole installations as test series for promtool, each with the alerts that it must raise. */

type Series = Readonly<Record<string, string>>

interface Situation {
  readonly name: string
  readonly series: Series
  readonly alerts: readonly string[]
}

const POD = (n: number): string =>
  `{zk_cluster="zk",zk_role="voter",namespace="apps",pod="zk-${n}"}`

/** A volume of ten bytes, of which `free` are available. */
function volume(claim: string, free: number): Series {
  const labels = `{namespace="apps",persistentvolumeclaim="${claim}"}`
  return {
    [`kubelet_volume_stats_available_bytes${labels}`]: `${free}x150`,
    [`kubelet_volume_stats_capacity_bytes${labels}`]: '10x150',
  }
}

const HEALTHY: Series = {
  ...Object.fromEntries([0, 1, 2].map(n => [`up${POD(n)}`, '1x150'])),
  // The values differ, because members are scraped at different times.
  ...Object.fromEntries([0, 1, 2].map(n => [`zkcluster_last_zxid${POD(n)}`, `${n * 30}+60x150`])),
  ...Object.fromEntries([0, 1, 2].map(n => [`zkcluster_config_version${POD(n)}`, '100x150'])),
  [`leader_uptime${POD(1)}`]: '60000+60000x150',
  [`quorum_size${POD(1)}`]: '3x150',
  [`synced_followers${POD(1)}`]: '2x150',
  [`pending_syncs${POD(1)}`]: '0x150',
  [`outstanding_requests${POD(0)}`]: '1x150',
  [`znode_count${POD(0)}`]: '1000x150',
  [`election_time_count${POD(0)}`]: '1x150',
  [`fsynctime_sum${POD(0)}`]: '0+60x150',
  [`fsynctime_count${POD(0)}`]: '0+60x150',
  [`zkcluster_set_aside_folders${POD(0)}`]: '0x150',
  [`zkcluster_lost_files${POD(0)}`]: '0x150',
  [`zkcluster_log_write_stalled_seconds${POD(0)}`]: '0.2x150',
  [`zkcluster_tree_bytes${POD(0)}`]: '50x150',
  [`zkcluster_tree_max_bytes${POD(0)}`]: '100x150',
  [`zkcluster_max_buffer_bytes${POD(0)}`]: '1048575x150',
  [`zkcluster_largest_value_bytes${POD(0)}`]: '50000x150',
  [`zkcluster_largest_child_list_bytes${POD(0)}`]: '20000x150',
  [`connection_rejected${POD(0)}`]: '0x150',
  [`digest_mismatches_count${POD(0)}`]: '0x150',
  'readlatency{zk_cluster="zk",namespace="apps",pod="zk-0",quantile="0.99"}': '2x150',
  'zkcluster_operator_leading{pod="operator-0"}': '1x150',
  'zkcluster_operator_last_reconcile_timestamp_seconds{namespace="apps",cluster="zk"}': '0+60x150',
  'zkcluster_condition{namespace="apps",cluster="zk",type="Ready"}': '1x150',
  'zkcluster_condition{namespace="apps",cluster="zk",type="QuorumAvailable"}': '1x150',
  'zkcluster_condition{namespace="apps",cluster="zk",type="Degraded"}': '0x150',
  'zkcluster_condition{namespace="apps",cluster="weekend",type="QuorumAvailable"}': '0x150',
  'zkcluster_condition{namespace="apps",cluster="weekend",type="Stopped"}': '1x150',
  ...volume('data-zk-0', 9),
  // A full volume of another application must not fire an alert.
  ...volume('data-postgres-0', 1),
}

const SERVER = '{zk_cluster="zk",instance="zk1:7000"}'
const STANDALONE: Series = { [`up${SERVER}`]: '1x150', [`zkcluster_has_leader${SERVER}`]: '1x150' }

function healthyWithout(metrics: RegExp): Series {
  return Object.fromEntries(Object.entries(HEALTHY).filter(([name]) => !metrics.test(name)))
}

/** The series of members that follow an Apache leader, which has none of our labels. */
function shadow(hasLeader: string): Series {
  return {
    ...healthyWithout(/^(leader_uptime|synced_followers|pending_syncs)/),
    ...Object.fromEntries([0, 1, 2].map(n => [`zkcluster_has_leader${POD(n)}`, hasLeader])),
  }
}

/** The series of members that allow 4 MiB, as Pinot needs. */
function pinot(idealStateBytes: string): Series {
  const ofMember = (n: number): Series => ({
    [`zkcluster_max_buffer_bytes${POD(n)}`]: '4194304x150',
    [`zkcluster_largest_value_bytes${POD(n)}`]: idealStateBytes,
    [`zkcluster_largest_child_list_bytes${POD(n)}`]: '600000x150',
  })
  return { ...HEALTHY, ...ofMember(0), ...ofMember(1), ...ofMember(2) }
}

/** The series of members without reconfig. One of them sees the difference, or may not stop. */
function voterLists({ overlapping = '0x150', disjoint = '0x150', obstacle = '0x150' }): Series {
  const ofPod = (label: string): string => POD(0).replace('{', `{${label},`)
  return {
    ...HEALTHY,
    [`zkcluster_voter_lists_differ${ofPod('quorums="overlapping"')}`]: overlapping,
    [`zkcluster_voter_lists_differ${ofPod('quorums="disjoint"')}`]: disjoint,
    [`zkcluster_stop_obstacle${ofPod('kind="lists"')}`]: obstacle,
  }
}

export const SITUATIONS: readonly Situation[] = [
  { name: 'a healthy ensemble is quiet', series: HEALTHY, alerts: [] },
  {
    name: 'an ideal state at half of a raised limit is quiet',
    series: pinot('2000000x150'),
    alerts: [],
  },
  {
    name: 'an ideal state grows towards the limit',
    series: pinot('2000000+15000x150'),
    alerts: ['ZkValueNearLimit'],
  },
  {
    name: 'a change of the voters that has ended is quiet',
    series: voterLists({ overlapping: '1x100 0x50', disjoint: '1x100 0x50' }),
    alerts: [],
  },
  {
    name: 'a change of the voters is left unfinished',
    series: voterLists({ overlapping: '1x150', obstacle: '1x150' }),
    alerts: ['ZkVoterListsDiffer'],
  },
  {
    name: 'a voter is removed from zoo.cfg, and no member is restarted',
    series: voterLists({ obstacle: '1x150' }),
    alerts: ['ZkVoterListsDiffer'],
  },
  {
    name: 'some members list three voters, and some five',
    series: voterLists({ disjoint: '1x150' }),
    alerts: ['ZkQuorumsMayNotOverlap'],
  },
  { name: 'a healthy Shadow stage is quiet', series: shadow('1x150'), alerts: [] },
  {
    name: 'the old ensemble loses its leader in the Shadow stage',
    series: shadow('1x100 0x50'),
    alerts: ['ZkNoLeader'],
  },
  { name: 'a standalone server outside Kubernetes is quiet', series: STANDALONE, alerts: [] },
  {
    name: 'members of a ZkCluster run without an operator',
    series: healthyWithout(/^zkcluster_(operator|condition)/),
    alerts: ['ZkOperatorAbsent'],
  },
  {
    name: 'the operator disappears, and members have no zk_role',
    series: { ...STANDALONE, 'zkcluster_operator_leading{pod="operator-0"}': '1x30' },
    alerts: ['ZkOperatorAbsent'],
  },
]
