import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, NO_ZXID } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { epochZxid, PeerCore, quorumPacket } from '../core.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { sentDuring } from '../testing/sent-packets.ts'
import { emptyState } from '../testing/state.ts'
import { ObserverMaster } from './observer-master.ts'

const LEADER = 7
const OBSERVER = 8

test('an Apache observer gets the answer to each sync at its place among the commits', () => {
  const config = membership(3, 1)
  const core = new PeerCore({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(1), config, config)
  const master = new ObserverMaster(core, 1, LEADER)
  master.onAccepted(OBSERVER)
  master.onPacket(OBSERVER, quorumPacket(PacketType.observerInfo))
  master.onPacket(OBSERVER, quorumPacket(PacketType.ackEpoch, core.history.last))
  master.onPacket(OBSERVER, quorumPacket(PacketType.ack, epochZxid(1)))
  const sync = new Writer().long(1n).int(1).int(OpCode.sync).copy()
  const commit = (n: number) =>
    master.inform({ zxid: makeZxid(1, n), bytes: new Uint8Array(32) }, undefined)

  const sent = sentDuring(core, OBSERVER, () => {
    for (const n of [1, 2]) {
      master.onPacket(OBSERVER, quorumPacket(PacketType.request, NO_ZXID, sync))
      commit(n)
    }
    commit(3)
    for (const n of [1, 2]) master.onAnswer(quorumPacket(PacketType.sync, makeZxid(1, n)))
    commit(4)
  })
  deepEqual(sent, ['INFORM 1', 'SYNC 0', 'INFORM 2', 'SYNC 0', 'INFORM 3', 'INFORM 4'])
})

test('a master accepts an observer that is level with it, but not one that is ahead', () => {
  const isAccepted = (counter: number) => {
    const config = membership(3, 1)
    const core = new PeerCore({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(1), config, config)
    core.history.append({ zxid: makeZxid(1, 1), bytes: new Uint8Array(32) })
    core.history.deliverNext()
    const master = new ObserverMaster(core, 1, LEADER)
    master.onAccepted(OBSERVER)
    master.onPacket(OBSERVER, quorumPacket(PacketType.observerInfo))
    master.onPacket(OBSERVER, quorumPacket(PacketType.ackEpoch, makeZxid(1, counter)))
    return [...master.learners].length === 1
  }
  deepEqual([1, 2].map(isAccepted), [true, false])
})
