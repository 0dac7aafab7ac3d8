/** Builds `status.migration`. */

import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { printHostPort } from '../../lib/wire/config-string.ts'
import { counterOf, epochOf } from '../../lib/wire/ids.ts'
import { formatTime } from '../api/time.ts'
import type { MigrationStatus } from '../api/types.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { voterPods } from '../plan/context.ts'
import { servingLeader } from '../plan/gate.ts'
import type { Step } from '../plan/steps.ts'
import type { ObservedState } from '../ports/observed.ts'
import { onlyWhileDue } from './commands.ts'
import { recommendedMemoryLimit } from './desired.ts'
import { nextStep, nextStepAfterFinish } from './next-step.ts'
import {
  digestComparisonOf,
  oldMemberRole,
  reachedStage,
  roleSinceMs,
  unacceptedObstacles,
} from './progress.ts'

/**
 * How far the new members lag behind the leader. It is undefined unless all of them serve in the
 * leader's epoch.
 */
function lagOf(observed: ObservedState): number | undefined {
  const zxid = servingLeader(observed)?.answer.zxid
  const lags = voterPods(observed).map(({ answer }) => {
    if (zxid === undefined || answer?.isServing !== true) return Number.NaN
    if (counterOf(zxid) === 0) return 0
    return epochOf(answer.zxid) === epochOf(zxid)
      ? counterOf(zxid) - counterOf(answer.zxid)
      : Number.NaN
  })
  return lags.length === 0 || lags.some(Number.isNaN) ? undefined : Math.max(0, ...lags)
}

export function migrationStatus(
  observed: ObservedState,
  input: DesiredInput,
  step: Step,
): MigrationStatus | undefined {
  const { migration, cluster } = observed
  const before = cluster.status.migration
  if (migration === undefined) {
    const isOver = before?.record !== undefined || before?.stage === 'Finish'
    const last = before?.stage === 'Finish' ? before.next : before?.afterFinish
    const next = cluster.spec.migrateFrom && last
    return isOver ? { stage: 'Finish', ...omitUndefined({ next }) } : undefined
  }
  const oldMembers = migration.members.map(member => ({
    id: member.id,
    address: printHostPort(member.old.place),
    role: oldMemberRole(member),
    since: formatTime(roleSinceMs(observed, member)),
    ...omitUndefined({ connections: member.answer?.connections }),
  }))
  const stage = reachedStage(observed, migration)
  const obstacles = unacceptedObstacles(observed, migration)
  const due = nextStep({ observed, migration, input, obstacles, step })
  const next = due && onlyWhileDue(cluster, due)
  const status = { stage, ...omitUndefined({ next }), obstacles, oldMembers }
  if (!migration.hasBegun) return status
  const digests = digestComparisonOf(observed)
  const since = digests === before?.digests ? before.digestsSince : undefined
  const trees = observed.pods.flatMap(({ answer }) => (answer?.isServing && answer.shadow) || [])
  const treeBytes = Math.max(...trees.map(each => each.treeBytes))
  return {
    ...status,
    digests,
    digestsSince: since ?? formatTime(observed.nowMs),
    ...omitUndefined({
      afterFinish:
        stage === 'Switch'
          ? onlyWhileDue(cluster, nextStepAfterFinish(cluster, migration))
          : undefined,
      lag: lagOf(observed),
      memoryNeeded: trees.length === 0 ? before?.memoryNeeded : recommendedMemoryLimit(treeBytes),
    }),
    record: migration.record,
  }
}
