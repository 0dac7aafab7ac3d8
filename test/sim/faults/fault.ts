/** A kind of fault. `heal` of the ensemble must end its effects. */

import type { Ensemble } from '../ensemble.ts'
import type { SeededRandom } from '../event-scheduler.ts'

export interface Fault {
  readonly name: string
  /** Average time between two, in a seed that has this fault. A seed may halve or double it. */
  readonly everyMs: number
  readonly strike: (ensemble: Ensemble, random: SeededRandom) => void
}
