/** What a seed has decided about a run with random faults. */
import type { Procedure } from './administrator/procedures.ts'
import type { EnsembleOptions } from './ensemble.ts'
import type { Fault } from './faults/fault.ts'
import type { SmallLimits } from './limits/small-limits.ts'

export interface Plan extends EnsembleOptions {
  readonly faults: readonly Fault[]
  /** What an administrator does before the faults begin. */
  readonly procedure: Procedure | undefined
  /** Average time between two requests of a client. */
  readonly askEveryMs: number
  /** Whether the run ends with a time in which nothing may break. */
  readonly isCalmAtEnd: boolean
  /** Members have little memory, and a crowd comes to one of them for the first round. */
  readonly hasCrowd: boolean
  /** Each transaction takes a whole piece, so that commits often wait to be applied. */
  readonly hasSlowCommits: boolean
  /** An oracle lets member 1, and never the other voter, go on alone. */
  readonly hasOracle?: boolean
  /** These members send a snapshot to every learner, while other leaders send DIFF or TRUNC. */
  readonly snapshotSenders?: readonly number[]
  readonly theme?: string
  /** A power loss tears this member's writes in any order, which may cost it its vote. */
  readonly tornMember?: number | undefined
  /** The system property `jute.maxbuffer`. */
  readonly maxBufferBytes?: number | undefined
  /** With these, more clients churn the tree, and snapshots last longer. */
  readonly smallLimits?: SmallLimits | undefined
  /** See `CrashPoints.share`. */
  readonly crashPointShare: number
}
