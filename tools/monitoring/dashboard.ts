/** The Grafana dashboard: rows of panels. Each panel draws one expression. */

interface Panel {
  readonly title: string
  readonly expr: string
  readonly legend: string
  readonly unit: string
  /** Set for a tile, which shows only the current value. */
  readonly tile?: Tile
}

interface Tile {
  readonly description: string
  /** The colour of the lowest values, and each further colour with the value at which it begins. */
  readonly colours: readonly [string, ...(readonly [string, number])[]]
  /** The text if the query has no result. */
  readonly missing?: string
  /** The text for the value of `LEADERLESS`. */
  readonly leaderless?: string
  readonly showsName?: boolean
}

interface Row {
  readonly title: string
  readonly panels: readonly Panel[]
}

/**
 * Selects the chosen clusters. The selector includes the namespace, because clusters in different
 * namespaces may have the same name.
 */
const CLUSTER = 'zk_cluster=~"$cluster",namespace=~"$namespace"'
const CLUSTER_NAME = '{{zk_cluster}} {{namespace}}'
const SELECTOR = `${CLUSTER},pod=~"$pod",instance=~"$instance"`
/** The legend for one member. `withMember` adds this label. */
const POD = '{{member}}'

function gauge(title: string, metric: string, unit?: string): Panel {
  return panel(title, `${metric}{${SELECTOR}}`, POD, unit)
}

function rate(title: string, metric: string, unit?: string): Panel {
  return panel(title, `rate(${metric}{${SELECTOR}}[$__rate_interval])`, POD, unit)
}

function mean(title: string, summary: string): Panel {
  const per = (part: string): string => `rate(${summary}_${part}{${SELECTOR}}[$__rate_interval])`
  return panel(title, `${per('sum')} / ${per('count')}`, POD, 'ms')
}

function p99(title: string, summary: string): Panel {
  return panel(title, `${summary}{${SELECTOR},quantile="0.99"}`, POD, 'ms')
}

function panel(title: string, expr: string, legend: string, unit: string = 'short'): Panel {
  return { title, expr, legend, unit }
}

/** The worst value among the members of each cluster. */
function highest(title: string, expr: string, unit: string, tile: Tile): Panel {
  return { ...panel(title, `max by (namespace, zk_cluster) (${expr})`, CLUSTER_NAME, unit), tile }
}

const QUORUM_MARGIN = `synced_followers{${CLUSTER}} - floor(quorum_size{${CLUSTER}} / 2)`

/**
 * An expression that gives -1 for each cluster without a leader. Such a cluster would otherwise
 * vanish from a tile that shows several clusters. During a migration, the leader may be an Apache
 * server that isn't scraped.
 */
const LEADERLESS =
  `-group by (namespace, zk_cluster) (up{${CLUSTER}}) unless on (namespace, zk_cluster) ` +
  `(leader_uptime{${CLUSTER}} or zkcluster_has_leader{${CLUSTER}} == 1)`
const LEADER = `leader_uptime{${CLUSTER}} or label_join(${LEADERLESS}, "instance", " ", "zk_cluster", "namespace")`

const HEALTH: readonly Panel[] = [
  highest('Quorum margin', `${QUORUM_MARGIN} or (${LEADERLESS})`, 'short', {
    description: 'How many more voters can fail before the ensemble stops.',
    colours: ['red', ['orange', 0], ['green', 1]],
    leaderless: 'No quorum',
  }),
  {
    ...panel('Leader', LEADER, POD, 'ms'),
    tile: {
      description: 'The leader, and how long it has been leading.',
      colours: ['red', ['orange', 0], ['green', 300_000]],
      leaderless: 'No leader',
      showsName: true,
    },
  },
  highest('Write latency', `updatelatency{${CLUSTER},quantile="0.99"}`, 'ms', {
    description: 'The 99th percentile on the slowest member.',
    colours: ['green', ['orange', 100], ['red', 1000]],
    missing: 'No writes',
  }),
  highest('Utilization', `zkcluster_utilization{${CLUSTER}}`, 'percentunit', {
    description: 'How much of its available CPU the busiest member uses.',
    colours: ['green', ['orange', 0.7], ['red', 0.9]],
  }),
  highest(
    'Memory for znodes',
    `zkcluster_tree_bytes{${CLUSTER}} / zkcluster_tree_max_bytes`,
    'percentunit',
    {
      description: 'At 100%, the ensemble rejects writes that add data.',
      colours: ['green', ['orange', 0.8], ['red', 0.95]],
    },
  ),
  {
    ...panel(
      'Age of the backup',
      `time() - (${backupTime('cluster')} or ${backupTime('zk_cluster')})`,
      '{{cluster}}{{zk_cluster}} {{namespace}}',
      's',
    ),
    tile: {
      description: 'The age of the newest state that can be restored.',
      colours: ['green', ['orange', 600], ['red', 3600]],
      missing: 'No backup',
    },
  },
]

/**
 * Returns the expression for the time up to which backups reach. The label is a parameter, because
 * the operator names the cluster in `cluster`, whereas an archiver outside Kubernetes has
 * `zk_cluster`.
 */
function backupTime(label: string): string {
  const selector = `${label}=~"$cluster",namespace=~"$namespace"`
  return `max by (namespace, ${label}) (zkcluster_backup_restorable_until_timestamp_seconds{${selector}})`
}

export const ROWS: readonly Row[] = [
  { title: 'Health', panels: HEALTH },
  {
    title: 'Overall',
    panels: [
      panel('Members up', `sum by (namespace, zk_cluster) (up{${CLUSTER}})`, CLUSTER_NAME),
      panel('Quorum margin', QUORUM_MARGIN, CLUSTER_NAME),
      gauge('Utilization', 'zkcluster_utilization', 'percentunit'),
      gauge('Znodes', 'znode_count'),
      gauge('Ephemerals', 'ephemerals_count'),
      gauge('Data', 'approximate_data_size', 'bytes'),
      gauge('Sessions', 'global_sessions'),
      gauge('Local sessions', 'local_sessions'),
      rate('Packets in', 'packets_received', 'pps'),
      rate('Packets out', 'packets_sent', 'pps'),
      gauge('Digest mismatches', 'digest_mismatches_count'),
    ],
  },
  {
    title: 'Quorum and elections',
    panels: [
      gauge('Leader since', 'leader_uptime', 'ms'),
      panel('Epoch', `floor(zkcluster_last_zxid{${SELECTOR}} / 2 ^ 32)`, POD),
      panel(
        'Transactions behind the newest of a minute ago',
        `clamp_min(-(zkcluster_last_zxid{${SELECTOR}} - on (namespace, zk_cluster) group_left ` +
          `max by (namespace, zk_cluster) (zkcluster_last_zxid offset 1m)), 0)`,
        POD,
      ),
      gauge('Version of the configuration', 'zkcluster_config_version'),
      gauge('Quorum size', 'quorum_size'),
      gauge('Synced followers', 'synced_followers'),
      gauge('Non-voting followers', 'synced_non_voting_followers'),
      gauge('Observers', 'synced_observers'),
      gauge('Learners', 'learners'),
      gauge('Uptime', 'uptime', 'ms'),
      mean('Election time', 'election_time'),
      rate('Looking', 'looking_count'),
      rate('Proposals', 'proposal_count', 'ops'),
      rate('Commits', 'commit_count', 'ops'),
      gauge('Proposal size', 'last_proposal_size', 'bytes'),
      rate('Syncs by snapshot', 'snap_count'),
      rate('Syncs by difference', 'diff_count'),
      mean('Follower sync time', 'follower_sync_time'),
      gauge('Pending syncs', 'pending_syncs'),
      rate('Leads given up', 'quit_leading_due_to_disloyal_voter'),
    ],
  },
  {
    title: 'Latency',
    panels: [
      p99('Reads, 99 %', 'readlatency'),
      p99('Writes, 99 %', 'updatelatency'),
      gauge('Average', 'avg_latency', 'ms'),
      gauge('Maximum', 'max_latency', 'ms'),
      p99('Proposals, 99 %', 'proposal_latency'),
      p99('Quorum acks, 99 %', 'quorum_ack_latency'),
      p99('Propagation, 99 %', 'propagation_latency'),
    ],
  },
  {
    title: 'Sessions and watches',
    panels: [
      gauge('Watches', 'watch_count'),
      rate('Watches fired: changed', 'node_changed_watch_count_sum'),
      rate('Watches fired: children', 'node_children_watch_count_sum'),
      rate('Sessions expired', 'stale_sessions_expired'),
      rate('Sessions revalidated', 'revalidate_count'),
    ],
  },
  {
    title: 'Clients',
    panels: [
      gauge('Connections', 'num_alive_connections'),
      gauge('Outstanding requests', 'outstanding_requests'),
      rate('Connection requests', 'connection_request_count'),
      rate('Connections rejected', 'connection_rejected'),
      rate('Connections dropped', 'connection_drop_count'),
      rate('Bytes in', 'bytes_received_count', 'Bps'),
      rate('Bytes out', 'response_bytes', 'Bps'),
      rate('Requests throttled', 'request_throttle_wait_count'),
    ],
  },
  {
    title: 'Disk and process',
    panels: [
      mean('fsync', 'fsynctime'),
      mean('Snapshot', 'snapshottime'),
      panel(
        'Age of the snapshot',
        `time() - zkcluster_snapshot_timestamp_seconds{${SELECTOR}}`,
        POD,
        's',
      ),
      gauge('Transactions since the snapshot', 'zkcluster_transactions_since_snapshot'),
      panel(
        'Certificate ends in',
        `zkcluster_certificate_not_after_timestamp_seconds{${SELECTOR}} - time()`,
        POD,
        's',
      ),
      gauge('File descriptors', 'open_file_descriptor_count'),
      rate('CPU', 'process_cpu_seconds_total', 'percentunit'),
      gauge('Memory', 'process_resident_memory_bytes', 'bytes'),
      panel(
        'Memory for znodes, used',
        `zkcluster_tree_bytes{${SELECTOR}} / zkcluster_tree_max_bytes`,
        POD,
        'percentunit',
      ),
      panel(
        'Largest value, of jute.maxbuffer',
        `zkcluster_largest_value_bytes{${SELECTOR}} / zkcluster_max_buffer_bytes`,
        POD,
        'percentunit',
      ),
      gauge('Largest list of children', 'zkcluster_largest_child_list_bytes', 'bytes'),
      p99('Pauses', 'jvm_pause_time_ms'),
      panel(
        'Volume free (Kubernetes only)',
        'kubelet_volume_stats_available_bytes{namespace=~"$namespace",persistentvolumeclaim=~"(data|log)-$cluster-.*"} / kubelet_volume_stats_capacity_bytes',
        '{{persistentvolumeclaim}}',
        'percentunit',
      ),
    ],
  },
  {
    title: 'Operator (Kubernetes only)',
    panels: [
      panel(
        'Conditions',
        'zkcluster_condition{cluster=~"$cluster",namespace=~"$namespace"}',
        '{{cluster}} {{type}}',
      ),
      panel(
        'Steps',
        'sum by (step) (rate(zkcluster_operator_steps_total[$__rate_interval]))',
        '{{step}}',
      ),
      panel(
        'Reconcile time, 99 %',
        'histogram_quantile(0.99, sum by (le) (rate(zkcluster_operator_reconcile_seconds_bucket[$__rate_interval])))',
        'operator',
        's',
      ),
      panel(
        'Failures',
        'rate(zkcluster_operator_reconciles_total{result="failed"}[$__rate_interval])',
        'failures',
      ),
      panel('Queue', 'zkcluster_operator_queue_depth', 'waiting'),
    ],
  },
]

const SIZES = { graph: { w: 6, h: 7 }, tile: { w: 4, h: 4 } } as const
const COLUMNS = 24

/** The dashboard in Grafana's JSON format. */
export function renderDashboard(): object {
  const panels: object[] = []
  let y = 0
  let id = 1
  for (const row of ROWS) {
    panels.push({
      id: id++,
      type: 'row',
      title: row.title,
      collapsed: false,
      gridPos: { x: 0, y: y++, w: COLUMNS, h: 1 },
      panels: [],
    })
    const size = row.panels.every(each => each.tile) ? SIZES.tile : SIZES.graph
    for (const [i, each] of row.panels.entries()) {
      const x = (i * size.w) % COLUMNS
      if (i > 0 && x === 0) y += size.h
      panels.push(renderPanel(each, id++, { x, y, ...size }))
    }
    y += size.h
  }
  return {
    uid: 'zkcluster',
    title: 'ZooKeeper (zkcluster)',
    tags: ['zookeeper', 'zkcluster'],
    schemaVersion: 39,
    version: 1,
    editable: true,
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    templating: { list: variables() },
    panels,
  }
}

/** Adds the label `member`: the name of the pod, or the scrape address outside Kubernetes. */
function withMember(expr: string): string {
  return ['instance', 'pod'].reduce(
    (inner, label) => `label_replace(${inner}, "member", "$1", "${label}", "(.+)")`,
    expr,
  )
}

function renderPanel(panel: Panel, id: number, gridPos: object): object {
  const expr = panel.legend === POD ? withMember(panel.expr) : panel.expr
  return {
    id,
    type: 'timeseries',
    title: panel.title,
    datasource: { type: 'prometheus', uid: '${datasource}' },
    gridPos,
    fieldConfig: { defaults: { unit: panel.unit }, overrides: [] },
    options: { legend: { displayMode: 'list', placement: 'bottom' } },
    targets: [{ refId: 'A', expr, legendFormat: panel.legend, ...(panel.tile && INSTANT) }],
    ...(panel.tile && renderTile(panel.tile, panel.unit)),
  }
}

/**
 * Makes a tile query only the current value. With a range, it would go on showing the last value of
 * a leader that is gone.
 */
const INSTANT = { instant: true, range: false } as const

function renderTile(tile: Tile, unit: string): object {
  const { description, colours, missing = 'No data', leaderless, showsName } = tile
  const [lowest, ...others] = colours
  const steps = [[lowest, null], ...others].map(([color, value]) => ({ color, value }))
  const mappings = [
    { type: 'special', options: { match: 'null+nan', result: { text: missing, color: 'text' } } },
    ...(leaderless === undefined
      ? []
      : [{ type: 'value', options: { '-1': { text: leaderless } } }]),
  ]
  const thresholds = { mode: 'absolute', steps }
  return {
    type: 'stat',
    description,
    fieldConfig: {
      defaults: {
        unit,
        decimals: 0,
        noValue: missing,
        color: { mode: 'thresholds' },
        thresholds,
        mappings,
      },
      overrides: [],
    },
    options: {
      reduceOptions: { calcs: ['last'] },
      colorMode: 'value',
      graphMode: 'none',
      textMode: showsName === true ? 'value_and_name' : 'auto',
    },
  }
}

function variables(): readonly object[] {
  const query = (name: string, text: string): object => ({
    name,
    type: 'query',
    datasource: { type: 'prometheus', uid: '${datasource}' },
    query: text,
    refresh: 2,
    includeAll: true,
    multi: true,
    current: { text: 'All', value: '$__all' },
  })
  // With this pattern, "All" also matches targets that don't have the label.
  const optional = (name: string, text: string): object => ({
    ...query(name, text),
    allValue: '.*',
  })
  return [
    { name: 'datasource', type: 'datasource', query: 'prometheus' },
    optional('namespace', 'label_values(znode_count{zk_cluster!=""}, namespace)'),
    query('cluster', 'label_values(znode_count{namespace=~"$namespace"}, zk_cluster)'),
    optional('pod', `label_values(znode_count{${CLUSTER}}, pod)`),
    optional('instance', `label_values(znode_count{${CLUSTER}}, instance)`),
  ]
}
