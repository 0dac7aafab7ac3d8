/** Tracks which members this member can currently reach, and which of them are Apache's. */
import type { PeerId } from '../../lib/wire/ids.ts'
import { type Notification, SenderState } from '../../lib/wire/notification.ts'
import { isQuorum, type QuorumRule } from './quorum.ts'

/**
 * A member's `Contact` is forgotten once it has left this many of our votes unanswered. A member
 * that has a leader would have answered every one of them.
 */
const UNANSWERED_MAX = 3
/** The most members that are tracked, which is more than any ensemble has. */
const CONTACTS_MAX = 1024

interface Contact {
  /**
   * True if the member doesn't support disk reports, the descriptions of their data that members
   * attach to their votes. That applies to Apache and to zkcluster 0.1.0.
   */
  readonly isApache: boolean
  readonly hasLeader: boolean
  readonly heardAtTurn: number
}

export class Contacts {
  readonly #contacts = new Map<PeerId, Contact>()
  /** How often this process has repeated a vote. */
  #turns = 0
  readonly #unreachable = new Set<PeerId>()
  /** Members that ran zkcluster when their election connection last ended. */
  readonly #leftAsOurs = new Set<PeerId>()
  /** Members that run Apache or a version before 0.5.0, as far as is known. */
  readonly #withoutStance = new Set<PeerId>()

  /** Members whose election connection has ended, or could not be opened. */
  get unreachable(): ReadonlySet<PeerId> {
    return this.#unreachable
  }

  /**
   * Whether the member's process seems to have ended. We can't tell for Apache's members, because a
   * running one can look the same: it closes all election connections in a reconfig, and opens its
   * quorum port only once it leads.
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
    this.#contacts.set(from, { isApache: disk === undefined, hasLeader, heardAtTurn: this.#turns })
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
    this.#turns++
    for (const [id, { heardAtTurn }] of this.#contacts) {
      if (this.#turns - heardAtTurn >= UNANSWERED_MAX) this.#contacts.delete(id)
    }
  }

  /**
   * Whether this member is looking for a leader and gets no answer from any member that has a
   * leader.
   */
  get isCutOff(): boolean {
    return this.#turns >= UNANSWERED_MAX && ![...this.#contacts.values()].some(it => it.hasLeader)
  }

  /**
   * Whether the member is unable to tell other voters if it still hears from its leader (`Stance`).
   * That is true of Apache and of versions before 0.5.0.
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
