/**
 * The order in which a learner stores its leader's history before it acknowledges NEWLEADER. Each
 * step is durable before the next one begins, and a crash between any two of them must be safe
 * (docs/internals/safety.md).
 */
import type { AdmissionSteps } from '../disks/admission.ts'
import type { DiskStep } from '../effects.ts'
import type { ConfigSteps } from './config-steps.ts'
import type { HistorySteps } from './sync-buffer.ts'

interface LearnerSteps extends AdmissionSteps, ConfigSteps, HistorySteps {
  readonly refill?: DiskStep | undefined
  readonly currentEpoch?: DiskStep | undefined
}

const ORDER: readonly (keyof LearnerSteps)[] = [
  // Copy what the leader lacks while nothing has been changed yet.
  'rescue',
  // Give up the vote while the disk has only a part of its first history, or of a recovery.
  'refill',
  // The files of a configuration come before the history that has its reconfig.
  'configBeforeCut',
  // Truncate the log, or replace all files with the leader's snapshot.
  'cut',
  // The member's own open reconfig is forgotten only now, because until the cut, another leader
  // could have committed it.
  'configAfterCut',
  'append',
  // The decision of a recovery follows its history, and gives the member its vote back.
  'lineage',
  // Until here, the former id shows that the member has acknowledged nothing since a recovery.
  'ensembleId',
  // The epoch vouches for all of the above in the next election.
  'currentEpoch',
]

export function inSafeOrder(steps: LearnerSteps): DiskStep[] {
  return ORDER.flatMap(name => steps[name] ?? [])
}
