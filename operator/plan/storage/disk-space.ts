/**
 * Checks the members' free disk space. A member that has too little doesn't become a voter, because
 * it would stop when its disk is full and leave the ensemble short of a vote.
 */
import { inBinaryUnits } from '../../api/quantity.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { nextJoiningPod, type PlanRule, refusedStep, voterPods } from '../context.ts'

/**
 * How many snapshots must fit on the disk. One isn't enough, because a member writes a new snapshot
 * before it deletes an old one.
 */
const SNAPSHOTS = 2
/**
 * The minimum space for transaction logs. They grow in steps of 64 MiB, and a new file is started
 * before an old one is purged.
 */
const LOG_LEAST_BYTES = 2 * 64 * 2 ** 20

/**
 * Describes the missing disk space. Returns undefined if the member has enough, or doesn't report
 * it.
 */
export function spaceShortage(
  observed: ObservedState,
  { name, answer }: ObservedPod,
): string | undefined {
  if (answer?.space === undefined) return undefined
  // A joining member may have no snapshot yet, but will get one as large as the others'.
  const sizes = voterPods(observed).map(pod => pod.answer?.space?.snapshotBytes ?? 0)
  const needed = SNAPSHOTS * Math.max(...sizes)
  const { freeBytes, logFreeBytes = LOG_LEAST_BYTES } = answer.space
  if (logFreeBytes < LOG_LEAST_BYTES) {
    const [free, least] = [inBinaryUnits(logFreeBytes), inBinaryUnits(LOG_LEAST_BYTES)]
    return `${name} has ${free} left for transaction logs, which need ${least}`
  }
  if (freeBytes >= needed) return undefined
  const [free, least] = [inBinaryUnits(freeBytes), inBinaryUnits(needed)]
  return `${name} has ${free} left on its disk, and ${SNAPSHOTS} snapshots need ${least}`
}

/**
 * Reports that a member is too short of disk space to become a voter. This rule runs after the
 * rules that could solve the shortage by resizing a volume or restarting a member.
 */
export const reportLowDiskSpace: PlanRule = ({ observed }) => {
  const joiner = nextJoiningPod(observed)
  const shortage = joiner === undefined ? undefined : spaceShortage(observed, joiner)
  if (shortage === undefined) return undefined
  return refusedStep('LittleRoom', `${shortage}: it gets no vote before its volume grows`)
}
