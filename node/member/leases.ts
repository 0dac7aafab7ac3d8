/**
 * The lease under which this member serves clients, and those that it grants to its learners
 * (docs/internals/sessions.md). Consensus has no clock, so this part reads the packets between the
 * members and adds notes to them (quorum.md "Leases").
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import { type PingNotes, withNotes } from '../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../lib/wire/records/quorum.ts'
import { EarlierLeases } from '../sessions/earlier-leases.ts'
import { LearnerLease, NEVER } from '../sessions/learner-lease.ts'
import { leaseMs, moveTimeMs, provenSilenceMs, RENEWAL_TICKS } from '../sessions/lease-times.ts'
import type { Session } from '../sessions/tracker.ts'
import type { Role } from '../zab/effects.ts'
import type { LinkId } from '../zab/inputs.ts'
import type { ZabOptions } from '../zab/options.ts'
import type { Peer } from '../zab/peer.ts'

const FOR_EVER: number = Number.POSITIVE_INFINITY

interface LeasesOptions {
  readonly zab: Pick<ZabOptions, 'me' | 'syncLimitTicks' | 'tickTimeMs'>
  readonly peer: Pick<Peer, 'describe' | 'isQuorum'>
  /** Monotonic. */
  readonly nowMs: () => number
  /** On a leader: all global sessions. */
  readonly sessions: () => Iterable<Session>
  /** `endMs` has changed. */
  readonly onChange: () => void
}

export class Leases {
  readonly #options: LeasesOptions
  readonly #leaseMs: number
  readonly #learners = new Map<LinkId, LearnerLease>()
  #role: Role = 'looking'
  #endMs = NEVER
  /** The members of the configuration in force. */
  #listed: ReadonlySet<PeerId>
  /** A member without a server line may hold a lease of this member until then. */
  #unlistedEndMs: number
  /** Leader: the leases of its predecessors. */
  #earlier = new EarlierLeases()
  /** Learner: the link to its leader or observer master, and the time of the last ping on it. */
  #leaderLink: LinkId | undefined = undefined
  #pingedAtMs = NEVER
  /** Observer master: the latest end of the leases of observers lost since its last report. */
  #lostEndMs = NEVER
  /** Observer master: the observers that have joined since its last report. */
  #joined: PeerId[] = []

  constructor(options: LeasesOptions) {
    this.#options = options
    this.#leaseMs = leaseMs(options.zab.syncLimitTicks, options.zab.tickTimeMs)
    this.#listed = this.#readListed()
    // The previous process may have granted leases until now.
    this.#unlistedEndMs = options.nowMs() + this.#leaseMs
  }

  /**
   * This member may send to clients before this time. There is no limit for the only voter, and
   * for a learner whose leader grants no leases.
   */
  get endMs(): number {
    return this.#endMs
  }

  /** Whether this member is a learner whose leader grants leases. Apache's grants none. */
  get isGranted(): boolean {
    return this.#leaderLink !== undefined && this.#endMs !== FOR_EVER
  }

  /** Whether the lease should have been renewed by now. Another leader may exist. */
  get isOverdue(): boolean {
    const { nowMs, zab } = this.#options
    return this.#endMs - nowMs() < this.#leaseMs - RENEWAL_TICKS * zab.tickTimeMs
  }

  /** Whether a granted lease still lasts, although it is overdue. */
  get isRunningOut(): boolean {
    return this.isGranted && this.isOverdue && this.#options.nowMs() < this.#endMs
  }

  /** Whether this member is a learner that has had no ping for a tick. */
  get isLeaderSilent(): boolean {
    const { nowMs, zab } = this.#options
    return this.#leaderLink !== undefined && nowMs() - this.#pingedAtMs > zab.tickTimeMs
  }

  /** A lease outlives its role, but not the start of the next one. */
  became(role: Role): void {
    this.#role = role
    this.#learners.clear()
    if (role === 'looking') return
    this.#leaderLink = undefined
    this.#lostEndMs = NEVER
    this.#joined = []
    this.#earlier = new EarlierLeases()
    this.#earlier.heldUntil(this.#unlistedEndMs)
    this.#setEnd(NEVER)
  }

  /** This member leads with a quorum. */
  established(): void {
    const { nowMs, zab } = this.#options
    const others = [...this.#listed].filter(id => id !== zab.me)
    this.#earlier.established(others, nowMs(), this.#leaseMs)
    this.#renewByQuorum()
  }

  /** A configuration has come into force. A member that it removes may still hold a lease. */
  reconfigured(): void {
    const former = this.#listed
    this.#listed = this.#readListed()
    if ([...former].some(id => !this.#listed.has(id))) {
      this.#unlistedEndMs = this.#options.nowMs() + this.#leaseMs
      this.#earlier.heldUntil(this.#unlistedEndMs)
    }
    this.#renewByQuorum()
  }

  /** The oracle, asked at this time, has spoken for the other of two voters. */
  confirmedByOracle(askedAtMs: number): void {
    if (this.#role === 'leading') this.#extend(askedAtMs + this.#leaseMs)
  }

  /** The packet as it is to be sent. */
  sending(link: LinkId, sent: QuorumPacket): QuorumPacket {
    const nowMs = this.#options.nowMs()
    const learner = this.#learners.get(link)
    if (isIntroduction(sent)) {
      this.#leaderLink = link
      const unlistedMs = wholeMs(this.#unlistedEndMs - nowMs)
      return withNotes(sent, { clock: Math.floor(nowMs), 'unlisted-lease': unlistedMs })
    }
    if (learner === undefined) return sent
    if (sent.type === PacketType.newLeader) learner.newLeaderSent(nowMs)
    else if (sent.type === PacketType.upToDate) this.#admit(link, learner, nowMs)
    else learner.pingSent(nowMs)
    return sent.type === PacketType.newLeader ? sent : this.#withGrant(sent, learner)
  }

  /** Packets of any kind have arrived. */
  heard(link: LinkId, nowMs: number): void {
    this.#learners.get(link)?.heard(nowMs)
  }

  received(link: LinkId, received: QuorumPacket, notes: PingNotes): void {
    const nowMs = this.#options.nowMs()
    if (this.#role === 'looking') return
    if (link === this.#leaderLink) {
      this.#pingedAtMs = nowMs
      const absent = received.type === PacketType.upToDate ? FOR_EVER : NEVER
      this.#extend(notes['lease-end'] ?? absent)
    } else if (isIntroduction(received) && !this.#learners.has(link)) {
      this.#learners.set(link, new LearnerLease(this.#leaseMs, notes.clock, nowMs))
      const unlistedMs = notes['unlisted-lease'] ?? 0
      if (unlistedMs > 0) this.#earlier.heldUntil(nowMs + unlistedMs)
    } else if (received.type === PacketType.ping) this.#onReport(link, notes, nowMs)
  }

  /** For the answer to a ping. */
  notesForLeader(): PingNotes {
    if (!this.isGranted) return {}
    const nowMs = this.#options.nowMs()
    let lagMs = 0
    for (const { member, reportedToMs } of this.#learners.values()) {
      if (member !== undefined) lagMs = Math.max(lagMs, nowMs - reportedToMs)
    }
    const lostEndMs = this.#lostEndMs
    this.#lostEndMs = NEVER
    return {
      clock: Math.floor(nowMs),
      joined: this.#joined.splice(0),
      ...(lagMs === 0 ? {} : { 'observer-lag': wholeMs(lagMs) }),
      ...(lostEndMs === NEVER ? {} : { 'lost-lease': wholeMs(lostEndMs - nowMs) }),
    }
  }

  onLinkClosed(link: LinkId): void {
    const learner = this.#learners.get(link)
    this.#learners.delete(link)
    if (learner?.member === undefined) return
    if (this.#role !== 'leading') this.#lostEndMs = Math.max(this.#lostEndMs, learner.endMs)
    else if (this.#options.peer.describe().isServing)
      this.#keepSessions(link, learner.endMs, learner)
  }

  /** Leader: whether the client of this silent session cannot believe that it is connected. */
  mayExpire(session: Session, nowMs: number): boolean {
    const { heardAtMs, isInherited, keptUntilMs, links, timeoutMs } = session
    if (nowMs < keptUntilMs) return false
    if (isInherited && nowMs < this.#earlier.endMs + timeoutMs) return false
    const silentToMs = heardAtMs + provenSilenceMs(timeoutMs)
    // A leader that is cut off would end sessions that its successor has taken over.
    if (this.#endMs - this.#leaseMs < silentToMs) return false
    return links.every(link => (this.#learners.get(link)?.reportedToMs ?? FOR_EVER) >= silentToMs)
  }

  #admit(link: LinkId, learner: LearnerLease, nowMs: number): void {
    const id = this.#options.peer.describe().learners.find(each => each.link === link)?.id
    // The role has ended in the same step.
    if (id === undefined) return
    learner.upToDateSent(id, nowMs)
    if (this.#role === 'leading') this.#earlier.joined(id, nowMs)
    else if (this.isGranted && this.#listed.has(id)) this.#joined.push(id)
    this.#renewByQuorum()
  }

  #withGrant(sent: QuorumPacket, learner: LearnerLease): QuorumPacket {
    const endMs = learner.grant(this.#endMs)
    if (endMs === undefined || (this.#role !== 'leading' && !this.isGranted)) return sent
    if (learner.member !== undefined && !this.#listed.has(learner.member)) {
      this.#unlistedEndMs = Math.max(this.#unlistedEndMs, learner.endMs)
    }
    return withNotes(sent, { 'lease-end': endMs })
  }

  #onReport(link: LinkId, notes: PingNotes, nowMs: number): void {
    const learner = this.#learners.get(link)
    if (learner === undefined) return
    for (const id of notes.joined ?? []) this.#earlier.joined(id, nowMs)
    const lostMs = notes['lost-lease']
    // The master's previous report still included the observer that it has lost.
    if (lostMs !== undefined) this.#keepSessions(link, nowMs + lostMs, learner)
    learner.pingAnswered(notes.clock, notes['observer-lag'] ?? 0, nowMs)
    // Each sync causes pings, and most of those would add next to nothing.
    const gainMs = learner.followedAtMs + this.#leaseMs - this.#endMs
    if (gainMs > this.#options.zab.tickTimeMs / 8) this.#renewByQuorum()
  }

  /** A lost member may serve the sessions of this link until `endMs`, and cannot report them. */
  #keepSessions(link: LinkId, endMs: number, { reportedToMs }: LearnerLease): void {
    const { sessions, zab } = this.#options
    for (const session of sessions()) {
      const { heardAtMs, links, timeoutMs } = session
      if (!links.includes(link)) continue
      if (!this.#learners.has(link)) session.links = links.filter(each => each !== link)
      if (reportedToMs >= heardAtMs + provenSilenceMs(timeoutMs)) continue
      const untilMs = endMs + moveTimeMs(timeoutMs, zab.tickTimeMs)
      session.keptUntilMs = Math.max(session.keptUntilMs, untilMs)
    }
  }

  /** A later leader needs a voter of every quorum, so it began after a quorum last followed. */
  #renewByQuorum(): void {
    const { nowMs, peer, zab } = this.#options
    const { isServing, learners, role } = peer.describe()
    if (role !== 'leading' || !isServing) return
    const followedAtMs = new Map<PeerId, number>([[zab.me, FOR_EVER]])
    for (const { id, isObserver, isSynced, link } of learners) {
      const learner = isSynced && !isObserver ? this.#learners.get(link) : undefined
      if (learner !== undefined) followedAtMs.set(id, learner.followedAtMs)
    }
    const confirmed = [...followedAtMs.values()].filter(atMs =>
      peer.isQuorum(id => (followedAtMs.get(id) ?? NEVER) >= atMs),
    )
    const endMs = Math.max(...confirmed) + this.#leaseMs
    // This member has been the only voter until now.
    if (this.#endMs === FOR_EVER && endMs !== FOR_EVER) this.#setEnd(nowMs() + this.#leaseMs)
    else this.#extend(endMs)
  }

  #extend(endMs: number): void {
    if (endMs > this.#endMs) this.#setEnd(endMs)
  }

  #setEnd(endMs: number): void {
    this.#endMs = endMs
    this.#options.onChange()
  }

  #readListed(): ReadonlySet<PeerId> {
    return new Set(this.#options.peer.describe().committedConfig.members.map(({ id }) => id))
  }
}

/** Whether `Leases` must see this packet. */
export function concernsLeases(packet: QuorumPacket): boolean {
  const { type } = packet
  if (type === PacketType.ping || isIntroduction(packet)) return true
  return type === PacketType.newLeader || type === PacketType.upToDate
}

function isIntroduction({ type }: QuorumPacket): boolean {
  return type === PacketType.followerInfo || type === PacketType.observerInfo
}

/** Notes hold whole numbers without a sign. A longer duration is the safe one. */
function wholeMs(durationMs: number): number {
  return Math.max(0, Math.ceil(durationMs))
}
