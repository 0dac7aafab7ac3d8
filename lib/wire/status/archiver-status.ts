/** What the archiver answers at /status (backups.md "Status and metrics"). Times are in ISO 8601. */

export interface CopyStatus {
  readonly timeline: string
  readonly zxid: string
  readonly time: string
  readonly znodes: number
  /** The size after compression. */
  readonly bytes: number
}

export interface ArchiverStatus {
  /** The archiver's state. Every value except `Archiving` indicates a problem. */
  readonly reason:
    | 'Archiving'
    | 'Starting'
    | 'StoreFails'
    | 'NoLeader'
    | 'Behind'
    | 'CopyFailed'
    | 'VerificationFailed'
    | 'NotOwner'
    | 'Forked'
  readonly message: string
  readonly timeline?: string | undefined
  readonly restorableFrom?: string | undefined
  readonly restorableUntil?: string | undefined
  /** The newest transaction in the store. */
  readonly lastZxid?: string | undefined
  readonly lastTransactionTime?: string | undefined
  readonly lastCopyTime?: string | undefined
  readonly nextCopyTime?: string | undefined
  readonly lastVerificationTime?: string | undefined
  /**
   * The start of a gap in the backups, if there is one just before the current timeline. No state
   * within the gap can be restored.
   */
  readonly gapFrom?: string | undefined
  readonly gapUntil?: string | undefined
  /** The compressed size of the transactions that are in memory and not yet in the store. */
  readonly waitingBytes: number
  /**
   * The full copies that were requested, keyed by the name of the request. A value is null until
   * that copy has been verified.
   */
  readonly requests: Readonly<Record<string, CopyStatus | null>>
}

type Gauged = Omit<ArchiverStatus, 'reason' | 'message' | 'waitingBytes' | 'requests'> & {
  readonly reason: string
}

interface Gauge {
  readonly name: string
  readonly help: string
  /** Returns the gauge's value, or undefined if it has none. */
  readonly read: (status: Gauged) => number | undefined
}

function timeGauge(name: string, field: keyof Gauged, help: string): Gauge {
  const read = ({ [field]: time }: Gauged): number | undefined =>
    time === undefined ? undefined : Date.parse(time) / 1000
  return { name: `zkcluster_backup_${name}_timestamp_seconds`, help, read }
}

/** The backup metrics. The archiver exports them, and so does the operator for each ZkCluster. */
export const BACKUP_GAUGES: readonly Gauge[] = [
  {
    name: 'zkcluster_backup_healthy',
    help: '1 if uploads are working and the latest backup can be restored.',
    read: ({ reason }) => (reason === 'Archiving' ? 1 : 0),
  },
  timeGauge(
    'restorable_from',
    'restorableFrom',
    'Start of the latest period that can be restored without a gap.',
  ),
  timeGauge('restorable_until', 'restorableUntil', 'End of the period that can be restored.'),
  timeGauge('last_transaction', 'lastTransactionTime', 'Time of the newest archived transaction.'),
  timeGauge('last_copy', 'lastCopyTime', 'Time of the newest full copy.'),
  timeGauge(
    'last_verification',
    'lastVerificationTime',
    'When a test restore last verified a backup.',
  ),
  timeGauge('last_gap', 'gapUntil', 'End of the most recent gap in the backups.'),
]
