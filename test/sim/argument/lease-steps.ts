/**
 * Steps 1, 2 and 7 of docs/internals/leases.md, which are about the leases themselves. They hold
 * whether or not a client with a lock happens to be at the wrong member. `SessionSteps` checks the
 * steps about single sessions.
 */

import { counterOf, epochOf } from '../../../lib/wire/ids.ts'
import { PingNotice, readPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { leaseMs } from '../../../node/sessions/lease-times.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { Property } from '../properties/property.ts'
import { Violation } from '../violation.ts'

/** Covers the rounding of floating-point times. */
export const EXACT_MS = 0.01

export class LeaseSteps implements Property {
  readonly name = 'each step of the lease argument'
  checks = 0
  readonly #nowMs: () => number
  /** The epoch from which each member has its lease, and whether it leads that epoch. */
  readonly #roles = new Map<Machine, { readonly epoch: number; readonly leads: boolean }>()
  /** The epoch of each member's newest lease, even if the member has given that lease up. */
  readonly #epochs = new Map<Machine, number>()
  readonly #leaders = new Map<number, Machine>()
  /** The latest end of the leader's own lease in each epoch. */
  readonly #leaderEndsMs = new Map<number, number>()
  readonly #observers = new Set<Machine>()
  #newest = { epoch: 0, establishedAtMs: 0 }
  /** The argument assumes overlapping quorums, and that all members have leases. */
  #isVoid = false

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  get isVoid(): boolean {
    return this.#isVoid
  }

  epochOf(machine: Machine): number | undefined {
    return this.#epochs.get(machine)
  }

  leaderOf(epoch: number): Machine | undefined {
    return this.#leaders.get(epoch)
  }

  onLog(machine: Machine, event: string, { epoch, phase }: LogFacts): void {
    if (event === 'recovers') this.#isVoid = true
    if (event !== 'phase') return
    this.#roles.set(machine, { epoch: Number(epoch), leads: true })
    this.#epochs.set(machine, Number(epoch))
    if (phase === 'established') this.#leaders.set(Number(epoch), machine)
    if (phase !== 'established' || Number(epoch) < this.#newest.epoch) return
    this.#newest = { epoch: Number(epoch), establishedAtMs: this.#nowMs() }
  }

  onSend(machine: Machine, packet: QuorumPacket): void {
    const { type, zxid } = packet
    // A leader may renew its lease, pass it on and leave in one event.
    if (type === PacketType.ping || type === PacketType.upToDate) this.#noteLeaderEnd(machine)
    const isJoining = type === PacketType.followerInfo || type === PacketType.observerInfo
    const isReturned =
      type === PacketType.ping && readPingNotes(packet.authinfo).notice === PingNotice.leaseReturned
    if (isJoining || isReturned) this.#roles.delete(machine)
    if (type === PacketType.observerInfo) this.#observers.add(machine)
    if (type === PacketType.followerInfo) this.#observers.delete(machine)
    if (type !== PacketType.ack || counterOf(zxid) !== 0) return
    this.#roles.set(machine, { epoch: epochOf(zxid), leads: false })
    this.#epochs.set(machine, epochOf(zxid))
  }

  afterEvent(machines: readonly Machine[]): void {
    if (this.#isVoid) return
    let earlierEndMs = Number.POSITIVE_INFINITY
    for (const machine of machines) {
      if (machine.isApache || (machine.isHarmed && !machine.isEmptied)) this.#isVoid = true
      const role = this.#roles.get(machine)
      const leases = machine.server?.ensemble?.leases
      if (role?.leads !== true || leases === undefined) continue
      this.#noteLeaderEnd(machine)
      // A leader that has inherited no session doesn't wait at all.
      if (role.epoch === this.#newest.epoch && Number.isFinite(leases.earlierEndMs)) {
        earlierEndMs = leases.earlierEndMs! - machine.clockAheadMs
      }
    }
    if (!this.#isVoid) for (const machine of machines) this.#judge(machine, earlierEndMs)
  }

  forget(): void {
    this.#isVoid = true
  }

  #noteLeaderEnd(machine: Machine): void {
    const role = this.#roles.get(machine)
    const leases = machine.server?.ensemble?.leases
    if (role?.leads !== true || leases === undefined) return
    const endMs = leases.endMs - machine.clockAheadMs
    if (endMs > (this.#leaderEndsMs.get(role.epoch) ?? 0)) this.#leaderEndsMs.set(role.epoch, endMs)
  }

  #judge(machine: Machine, earlierEndMs: number): void {
    const { id, server } = machine
    const role = this.#roles.get(machine)
    if (role === undefined || server?.ensemble === undefined) return
    const endMs = server.ensemble.leases.endMs - machine.clockAheadMs - EXACT_MS
    if (endMs <= this.#nowMs()) return
    this.checks++
    const lease = (): string => `the lease of member ${id} from epoch ${role.epoch}`
    if (endMs > (this.#leaderEndsMs.get(role.epoch) ?? 0)) {
      throw new Violation(this.name, `${lease()} outlasts that of its leader`)
    }
    const { epoch, establishedAtMs } = this.#newest
    if (role.epoch >= epoch) return
    const { quorum, tickTimeMs } = server.config
    if (endMs - leaseMs(quorum?.syncLimitTicks ?? 0, tickTimeMs) > establishedAtMs) {
      throw new Violation(this.name, `${lease()} began after epoch ${epoch} was established`)
    }
    // The leader may not have heard yet of a lease that an observer master has granted. Until then,
    // the observer gets no session confirmed (step 4), and `ToldFirst` checks that.
    const isRelayed = this.#observers.has(machine) && (quorum?.observerMasterPort ?? 0) > 0
    if (endMs > earlierEndMs && !isRelayed) {
      const lateMs = Math.round(endMs - earlierEndMs)
      throw new Violation(
        this.name,
        `${lease()} lasts ${lateMs} ms longer than epoch ${epoch} waits`,
      )
    }
  }
}
