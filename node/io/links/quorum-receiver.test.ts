import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zstdCompressSync } from 'node:zlib'
import { type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { pathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { PacketType, writeQuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { TreeWriter } from '../../storage/snapshots/tree-stream.ts'
import { Database } from '../../tree/database.ts'
import { QuorumReceiver, type ReceivedQuorumData, SNAPSHOT_SIGNATURE } from './quorum-receiver.ts'

const AT: Zxid = zxid(0x100000007n)

function emptyDatabase(): Database {
  return new Database({
    extendedTypes: true,
    emulate353: false,
    digestEnabled: true,
    hashSeed: 1,
  })
}

function filled(): Database {
  const database = emptyDatabase()
  database.tree.begin(AT, 1)
  for (let i = 0; i < 2000; i++) {
    database.tree.create(0, pathAndData(`/node-${i}`, new Uint8Array(i % 50)), OPEN_ACL, 0, 0)
  }
  return database
}

/** DIFF, the snapshot in the requested format, NEWLEADER. */
function stream(database: Database, isCompressed: boolean): Uint8Array {
  const out = new Writer()
  const type = isCompressed ? PacketType.compressedSnap : PacketType.snap
  writeQuorumPacket(out, { type: PacketType.ping, zxid: AT, data: null, authinfo: null })
  writeQuorumPacket(out, { type, zxid: AT, data: null, authinfo: null })
  const tree = new TreeWriter(database, { chunkBytes: 4096 })
  for (let chunk = tree.next(); chunk !== null; chunk = tree.next()) {
    if (isCompressed) out.buffer(zstdCompressSync(chunk))
    else out.raw(chunk)
  }
  if (isCompressed) out.int(0)
  out.string(SNAPSHOT_SIGNATURE)
  writeQuorumPacket(out, { type: PacketType.newLeader, zxid: AT, data: null, authinfo: null })
  return out.copy()
}

function receive(bytes: Uint8Array, pieceBytes: number): ReceivedQuorumData[] {
  const receiver = new QuorumReceiver(1 << 20, emptyDatabase)
  const arrivals: ReceivedQuorumData[] = []
  for (let at = 0; at < bytes.length; at += pieceBytes) {
    arrivals.push(...receiver.push(bytes.slice(at, at + pieceBytes)))
  }
  return arrivals.filter(arrival => arrival.kind !== 'progress')
}

for (const isCompressed of [false, true]) {
  test(`a snapshot between packets, in any pieces (compressed: ${isCompressed})`, () => {
    const database = filled()
    const bytes = stream(database, isCompressed)
    for (const pieceBytes of [1, 7, 1000, 65_536, bytes.length]) {
      const arrivals = receive(bytes, pieceBytes)
      assert.deepEqual(
        arrivals.map(arrival => arrival.kind),
        ['packets', 'snapshot', 'packets'],
      )
      const [, snapshot] = arrivals
      assert.ok(snapshot?.kind === 'snapshot')
      assert.equal(snapshot.zxid, AT)
      assert.equal(snapshot.database.tree.digest, database.tree.digest)
      assert.equal(snapshot.database.tree.nodeCount, database.tree.nodeCount)
    }
  })
}

/** PING, a history in two blocks, NEWLEADER. */
function history(count: number): Uint8Array {
  const out = new Writer()
  const type = PacketType.compressedHistory
  writeQuorumPacket(out, { type: PacketType.ping, zxid: AT, data: null, authinfo: null })
  writeQuorumPacket(out, { type, zxid: AT, data: null, authinfo: null })
  for (let block = 0; block < 2; block++) {
    const packets = new Writer()
    for (let i = 0; i < count; i++) {
      const data = new Uint8Array(100 + i)
      writeQuorumPacket(packets, { type: PacketType.proposal, zxid: AT, data, authinfo: null })
      writeQuorumPacket(packets, { type: PacketType.commit, zxid: AT, data: null, authinfo: null })
    }
    out.buffer(zstdCompressSync(packets.copy()))
  }
  out.int(0)
  writeQuorumPacket(out, { type: PacketType.newLeader, zxid: AT, data: null, authinfo: null })
  return out.copy()
}

test('a compressed history between packets, in any pieces', () => {
  const bytes = history(100)
  for (const pieceBytes of [1, 7, 1000, bytes.length]) {
    const packets = receive(bytes, pieceBytes).flatMap(arrival =>
      arrival.kind === 'packets' ? arrival.packets : [],
    )
    const types = packets.map(packet => packet.type)
    const pairs = Array.from({ length: 200 }, () => [PacketType.proposal, PacketType.commit])
    assert.deepEqual(types, [PacketType.ping, ...pairs.flat(), PacketType.newLeader])
    assert.equal(packets[1 + 2 * 99]!.data?.length, 199)
  }
})

test('a history with other streams or a truncated packet causes a JuteError', () => {
  for (const inner of [
    new Writer().int(PacketType.snap).long(AT).int(-1).int(-1).copy(),
    new Writer().int(PacketType.compressedHistory).long(AT).int(-1).int(-1).copy(),
    new Writer().int(PacketType.commit).long(AT).int(-1).copy(),
  ]) {
    const out = new Writer()
    const type = PacketType.compressedHistory
    writeQuorumPacket(out, { type, zxid: AT, data: null, authinfo: null })
    out.buffer(zstdCompressSync(inner)).int(0)
    assert.throws(() => receive(out.copy(), 1000), JuteError)
  }
})

test('compression saves most of the bytes', () => {
  const database = filled()
  assert.ok(stream(database, true).length * 3 < stream(database, false).length)
})

test('invalid snapshot data causes a JuteError', () => {
  const bytes = stream(filled(), true)
  const damaged = bytes.slice()
  damaged.fill(0x55, 60, 90)
  assert.throws(() => receive(damaged, 1000), JuteError)
  const wrongEnd = stream(filled(), false)
  wrongEnd[wrongEnd.length - 25] = 0x21
  assert.throws(() => receive(wrongEnd, 1000), JuteError)
})
