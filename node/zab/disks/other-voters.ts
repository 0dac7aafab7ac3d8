/**
 * Tracks members that claim a different set of voters than this member, although no reconfig leads
 * to that set (consensus.md "Two ensembles").
 *
 * A higher version doesn't prove that such a configuration is newer. Members that start from a
 * static file take its version from their first epoch, as a zxid with the counter 0. So the version
 * is higher than that of any earlier reconfig, even one that they have forgotten. For zkcluster's
 * members, the disk report shows which data would be lost by following them. Apache's members send
 * no such report.
 */
import { counterOf, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import type { Notification } from '../../../lib/wire/notification.ts'
import { hasSameVoters, type Members, parseConfig } from '../members.ts'
import { isQuorum, quorumRule } from '../quorum.ts'

/** The most members that are tracked, which is more than any ensemble has. */
const CLAIMS_MAX = 1024

export class OtherVoters {
  readonly #members: Members
  /** For each member that claims different voters, the configuration version that it last sent. */
  readonly #claims = new Map<PeerId, bigint>()
  /** The configuration versions whose leader turned out to lack acknowledged changes. */
  readonly #refuted = new Set<bigint>()

  constructor(members: Members) {
    this.#members = members
  }

  /** The members whose votes and configuration are ignored, sorted by id. */
  get ignored(): readonly PeerId[] {
    return [...this.#claims.keys()].filter(id => this.isIgnored(id)).sort((a, b) => a - b)
  }

  /**
   * Records the configuration that a member claims. `isNew` says that this member holds no
   * transaction.
   */
  hear(from: PeerId, { config: text, disk }: Notification, isNew: boolean): void {
    const { isReconfigEnabled, proven } = this.#members
    this.#claims.delete(from)
    // Ignore the claim if reconfig is disabled, or if this member is new. A new member's
    // configuration file only tells it which members to contact, so it may well list other voters.
    if (!isReconfigEnabled || (isNew && proven.version === 0n)) return
    const config = parseConfig(text ?? '')
    if (config === undefined || hasSameVoters(config, proven)) return
    const isStatic = disk === undefined && counterOf(config.version as Zxid) === 0
    if (!isStatic && !this.#refuted.has(config.version)) return
    if (this.#claims.size < CLAIMS_MAX) this.#claims.set(from, config.version)
  }

  /**
   * Whether to ignore a member's claim that the ensemble has different voters. If the claim comes
   * from a static configuration file, we accept it only when our committed voters can't form a
   * quorum without the members that make the claim.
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

  /** Forgets a member's claim when the connection to it has ended. */
  forget(id: PeerId): void {
    this.#claims.delete(id)
  }
}
