import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { PeerCore, quorumPacket } from '../core.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership, reconfigTxn } from '../testing/configs.ts'
import { emptyState } from '../testing/state.ts'
import { activateConfig, Follower } from './follower.ts'

const LINK = 1

/** A follower with three proposals that are not committed. */
function follower(takesRuns: boolean): { core: PeerCore; stream: Follower } {
  const base = zxid(0n)
  const state = { lastLogged: base, delivered: base, acceptedEpoch: 1, currentEpoch: 1 }
  const config = membership(3, 0)
  const recent = { base, entries: [] }
  const core = new PeerCore({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, { ...state, recent }, config, config)
  for (let i = 1; i <= 3; i++) {
    core.history.append({ zxid: makeZxid(1, i), bytes: new Uint8Array(10) })
  }
  const stream = new Follower(core)
  stream.takesRuns = takesRuns
  return { core, stream }
}

test('a COMMIT also covers earlier proposals if the leader is a zkcluster member', () => {
  for (const takesRuns of [true, false]) {
    const { core, stream } = follower(takesRuns)
    stream.onPacket(quorumPacket(PacketType.commit, makeZxid(1, 2)), LINK, true)
    assert.equal(core.history.delivered, takesRuns ? makeZxid(1, 2) : 0n)
    assert.equal(!core.isLeaving, takesRuns)
  }
})

test('a COMMIT of what was never proposed ends the link, and nothing is delivered', () => {
  for (const takesRuns of [true, false]) {
    const { core, stream } = follower(takesRuns)
    stream.onPacket(quorumPacket(PacketType.commit, makeZxid(1, 4)), LINK, true)
    assert.equal(core.history.delivered, 0n)
    assert.ok(core.isLeaving)
  }
})

test('after a reconfig, a learner reconnects only if its role or its leader has changed', () => {
  const [voting, observing] = [membership(4, 0), membership(3, 1)]
  for (const [change, before, after, designated, next] of [
    ['another member joins', voting, membership(5, 0), 1, undefined],
    ['another member leads', voting, membership(5, 0), 2, 2],
    ['promoted', observing, voting, 1, 1],
    ['demoted', voting, observing, 1, 1],
  ] as const) {
    const options = { ...DEFAULT_ZAB_OPTIONS, me: 4, isReconfigEnabled: true }
    const core = new PeerCore(options, emptyState(1), before, before)
    core.voting.resetVote({ ...core.voting.vote, leader: 1n })
    activateConfig(core, reconfigTxn({ ...after, version: makeZxid(1, 1) }), designated)
    assert.equal(core.takeDeparture()?.next, next, change)
  }
})
