/**
 * Decides whether an archiver may begin a new timeline as the successor of an existing timeline,
 * which is called the parent (archive.md "Ownership").
 */

export interface Evidence {
  /**
   * The evidence that this ensemble's data comes from the parent timeline:
   * - `identity`: the ensemble and the parent have the same ensemble id.
   * - `witness`: the ensemble's oldest znode was created in the parent or one of its predecessors.
   * - `no-data`: there is no evidence, but those timelines hold no data that could be lost.
   * - `none`: there is no evidence, and those timelines hold data that this ensemble lacks.
   */
  readonly descent: 'identity' | 'witness' | 'no-data' | 'none'
  /**
   * True if this ensemble seems to be the one that wrote the parent timeline, with no restore since
   * then. The evidence for that is the ensemble's id or its epoch.
   */
  readonly seemsWriter: boolean
  /**
   * True if this ensemble has no member address in common with the ensemble that wrote the parent
   * timeline.
   */
  readonly isElsewhere: boolean
  /**
   * True if this ensemble's leader has all archived transactions, and hasn't contradicted any of
   * them.
   */
  readonly hasAllTransactions: boolean
  /**
   * True if this archiver itself wrote the last files of the parent timeline. In that case, no
   * other ensemble has continued the parent.
   */
  readonly hasSeenEnd: boolean
  /**
   * True if this archiver found no timeline to continue, and the parent timeline appeared only
   * after that search.
   */
  readonly isParentNew: boolean
  /**
   * True if the ensemble that wrote the parent timeline kept serving after this ensemble was
   * restored.
   */
  readonly isOutlived: boolean
}

export type Succession =
  | { readonly kind: 'lacks-data' | 'outlived' | 'collision' }
  /**
   * The new timeline may succeed the parent. `isGap` is true if both timelines belong to the same
   * history, so that the new one is needed only because of a gap in the archived transactions.
   */
  | { readonly kind: 'follows'; readonly isGap: boolean }
  /**
   * The new timeline may succeed the parent only if the parent's archiver has stopped, which the
   * caller must check. That check takes many seconds, so it is made only when needed and isn't part
   * of `Evidence`.
   */
  | { readonly kind: 'follows-if-silent'; readonly isGap: boolean; readonly mayBeClone: boolean }

export function successionOf(evidence: Evidence): Succession {
  const { descent, hasSeenEnd } = evidence
  if (descent === 'none') return { kind: 'lacks-data' }
  const isAlike = descent !== 'no-data' && evidence.seemsWriter
  const mayBeClone = isAlike && evidence.isElsewhere && !hasSeenEnd
  const isGap = isAlike && !mayBeClone && evidence.hasAllTransactions
  if (descent === 'identity' && isGap) {
    // If the parent timeline has only just appeared, a second archiver of this same ensemble must
    // have created it. Report a collision, which makes this archiver try again. It will then
    // continue the parent instead of starting another timeline.
    return evidence.isParentNew ? { kind: 'collision' } : { kind: 'follows', isGap }
  }
  if (hasSeenEnd) return { kind: 'follows', isGap }
  if (descent !== 'no-data' && evidence.isOutlived) return { kind: 'outlived' }
  return { kind: 'follows-if-silent', isGap, mayBeClone }
}
