/** The queue for the operator's image: first come, first served. order.ts decides who may join. */
import type { ObjectMeta } from '../api/objects.ts'

export type ClusterRef = Pick<ObjectMeta, 'namespace' | 'name' | 'uid'>

/** An upgrade that has begun, and counts towards the limit. */
export interface UpgradeTurn {
  readonly image: string
  /** True if backups worked before the upgrade. They must then work after it too. */
  readonly hadBackups: boolean
}

export interface Entry extends ClusterRef {
  /** Absent while the ensemble waits. */
  readonly turn?: UpgradeTurn
}

/** What an ensemble asks of the queue in one reconciliation. */
export interface Request {
  /** The upgrade that the ensemble is ready to begin, if any. */
  readonly wanted: UpgradeTurn | undefined
  /** Called if the ensemble has a turn. Returns the turn that it keeps, or undefined to end it. */
  readonly renew: (turn: UpgradeTurn) => UpgradeTurn | undefined
}

/** Returns the queue after a request. */
export function nextQueue(
  queue: readonly Entry[],
  limit: number,
  { namespace, name, uid }: ClusterRef,
  { wanted, renew }: Request,
): readonly Entry[] {
  const own = queue.find(entry => entry.uid === uid)
  const turn = own?.turn === undefined ? wanted : renew(own.turn)
  if (turn === undefined) return queue.filter(entry => entry !== own)
  const joined = own === undefined ? [...queue, { namespace, name, uid }] : queue
  const front = frontOf(joined, limit)
  return joined.map(each => (each.uid === uid && front.includes(each) ? { ...each, turn } : each))
}

/** The ensembles that have a turn, and those for which one is free. */
export function frontOf(queue: readonly Entry[], limit: number): readonly Entry[] {
  const begun = queue.filter(entry => entry.turn !== undefined)
  const waiting = queue.filter(entry => entry.turn === undefined)
  return [...begun, ...waiting.slice(0, Math.max(0, limit - begun.length))]
}
