/** Rules and status for spec.restore and spec.backup. */
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { KINDS, type Kind } from '../../api/kinds.ts'
import { shortKey } from '../../api/manifest.ts'
import type { BackupDestination, BackupStatus } from '../../api/types.ts'
import { archiverObjects, hasFixedRestoreTarget } from '../../desired/backup.ts'
import { names } from '../../desired/names.ts'
import { claimForBackup, FROM_BACKUP_PREFIX } from '../../desired/restored-claims.ts'
import type { BackupPod, ObservedObject, ObservedState } from '../../ports/observed.ts'
import {
  applyOutdated,
  hasMembers,
  hasOldTemplate,
  isInitialized,
  isPodOutdated,
  isStopping,
  outdatedManifests,
  type PlanContext,
  type PlanRule,
  refusedStep,
  voterPods,
  voterSetOf,
  waitStep,
} from '../context.ts'
import { type Problem, problem, uncertainty } from '../status/finding.ts'
import type { Step } from '../steps.ts'

export function ownObject(
  { objects, cluster }: ObservedState,
  { kind }: Kind,
  name: string,
): ObservedObject | undefined {
  const found = objects.get(shortKey({ kind, name }))
  return found?.controllerUid === cluster.meta.uid ? found : undefined
}

/**
 * Restores a backup. Before any member or Service exists, a Job writes the backup to the data PVC
 * of the first voter. The ensemble then starts with that voter alone, as it does after the restore
 * of a VolumeSnapshot.
 */
export const restoreBackup: PlanRule = ({ observed, desired }) => {
  const { cluster, claims, backups } = observed
  if (hasBegun(observed) || hasMembers(observed)) return undefined
  if (cluster.spec.restore === undefined && backups.check !== undefined) return undefined
  const [wanted, objects, { restore }] = [
    claimForBackup(desired.input),
    desired.restore,
    cluster.spec,
  ]
  const claim = claims.find(
    each => each.restored === cluster.meta.uid && each.restoredFrom?.startsWith(FROM_BACKUP_PREFIX),
  )
  const job = ownObject(observed, KINDS.job, names.restore(cluster.meta.name))
  const old = claims.find(each => each !== claim)
  if (old !== undefined) {
    // An earlier cluster has left PVCs behind. They hold newer data than any backup, so don't
    // restore a backup over them.
    const isMeant =
      restore === undefined ||
      !hasFixedRestoreTarget(restore) ||
      claims.some(each => each.restoredFrom === wanted?.from)
    if (restore === undefined || (isMeant && isInitialized(observed))) return undefined
    const way =
      'remove restore to keep its data, or delete the ZkCluster and its claims and start again'
    return refusedStep(
      'ClaimInTheWay',
      `claim ${old.name} holds the data of an earlier cluster: ${way}`,
    )
  }
  // The cluster existed before and has lost all its disks. Don't restore automatically, because an
  // administrator must decide what to do.
  if (cluster.status.initialized === true) return undefined
  const isOtherState = claim !== undefined && claim.restoredFrom !== wanted?.from
  if (
    job !== undefined &&
    (isOtherState || objects === undefined || outdatedManifests(observed, [objects.job]).length > 0)
  ) {
    return {
      step: 'remove',
      object: job,
      message: 'restarting the restore with the current spec',
    }
  }
  if (job === undefined && backups.restore?.hasPod === true) {
    return waitStep('Restoring', 'waiting for the pod of an earlier restore to stop')
  }
  if (claim?.isDeleting === true)
    return waitStep('ClaimDeleting', `claim ${claim.name} is being deleted`)
  if (claim !== undefined && isOtherState) {
    return { step: 'deleteClaim', claim, message: `claim ${claim.name} was for another restore` }
  }
  if (wanted === undefined || objects === undefined) return undefined
  if (claim === undefined) {
    if (job !== undefined)
      return { step: 'remove', object: job, message: 'the restore has lost its claim' }
    return {
      step: 'apply',
      objects: [wanted.manifest],
      message: 'restoring the first voter from a backup',
    }
  }
  return (
    applyOutdated(observed, [...objects.accounts, objects.job]) ??
    renewIdentity(
      observed,
      restore?.source ?? cluster.spec.backup?.destination,
      backups.restore?.failedPod,
    ) ??
    awaitJob(observed)
  )
}

/**
 * Removes a finished restore Job if a service mesh's sidecar keeps the Job's pod running. The pod
 * keeps the restored volume attached to its node, but the first voter may need that volume on
 * another node. The Job is removed only after the ensemble's ConfigMap and `status.restore` exist,
 * because until then the Job is the only record of the restore.
 */
export const endLingeringRestore: PlanRule = ({ observed }) => {
  const { cluster, backups } = observed
  if (backups.restore?.isLingering !== true || cluster.status.restore === undefined)
    return undefined
  const job = ownObject(observed, KINDS.job, names.restore(cluster.meta.name))
  if (job === undefined || !hasBegun(observed)) return undefined
  return { step: 'remove', object: job, message: 'the restore is complete: stopping its sidecars' }
}

export function hasBegun(observed: ObservedState): boolean {
  return (
    ownObject(observed, KINDS.configMap, names.ensemble(observed.cluster.meta.name)) !== undefined
  )
}

/** How long a pod tries to reach the store with one set of credentials. */
const IDENTITY_RETRY_MS = 180_000

/**
 * Replaces a pod that can't reach the store with its cloud identity. The clouds' webhooks give a
 * pod its identity when it is created, so a restart of the container doesn't help if the identity
 * came late or was corrected. An association of EKS Pod Identity leaves no trace in Kubernetes, so
 * we can only try.
 */
function renewIdentity(
  { nowMs }: ObservedState,
  place: BackupDestination | undefined,
  pod: BackupPod | undefined,
): Step | undefined {
  const usesIdentity = place?.url !== undefined && place.secretName === undefined
  if (!usesIdentity || pod === undefined || nowMs - pod.createdMs < IDENTITY_RETRY_MS) {
    return undefined
  }
  const message = `replacing ${pod.name}, which keeps failing, in case its cloud identity has changed`
  return { step: 'remove', object: pod, message }
}

/**
 * The archiver's pod, if it has never been able to use the store. Any other archiver may hold
 * transactions in memory that a restart would lose.
 */
function lockedOutArchiver({ backups: { archiver } }: ObservedState): BackupPod | undefined {
  const { reason, timeline } = archiver?.answer ?? {}
  return reason === 'StoreFails' && timeline === undefined ? archiver?.pod : undefined
}

function awaitJob({ backups: { restore }, cluster }: ObservedState): Step | undefined {
  if (restore?.result !== undefined) return undefined
  const problem = restore?.problem === undefined ? '' : `: ${restore.problem}`
  return restore?.hasFailed === true
    ? refusedStep('RestoreFailed', `the restore fails${problem}`)
    : waitStep('Restoring', `Job ${names.restore(cluster.meta.name)} restores the backup${problem}`)
}

/**
 * Returns the image that the archiver must keep for now, or undefined if it can use the voters' new
 * image. The archiver keeps its image until all voters are ready with the new one, so that backups
 * continue if the new image doesn't start. Its other settings are updated at once, because the
 * archiver must keep up with the members during a change of TLS or SASL.
 */
function provenImage({ observed, desired }: PlanContext): string | undefined {
  const set = voterSetOf(observed)
  const ready = voterPods(observed).filter(pod => pod.isReady)
  // To tell whether a pod is up to date, compare its revision and not its image, because an
  // admission webhook may rewrite the image.
  const isRolledOut =
    set?.revision !== undefined &&
    !hasOldTemplate(observed, desired) &&
    ready.filter(pod => !isPodOutdated(observed, pod)).length >= set.replicas
  return isRolledOut ? undefined : (observed.backups.archiver?.image ?? ready[0]?.image)
}

/**
 * Starts the archiver once the ensemble exists. Before that, the operator may still discard a first
 * attempt to form the ensemble, and the data of such an attempt must not be archived.
 */
export const startArchiver: PlanRule = world => {
  const { observed, desired } = world
  const { name } = observed.cluster.meta
  const job = ownObject(observed, KINDS.job, names.restore(name))
  if (job !== undefined) return { step: 'remove', object: job, message: 'the restore is complete' }
  if (desired.archiver.length > 0) {
    const { input } = desired
    if (input.facts.keepsArchiver === true) return undefined
    const heldImage = provenImage(world) ?? input.facts.heldImage
    const objects = archiverObjects({ ...input, facts: { ...input.facts, heldImage } })
    return (
      applyOutdated(observed, objects) ??
      renewIdentity(observed, input.cluster.spec.backup?.destination, lockedOutArchiver(observed))
    )
  }
  const object = [KINDS.deployment, KINDS.configMap]
    .map(kind => ownObject(observed, kind, names.archiver(name)))
    .find(found => found !== undefined)
  return object && { step: 'remove', object, message: 'the spec no longer asks for backups' }
}

/** Backups only count as healthy if the archiver itself reports that they are. */
export function backupProblem(observed: ObservedState): Problem | undefined {
  const { cluster, backups } = observed
  const healthy = ['BackupHealthy']
  if (cluster.spec.backup === undefined) return undefined
  if (isStopping(observed)) return uncertainty('Stopped', 'spec.stopped is true', healthy)
  if (observed.migration !== undefined)
    return uncertainty('Migrating', 'the archiver starts when the migration has finished', healthy)
  const { answer, problem: crash, address } = backups.archiver ?? {}
  if (answer?.reason === 'Archiving') return undefined
  if (answer !== undefined) {
    const { reason, message } = answer
    return { reason, message, conditions: healthy, isUnknown: reason === 'Starting' }
  }
  const what = address === undefined ? 'does not run yet' : 'does not answer'
  return (
    problem('ArchiverDown', crash, healthy) ??
    uncertainty('ArchiverUnheard', `the archiver ${what}`, healthy)
  )
}

/**
 * Builds the status of the backups. While the archiver doesn't answer, the status keeps the
 * archiver's last report, so that users can see how old that report is.
 */
export function backupStatus({ cluster, backups }: ObservedState): BackupStatus | undefined {
  if (cluster.spec.backup === undefined) return undefined
  const answer = backups.archiver?.answer
  if (answer?.restorableFrom === undefined) return cluster.status.backup
  return omitUndefined({
    timeline: answer.timeline,
    restorableFrom: answer.restorableFrom,
    restorableUntil: answer.restorableUntil,
    lastZxid: answer.lastZxid,
    lastTransactionTime: answer.lastTransactionTime,
    lastCopyTime: answer.lastCopyTime,
    nextCopyTime: answer.nextCopyTime,
    lastVerificationTime: answer.lastVerificationTime,
    gapFrom: answer.gapFrom,
    gapUntil: answer.gapUntil,
  })
}
