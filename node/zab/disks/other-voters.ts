/**
 * Tracks members that report a different set of voters than ours, although no reconfig produced
 * that set (consensus.md "Two ensembles").
 *
 * Their configuration may have a higher version than ours without being newer. When members start
 * from a static file, they use their first epoch with the counter 0 as the configuration's version.
 * This zxid is higher than that of any earlier reconfig, even if these members know nothing of that
 * reconfig.
 *
 * zkcluster members send a report about their disk, which shows what data we would lose by
 * following them. Apache members send no such report.
 */
import { counterOf, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import type { Notification } from '../../../lib/wire/notification.ts'
import { hasSameVoters, type Members, parseConfig } from '../members.ts'
import { isQuorum, quorumRule } from '../quorum.ts'

/** The maximum number of members to track. No ensemble has this many. */
const CLAIMS_MAX = 1024

export class OtherVoters {
  readonly #members: Members
  /**
   * The members that report a different set of voters than ours. Each id maps to the configuration
   * version that the member last sent.
   */
  readonly #claims = new Map<PeerId, bigint>()
  /**
   * The versions of configurations that other members have reported, but that turned out to belong
   * to a different history. This member found that out when it checked their leader, and refused to
   * follow it.
   */
  readonly #refuted = new Set<bigint>()

  constructor(members: Members) {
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
    // Ignore the sender's configuration if reconfig is disabled, or if our own member is new. A new
    // member uses its configuration file only to find the other members, so that file may list
    // different voters than the ensemble has.
    if (!isReconfigEnabled || (isNew && proven.version === 0n)) return
    const config = parseConfig(text ?? '')
    if (config === undefined || hasSameVoters(config, proven)) return
    const isStatic = disk === undefined && counterOf(config.version as Zxid) === 0
    if (!isStatic && !this.#refuted.has(config.version)) return
    if (this.#claims.size < CLAIMS_MAX) this.#claims.set(from, config.version)
  }

  /**
   * Checks whether to ignore a member that reports a different set of voters. If that set comes
   * from a static configuration file, we normally ignore the member. The exception is when so many
   * of our own voters report this set that the remaining ones can't form a quorum.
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
