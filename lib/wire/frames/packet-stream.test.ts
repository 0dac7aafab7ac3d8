import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { zxid } from '../ids.ts'
import { type QuorumPacket, writeQuorumPacket } from '../records/quorum.ts'
import { Writer } from '../writer.ts'
import { PacketStream } from './packet-stream.ts'

const idsOf = (...names: string[]) => names.map(id => ({ scheme: 'ip', id }))
const contents = fc.tuple(
  fc.option(fc.nat(2000)),
  fc.constantFrom(null, [], idsOf('a'), idsOf('b'), idsOf('a', 'b'), idsOf('c'.repeat(700))),
)

test('packets keep their data and identities, however chunks are cut and whenever they are read', () => {
  const chunks = fc.array(fc.tuple(fc.nat(3000), fc.nat(3)), { minLength: 1 })
  fc.assert(
    fc.property(fc.array(contents, { maxLength: 20, size: 'max' }), chunks, (all, cuts) => {
      const sent = all.map(([length, authinfo], i) => {
        const data = length === null ? null : Uint8Array.from({ length }, (_, at) => at + i)
        return { type: 1, zxid: zxid(BigInt(i)), data, authinfo }
      })
      const writer = new Writer()
      for (const packet of sent) writeQuorumPacket(writer, packet)
      const stream = new PacketStream(1 << 20)
      const read: QuorumPacket[] = []
      const take = (most: number) => {
        for (let i = 0, next; i < most && (next = stream.next()) !== undefined; i++) read.push(next)
      }
      const bytes = writer.copy()
      for (let at = 0, i = 0; at < bytes.length; i++) {
        const [length, most] = cuts[i % cuts.length]!
        stream.push(bytes.subarray(at, at + length + 1))
        at += length + 1
        take(most)
      }
      take(Infinity)
      assert.deepEqual(read, sent)
      assert.equal(stream.pendingBytes, 0)
      assert.deepEqual(bytes, writer.written(), 'no chunk is changed')
    }),
    { numRuns: 300 },
  )
})
