/**
 * Tracks members that report a different set of voters than ours, although no reconfig produced
 * that set (consensus.md "Two ensembles").
 *
 * Their configuration may have a higher version than ours without being newer. A version is a zxid.
 * Members that start from a static file use the zxid at the start of their first epoch as the
 * version. That zxid is higher than the zxid of any earlier reconfig, even one that these members
 * know nothing about.
 *
 * zkcluster members send a report about their disk, which shows what data we would lose by
 * following them. Apache members send no such report.
 */

import type { Notification } from '../../../lib/wire/frames/notification.ts'
import { counterOf, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { isQuorum, quorumRule } from '../../../lib/wire/quorum-rule.ts'
import {
  hasSameVoters,
  type MembershipTracker,
  parseConfig,
} from '../membership/membership-tracker.ts'

/** The maximum number of members to track. No ensemble has this many. */
const CLAIMS_MAX = 1024

export class OtherVoters {
  readonly #members: MembershipTracker
  /**
   * The members that report a different set of voters than ours. Each id maps to the configuration
   * version that the member last sent.
   */
  readonly #claims = new Map<PeerId, bigint>()
  /**
   * The versions of configurations that are known to belong to a different history than ours. A
   * version is added when this member has checked the history of a leader with that configuration,
   * and has refused to follow that leader.
   */
  readonly #refuted = new Set<bigint>()

  constructor(members: MembershipTracker) {
    this.#members = members
  }

  /** The members whose votes and configuration are ignored, sorted by id. */
  get ignored(): readonly PeerId[] {
    return [...this.#claims.keys()].filter(id => this.isIgnored(id)).sort((a, b) => a - b)
  }

  /**
   * Records the configuration that the member `from` reports. `isNew` is true if our own member has
   * no transactions yet.
   */
  hear(from: PeerId, { config: text, disk }: Notification, isNew: boolean): void {
    const { isReconfigEnabled, proven } = this.#members
    this.#claims.delete(from)
    // Ignore the sender's configuration if reconfig is disabled, or if this member is new. A new
    // member can't judge whether the sender's voters are wrong. Its own configuration file serves
    // only to find the other members, and may list different voters than the ensemble has.
    if (!isReconfigEnabled || (isNew && proven.version === 0n)) return
    const config = parseConfig(text ?? '')
    if (config === undefined || hasSameVoters(config, proven)) return
    const isStatic = disk === undefined && counterOf(config.version as Zxid) === 0
    if (!isStatic && !this.#refuted.has(config.version)) return
    if (this.#claims.size < CLAIMS_MAX) this.#claims.set(from, config.version)
  }

  /**
   * Checks whether to ignore a member that reports a different set of voters. If that set comes
   * from a static configuration file, the member is normally ignored. But it isn't ignored if the
   * voters that report this set are needed for a quorum of our own configuration.
   */
  isIgnored(id: PeerId): boolean {
    const { committed, proven } = this.#members
    const version = this.#claims.get(id)
    if (version === undefined || version <= committed.version) return false
    if (this.#refuted.has(version)) return true
    return isQuorum(quorumRule(proven), voter => this.#claims.get(voter) !== version)
  }

  refute(version: bigint): void {
    this.#refuted.add(version)
  }

  /**
   * Forgets the configuration that a member has reported. Call this when the connection to that
   * member has ended.
   */
  forget(id: PeerId): void {
    this.#claims.delete(id)
  }
}
