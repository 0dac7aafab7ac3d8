/** Tracks which members this member can currently reach, and which of them are Apache's. */

import { type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { isQuorum, type QuorumRule } from '../../../lib/wire/quorum-rule.ts'

/**
 * We forget a member's `Contact` when it has left this many of our votes unanswered. Members that
 * have a leader answer every vote. So a member that stays silent is either unreachable or has no
 * leader.
 */
const UNANSWERED_MAX = 3
/** The maximum number of members to track. No real ensemble has this many. */
const CONTACTS_MAX = 1024

interface Contact {
  /**
   * True if the member's votes carry no disk report, which is a description of the sender's data.
   * That applies to Apache.
   */
  readonly isApache: boolean
  readonly hasLeader: boolean
  readonly heardAtResend: number
}

export class PeerContacts {
  readonly #contacts = new Map<PeerId, Contact>()
  /** How many times this process has resent its vote. */
  #resends = 0
  readonly #unreachable = new Set<PeerId>()
  /**
   * Members that were running zkcluster, rather than Apache, when their election connection last
   * ended.
   */
  readonly #leftAsOurs = new Set<PeerId>()
  /** Members whose last vote had no `LeaderContactReport`. */
  readonly #withoutStance = new Set<PeerId>()

  /** Members whose election connection has ended, or could not be opened. */
  get unreachable(): ReadonlySet<PeerId> {
    return this.#unreachable
  }

  /**
   * Whether the member's process seems to have ended. This is always false for a member that runs
   * Apache ZooKeeper, because Apache can look as if it had exited while it is still running. Apache
   * closes all election connections during a reconfig, and doesn't open its quorum port until it
   * leads.
   */
  hasExited(id: PeerId): boolean {
    return this.#unreachable.has(id) && this.#leftAsOurs.has(id)
  }

  hear(from: PeerId, { disk, stance, state }: Notification): void {
    this.#unreachable.delete(from)
    this.#leftAsOurs.delete(from)
    if (!this.#contacts.has(from) && this.#contacts.size >= CONTACTS_MAX) return
    if (stance === undefined) this.#withoutStance.add(from)
    else this.#withoutStance.delete(from)
    const hasLeader = state !== SenderState.looking
    this.#contacts.set(from, {
      isApache: disk === undefined,
      hasLeader,
      heardAtResend: this.#resends,
    })
  }

  onPeerUp(id: PeerId): void {
    this.#unreachable.delete(id)
  }

  onPeerDown(id: PeerId): void {
    this.#unreachable.add(id)
    if (this.#contacts.get(id)?.isApache === false) this.#leftAsOurs.add(id)
    this.#contacts.delete(id)
  }

  onVoteRepeated(): void {
    this.#resends++
    for (const [id, { heardAtResend }] of this.#contacts) {
      if (this.#resends - heardAtResend >= UNANSWERED_MAX) this.#contacts.delete(id)
    }
  }

  /**
   * Whether this member is looking for a leader and gets no answer from any member that has a
   * leader.
   */
  get isCutOff(): boolean {
    return this.#resends >= UNANSWERED_MAX && ![...this.#contacts.values()].some(it => it.hasLeader)
  }

  /**
   * Whether the member sends no `LeaderContactReport`, as Apache's members don't. Such a member
   * can't tell other voters whether it still hears from its leader.
   */
  givesNoStance(id: PeerId): boolean {
    return this.#withoutStance.has(id)
  }

  isApache(id: PeerId): boolean {
    return this.#contacts.get(id)?.isApache === true
  }

  /**
   * Returns the voters that run Apache if they form a quorum by themselves, and otherwise
   * undefined.
   */
  apacheQuorum(rules: readonly QuorumRule[]): readonly PeerId[] | undefined {
    const isApache = (id: PeerId): boolean => this.isApache(id)
    return rules.find(rule => isQuorum(rule, isApache))?.voters.filter(isApache)
  }
}
