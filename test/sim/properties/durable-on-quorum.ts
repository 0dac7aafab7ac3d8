/**
 * An acknowledged write is on the disks of a quorum, so no power loss can take it. A leader that
 * commits a transaction needs a quorum of each configuration that may be in force.
 */

import type { Membership } from '../../../lib/wire/config-string.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { isQuorum, quorumRule } from '../../../lib/wire/quorum-rule.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { Answer } from '../clients/history.ts'
import { isDurable } from '../machine/durable-history.ts'
import { type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

/** In an event a member has committed, or has told a client of it. */
interface Claim {
  readonly what: string
  readonly at: Zxid
  /** Each of these needs a quorum. Undefined: any of those that members know. */
  readonly configs: readonly Membership[] | undefined
}

export class OnDisks implements Property {
  readonly name = 'acknowledged is durable'
  checks = 0
  readonly #new: Claim[] = []
  /** The newest commit of each leader, and the configuration that was in force then. */
  readonly #commits = new Map<Machine, { at: Zxid; epoch: number; config: Membership }>()

  onAnswer({ error, kind, path, zxid: at }: Answer): void {
    if (error !== ErrorCode.ok || kind === 'read' || kind === 'sync') return
    this.#new.push({ what: `${kind} ${path}`, at: zxid(at), configs: undefined })
  }

  onSend(machine: Machine, { type, zxid: at }: QuorumPacket): void {
    if (type !== PacketType.commit && type !== PacketType.commitAndActivate) return
    const last = this.#commits.get(machine)
    const { peer } = machine
    // A leader sends others what was committed before, also while it is not established.
    if ((last !== undefined && at <= last.at) || peer?.role !== 'leading' || !peer.isServing) return
    const { committedConfig, epoch, lastSeenConfig } = peer
    // The commit of a reconfig puts the new configuration in force before the packet is sent.
    // An earlier epoch says nothing: a recovery may have changed the voters since.
    const before = last?.epoch === epoch ? last.config : committedConfig
    const configs = [before, committedConfig, lastSeenConfig]
    this.#commits.set(machine, { at, epoch, config: committedConfig })
    this.#new.push({ what: `commit by ${machine.id}`, at, configs })
  }

  afterEvent(machines: readonly Machine[]): void {
    if (this.#new.length === 0) return
    for (const claim of this.#new.splice(0)) this.#judge(claim, machines)
  }

  forget(): void {
    this.#commits.clear()
  }

  #judge({ what, at, configs }: Claim, machines: readonly Machine[]): void {
    const known = machines.flatMap(({ peer }) =>
      peer === undefined ? [] : [peer.committedConfig, peer.lastSeenConfig],
    )
    // An oracle lets one of two voters commit alone.
    if (known.length === 0 || machines.some(({ mayLeadAlone }) => mayLeadAlone !== undefined))
      return
    this.checks++
    // The ack of a disk that was replaced since then was right when it was sent.
    const holders = machines.filter(
      ({ hasRot, isHarmed, volume }) => hasRot || isHarmed || isDurable(volume, VERSION_DIR, at),
    )
    const ids = new Set(holders.map(({ id }) => id))
    const isHeld = (config: Membership): boolean => isQuorum(quorumRule(config), id => ids.has(id))
    if (configs === undefined ? known.some(isHeld) : configs.every(isHeld)) return
    const where = [...ids].join(' ') || 'no member'
    throw new Violation(this.name, `${what} of ${hex(at)} is on the disks of ${where} only`)
  }
}
