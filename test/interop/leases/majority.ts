/** How the plays of one scene are judged. */

/** `void`: the play could not be set up, or Apache's side did not finish. */
export type Verdict = 'ok' | 'worse' | 'broken' | 'void'

/**
 * Whether the scene has passed, or undefined while further plays can change that. A broken promise
 * fails at once. A comparison depends on the clients' random waits, so the majority of `plays`
 * decides. Void plays are repeated, until there are as many of them as `plays`.
 */
export function judge(verdicts: readonly Verdict[], plays: number): boolean | undefined {
  const count = (verdict: Verdict): number => verdicts.filter(each => each === verdict).length
  if (count('broken') > 0 || count('worse') >= plays / 2) return false
  if (count('ok') > plays / 2) return true
  return count('void') >= plays ? false : undefined
}
