import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NO_ZXID } from '../../../lib/wire/ids.ts'
import {
  encodeAncestry,
  encodeLeaderInfo,
  encodeLearnerInfo,
  PacketType,
  ProtocolFeature,
  readLeaderInfo,
  readLearnerInfo,
} from '../../../lib/wire/records/quorum.ts'
import { quorumPacket } from '../../../node/zab/core.ts'
import { readByApache, sentByApache } from './apache.ts'

const INFO = {
  serverId: 3n,
  protocolVersion: 0x10000,
  configVersion: 7n,
  features: ProtocolFeature.runs | ProtocolFeature.ancestry,
  ensembleId: 9n,
}

test("a member with Apache's rules neither sends nor reads our extensions", () => {
  const info = quorumPacket(PacketType.followerInfo, NO_ZXID, encodeLearnerInfo(INFO))
  const sent = sentByApache(info)?.data ?? new Uint8Array(0)
  assert.deepEqual(readLearnerInfo(sent), { ...INFO, features: 0, ensembleId: 0n })
  const read = readLearnerInfo(readByApache(info).data ?? new Uint8Array(0))
  assert.equal(read.features & ProtocolFeature.runs, 0)
  assert.equal(read.ensembleId, 0n)
  const offer = quorumPacket(PacketType.leaderInfo, NO_ZXID, encodeLeaderInfo(INFO.features))
  for (const each of [sentByApache(offer), readByApache(offer)]) {
    assert.equal(readLeaderInfo(each?.data ?? new Uint8Array(0)).features, 0)
  }
  const data = encodeAncestry({ ensembleId: 9n, checksum: 1 })
  assert.equal(sentByApache(quorumPacket(PacketType.ancestry, NO_ZXID, data)), undefined)
})
