import type { Log } from '../../../lib/base/ports.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'

/**
 * Warns that a leader or observer master has closed a learner's link because the learner is too slow.
 * The learner can't report that itself, because it only sees its link close.
 */
export function warnOfDroppedLearner(log: Log, member: PeerId | string, reason: string): void {
  log.warn('a follower or observer has fallen behind, and was disconnected', {
    member,
    reason,
    remedy: 'check the CPU, disk and network of that member, or slow down the heaviest writers',
  })
}
