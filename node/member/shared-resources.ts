/**
 * Coordinates three things between the members, through extra fields in their pings rather than
 * through consensus: how large the tree may grow, how fast clients may write, and whose turn it is
 * to write a large snapshot. The leader makes all these decisions.
 */
import { votersOf } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import type { WritePace } from '../pipeline/limits/write-pace.ts'
import type { TreeLimit } from '../pipeline/memory/tree-limit.ts'
import type { SnapshotTurn } from '../storage/snapshot-keeper.ts'
import type { LinkId } from '../zab/inputs.ts'
import type { PeerDescription } from '../zab/peer.ts'
import type { TreeLimits, VoterLimits } from './voter-limits.ts'

/** A pseudo link id that stands for the leader itself. */
const OWN: LinkId = -1

interface SharedResourcesOptions {
  readonly describe: () => Pick<PeerDescription, 'role' | 'learners' | 'committedConfig'>
  readonly me: PeerId
  readonly tree: () => TreeLimit
  readonly pace: () => WritePace
  readonly limits: VoterLimits
  /** Called when `ask` starts to return true. */
  readonly onTurn: () => void
}

export class SharedResources implements SnapshotTurn {
  readonly #options: SharedResourcesOptions
  #role: PeerDescription['role'] = 'looking'
  /** The notes of the newest ping on each link. */
  readonly #heard = new Map<LinkId, PingNotes>()
  /** The limits that each learner was told last. */
  readonly #sentLimits = new Map<LinkId, TreeLimits>()
  /**
   * On the leader, the tickets of the members that are writing a snapshot or waiting to, oldest
   * first.
   */
  readonly #tickets = new Map<LinkId, number>()
  /**
   * The number that identifies this member's request for a turn to write a large snapshot. It is 0
   * if the member is neither writing such a snapshot nor waiting to.
   */
  #ticket = 0
  #lastTicket = 0
  #isGranted = false
  /** True if the leader doesn't coordinate snapshots, as is the case with Apache. */
  #isLeaderMute = false

  constructor(options: SharedResourcesOptions) {
    this.#options = options
  }

  /** Handles the start or end of a role, which cancels all snapshots. */
  became(role: PeerDescription['role']): void {
    this.#role = role
    this.#heard.clear()
    this.#sentLimits.clear()
    this.#tickets.clear()
    this.#ticket = 0
    this.#isGranted = false
    this.#isLeaderMute = false
    this.#options.tree().ofOthers = this.#smallestOfOthers()
  }

  onPing(link: LinkId, notes: PingNotes): void {
    const before = this.#heard.get(link)
    this.#heard.set(link, notes)
    if (this.#role !== 'leading') return
    const { 'tree-room': capacity, 'snapshot-ticket': ticket = 0 } = notes
    // We recognise an Apache learner because it echoes the leader's ping notes. It may have
    // replaced a zkcluster member with the same id, in which case we must forget that member's tree
    // size limit.
    const isApache = before === undefined && notes['tree-limit'] !== undefined
    if (isApache || (capacity !== undefined && capacity !== before?.['tree-room'])) {
      const learner = this.#options.describe().learners.find(each => each.link === link)
      if (learner !== undefined) this.#options.limits.set(learner.id, capacity)
      this.chooseTreeLimit()
    }
    this.#queue(link, ticket)
  }

  onLinkClosed(link: LinkId): void {
    this.#heard.delete(link)
    this.#sentLimits.delete(link)
    this.#queue(link, 0)
  }

  /**
   * Called when too many writes have piled up in this link's queue while a snapshot was being sent.
   * Returns whether client writes will be throttled during the next attempt to send it. They aren't
   * throttled for an observer, because an observer on a slow link must not slow the ensemble down.
   */
  onBacklogFull(link: LinkId, backlogBytes: number): boolean {
    const { committedConfig, learners } = this.#options.describe()
    const learner = learners.find(each => each.link === link)
    if (!votersOf(committedConfig).some(({ id }) => id === learner?.id)) return false
    this.#options.pace().lower(backlogBytes)
    return true
  }

  /**
   * Sets the tree limit to that of the voter with the least memory. Observers are ignored, because
   * an observer with little memory must not make the whole ensemble refuse writes.
   */
  chooseTreeLimit(): void {
    if (this.#role === 'leading') this.#options.tree().ofOthers = this.#smallestOfOthers()
  }

  #smallestOfOthers(): TreeLimit['ofOthers'] {
    const { describe, limits, me } = this.#options
    const voters = votersOf(describe().committedConfig).map(({ id }) => id)
    return limits.smallest(voters.filter(id => id !== me))
  }

  /** The notes for a ping from a leader or an observer master. */
  notesForLearner(link: LinkId): PingNotes {
    const { limits, me, tree } = this.#options
    limits.set(me, tree().ownBytes)
    const { all } = limits
    const { bytesPerSecond } = this.#options.pace()
    // Keep sending the limits until the learner has answered a ping. A learner that is still being
    // synchronised doesn't read the notes.
    const isKnown = this.#sentLimits.get(link) === all
    if (this.#heard.has(link)) this.#sentLimits.set(link, all)
    return {
      ...(isKnown ? {} : { 'tree-rooms': [...all].flat() }),
      ...(bytesPerSecond === 0 ? {} : { 'write-rate': bytesPerSecond }),
      'tree-limit': tree().bytes,
      'snapshot-turn': this.#hasTurn(link) ? this.#tickets.get(link)! : 0,
    }
  }

  /** Acts on the leader's newest ping, and returns the notes for the answer. */
  notesForLeader(link: LinkId): PingNotes {
    const { limits } = this.#options
    const tree = this.#options.tree()
    const notes = this.#heard.get(link) ?? {}
    const { 'tree-limit': bytes, 'tree-rooms': capacities, 'snapshot-turn': turn } = notes
    if (capacities !== undefined) limits.replace(capacities)
    if (capacities !== undefined || bytes !== tree.ofOthers?.bytes) {
      const smallest = this.#smallestOfOthers()
      tree.ofOthers =
        bytes === undefined ? undefined : smallest?.bytes === bytes ? smallest : { bytes }
    }
    this.#options.pace().set(notes['write-rate'] ?? 0)
    this.#isLeaderMute = turn === undefined
    if (this.#isLeaderMute || turn === this.#ticket) this.#grant()
    if (this.#isLeaderMute) return {}
    return { 'tree-room': tree.ownBytes, 'snapshot-ticket': this.#ticket }
  }

  ask(): boolean {
    if (this.#role === 'observing' || this.#isLeaderMute) return true
    if (this.#ticket !== 0) return this.#isGranted
    this.#ticket = ++this.#lastTicket
    if (this.#role !== 'leading') return false
    this.#tickets.set(OWN, this.#ticket)
    this.#isGranted = this.#hasTurn(OWN)
    return this.#isGranted
  }

  end(): void {
    this.#ticket = 0
    this.#isGranted = false
    this.#tickets.delete(OWN)
  }

  #queue(link: LinkId, ticket: number): void {
    if ((this.#tickets.get(link) ?? 0) === ticket) return
    this.#tickets.delete(link)
    if (ticket !== 0) this.#tickets.set(link, ticket)
    if (this.#hasTurn(OWN)) this.#grant()
  }

  /**
   * Whether a member may write its snapshot now. Only a minority of the voters may write snapshots
   * at the same time, but always at least one.
   */
  #hasTurn(link: LinkId): boolean {
    if (!this.#tickets.has(link)) return false
    const voters = votersOf(this.#options.describe().committedConfig).length
    return [...this.#tickets.keys()].indexOf(link) < Math.max(1, Math.floor((voters - 1) / 2))
  }

  #grant(): void {
    if (this.#ticket === 0 || this.#isGranted) return
    this.#isGranted = true
    this.#options.onTurn()
  }
}
