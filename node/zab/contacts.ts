/** Tracks which members this member can currently reach, and which of them are Apache's. */
import type { PeerId } from '../../lib/wire/ids.ts'
import { type Notification, SenderState } from '../../lib/wire/notification.ts'
import { isQuorum, type QuorumRule } from './quorum.ts'

/**
 * A member counts as away after this many votes without an answer, because a member with a leader
 * answers every vote.
 */
const UNANSWERED_MAX = 3
/** The most members that are tracked, which is more than any ensemble has. */
const CONTACTS_MAX = 1024

interface Contact {
  /**
   * True if the member sends no disk report, and therefore reads none either. That applies to
   * Apache and to version 0.1.0.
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
   * Whether the member's process seems to have ended. We can't tell for Apache's members, because
   * they close all election connections in a reconfig, and open their quorum port only once they
   * lead.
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

  /** Whether this member is looking for a leader, and no member that has one answers. */
  get isCutOff(): boolean {
    return this.#turns >= UNANSWERED_MAX && ![...this.#contacts.values()].some(it => it.hasLeader)
  }

  /**
   * Whether the member doesn't answer when a voter asks about its contact with its leader
   * (`Stance`).
   */
  givesNoStance(id: PeerId): boolean {
    return this.#withoutStance.has(id)
  }

  isApache(id: PeerId): boolean {
    return this.#contacts.get(id)?.isApache === true
  }

  /** The Apache voters, if they are a quorum by themselves. */
  apacheQuorum(rules: readonly QuorumRule[]): readonly PeerId[] | undefined {
    const isApache = (id: PeerId): boolean => this.isApache(id)
    return rules.find(rule => isQuorum(rule, isApache))?.voters.filter(isApache)
  }
}
