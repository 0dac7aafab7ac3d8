/**
 * The identity of an ensemble: 64 bits, chosen by the first leader whose quorum consists of members
 * that can store an id, which Apache's can't. Like the history, it is durable on each member before
 * that member acknowledges NEWLEADER, so every later leader of the ensemble has it. Until a leader
 * is established with it, another leader may choose another identity. The lowest bit is set once
 * the identity is final.
 */

/**
 * The id of members that have none: Apache members, and members that never had a zkcluster leader.
 */
export const NO_ID = 0n

const CONFIRMED = 1n

/** Makes an id that isn't final yet, from a former id or a random number. */
export function proposedId(id: bigint): bigint {
  return id & ~CONFIRMED
}

export function confirmedId(id: bigint): bigint {
  return id === NO_ID ? NO_ID : id | CONFIRMED
}

export function isConfirmed(id: bigint): boolean {
  return (id & CONFIRMED) !== 0n
}

/** Whether both ids are known to belong to the same ensemble. */
export function isSameEnsemble(a: bigint, b: bigint): boolean {
  return isConfirmed(a) && isConfirmed(b) && a === b
}

/** Whether the ids are known to belong to different ensembles. */
export function isForeign(a: bigint, b: bigint): boolean {
  return isConfirmed(a) && isConfirmed(b) && a !== b
}

/** Whether both ids are set and differ, whether or not they are final. */
export function areDifferentIds(a: bigint, b: bigint): boolean {
  return a !== NO_ID && b !== NO_ID && proposedId(a) !== proposedId(b)
}
