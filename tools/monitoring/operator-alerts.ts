/**
 * Alerts about the operator, and about clusters as reported by the operator. `%operator%` selects
 * the operator: any, or that of the chart's release.
 */
import type { Alert } from './alerts.ts'

const OP = '{namespace="apps",cluster="zk"'
/**
 * The name of the archived cluster in an alert. Outside Kubernetes the archiver itself is scraped,
 * so its address is used.
 */
const ARCHIVED = '{{ or $labels.cluster $labels.instance }}'

export const OPERATOR_ALERTS: readonly Alert[] = [
  {
    name: 'ZkOperatorAbsent',
    severity: 'warning',
    expr: 'absent(zkcluster_operator_leading{%operator%} == 1)',
    // Expect an operator only if there are members of a ZkCluster, which are the only targets with
    // the label zk_role. A scrape job may omit that label, so also expect an operator if one was
    // seen within the last day.
    appliesIf: 'up{zk_role!=""} or max_over_time(zkcluster_operator_leading[1d])',
    for: '5m',
    summary: 'no operator manages ZkClusters',
    description: 'Ensembles keep serving, but are not restarted, scaled or repaired.',
    fires: { 'zkcluster_operator_leading{pod="operator-0"}': '0x20' },
  },
  {
    name: 'ZkNotReconciled',
    severity: 'warning',
    expr: 'time() - zkcluster_operator_last_reconcile_timestamp_seconds > 600',
    for: '5m',
    summary: '{{ $labels.cluster }} has not been checked by the operator for ten minutes',
    description: "The operator's log has the reason.",
    fires: { [`zkcluster_operator_last_reconcile_timestamp_seconds${OP}}`]: '0x40' },
    holdsAfterMinutes: 10,
  },
  {
    name: 'ZkClusterNotReady',
    severity: 'warning',
    expr: 'zkcluster_condition{type="Ready"} == 0',
    for: '%notReadyMinutes%m',
    summary: '{{ $labels.cluster }} does not match its spec',
    description: 'kubectl get zk shows the current step.',
    fires: { [`zkcluster_condition${OP},type="Ready"}`]: '0x90' },
  },
  {
    name: 'ZkClusterDegraded',
    severity: 'critical',
    expr: 'zkcluster_condition{type="Degraded"} == 1',
    for: '1m',
    summary: '{{ $labels.cluster }} needs attention',
    description: 'The condition Degraded names the pod and the reason.',
    fires: { [`zkcluster_condition${OP},type="Degraded"}`]: '1x20' },
  },
  {
    name: 'ZkQuorumUnavailable',
    severity: 'critical',
    // This alert is needed besides ZkNoLeader, which doesn't fire when all pods are gone, because
    // then nothing is scraped.
    expr:
      'zkcluster_condition{type="QuorumAvailable"} == 0 ' +
      'unless ignoring (type) zkcluster_condition{type="Stopped"} == 1',
    for: '5m',
    summary: '{{ $labels.cluster }} has no leader, according to the operator',
    description: 'The condition QuorumAvailable names the missing members.',
    fires: { [`zkcluster_condition${OP},type="QuorumAvailable"}`]: '0x20' },
  },
  {
    name: 'ZkDataAtRisk',
    severity: 'critical',
    expr: 'zkcluster_condition{type="DataAtRisk"} == 1',
    for: '0m',
    summary: '{{ $labels.cluster }}: a voter has lost its disk, or will when it stops',
    description: 'The operator repairs one lost disk by itself. Keep the other voters running.',
    fires: { [`zkcluster_condition${OP},type="DataAtRisk"}`]: '1x20' },
  },
  {
    name: 'ZkLoginsOutdated',
    severity: 'critical',
    expr: 'zkcluster_condition{type="LoginsApplied"} == 0',
    for: '5m',
    summary: '{{ $labels.cluster }} may still accept deleted users or replaced passwords',
    description: 'The condition LoginsApplied names the members.',
    fires: { [`zkcluster_condition${OP},type="LoginsApplied"}`]: '0x20' },
  },
  {
    name: 'ZkBackupFails',
    severity: 'critical',
    expr: 'zkcluster_backup_healthy == 0',
    for: '10m',
    summary: `${ARCHIVED} is not being backed up, or its backup is damaged`,
    description: 'The reason is in the log of the archiver, and in the condition BackupHealthy.',
    fires: { [`zkcluster_backup_healthy${OP}}`]: '0x30' },
  },
  {
    name: 'ZkBackupGap',
    severity: 'warning',
    expr: 'time() - zkcluster_backup_last_gap_timestamp_seconds < 3600',
    for: '0m',
    summary: `the backup of ${ARCHIVED} has a gap, which a new full copy has closed`,
    description: 'No point in time inside the gap can be restored. Run zk backups to see it.',
    fires: { [`zkcluster_backup_last_gap_timestamp_seconds${OP}}`]: '0x30' },
  },
  {
    name: 'ZkBackupNotVerified',
    severity: 'warning',
    expr: 'time() - zkcluster_backup_last_verification_timestamp_seconds > 2 * 86400',
    for: '10m',
    summary: `the backup of ${ARCHIVED} has not been verified for two days`,
    description: "The archiver's log has the reason. A verification needs the memory of a member.",
    fires: { [`zkcluster_backup_last_verification_timestamp_seconds${OP}}`]: '-200000x30' },
  },
  {
    name: 'ZkObserversMissing',
    severity: 'warning',
    expr: 'zkcluster_observers_ready < zkcluster_observers_minimum',
    for: '10m',
    summary:
      '{{ $labels.pool }} of {{ $labels.cluster }} has only {{ $value | printf "%.0f" }} observers',
    description: "kubectl get zkobservers and the pool's pods show the reason.",
    fires: {
      [`zkcluster_observers_ready${OP},pool="readers"}`]: '1x30',
      [`zkcluster_observers_minimum${OP},pool="readers"}`]: '2x30',
    },
  },
  {
    name: 'ZkReconcileErrors',
    severity: 'warning',
    expr: 'increase(zkcluster_operator_reconciles_total{result="failed"}[15m]) > 5',
    for: '15m',
    summary: 'the operator fails repeatedly',
    description: 'Its log has the reason, such as missing permissions or API server errors.',
    fires: { 'zkcluster_operator_reconciles_total{result="failed"}': '0+2x90' },
  },
]
