import type { ForeignDisk } from './foreign-disk.ts'

/** The pod, and what is mounted into it. */
export interface PodWorld {
  /** The pod's name, which ends with a dash and its ordinal. */
  readonly podName: string
  /** Id of the member with ordinal 0. */
  readonly firstId: number
  readonly isVoter: boolean
  /** True for an observer that keeps its role even if no configuration lists it. */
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
   * The permission for a first start: until this time, in seconds since 1970, a listed voter may
   * start with an empty disk.
   */
  readonly firstStartUntil: number | undefined
  /**
   * The uid of the ZkCluster that gives the permission in `firstStartUntil`. It is undefined if
   * there is no such permission, or if the permission names no uid.
   */
  readonly firstStartOf: string | undefined
  /**
   * A line `id=version` for each member that was removed from the configuration. The member must
   * erase its disk, unless it has already done so for that version.
   */
  readonly wipe: string
  /** A line `id=ensemble` for each disk that began as a copy of another ensemble's member. */
  readonly restored: string
  /**
   * A line `id=claim` for each member whose PersistentVolumeClaim is older than this ZkCluster.
   * Such a disk may be a copy from another cluster.
   */
  readonly inherited: string
  /**
   * When this ZkCluster was created, in seconds since 1970. It is undefined if the cluster
   * inherited no disks.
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
  /** True if the volume for the transaction log isn't the one that belongs to this data volume. */
  readonly isLogLost: boolean
  /** The version that the member recorded when it last erased this disk (see `PodWorld.wipe`). */
  readonly wipedAt: string | undefined
  /**
   * If this disk began as a copy of another member's, the ensemble that has since adopted it (see
   * `PodWorld.restored`).
   */
  readonly restored: string | undefined
  /** The uid of the ZkCluster during whose creation this member first started. */
  readonly firstStartOf: string | undefined
  /**
   * What another ZooKeeper has left on the disk. It is absent if one of our pods has used the disk
   * before.
   */
  readonly foreign?: ForeignDisk
}

/** Whether the transaction log has a volume of its own. */
export function hasLogVolume({ zooCfg }: Pick<PodWorld, 'zooCfg'>): boolean {
  return /^dataLogDir=/m.test(zooCfg)
}

/** Returns the value of the line that starts with `id=`. */
export function lineOf(text: string, id: number): string | undefined {
  const line = text.split('\n').find(each => each.startsWith(`${id}=`))
  return line?.slice(line.indexOf('=') + 1).trim()
}

/**
 * Returns the saved file that has the member's `server.N` lines: the dynamic file if there is one,
 * and otherwise zoo.cfg.
 */
export function membersOf({ zooCfg = '', dynamicCfg = zooCfg }: PodDisk): string {
  return dynamicCfg
}

/** Whether this pod takes part in a migration. A copy of the pod in another namespace does not. */
export function isMigrating({ migrating, domain }: PodWorld): boolean {
  return migrating === domain
}

/** Whether listed voters may start with empty disks now. */
export function isFirstStart({ firstStartUntil = 0, nowSeconds }: PodWorld): boolean {
  return firstStartUntil > nowSeconds
}

/**
 * Returns the uid of the ZkCluster if it is being created now and this member is one of its first
 * voters.
 */
export function presentCreation(world: PodWorld): string | undefined {
  return isFirstStart(world) && world.isVoter ? world.firstStartOf : undefined
}
