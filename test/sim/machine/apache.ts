/**
 * Makes a member of ours behave like one of Apache towards the others, by changing what it sends
 * and receives. It has none of our features: no identity of its ensemble, no comparison of
 * histories, no leases, an ack and a commit for each proposal. As a leader it chooses DIFF, TRUNC
 * or SNAP by zxids alone. (`Machine` removes our notes from its disk.)
 */
import { encodeNotification, readNotification } from '../../../lib/wire/frames/notification.ts'
import {
  encodeLeaderInfo,
  encodeLearnerInfo,
  PacketType,
  ProtocolFeature,
  type QuorumPacket,
  readLearnerInfo,
} from '../../../lib/wire/records/quorum.ts'

/** Without identity and disk report, which Apache's members neither send nor read. */
export function plainVote(content: Uint8Array): Uint8Array {
  const notification = readNotification(content)
  if (notification === undefined) return content
  return encodeNotification({ ...notification, ensembleId: 0n, disk: undefined })
}

/** The packet as Apache would send it; undefined: it sends none. */
export function sentByApache(sent: QuorumPacket): QuorumPacket | undefined {
  const packet = withoutLease(sent)
  const { data, type } = packet
  if (type === PacketType.ancestry) return undefined
  if (type === PacketType.leaderInfo) return { ...packet, data: encodeLeaderInfo(0) }
  if (!isInfo(type) || data === null) return packet
  const info = { ...readLearnerInfo(data), features: 0, ensembleId: 0n, processId: 0n }
  return { ...packet, data: encodeLearnerInfo(info) }
}

/**
 * The packet as Apache understands it. Our leader would replace the history of a learner that reads
 * no ANCESTRY (node/zab/synchronisation/leader-sync.ts). Apache's trusts it.
 */
export function readByApache(received: QuorumPacket): QuorumPacket {
  const packet = withoutLease(received)
  const { data, type } = packet
  if (type === PacketType.leaderInfo) return { ...packet, data: encodeLeaderInfo(0) }
  if (!isInfo(type) || data === null) return packet
  const stated = readLearnerInfo(data)
  const info = {
    ...stated,
    // A learner that wants a snapshot also states the zxid 0. Apache finds no such transaction in
    // its log, and sends one.
    features: ProtocolFeature.ancestry | (stated.features & ProtocolFeature.snapshotOnly),
    ensembleId: 0n,
    processId: 0n,
  }
  return { ...packet, data: encodeLearnerInfo(info) }
}

/** A learner that tells no clock gets no lease. */
function withoutLease(packet: QuorumPacket): QuorumPacket {
  return isInfo(packet.type) ? { ...packet, authinfo: null } : packet
}

function isInfo(type: number): boolean {
  return type === PacketType.followerInfo || type === PacketType.observerInfo
}
