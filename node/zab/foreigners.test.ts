import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type PeerId, zxid } from '../../wire/ids.ts'
import { NO_VOTE, SenderState } from '../../wire/notification.ts'
import { DEFAULT_ZAB_OPTIONS } from './core.ts'
import { Peer } from './peer.ts'
import { membership } from './testing/configs.ts'
import { emptyState } from './testing/state.ts'

const OWN = 0xabn
const FOREIGN = 0xcdn

test('a member is no candidate while too many voters are of another ensemble', () => {
  const state = { ...emptyState(0), ensembleId: OWN }
  const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 4 }, state, membership(4, 0))
  /** Returns the candidates that the member announces afterwards. */
  const hear = (from: PeerId, ensembleId: bigint): readonly bigint[] => {
    const vote = { leader: BigInt(from), zxid: zxid(0n), round: 1n, peerEpoch: 0n, ensembleId }
    const notification = { ...vote, state: SenderState.looking, version: 2, config: undefined }
    const effects = peer.step({ on: 'vote', from, notification })
    const told = effects.flatMap(each => (each.do === 'notify' ? [each.notification.leader] : []))
    return [...new Set(told)]
  }
  peer.step({ on: 'start' })
  assert.deepEqual(hear(1, FOREIGN), [], 'the other three are still a quorum')
  assert.deepEqual(hear(3, FOREIGN), [NO_VOTE])
  assert.deepEqual(hear(3, FOREIGN), [])
  assert.deepEqual(hear(3, 0n), [4n], 'its disk was emptied')
})
