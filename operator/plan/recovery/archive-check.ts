/**
 * Keeps a ZkCluster from starting empty beside its own backups. That would happen if its manifest
 * has `backup` but no `restore`, and is applied again after the volumes were lost. The operator has
 * no access to the store, so a Job looks for backups before the first start.
 */
import { KINDS } from '../../api/kinds.ts'
import { patchCluster } from '../../api/kubectl.ts'
import { archiveCheckObjects, FOUND_ANNOTATION } from '../../desired/backup.ts'
import { names } from '../../desired/names.ts'
import type { ObservedArchiveCheck, ObservedState } from '../../ports/observed.ts'
import {
  applyOutdated,
  hasMembers,
  isInitialized,
  outdatedManifests,
  type PlanRule,
  refusedStep,
  waitStep,
} from '../context.ts'
import type { Step } from '../steps.ts'
import { hasBegun, ownObject } from './backups.ts'

/**
 * How long the first start waits for an answer. A Job that fails can't reach the store, although a
 * new cloud identity may need a moment. One that hasn't failed may be waiting for a node or for the
 * image, as the members would.
 */
const PATIENCE_MS = { failing: 60_000, silent: 300_000 } as const

/** If Kubernetes refuses the Job, the ensemble starts anyway, unless backups are known to exist. */
export function maySkipArchiveCheck(observed: ObservedState): boolean {
  return observed.backups.check?.found === undefined || hasMembers(observed)
}

export const checkArchive: PlanRule = ({ observed, desired }) => {
  const { cluster, claims, backups } = observed
  const { check } = backups
  const job = check && ownObject(observed, KINDS.job, names.restore(cluster.meta.name))
  const isNew = !(hasBegun(observed) || hasMembers(observed) || isInitialized(observed))
  const objects = isNew && claims.length === 0 ? archiveCheckObjects(desired.input) : undefined
  // A Job that keeps failing would hold on to the room that a voter needs.
  if (objects === undefined) {
    return job && { step: 'remove', object: job, message: 'the search for backups is over' }
  }
  if (job !== undefined && outdatedManifests(observed, [objects.job]).length > 0) {
    return { step: 'remove', object: job, message: 'looking for backups with the current spec' }
  }
  if (job !== undefined && check?.found !== undefined && !check.isRecorded) {
    // The pod has the only copy of the answer, and is deleted if its node is scaled away.
    const annotations = { [FOUND_ANNOTATION]: JSON.stringify(check.found) }
    return { step: 'label', object: job, labels: {}, annotations, message: 'backups were found' }
  }
  return (
    applyOutdated(observed, [...objects.accounts, objects.job]) ??
    (check && awaitAnswer(observed, check))
  )
}

function awaitAnswer(
  { cluster, nowMs }: ObservedState,
  { found, isComplete, hasFailed, createdMs }: ObservedArchiveCheck,
): Step | undefined {
  if (found !== undefined && found.timeline !== cluster.spec.backup?.takeOver) {
    const until = found.time === undefined ? '' : ` up to ${found.time}`
    return refusedStep(
      'BackupExists',
      `the volumes are empty, but backup.destination holds backups of this cluster${until}. ` +
        `To restore them, add restore: {} to the spec: ${patchCluster(cluster, { restore: {} })}. ` +
        `To start empty, choose another destination, or set backup.takeOver: ${found.timeline}`,
    )
  }
  const patienceMs = hasFailed ? PATIENCE_MS.failing : PATIENCE_MS.silent
  if (isComplete || nowMs - createdMs >= patienceMs) return undefined
  return waitStep(
    'Creating',
    `Job ${names.restore(cluster.meta.name)} looks for earlier backups of this cluster, for up to ${patienceMs / 1000} s`,
  )
}
