/**
 * Creates `LearnerHandle`s that are already in a given phase, for tests that cover only one part of
 * a leader.
 */
import { NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import type { LinkId } from '../inputs.ts'
import { LearnerHandle } from '../leading/learner-handle.ts'

const LIMIT_TICKS = 10

interface HandleOptions {
  /** The id of the link. It defaults to the learner's id. */
  readonly link?: LinkId
  readonly isObserver?: boolean
  readonly features?: number
  /** The end of the learner's log. */
  readonly last?: Zxid
}

export function promisedHandle(id: PeerId, given: HandleOptions = {}): LearnerHandle {
  const { link = id, isObserver = false, features = 0, last = NO_ZXID } = given
  const handle = new LearnerHandle(link, LIMIT_TICKS)
  handle.register({ id, isObserver, features, ensembleId: 0n, processId: 0n, configVersion: 0n })
  handle.leaderInfoSent()
  handle.epochAcked(last)
  return handle
}

export function upToDateHandle(id: PeerId, given: HandleOptions = {}): LearnerHandle {
  const handle = promisedHandle(id, given)
  handle.beginHistory()
  handle.newLeaderSent(handle.lastLogged, LIMIT_TICKS)
  handle.newLeaderAcked()
  handle.upToDateSent(LIMIT_TICKS)
  return handle
}
