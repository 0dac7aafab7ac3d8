import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zxid } from '../../../lib/wire/ids.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { quorumPacket } from '../../zab/core.ts'
import { membership } from '../../zab/testing/configs.ts'
import { InputQueue, inputFromPackets } from './input-queue.ts'

const entry = (id: bigint) => ({ zxid: zxid(id), bytes: new Uint8Array(0) })

test('writes join the newest input only, and only while it waits', () => {
  const queue = new InputQueue()
  const request = quorumPacket(PacketType.request)
  const sync = { on: 'sync', token: 1, link: undefined } as const
  queue.propose(entry(1n))
  queue.propose(entry(2n))
  queue.push(sync)
  queue.propose(entry(3n))
  queue.forward(request)
  queue.forward(request)
  queue.propose(entry(4n))
  const taken = [queue.shift(), queue.shift(), queue.shift(), queue.shift()]
  queue.propose(entry(5n))
  taken.push(queue.shift())
  queue.propose(entry(6n))
  assert.deepEqual(
    [...taken, queue.shift(), queue.shift()],
    [
      { on: 'propose', entries: [entry(1n), entry(2n)] },
      sync,
      { on: 'propose', entries: [entry(3n)] },
      { on: 'forward', packets: [request, request] },
      { on: 'propose', entries: [entry(4n), entry(5n)] },
      { on: 'propose', entries: [entry(6n)] },
      undefined,
    ],
  )
})

test('only consecutive proposals and consecutive requests share an input', () => {
  const { proposal, request, commit } = PacketType
  const types = [proposal, proposal, commit, commit, request, request, request, proposal]
  const packets = types.map(type => quorumPacket(type))
  const counts = [0, 2, 3, 4, 7].map(start => inputFromPackets(1, packets, start).packets.length)
  assert.deepEqual(counts, [2, 1, 1, 3, 1])
})

test('a reconfig is known while it waits behind other writes', () => {
  const [queue, config] = [new InputQueue(), membership(3, 0)]
  queue.push({ on: 'propose', entries: [] })
  queue.push({ on: 'propose', entries: [], config })
  assert.equal(queue.config, config)
})
