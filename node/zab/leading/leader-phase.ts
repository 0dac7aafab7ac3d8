/** The phases that a leader goes through. */
export type LeaderPhase =
  /** The leader collects the epochs that its learners have accepted. */
  | 'discovery'
  /** acceptedEpoch is being made durable. */
  | 'accepting'
  /** The leader collects promises (ACKEPOCH). */
  | 'promises'
  /** currentEpoch is being made durable. */
  | 'entering'
  /** The leader sends its history, and collects the acks of NEWLEADER. */
  | 'synchronisation'
  | 'established'
  /** The leader makes no new proposals, and hands over once another voter is synchronised. */
  | 'handingOver'

const ORDER: readonly LeaderPhase[] = [
  'discovery',
  'accepting',
  'promises',
  'entering',
  'synchronisation',
  'established',
  'handingOver',
]

export function isLaterPhase(next: LeaderPhase, former: LeaderPhase): boolean {
  return ORDER.indexOf(next) === ORDER.indexOf(former) + 1
}
