/** Reports restored data that is too large for the members' `jute.maxbuffer`. */
import { patchUnchangedCluster } from '../../api/kubectl.ts'
import { MAX_BUFFER_RANGE } from '../../api/limits.ts'
import type { RestoreStatus } from '../../api/types.ts'
import { givenMaxBuffer } from '../../desired/old-settings.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { type PlanRule, refusedStep } from '../context.ts'

/**
 * The result of the restore. It stops naming a limit once the spec has met it, so that users can
 * lower the limit again after they have deleted their large znodes.
 */
export function restoreStatus({ backups, cluster }: ObservedState): RestoreStatus | undefined {
  const found = backups.restore?.result ?? cluster.status.restore
  if (found?.maxBufferBytes === undefined) return found
  const { maxBufferBytes, largestZnode: _path, ...rest } = found
  const needed = Math.min(maxBufferBytes, MAX_BUFFER_RANGE.max)
  return givenMaxBuffer(cluster.spec) >= needed ? rest : { ...found, maxBufferBytes: needed }
}

export const reportRestoredLimit: PlanRule = ({ observed }) => {
  const { maxBufferBytes, largestZnode = 'a znode' } = restoreStatus(observed) ?? {}
  if (maxBufferBytes === undefined) return undefined
  // Round up to whole MiB, so that the znode can grow a little.
  const roomy = Math.ceil(maxBufferBytes / 2 ** 20) * 2 ** 20
  const command = patchUnchangedCluster(observed.cluster, { maxBufferBytes: roomy })
  return refusedStep(
    'MaxBufferTooLow',
    `the restored data needs a spec.maxBufferBytes of at least ${maxBufferBytes}, or clients lose their connection when they rewrite ${JSON.stringify(largestZnode)}. Raise it: ${command}`,
  )
}
