/**
 * Queues the inputs that the consensus code hasn't processed yet. Under load, most of them are
 * proposals and forwarded requests. Consecutive proposals are merged into one input, and so are
 * consecutive forwarded requests. Consensus handles one input with many writes faster than many
 * separate inputs.
 */
import { RingQueue } from '../../../lib/base/ring.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { LinkId, PeerInput, TxnEntry } from '../../zab/inputs.ts'

export class InputQueue {
  readonly #inputs = new RingQueue<PeerInput>()
  /**
   * These two fields let new items be merged into the newest queued input. `#proposed` is that
   * input's list of log entries, and `#forwarded` is its list of packets with forwarded requests.
   * At most one of the fields is set. Both are undefined if the input can't take more items.
   */
  #proposed: TxnEntry[] | undefined = undefined
  #forwarded: QuorumPacket[] | undefined = undefined

  get isEmpty(): boolean {
    return this.#inputs.length === 0
  }

  /** The configuration that a queued reconfig proposes, if there is one. */
  get config(): Membership | undefined {
    for (let at = 0; at < this.#inputs.length; at++) {
      const input = this.#inputs.at(at)
      if (input?.on === 'propose' && input.config !== undefined) return input.config
    }
    return undefined
  }

  push(input: PeerInput): void {
    this.#inputs.push(input)
    this.#endLists()
  }

  propose(entry: TxnEntry): void {
    if (this.#proposed === undefined) {
      const entries = [entry]
      this.push({ on: 'propose', entries })
      this.#proposed = entries
    } else this.#proposed.push(entry)
  }

  forward(packet: QuorumPacket): void {
    if (this.#forwarded === undefined) {
      const packets = [packet]
      this.push({ on: 'forward', packets })
      this.#forwarded = packets
    } else this.#forwarded.push(packet)
  }

  shift(): PeerInput | undefined {
    if (this.#inputs.length === 1) this.#endLists()
    return this.#inputs.shift()
  }

  #endLists(): void {
    this.#proposed = undefined
    this.#forwarded = undefined
  }
}

/**
 * Builds one consensus input from `packets[start]`. If that packet is a PROPOSAL or a REQUEST, the
 * packets of the same type that directly follow it are included.
 */
export function inputFromPackets(
  link: LinkId,
  packets: readonly QuorumPacket[],
  start: number,
): Extract<PeerInput, { on: 'packets' }> {
  const { type } = packets[start]!
  let end = start + 1
  if (type === PacketType.proposal || type === PacketType.request) {
    while (end < packets.length && packets[end]!.type === type) end++
  }
  return { on: 'packets', link, packets: packets.slice(start, end) }
}
