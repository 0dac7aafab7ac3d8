import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { quorumPacket } from '../core.ts'
import { LogHistory } from '../history/history.ts'
import type { TxnEntry } from '../inputs.ts'
import { SyncBuffer } from './sync-buffer.ts'

function entry(counter: number, text = `${counter}`): TxnEntry {
  return { zxid: makeZxid(1, counter), bytes: new TextEncoder().encode(text) }
}

test('after TRUNC, an own entry stays only if the leader sends the same bytes', () => {
  const history = new LogHistory({ count: 10, maxBytes: 1000, mostBytes: 64 << 20 }, makeZxid(1, 0))
  for (const own of [entry(1), entry(2), entry(3, 'x'), entry(4)]) history.append(own)
  const buffer = new SyncBuffer('trunc', makeZxid(1, 1))
  const sent = [entry(2), entry(3), entry(4)]
  for (const { zxid, bytes } of sent) {
    assert.equal(buffer.take(quorumPacket(PacketType.proposal, zxid, bytes)), undefined)
  }
  assert.deepEqual(buffer.steps(history), {
    cut: { step: 'truncate', log: makeZxid(1, 2), tree: makeZxid(1, 1) },
    append: { step: 'append', entries: sent.slice(1) },
  })
})
