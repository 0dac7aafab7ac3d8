import type { ForeignDisk } from './foreign-disk.ts'

/** The pod, and what is mounted into it. */
export interface PodWorld {
  /** Its ordinal is the number after the last dash. */
  readonly podName: string
  /** Id of the member with ordinal 0. */
  readonly firstId: number
  readonly isVoter: boolean
  /** An observer that keeps its role even if no configuration names it. */
  readonly isPinned: boolean
  /** The disk is deleted with the pod, so an empty disk is normal. */
  readonly isEphemeral: boolean
  /** Follows the pod's name: `zk-headless.apps.svc.cluster.local`. */
  readonly domain: string
  /** zoo.cfg without any server line. */
  readonly zooCfg: string
  /** Server lines of the present ensemble. */
  readonly members: string
  /** Until when a listed voter may start with an empty disk, in seconds since 1970. */
  readonly firstStartUntil: number | undefined
  /**
   * Uid of the ZkCluster that permits this; undefined: there is no permission, or it names none.
   */
  readonly firstStartOf: string | undefined
  /** `id=version` lines: members that were removed, whose older disks have to be wiped. */
  readonly wipe: string
  /** `id=ensemble` lines: disks that began as copies of a member of another ensemble. */
  readonly restored: string
  /** `id=claim` lines: disks that existed before this ZkCluster. They may be copies. */
  readonly inherited: string
  /** When this ZkCluster was created, in seconds since 1970; undefined: it inherited no disks. */
  readonly createdAt: number | undefined
  /** During a migration: the domain of the pods that take part. The other members are old ones. */
  readonly migrating?: string | undefined
  readonly nowSeconds: number
}

/** The content of the disk. */
export interface PodDisk {
  readonly myid: string | undefined
  /** zoo.cfg as the member has saved it. */
  readonly zooCfg: string | undefined
  /** The file with the members that this zoo.cfg names; absent: it names none. */
  readonly dynamicCfg?: string | undefined
  readonly hasData: boolean
  /** The content of `currentEpoch`; absent: there is none. */
  readonly epoch?: number | undefined
  /** The log volume is not the one that belongs to this data. */
  readonly isLogLost: boolean
  /** The version of the last wipe. */
  readonly wipedAt: string | undefined
  /** The ensemble that has adopted this copy. */
  readonly restored: string | undefined
  /** Uid of the ZkCluster in whose creation the member has taken part. */
  readonly firstStartOf: string | undefined
  /** What another ZooKeeper has left there; absent: a pod has prepared the disk before. */
  readonly foreign?: ForeignDisk
}

/** Whether the transaction log has a volume of its own. */
export function hasLogVolume({ zooCfg }: Pick<PodWorld, 'zooCfg'>): boolean {
  return /^dataLogDir=/m.test(zooCfg)
}

/** The value after `id=`. */
export function lineOf(text: string, id: number): string | undefined {
  const line = text.split('\n').find(each => each.startsWith(`${id}=`))
  return line?.slice(line.indexOf('=') + 1).trim()
}

/** The text with the server lines that the member has saved. */
export function membersOf({ zooCfg = '', dynamicCfg = zooCfg }: PodDisk): string {
  return dynamicCfg
}

/** Whether this pod takes part in a migration. A copy in another namespace does not. */
export function isMigrating({ migrating, domain }: PodWorld): boolean {
  return migrating === domain
}

/** Whether listed voters may start with empty disks now. */
export function isFirstStart({ firstStartUntil = 0, nowSeconds }: PodWorld): boolean {
  return firstStartUntil > nowSeconds
}

/** Uid of the ZkCluster in whose creation this member takes part now. */
export function presentCreation(world: PodWorld): string | undefined {
  return isFirstStart(world) && world.isVoter ? world.firstStartOf : undefined
}
