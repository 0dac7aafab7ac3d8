/**
 * Tracks members that claim a different set of voters than this member, although no reconfig leads
 * to that set (consensus.md "Two ensembles").
 *
 * Members that start from a static file use the first zxid of their first epoch, whose counter is
 * 0, as the configuration's version. That version is higher than that of any reconfig that they
 * have forgotten, so it proves nothing. For zkcluster's members, the disk report shows which data
 * would be lost by following them. Apache's members send no such report.
 */
import { counterOf, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import type { Notification } from '../../../lib/wire/notification.ts'
import { hasSameVoters, type Members, parseConfig } from '../members.ts'
import { isQuorum, quorumRule } from '../quorum.ts'

/** The most members that are tracked, which is more than any ensemble has. */
const CLAIMS_MAX = 1024

export class OtherVoters {
  readonly #members: Members
  /** The version that each such member named last. */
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
    // For a new member, the configuration file only lists the members to ask.
    if (!isReconfigEnabled || (isNew && proven.version === 0n)) return
    const config = parseConfig(text ?? '')
    if (config === undefined || hasSameVoters(config, proven)) return
    const isStatic = disk === undefined && counterOf(config.version as Zxid) === 0
    if (!isStatic && !this.#refuted.has(config.version)) return
    if (this.#claims.size < CLAIMS_MAX) this.#claims.set(from, config.version)
  }

  /**
   * Whether a member's claim is ignored. A static configuration is accepted only once the committed
   * voters can't form a quorum without the members that claim it.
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
