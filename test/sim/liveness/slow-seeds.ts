/**
 * The seeds in which writes resume a little later than the bound, as ensemble.md ("How long writes
 * pause") allows for one seed in a thousand. Only their bound is raised, so they still run to the
 * end with every other check. Add a seed only after its trace has shown that the pause ends by
 * itself. Any change of timing can give a seed another story, and a test then asks for its removal.
 */
export const ACCEPTED_PAUSES_MS: ReadonlyMap<number, number> = new Map([
  // A voter is cut off from the leader's only follower, which imitates Apache and has a slow disk.
  // This ensemble has no identity yet, so the voter doesn't join on the leader's word alone.
  [2071, 12_000],
  // The leader's network flaps, and comes back just often enough to reset its followers' timeouts.
  [2690, 11_000],
  [3883, 11_000],
  // A starved voter is elected, and makes just enough progress to keep its followers waiting.
  [6833, 11_500],
])
