/**
 * The seeds in which writes resume a little later than the bound, as ensemble.md ("How long writes
 * pause") allows for one seed in a thousand. Only their bound is raised, so they still run to the
 * end with every other check. Add a seed only after its trace has shown that the pause ends by
 * itself. Any change of timing can give a seed another story, and a test then asks for its removal.
 */
export const ACCEPTED_PAUSES_MS: ReadonlyMap<number, number> = new Map([
  // A starved voter with a closed quorum port is elected, and keeps the others waiting in turn.
  [9759, 13_000],
])
