/** What a leader must show before the archive continues with its transactions. */
import { deepEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, sessionId, type Zxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import {
  encodeAncestry,
  encodeLeaderInfo,
  PacketType,
  ProtocolFeature,
} from '../lib/wire/records/quorum.ts'
import { DIGEST_VERSION, type SingleTxn, writeTxn } from '../lib/wire/records/txn.ts'
import { headerChecksumOf } from '../lib/wire/records/txn-identity.ts'
import { Writer } from '../lib/wire/writer.ts'
import { ArchiveFollower, type TimelineTip } from './follower.ts'
import { newDatabase } from './replay.ts'

const z = (counter: number): Zxid => makeZxid(1, counter)

function entry(
  counter: number,
  timeMs: number = 1,
  treeDigest: bigint = newDatabase().tree.digest,
): Uint8Array {
  const writer = new Writer()
  const body = { type: OpCode.createSession, timeoutMs: 1 } as const
  const digest = { version: DIGEST_VERSION, treeDigest }
  writeTxn(writer, { clientId: sessionId(1n), cxid: 0, zxid: z(counter), timeMs, body, digest })
  return writer.copy()
}

const TIP: TimelineTip = { zxid: z(5), last: { entry: entry(5), after: z(4) }, ensemble: '0x10' }

/** A link on which the leader has sent LEADERINFO. */
function link(tip: TimelineTip | undefined, features: number) {
  const seen: unknown[] = []
  const follower = new ArchiveFollower(tip, {
    send: ({ type, zxid }) => type === PacketType.ackEpoch && seen.push('asks after', zxid),
    transaction: zxid => seen.push(zxid),
    upToDate: tree => seen.push(tree?.database.lastZxid ?? 'up to date'),
  })
  const send = (type: number, zxid: Zxid = z(0), data: Uint8Array | null = null): void =>
    follower.onPacket({ type, zxid, data, authinfo: null })
  send(PacketType.leaderInfo, z(0), encodeLeaderInfo(features))
  return { follower, send, seen }
}

const OTHER = { cause: 'other-history' }

test("Apache's leader must send the last archived transaction again", () => {
  const { send, seen } = link(TIP, 0)
  for (const counter of [5, 6, 6]) send(PacketType.inform, z(counter), entry(counter))
  send(PacketType.upToDate)
  deepEqual(seen, ['asks after', z(4), z(6), 'up to date'])
  throws(() => send(PacketType.inform, z(8), entry(8)), { cause: 'gap' })
  throws(() => link(TIP, 0).send(PacketType.inform, z(5), entry(5, 2)), OTHER)
  throws(() => link(TIP, 0).send(PacketType.upToDate), OTHER)
  throws(() => link(TIP, 0).send(PacketType.trunc, z(3)), OTHER)
  deepEqual(link({ ...TIP, last: undefined }, 0).seen, ['asks after', -1n])
})

test('our leader must have the same identity, and the same last transaction', () => {
  const ancestry = (ensembleId: bigint, checksum: number) => (): void =>
    link(TIP, ProtocolFeature.ancestry).send(
      PacketType.ancestry,
      z(5),
      encodeAncestry({ ensembleId, checksum }),
    )
  deepEqual(link(TIP, ProtocolFeature.ancestry).seen, ['asks after', z(5)])
  ancestry(0x11n, 0)()
  throws(ancestry(0x21n, 0), OTHER)
  throws(ancestry(0x11n, 1234), OTHER)
  throws(ancestry(0n, 0), { cause: 'gap' })
})

test("a tree includes what followed it, and counts only with the leader's digest", () => {
  const sync = (last: Uint8Array): unknown => {
    const { follower, send, seen } = link(undefined, 0)
    follower.onSnapshot(z(5), newDatabase())
    send(PacketType.inform, z(6), last)
    send(PacketType.upToDate)
    return seen
  }
  deepEqual(sync(entry(6)), ['asks after', -1n, z(6)])
  throws(() => sync(entry(6, 1, 7n)), /expected 0x7, as the leader had/)
})

test('a new session with another digest shows that the tree was replaced', () => {
  const { send } = link(TIP, 0)
  send(PacketType.inform, z(5), entry(5))
  send(PacketType.upToDate)
  throws(() => send(PacketType.inform, z(6), entry(6, 1, 7n)), OTHER)
})

test('a failed multi is the same after Apache has replaced its parts by errors', () => {
  const failed = (first: SingleTxn, timeMs: number): Uint8Array => {
    const writer = new Writer()
    const body = { type: OpCode.multi, txns: [first, { type: OpCode.error, err: -101 }] } as const
    writeTxn(writer, { clientId: sessionId(1n), cxid: 0, zxid: z(5), timeMs, body, digest: null })
    return writer.copy()
  }
  const last = { entry: failed({ type: OpCode.delete, path: '/a' }, 1), after: z(4) }
  const repeat = (timeMs: number): void =>
    link({ ...TIP, last }, 0).send(
      PacketType.inform,
      z(5),
      failed({ type: OpCode.error, err: 0 }, timeMs),
    )
  repeat(1)
  throws(() => repeat(2), OTHER)
})

test('a zkcluster leader may hold the last transaction in another form', () => {
  const withoutDigest = entry(5).subarray(0, -12)
  const meet = (held: Uint8Array) => (): void => {
    const data = encodeAncestry({ ensembleId: 0x11n, checksum: headerChecksumOf(held) })
    link(TIP, ProtocolFeature.ancestry).send(PacketType.ancestry, z(5), data)
  }
  meet(withoutDigest)()
  throws(meet(entry(5, 2)), OTHER)
})

test('a leader of version 0.2 is refused, because its checksums would suggest another history', () => {
  throws(() => link(TIP, 63), /the leader runs zkcluster 0\.2 or older/)
})

test('a proposal is archived only with its commit', () => {
  const { send, seen } = link(TIP, 0)
  for (const n of [5, 6, 7]) send(PacketType.proposal, z(n), entry(n))
  for (const n of [5, 6]) send(PacketType.commit, z(n))
  deepEqual(seen, ['asks after', z(4), z(6)])
  send(PacketType.informAndActivate, z(7), Uint8Array.of(...new Uint8Array(8), ...entry(7)))
  deepEqual(seen.at(-1), z(7))
})

test('a reconfiguration is archived without the id of the next leader, and pings get an answer', () => {
  const [sent, entries]: [number[], Uint8Array[]] = [[], []]
  const follower = new ArchiveFollower(TIP, {
    send: ({ type }) => sent.push(type),
    transaction: (_zxid, bytes) => entries.push(bytes),
    upToDate: () => {},
  })
  const send = (type: number, n = 0, data: Uint8Array | null = null) =>
    follower.onPacket({ type, zxid: z(n), data, authinfo: null })
  send(PacketType.leaderInfo, 0, encodeLeaderInfo(ProtocolFeature.ancestry))
  send(PacketType.proposal, 6, entry(6))
  send(PacketType.commitAndActivate, 6)
  for (const type of [PacketType.ping, PacketType.newLeader, PacketType.upToDate, PacketType.ping])
    send(type)
  send(PacketType.informAndActivate, 7, new Writer().long(3n).raw(entry(7)).copy())
  deepEqual(entries, [entry(6), entry(7)])
  deepEqual(sent, [PacketType.ackEpoch, PacketType.ack, PacketType.ack, PacketType.ping])
  throws(() => link(undefined, 0).send(PacketType.diff), /without data/)
})

test('the end of a session may change the digest only if it can have deleted znodes', () => {
  const close = (paths: string[]) => {
    const { send } = link(TIP, 0)
    const writer = new Writer()
    writeTxn(writer, {
      clientId: sessionId(1n),
      cxid: 0,
      zxid: z(6),
      timeMs: 1,
      body: { type: OpCode.closeSession, paths },
      digest: { version: DIGEST_VERSION, treeDigest: 7n },
    })
    send(PacketType.inform, z(5), entry(5))
    send(PacketType.inform, z(6), writer.copy())
  }
  close(['/lock'])
  throws(() => close([]), OTHER)
})
