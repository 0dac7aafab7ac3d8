import type { ForeignDisk } from './foreign-disk.ts'

/** Describes the pod and the settings that are mounted into it. */
export interface PodEnvironment {
  /** The pod's name, which ends with a dash and its ordinal. */
  readonly podName: string
  /** Id of the member with ordinal 0. */
  readonly firstId: number
  readonly isVoter: boolean
  /**
   * True for an observer that stays in the ensemble even if the dynamic configuration doesn't list
   * it (`observer.pinned`).
   */
  readonly isPinned: boolean
  /** True if the disk is deleted with the pod, so an empty disk is normal. */
  readonly isEphemeral: boolean
  /**
   * The part of the host name after the pod's name, such as `zk-headless.apps.svc.cluster.local`.
   */
  readonly domain: string
  /** The operator's zoo.cfg, without the `server.N` lines. */
  readonly zooCfg: string
  /** The `server.N` lines of the current ensemble. */
  readonly members: string
  /**
   * Until this time, a voter in `members` may start with an empty disk, because the cluster is
   * starting for the first time. In seconds since 1970.
   */
  readonly firstStartUntil: number | undefined
  /**
   * The uid of the ZkCluster whose first start `firstStartUntil` permits. It is undefined if
   * `firstStartUntil` isn't set, or if the ConfigMap has no uid.
   */
  readonly firstStartOf: string | undefined
  /**
   * A line `id=version` for each member that was removed from the configuration. That member must
   * erase its disk, unless `PodDisk.wipedAt` shows that it has already done so for this version.
   */
  readonly wipe: string
  /**
   * A line `id=uid` for each member whose disk was restored from another ensemble's disk. `uid`
   * identifies the ZkCluster that did the restore.
   */
  readonly restored: string
  /**
   * A line `id=claim` for each member whose PersistentVolumeClaim is older than this ZkCluster. The
   * disk of such a member may be a copy from another cluster.
   */
  readonly inherited: string
  /**
   * When this ZkCluster was created, in seconds since 1970. It is undefined if `inherited` is
   * empty.
   */
  readonly createdAt: number | undefined
  /**
   * During a migration, the domain of the new pods. Members outside that domain belong to the old
   * ensemble.
   */
  readonly migrating?: string | undefined
  readonly nowSeconds: number
}

/** The content of the disk. */
export interface PodDisk {
  readonly myid: string | undefined
  /** zoo.cfg as the member has saved it. */
  readonly zooCfg: string | undefined
  /** The content of the dynamic file, if this zoo.cfg names one. */
  readonly dynamicCfg?: string | undefined
  readonly hasData: boolean
  /** The content of `currentEpoch`, if that file exists. */
  readonly epoch?: number | undefined
  /**
   * True if the transaction log has its own volume, and that volume was emptied or replaced after
   * this member began to use the data volume.
   */
  readonly isLogLost: boolean
  /**
   * The member erases its disk after it has been removed from the configuration. This is the
   * configuration version (from `PodEnvironment.wipe`) of the removal for which it last did so.
   */
  readonly wipedAt: string | undefined
  /**
   * Set if this disk began as a copy of another member's disk. It is the uid of the ZkCluster that
   * restored the disk. The member saved that uid from `PodEnvironment.restored` when it took the
   * disk over.
   */
  readonly restored: string | undefined
  /**
   * If this member first started during the creation of a ZkCluster, this is the uid of that
   * ZkCluster.
   */
  readonly firstStartOf: string | undefined
  /**
   * Describes the files that a different ZooKeeper installation has left on the disk. It is absent
   * if one of our pods has used the disk before.
   */
  readonly foreign?: ForeignDisk
}

/** Whether the transaction log has a volume of its own. */
export function hasLogVolume({ zooCfg }: Pick<PodEnvironment, 'zooCfg'>): boolean {
  return /^dataLogDir=/m.test(zooCfg)
}

/** Returns the value of the line that starts with `id=`. */
export function lineValueForId(text: string, id: number): string | undefined {
  const line = text.split('\n').find(each => each.startsWith(`${id}=`))
  return line?.slice(line.indexOf('=') + 1).trim()
}

/**
 * Returns the saved file that has the member's `server.N` lines: the dynamic file if there is one,
 * and otherwise zoo.cfg.
 */
export function savedMembersFile({ zooCfg = '', dynamicCfg = zooCfg }: PodDisk): string {
  return dynamicCfg
}

/** Whether this pod takes part in a migration. A copy of the pod in another namespace does not. */
export function isMigrating({ migrating, domain }: PodEnvironment): boolean {
  return migrating === domain
}

/**
 * Whether the cluster is starting for the first time, so that the voters in `members` may start
 * with empty disks.
 */
export function isFirstStart({ firstStartUntil = 0, nowSeconds }: PodEnvironment): boolean {
  return firstStartUntil > nowSeconds
}

/**
 * Returns the uid of the ZkCluster if that cluster is being created now and this member is one of
 * its first voters. Otherwise returns undefined.
 */
export function uidOfClusterBeingCreated(world: PodEnvironment): string | undefined {
  return isFirstStart(world) && world.isVoter ? world.firstStartOf : undefined
}
