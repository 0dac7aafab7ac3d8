/**
 * The inputs that consensus has not taken yet. Under load most of them are proposals and forwarded
 * requests. Consecutive inputs of these kinds are merged into one, because handling an extra write
 * in the same consensus step is cheaper than running another step.
 */
import { Ring } from '../../lib/base/ring.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import { PacketType, type QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { Entry, Input, LinkId } from '../zab/inputs.ts'

export class InputQueue {
  readonly #inputs = new Ring<Input>()
  /**
   * The list of entries or packets in the newest input, as long as more may be added to that input.
   */
  #proposed: Entry[] | undefined = undefined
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

  push(input: Input): void {
    this.#inputs.push(input)
    this.#endLists()
  }

  propose(entry: Entry): void {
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

  shift(): Input | undefined {
    if (this.#inputs.length === 1) this.#endLists()
    return this.#inputs.shift()
  }

  #endLists(): void {
    this.#proposed = undefined
    this.#forwarded = undefined
  }
}

/** Builds the input that begins with packets[start]. */
export function packetsFrom(
  link: LinkId,
  packets: readonly QuorumPacket[],
  start: number,
): Extract<Input, { on: 'packets' }> {
  const { type } = packets[start]!
  let end = start + 1
  if (type === PacketType.proposal || type === PacketType.request) {
    while (end < packets.length && packets[end]!.type === type) end++
  }
  return { on: 'packets', link, packets: packets.slice(start, end) }
}
