import assert from 'node:assert/strict'
import { test } from 'node:test'
import { counterOf, makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { PeerCore } from '../core.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership, reconfigTxn } from '../testing/configs.ts'
import { upToDateHandle } from '../testing/handles.ts'
import { sentDuring } from '../testing/sent-packets.ts'
import { Broadcast } from './broadcast.ts'
import { SyncRequests } from './sync-requests.ts'

const at = (counter: number) => makeZxid(1, counter)
const entries = (...counters: number[]) =>
  counters.map(counter => ({ zxid: at(counter), bytes: new Uint8Array(1) }))

/** Member 1 leads five voters. Link numbers equal member ids. */
function leader() {
  const recent = { base: zxid(0n), entries: [] }
  const state = { lastLogged: zxid(0n), delivered: zxid(0n), acceptedEpoch: 1, currentEpoch: 1 }
  const options = { ...DEFAULT_ZAB_OPTIONS, me: 1, isReconfigEnabled: true }
  const core = new PeerCore(options, { ...state, recent }, membership(5, 0), membership(5, 0))
  const handles = new Map([2, 3, 4, 5].map(id => [id, upToDateHandle(id)]))
  const broadcast = new Broadcast(core, handles, new SyncRequests(core, handles), 1)
  broadcast.refresh()
  /** Returns the counter of the last commit. */
  const ack = (id: number, counter: number) => {
    if (id === 1) broadcast.onDurable(at(counter), false)
    else broadcast.onAck(handles.get(id)!, at(counter))
    return counterOf(core.history.delivered)
  }
  return { core, broadcast, ack }
}

test('proposals of one step are committed as far as a quorum has them', () => {
  const { broadcast, ack } = leader()
  broadcast.propose(entries(1, 2, 3, 4, 5, 6), undefined)
  assert.deepEqual(
    [ack(2, 6), ack(3, 2), ack(4, 4), ack(1, 3), ack(5, 5), ack(1, 6), ack(3, 6)],
    [0, 0, 2, 3, 4, 5, 6],
  )
})

test('behind a committed reconfig only the new quorum counts', () => {
  const { core, broadcast, ack } = leader()
  const config = { ...membership(3, 0), version: at(3) }
  broadcast.propose(entries(1, 2), undefined)
  broadcast.propose([{ zxid: at(3), bytes: reconfigTxn(config) }], config)
  broadcast.propose(entries(4, 5, 6), undefined)
  assert.deepEqual([ack(1, 6), ack(2, 5), ack(4, 1)], [0, 0, 1])
  assert.deepEqual(
    sentDuring(core, 3, () => ack(4, 3)),
    ['COMMIT 2', 'COMMITANDACTIVATE 3', 'COMMIT 4', 'COMMIT 5'],
  )
})

test('a gap among proposals ends the role, and none of them is sent', () => {
  const { core, broadcast } = leader()
  assert.deepEqual(
    sentDuring(core, 2, () => broadcast.propose(entries(1, 3), undefined)),
    [],
  )
  assert.ok(core.isLeaving)
})
