/** What a link sends, and in which order. */
import { deepEqual, equal, fail, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, connect as dial, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { zxid } from '../../../lib/wire/ids.ts'
import {
  encodeQuorumPacket,
  PacketType,
  type QuorumPacket,
} from '../../../lib/wire/records/quorum.ts'
import type { TreeWriter } from '../../storage/snapshots/tree-stream.ts'
import { LinkSpeed } from './link-speed.ts'
import { QuorumOutput } from './quorum-output.ts'
import { SNAPSHOT_SIGNATURE } from './quorum-receiver.ts'

async function pair(t: TestContext): Promise<{ near: Socket; far: Socket }> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const address = server.address()
  equal(typeof address, 'object')
  const near = dial((address as { port: number }).port, '127.0.0.1')
  const [far] = (await once(server, 'connection')) as [Socket]
  t.after(() => {
    near.destroy()
    far.destroy()
    server.close()
  })
  return { near, far }
}

/** A tree of a few bytes that counts how often it is closed. */
function treeOf(chunks: readonly string[]): { writer: TreeWriter; closed: () => number } {
  const left = chunks.map(text => Buffer.from(text))
  let closed = 0
  const writer = { next: () => left.shift() ?? null, close: () => closed++ }
  return { writer: writer as unknown as TreeWriter, closed: () => closed }
}

function proposal(counter: number, data: Uint8Array): QuorumPacket {
  return { type: PacketType.proposal, zxid: zxid(BigInt(counter)), data, authinfo: null }
}

const PACKETS = 300
const PACKET_BYTES: number = 1 << 20

test('a learner that reads gets all packets that waited for its snapshot', async t => {
  const { near, far } = await pair(t)
  const stuck: string[] = []
  let progress = 0
  const events = { onProgress: () => progress++, onStuck: (reason: string) => stuck.push(reason) }
  const output = new QuorumOutput(near, events, {
    isAlwaysPacked: false,
    backlogBytes: () => 2 ** 30,
  })
  const tree = treeOf(['tree'])
  output.sendSnapshot(zxid(7n), tree.writer, false)
  const data = new Uint8Array(PACKET_BYTES)
  for (let i = 0; i < PACKETS; i++) output.send(proposal(i, data))
  equal(output.queuedPackets, PACKETS)
  let received = 0
  const wanted = 20 + 4 + 4 + SNAPSHOT_SIGNATURE.length + PACKETS * (PACKET_BYTES + 20)
  const all = Promise.withResolvers<void>()
  far.on('data', (chunk: Buffer) => {
    received += chunk.length
    if (received >= wanted) all.resolve()
  })
  near.once('close', () => all.reject(new Error(`closed after ${received} bytes`)))
  await all.promise
  deepEqual([received, stuck, tree.closed()], [wanted, [], 1])
  equal(progress >= PACKETS, true, 'progress was reported')
})

test('a learner that does not read is disconnected', async t => {
  const { near, far } = await pair(t)
  far.pause()
  const stuck: string[] = []
  const events = { onProgress: () => {}, onStuck: (reason: string) => stuck.push(reason) }
  const output = new QuorumOutput(near, events, {
    isAlwaysPacked: false,
    backlogBytes: () => 2 ** 30,
  })
  const data = new Uint8Array(PACKET_BYTES)
  for (let i = 0; i < PACKETS && stuck.length === 0; i++) {
    output.send(proposal(i, data))
    output.flush()
  }
  deepEqual(stuck, ['notReading'])
})

test('a closed link releases the tree that it was sending', async t => {
  const { near } = await pair(t)
  const output = new QuorumOutput(
    near,
    { onProgress: () => {}, onStuck: () => {} },
    { isAlwaysPacked: false, backlogBytes: () => 2 ** 30 },
  )
  const tree = treeOf(['first', 'second', 'third'])
  output.sendSnapshot(zxid(7n), tree.writer, true)
  output.close()
  near.destroy()
  await once(near, 'close')
  for (let i = 0; tree.closed() === 0 && i < 5000; i++) await new Promise(r => setImmediate(r))
  equal(tree.closed(), 1)
})

/** 100 transactions that compress well, and the type of the packet with which they arrive. */
async function historyOf(t: TestContext, isAlwaysPacked: boolean): Promise<number> {
  const { near, far } = await pair(t)
  const output = new QuorumOutput(
    near,
    { onProgress: () => {}, onStuck: () => {} },
    { isAlwaysPacked, backlogBytes: () => 2 ** 30 },
  )
  const bytes = new Uint8Array(1000)
  const entries = Array.from({ length: 100 }, (_, i) => ({ zxid: zxid(BigInt(i + 1)), bytes }))
  output.sendHistory(entries, zxid(100n))
  const [chunk] = (await once(far, 'data')) as [Buffer]
  return chunk.readInt32BE(0)
}

test('a history is compressed if the link is slow or compression is always on', async t => {
  equal(await historyOf(t, false), PacketType.proposal)
  equal(await historyOf(t, true), PacketType.compressedHistory)
})

test('a link is slow when its socket stayed full for long', () => {
  const speed = new LinkSpeed()
  speed.waited(1, 49)
  equal(speed.isSlow, false, 'the event loop may have been busy')
  speed.waited(1 << 20, 51)
  equal(speed.isSlow, true, '10 MB/s')
  speed.waited(100 << 20, 900)
  equal(speed.isSlow, false, 'more than 100 MB/s')
})

test('large packets keep their place among small ones, also while the socket is full', async t => {
  const { near, far } = await pair(t)
  const events = { onProgress: () => {}, onStuck: (reason: string) => fail(reason) }
  const options = { isAlwaysPacked: false, backlogBytes: () => 2 ** 30 }
  const output = new QuorumOutput(near, events, options)
  const packets = Array.from({ length: 24 }, (_, i) =>
    proposal(i, new Uint8Array(i % 3 === 0 ? 10 : 900_000).fill(i)),
  )
  for (const [i, packet] of packets.entries()) {
    const queued = output.queuedBytes
    output.send(packet)
    equal(output.queuedBytes - queued, encodeQuorumPacket(packet).length)
    if (i % 4 === 3) output.flush()
  }
  near.end()
  ok((await buffer(far)).equals(Buffer.concat(packets.map(encodeQuorumPacket))))
})
