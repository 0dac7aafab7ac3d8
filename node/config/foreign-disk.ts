/**
 * The facts about volumes that were moved to a ZkCluster from an Apache ZooKeeper, rather than
 * prepared by one of our pods. Its transaction log may have been on another volume, or its data in
 * another folder. A member would then find nothing, and begin a new ensemble without the
 * acknowledged data.
 */
export interface ForeignDisk {
  /** Whether `version-2` contains snapshots, and whether it contains transaction logs. */
  readonly data: { readonly hasSnapshots: boolean; readonly hasLogs: boolean }
  /**
   * Whether `version-2` on the log volume contains logs, or undefined if the pod has no log volume.
   */
  readonly hasLogsApart: boolean | undefined
  /** Another folder `version-2` on one of the volumes. */
  readonly elsewhere: string | undefined
  /**
   * The value of `spec.adoptFrom` with which a member would use `elsewhere`, or '' if it needs that
   * field to be unset.
   */
  readonly fitsWith?: '' | 'Bitnami' | undefined
  /** True if `zk restore` has written the snapshot, which therefore needs no log. */
  readonly isFromBackup?: boolean
}

/** The file beside `version-2` in which `zk restore` says what it has restored. */
export const RESTORED_FROM_FILE = 'restored-from.json'

/**
 * Returns a sentence that says why a member must not start on these volumes, or undefined if it
 * may.
 */
export function incompleteDiskReason(disk: ForeignDisk): string | undefined {
  const { data, hasLogsApart, elsewhere, fitsWith } = disk
  if (elsewhere !== undefined) {
    const expected =
      fitsWith === undefined
        ? 'version-2 in the root of the volume'
        : `a ZkCluster ${fitsWith === '' ? 'without' : 'with'} adoptFrom: Bitnami`
    return `${elsewhere} holds data of ZooKeeper; expected ${expected}`
  }
  if (data.hasLogs && hasLogsApart !== undefined) {
    return 'the disk holds its transaction log itself; expected a ZkCluster without storage.log'
  }
  const hasLogs = hasLogsApart ?? data.hasLogs
  if (data.hasSnapshots === hasLogs) return undefined
  if (hasLogs) {
    return 'the volumes hold a transaction log without its snapshots; expected those of one member'
  }
  if (disk.isFromBackup === true) return undefined
  const where = hasLogsApart === undefined ? 'storage.log, and ' : ''
  const claim =
    'the volume of its dataLogDir as the claim log-<pod>, or data-log-<pod> from Bitnami'
  return `the disk holds snapshots without their transaction log; expected ${where}${claim}`
}
