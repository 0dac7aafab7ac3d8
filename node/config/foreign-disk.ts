/**
 * Describes the content of volumes that a ZkCluster has taken over from an Apache ZooKeeper server.
 * The Apache server may have kept its transaction log on another volume, or its data in another
 * folder. A member wouldn't find those files, and would begin a new ensemble that lacks
 * acknowledged writes.
 */
export interface ForeignDisk {
  /** Whether `version-2` contains snapshots, and whether it contains transaction logs. */
  readonly data: { readonly hasSnapshots: boolean; readonly hasLogs: boolean }
  /**
   * Whether `version-2` on the log volume contains logs, or undefined if the pod has no log volume.
   */
  readonly hasLogsApart: boolean | undefined
  /** The path of a `version-2` folder in an unexpected place on one of the volumes. */
  readonly elsewhere: string | undefined
  /**
   * The value of `spec.adoptFrom` that would make the member use the misplaced `version-2` folder
   * (see `elsewhere`). '' means that `spec.adoptFrom` must be unset.
   */
  readonly fitsWith?: '' | 'Bitnami' | undefined
  /** True if `zk restore` has written the snapshot, which therefore needs no log. */
  readonly isFromBackup?: boolean
}

/** The file next to `version-2` in which `zk restore` records what it has restored. */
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
