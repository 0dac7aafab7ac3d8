/**
 * The 64-bit id of an ensemble. Apache members can't store an id, so an ensemble gets one only when
 * a leader first has a quorum of zkcluster members. That leader chooses the id. Each member of its
 * quorum writes the id to disk before it acknowledges NEWLEADER, so every later leader of the
 * ensemble has the id.
 *
 * A new id is provisional, and another leader may still choose a different one. The id becomes
 * final when a leader that uses it is established. A final id has its lowest bit set.
 */

/**
 * Stands for "no ensemble id". Apache members use this value, and so do members that never had a
 * zkcluster leader.
 */
export const NO_ENSEMBLE_ID = 0n

const CONFIRMED = 1n

/**
 * Returns a provisional ensemble id, made from an earlier ensemble id or from a random number. It
 * clears the lowest bit, which marks an id as final.
 */
export function proposedEnsembleId(id: bigint): bigint {
  return id & ~CONFIRMED
}

export function confirmedEnsembleId(id: bigint): bigint {
  return id === NO_ENSEMBLE_ID ? NO_ENSEMBLE_ID : id | CONFIRMED
}

export function isConfirmedId(id: bigint): boolean {
  return (id & CONFIRMED) !== 0n
}

/** Whether both ids are known to belong to the same ensemble. */
export function isSameEnsemble(a: bigint, b: bigint): boolean {
  return isConfirmedId(a) && isConfirmedId(b) && a === b
}

/** Whether the ids are known to belong to different ensembles. */
export function isForeignEnsemble(a: bigint, b: bigint): boolean {
  return isConfirmedId(a) && isConfirmedId(b) && a !== b
}

/** Whether both ids are set and differ, whether or not they are final. */
export function areDifferentIds(a: bigint, b: bigint): boolean {
  return (
    a !== NO_ENSEMBLE_ID && b !== NO_ENSEMBLE_ID && proposedEnsembleId(a) !== proposedEnsembleId(b)
  )
}
