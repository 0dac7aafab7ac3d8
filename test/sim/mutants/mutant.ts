/** A mistake in one place of the production code. The simulator must notice it. */
export interface Mutant {
  /** What the member does wrong. */
  readonly name: string
  readonly file: string
  /** Occurs exactly once in the file. */
  readonly find: string
  readonly replace: string
  /** The scene that seeds play besides random faults. Absent: all of them in turn. */
  readonly scene?: string
  /** Seeds play only random faults, all with this theme. */
  readonly theme?: string
  /** Seeds play only random faults, all with a crowd of slow readers. */
  readonly needsCrowd?: boolean
  /** Seeds play only random faults, all with small limits. */
  readonly needsSmallLimits?: boolean
  /** Seeds play the liveness check instead of random faults and scenes. */
  readonly isOfLiveness?: boolean
}

/** The source with the mistake. Throws if the text to find is not there exactly once. */
export function withMistake(source: string, { name, file, find, replace }: Mutant): string {
  const parts = source.split(find)
  if (parts.length === 2) return parts.join(replace)
  throw new Error(`${file} has the text of "${name}" ${parts.length - 1} times, not once`)
}
