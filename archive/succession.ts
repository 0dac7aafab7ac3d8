/**
 * Decides whether a new timeline may follow an existing one, its parent (archive.md "Ownership").
 */

export interface Evidence {
  /**
   * The evidence that the ensemble descends from the parent timeline. With `identity`, it has the
   * same ensemble id. With `witness`, its oldest znode was created in the parent or one of its
   * predecessors. With `no-data`, there is no such evidence, but those timelines hold no data that
   * could be lost. With `none`, they hold data that this ensemble lacks.
   */
  readonly descent: 'identity' | 'witness' | 'no-data' | 'none'
  /**
   * True if, judging by its id or its epoch, this ensemble wrote the parent timeline and hasn't
   * been restored since.
   */
  readonly seemsWriter: boolean
  /** True if this ensemble shares no address with the parent's ensemble. */
  readonly isElsewhere: boolean
  /**
   * True if this ensemble's leader has all archived transactions, and hasn't contradicted any of
   * them.
   */
  readonly hasAllTransactions: boolean
  /**
   * True if this archiver itself wrote the last objects of the parent timeline, which shows that no
   * other ensemble has continued it.
   */
  readonly hasSeenEnd: boolean
  /** True if the parent appeared after this archiver had looked for a timeline to continue. */
  readonly isParentNew: boolean
  /** True if the parent's ensemble kept serving after this one was restored. */
  readonly isOutlived: boolean
}

export type Succession =
  | { readonly kind: 'lacks-data' | 'outlived' | 'collision' }
  /** The new timeline may follow. `isGap` says that it continues the same history. */
  | { readonly kind: 'follows'; readonly isGap: boolean }
  /**
   * The new timeline may follow if the parent's archiver has stopped. Finding that out takes many
   * seconds, so it is done only when it matters.
   */
  | { readonly kind: 'follows-if-silent'; readonly isGap: boolean; readonly mayBeClone: boolean }

export function successionOf(evidence: Evidence): Succession {
  const { descent, hasSeenEnd } = evidence
  if (descent === 'none') return { kind: 'lacks-data' }
  const isAlike = descent !== 'no-data' && evidence.seemsWriter
  const mayBeClone = isAlike && evidence.isElsewhere && !hasSeenEnd
  const isGap = isAlike && !mayBeClone && evidence.hasAllTransactions
  if (descent === 'identity' && isGap) {
    // If the parent timeline has only just appeared, a second archiver of this ensemble has begun
    // it. Report a collision, so that the next attempt continues that timeline instead of starting
    // another.
    return evidence.isParentNew ? { kind: 'collision' } : { kind: 'follows', isGap }
  }
  if (hasSeenEnd) return { kind: 'follows', isGap }
  if (descent !== 'no-data' && evidence.isOutlived) return { kind: 'outlived' }
  return { kind: 'follows-if-silent', isGap, mayBeClone }
}
