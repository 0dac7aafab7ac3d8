/**
 * What members agree on beside consensus, in notes on their pings: how large the tree may grow, and
 * whose turn it is to write a large snapshot. The leader decides both.
 */
import { votersOf } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import type { MemoryLimits, TreeLimit } from '../pipeline/limits/memory.ts'
import type { SnapshotTurn } from '../storage/snapshot-keeper.ts'
import type { LinkId } from '../zab/inputs.ts'
import type { PeerDescription } from '../zab/peer.ts'

/** Stands for the leader itself among the links. */
const OWN: LinkId = -1

interface SharedResourcesOptions {
  readonly describe: () => Pick<PeerDescription, 'role' | 'learners' | 'committedConfig'>
  readonly memory: () => MemoryLimits
  /** `ask` now returns true. */
  readonly onTurn: () => void
}

export class SharedResources implements SnapshotTurn {
  readonly #options: SharedResourcesOptions
  #role: PeerDescription['role'] = 'looking'
  /** The notes of the newest ping on each link. */
  readonly #heard = new Map<LinkId, PingNotes>()
  /** Leader: what each learner can hold. That of an absent voter still counts. */
  readonly #roomOf = new Map<PeerId, number>()
  /** Leader: the tickets of those who write or wait, oldest first. */
  readonly #tickets = new Map<LinkId, number>()
  /** This member's ticket; 0: it neither writes a large snapshot nor waits for its turn. */
  #ticket = 0
  #lastTicket = 0
  #isGranted = false
  /** Apache's leader gives no turns. */
  #isLeaderMute = false

  constructor(options: SharedResourcesOptions) {
    this.#options = options
  }

  /** A role begins or ends. That cancels all snapshots. */
  became(role: PeerDescription['role']): void {
    this.#role = role
    this.#heard.clear()
    this.#roomOf.clear()
    this.#tickets.clear()
    this.#ticket = 0
    this.#isGranted = false
    this.#isLeaderMute = false
    this.#options.memory().ofOthers = undefined
  }

  onPing(link: LinkId, notes: PingNotes): void {
    const before = this.#heard.get(link)
    this.#heard.set(link, notes)
    if (this.#role !== 'leading') return
    const { 'tree-room': room, 'snapshot-ticket': ticket = 0 } = notes
    if (room !== undefined && room !== before?.['tree-room']) {
      const learner = this.#options.describe().learners.find(each => each.link === link)
      if (learner !== undefined) this.#roomOf.set(learner.id, room)
      this.chooseTreeLimit()
    }
    this.#queue(link, ticket)
  }

  onLinkClosed(link: LinkId): void {
    this.#heard.delete(link)
    this.#queue(link, 0)
  }

  /** The smallest voter counts. An observer that is too small must not stop the ensemble. */
  chooseTreeLimit(): void {
    if (this.#role !== 'leading') return
    let limit: TreeLimit | undefined
    for (const { id } of votersOf(this.#options.describe().committedConfig)) {
      const bytes = this.#roomOf.get(id)
      if (bytes !== undefined && bytes < (limit?.bytes ?? Infinity)) limit = { bytes, member: id }
    }
    this.#options.memory().ofOthers = limit
  }

  /** For a ping of a leader or an observer master. */
  notesForLearner(link: LinkId): PingNotes {
    return {
      'tree-limit': Math.max(0, this.#options.memory().treeLimit.bytes),
      'snapshot-turn': this.#hasTurn(link) ? this.#tickets.get(link)! : 0,
    }
  }

  /** Acts on the leader's newest ping, and returns the notes for the answer. */
  notesForLeader(link: LinkId): PingNotes {
    const memory = this.#options.memory()
    const { 'tree-limit': bytes, 'snapshot-turn': turn } = this.#heard.get(link) ?? {}
    memory.ofOthers = bytes === undefined ? undefined : { bytes }
    this.#isLeaderMute = turn === undefined
    if (this.#isLeaderMute || turn === this.#ticket) this.#grant()
    if (this.#isLeaderMute) return {}
    return { 'tree-room': Math.max(0, memory.ownTreeMaxBytes), 'snapshot-ticket': this.#ticket }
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

  /** So many voters may write that the others are a majority. */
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
