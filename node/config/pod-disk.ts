/** Classifies the disk of a pod. Only a disk of the class `obsolete` is ever erased. */

import { unusableListReason } from './adopted-disk.ts'
import { incompleteDiskReason } from './foreign-disk.ts'
import { findForeignDomain, findForeignNamespace } from './pod-domain.ts'
import {
  hasLogVolume,
  isMigrating,
  lineValueForId,
  type PodDisk,
  type PodEnvironment,
  savedMembersFile,
  uidOfClusterBeingCreated,
} from './pod-facts.ts'

export type DiskClass =
  /** The disk is empty, or holds the data of this member. */
  | { readonly is: 'own' }
  /**
   * The disk was created from a volume snapshot that was taken in another ensemble. This ensemble
   * starts from that data.
   */
  | { readonly is: 'snapshot' }
  /**
   * This ZkCluster was created on copies of all disks of another ZkCluster, and this disk is one of
   * the copies.
   */
  | { readonly is: 'clone' }
  /** The disk is left over from an attempt to create the cluster that never served a client. */
  | { readonly is: 'abandoned' }
  /**
   * The disk's content must not be used, so the member erases the disk. It then stores `version` on
   * the disk as a marker, so that it doesn't erase the disk again at the next start.
   */
  | { readonly is: 'obsolete'; readonly version: string }
  /** The disk may hold the only copy of some data, so an administrator has to decide. */
  | { readonly is: 'unusable'; readonly reason: string }

export function classifyDisk(world: PodEnvironment, disk: PodDisk, id: number): DiskClass {
  const removedAt = lineValueForId(world.wipe, id)
  const incomplete = disk.foreign && incompleteDiskReason(disk.foreign)
  if (incomplete !== undefined && removedAt === undefined && !world.isEphemeral) {
    return { is: 'unusable', reason: incomplete }
  }
  const restored = lineValueForId(world.restored, id)
  if (disk.hasData && restored !== undefined && restored !== disk.restored) {
    return classifySnapshot(world, disk)
  }
  return removedAt === undefined
    ? classifyKept(world, disk, id)
    : classifyRemoved(world, disk, id, removedAt)
}

function classifySnapshot(world: PodEnvironment, { myid, zooCfg, isLogLost }: PodDisk): DiskClass {
  if (myid === undefined) {
    return { is: 'unusable', reason: 'the snapshot has no myid; expected one of a volume for data' }
  }
  if (isLogLost || (zooCfg !== undefined && hasLogVolume({ zooCfg }) !== hasLogVolume(world))) {
    const expected = 'expected snapshots of both volumes, or of the only one'
    const reason = `the snapshot and its transaction log are not together; ${expected}`
    return { is: 'unusable', reason }
  }
  return { is: 'snapshot' }
}

const FOREIGN: DiskClass = { is: 'obsolete', version: 'foreign' }
const LOG_LOST: DiskClass = { is: 'obsolete', version: 'log lost' }

/**
 * Classifies the disk of a member that was removed from the ensemble. `version` is the version of
 * the configuration that removed the member. The data from before the removal must be erased. If
 * the disk has already been erased for this removal, the member keeps the data that it has received
 * since.
 */
function classifyRemoved(
  world: PodEnvironment,
  disk: PodDisk,
  id: number,
  version: string,
): DiskClass {
  const isOlder =
    version !== disk.wipedAt ||
    isOfEarlierCreation(disk, uidOfClusterBeingCreated(world)) ||
    isCopiedCluster(world, disk, id) ||
    ofOtherNamespace(world, disk) !== undefined
  if (isOlder) return { is: 'obsolete', version }
  if (ofOtherMember(world, disk, id) !== undefined) return FOREIGN
  return disk.isLogLost ? LOG_LOST : { is: 'own' }
}

/** Classifies the disk of a member that the operator hasn't listed as removed. */
function classifyKept(world: PodEnvironment, disk: PodDisk, id: number): DiskClass {
  const otherMember = ofOtherMember(world, disk, id)
  if (otherMember !== undefined && world.isVoter) return { is: 'unusable', reason: otherMember }
  const isAbandoned = isOfEarlierCreation(disk, uidOfClusterBeingCreated(world))
  const isClone = isCopiedCluster(world, disk, id)
  const elsewhere = isClone ? undefined : ofOtherNamespace(world, disk)
  if (!isAbandoned) {
    const reason =
      logMoved(world, disk) ??
      ofOtherCluster(world, disk, id) ??
      (world.isEphemeral ? undefined : elsewhere) ??
      unusableListReason(disk.zooCfg ?? '', disk.dynamicCfg, id)
    if (reason !== undefined) return { is: 'unusable', reason }
  }
  if (otherMember !== undefined || (elsewhere !== undefined && world.isEphemeral)) return FOREIGN
  if (disk.isLogLost) return LOG_LOST
  if (isAbandoned) return { is: 'abandoned' }
  return { is: isClone ? 'clone' : 'own' }
}

function ofOtherMember(
  world: PodEnvironment,
  { myid, foreign }: PodDisk,
  id: number,
): string | undefined {
  if (myid === undefined || myid.trim() === String(id)) return undefined
  const reason = `the disk is that of member ${myid.trim()}, and this is member ${id}`
  const firstId = Number(myid) - (id - world.firstId)
  const other = foreign && firstId >= 0 ? `, or a new ZkCluster with firstId: ${firstId}` : ''
  return `${reason}; expected the claim of this pod${other}`
}

/**
 * Checks whether this ZkCluster was created on copies of another ZkCluster's disks, for example in
 * another namespace. The server list on a copied disk names the members of the original cluster,
 * which may still be running.
 */
function isCopiedCluster(world: PodEnvironment, disk: PodDisk, id: number): boolean {
  return (
    !isMigrating(world) &&
    lineValueForId(world.inherited, id) !== undefined &&
    findForeignDomain(savedMembersFile(disk), world.domain) !== undefined &&
    findForeignDomain(world.members, world.domain) === undefined
  )
}

/**
 * Checks whether the disk comes from a cluster with the same name in another namespace. If so,
 * returns the reason to refuse the disk.
 */
function ofOtherNamespace(world: PodEnvironment, disk: PodDisk): string | undefined {
  // Skip this check during a migration, because the old members may have the same names as these
  // pods, in another namespace.
  if (isMigrating(world)) return undefined
  const { podName, domain } = world
  const namespace = findForeignNamespace(savedMembersFile(disk), domain)
  if (namespace === undefined) return undefined
  const expected = 'expected the claim of this pod, or a new ZkCluster over copies of all claims'
  return `the disk is that of ${podName} in namespace ${namespace}; ${expected}`
}

/**
 * Checks whether the disk is from an earlier, abandoned attempt to create the cluster. The
 * configuration on such a disk names members that may never start. That attempt never served a
 * client, so it is safe to replace its configuration with the new one.
 *
 * `firstStartOf` is the uid of the ZkCluster. It is set only while the operator is starting the
 * ensemble for the first time. However, the value comes from a mounted ConfigMap, which may be
 * outdated, so the ensemble may have started already. That is why a disk that records the same uid
 * never counts as abandoned. Such a disk belongs to the current attempt, and may hold later
 * reconfigurations that the member must not forget.
 */
function isOfEarlierCreation(disk: PodDisk, firstStartOf: string | undefined): boolean {
  const isKnown = disk.zooCfg !== undefined
  return isKnown && firstStartOf !== undefined && firstStartOf !== disk.firstStartOf
}

/**
 * Returns the reason to refuse a disk whose transaction log is not where this pod expects it. That
 * happens if a user recreates a cluster on its old disks, and at the same time adds or removes the
 * separate log volume. The member would then not find its old log, and acknowledged writes would be
 * lost.
 */
function logMoved(world: PodEnvironment, { zooCfg }: PodDisk): string | undefined {
  if (zooCfg === undefined || hasLogVolume({ zooCfg }) === hasLogVolume(world)) return undefined
  return hasLogVolume(world)
    ? 'the disk holds its transaction log itself; expected a pod without a volume for that'
    : 'the transaction log of this disk has a volume of its own; expected a pod with both'
}

/**
 * Returns the reason to refuse a disk that belongs to another ZkCluster. Using the disk would be
 * dangerous if that cluster had a single voter, because the configuration on the disk then names no
 * other member. This member would form a quorum by itself, and serve different data than the rest
 * of its ensemble.
 */
function ofOtherCluster(
  { podName, isVoter }: PodEnvironment,
  disk: PodDisk,
  id: number,
): string | undefined {
  const own = new RegExp(`^server\\.${id}=(([^.:]+)-\\d+)\\.\\2-headless\\.`, 'm').exec(
    savedMembersFile(disk),
  )?.[1]
  if (!isVoter || own === undefined || own === podName) return undefined
  return `the disk is that of ${own}, and this is ${podName}; expected the claim of this pod`
}
