/** What a case of `npm run restarts` consists of. */
import type { RestartSite, SiteSetup } from './site.ts'

export type Target = 'leader' | 'sick' | 'other'

export interface HiddenFault extends SiteSetup {
  readonly plant: (site: RestartSite) => unknown
  /** The members to stop, each in an ensemble of its own, and the answer that they must get. */
  readonly answers: Partial<Record<Target, 'yes' | 'no'>>
  /** What the reasons for a "no" must mention. */
  readonly names?: RegExp
  /** True if the sick member is already useless, so that it needn't come back. */
  readonly isSickUseless?: boolean
  /** How long writes may pause, if that is less than after an election. */
  readonly pauseMaxMs?: number
}
