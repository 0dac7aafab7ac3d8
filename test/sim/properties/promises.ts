/**
 * What a member tells others about its own disk stays true when the power is lost: the epochs that
 * it has accepted and entered, the end of its log, and what it acknowledges. The other members
 * build on it. A member promises each epoch once. Without these checks, two members would have to
 * crash within milliseconds to show a mistake.
 */

import { counterOf, epochOf, hex } from '../../../lib/wire/ids.ts'
import {
  PacketType,
  packetName,
  type QuorumPacket,
  readAckEpoch,
} from '../../../lib/wire/records/quorum.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { EPOCH_FILES } from '../../../node/storage/metadata/epoch-files.ts'
import { isDurable } from '../machine/durable-history.ts'
import { type LogFacts, type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Promises implements Property {
  readonly name = 'what a member says is on its disk'
  checks = 0
  /** A member assumes a late epoch at each start at which its file is lost. */
  readonly #assumed = new Map<Machine, number>()
  /** The newest epoch that a member has promised. A second promise could elect a second leader. */
  readonly #promised = new Map<Machine, number>()
  readonly #sent: { readonly machine: Machine; readonly packet: QuorumPacket }[] = []

  onSend(machine: Machine, packet: QuorumPacket): void {
    const { ack, ackEpoch, leaderInfo, newLeader } = PacketType
    const { type } = packet
    if (type === ack || type === ackEpoch || type === leaderInfo || type === newLeader) {
      this.#sent.push({ machine, packet })
    }
  }

  onLog(machine: Machine, _event: string, { assumed }: LogFacts): void {
    if (assumed !== undefined) this.#assumed.set(machine, Number(assumed))
  }

  afterEvent(): void {
    if (this.#sent.length === 0) return
    for (const { machine, packet } of this.#sent.splice(0)) this.#judge(machine, packet)
  }

  #judge(machine: Machine, packet: QuorumPacket): void {
    const { hasRot, id, isHarmed, isRunning, peer, volume } = machine
    if (hasRot || isHarmed) this.#promised.delete(machine)
    if (!isRunning || hasRot || isHarmed) return
    this.checks++
    const { type, zxid } = packet
    const epoch = type === PacketType.ackEpoch ? (peer?.epoch ?? -1) : epochOf(zxid)
    if (isPromise(packet)) {
      if (epoch <= (this.#promised.get(machine) ?? -1)) {
        throw new Violation(this.name, `member ${id} promises epoch ${epoch} again`)
      }
      this.#promised.set(machine, epoch)
    }
    const isOfEpoch = type !== PacketType.ackEpoch && counterOf(zxid) === 0
    const isEntered = type === PacketType.newLeader || type === PacketType.ack
    const file = isEntered ? EPOCH_FILES.current : EPOCH_FILES.accepted
    const isKept = isOfEpoch
      ? this.#epochOn(machine, file) >= epoch
      : zxid <= 0n || isDurable(volume, VERSION_DIR, zxid)
    const isPromised = type !== PacketType.ackEpoch || this.#epochOn(machine, file) >= epoch
    if (isKept && isPromised) return
    const what = isKept ? `accepted epoch ${epoch}` : hex(zxid)
    throw new Violation(this.name, `${packetName(type)} of member ${id} comes before ${what}`)
  }

  /** The epoch that this file has after a power loss; -1: none. */
  #epochOn(machine: Machine, name: string): number {
    const file = machine.volume.durable.get(`${VERSION_DIR}/${name}`)
    if (file === undefined) return this.#assumed.get(machine) ?? -1
    if (!file.isSynced(0, file.length)) return -1
    return Number(decodeUtf8(file.read(0, file.length), 0, file.length))
  }
}

/** Whether it counts for a quorum of promises (quorum.md "Discovery"). */
function isPromise({ type, data }: QuorumPacket): boolean {
  return type === PacketType.ackEpoch && data !== null && readAckEpoch(data) !== -1
}
