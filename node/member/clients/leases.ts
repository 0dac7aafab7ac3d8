/**
 * The lease under which this member serves clients, and those that it grants to its learners
 * (docs/internals/leases.md). Leases need a clock, and the consensus code has none. So this
 * module inspects the packets between the members, and attaches the lease information to them as
 * extra fields, called notes (quorum.md "Leases").
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { epochOf, type PeerId } from '../../../lib/wire/ids.ts'
import { type PingNotes, PingNotice, withPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { EarlierLeases } from '../../sessions/earlier-leases.ts'
import { LeaderLeases } from '../../sessions/leader-leases.ts'
import { LearnerLease } from '../../sessions/learner-lease.ts'
import { LeaseMemory } from '../../sessions/lease-memory.ts'
import {
  FOR_EVER,
  leaseMs,
  NEVER,
  provenSilenceMs,
  RENEWAL_TICKS,
  serviceLeaseMs,
  toWholeMs,
} from '../../sessions/lease-times.ts'
import { ObserverLeases } from '../../sessions/observer-leases.ts'
import type { Session } from '../../sessions/tracker.ts'
import { quorumPacket } from '../../zab/core.ts'
import type { Role } from '../../zab/effects.ts'
import type { LinkId } from '../../zab/inputs.ts'
import type { ZabOptions } from '../../zab/options.ts'
import type { Peer } from '../../zab/peer.ts'

interface LeasesOptions {
  readonly zab: ZabOptions
  readonly peer: Pick<Peer, 'describe' | 'isQuorum'>
  /** Returns the monotonic time. */
  readonly nowMs: () => number
  readonly pipeline: () => Pick<Pipeline, 'config' | 'database' | 'sentToLeader' | 'sessions'>
  readonly send: (link: LinkId, notice: QuorumPacket) => void
  /** Called when the end of this member's lease (`Leases.endMs`) has changed. */
  readonly onChange: () => void
}

/** What a learner knows about its leader or observer master. */
interface Grantor {
  readonly link: LinkId
  pingedAtMs: number
  epoch: number
  /** See `PingNotes.listed`. */
  listed: readonly PeerId[]
  /**
   * Whether the leader or observer master understands notices. A notice is a PING packet that a
   * learner sends without having been pinged. Apache would mistake a notice for the answer to a
   * ping.
   */
  readsNotices: boolean
  /** True if a new configuration has come into force since the last ping. */
  hasReconfigured: boolean
  isLeaseReturned: boolean
}

export class Leases {
  readonly #options: LeasesOptions
  readonly #serviceMs: number
  readonly #memory: LeaseMemory
  readonly #learners = new Map<LinkId, LearnerLease>()
  #role: Role = 'looking'
  /** How long a lease lasts under the current leader. */
  #leaseMs: number
  #endMs = NEVER
  /** The members of the configuration in force. */
  #listed: ReadonlySet<PeerId>
  /** Set while this member is an established leader. */
  #leading: LeaderLeases | undefined = undefined
  #grantor: Grantor | undefined = undefined
  #observers = new ObserverLeases()

  constructor(options: LeasesOptions) {
    this.#options = options
    this.#serviceMs = serviceLeaseMs(options.zab.syncLimitTicks, options.zab.tickTimeMs)
    this.#leaseMs = this.#ownLeaseMs
    this.#listed = this.#readListed()
    this.#memory = new LeaseMemory(options.nowMs() + this.#leaseMs)
  }

  /**
   * The time until which this member may send replies to clients that own ephemeral znodes. There
   * is no limit if this member is the only voter, or if its leader grants no leases.
   */
  get endMs(): number {
    return this.#endMs
  }

  /** On an established leader, the time by which the leases of earlier leaders are over. */
  get earlierEndMs(): number | undefined {
    return this.#leading?.earlier.endMs
  }

  /**
   * The time until which this member may serve clients that own no ephemeral znodes. This time
   * depends on syncLimit. So does `endMs`, but only up to the maximum length of a lease. With a
   * large syncLimit, this time is therefore later than `endMs`.
   */
  get serviceEndMs(): number {
    return this.#endMs + Math.max(0, this.#serviceMs - this.#leaseMs)
  }

  /**
   * Whether this member is a learner whose leader grants leases. An Apache leader doesn't grant
   * any.
   */
  get isGranted(): boolean {
    return this.#grantor !== undefined && this.#endMs !== FOR_EVER
  }

  /**
   * Whether the lease should have been renewed by now, but wasn't. In that case, another leader may
   * already have been elected.
   */
  get isOverdue(): boolean {
    const { nowMs, zab } = this.#options
    return this.#endMs - nowMs() < this.#leaseMs - RENEWAL_TICKS * zab.tickTimeMs
  }

  /** Whether this member's lease is overdue for renewal, but hasn't ended yet. */
  get isRunningOut(): boolean {
    if (this.#grantor?.isLeaseReturned === true) return false
    return this.isGranted && this.isOverdue && this.#options.nowMs() < this.serviceEndMs
  }

  /** Whether this member is a learner that has had no ping for a tick. */
  get isLeaderSilent(): boolean {
    const { nowMs, zab } = this.#options
    return this.#grantor !== undefined && nowMs() - this.#grantor.pingedAtMs > zab.tickTimeMs
  }

  /**
   * Handles a change of role. After a role has ended, the member keeps its lease while it is
   * looking for a leader. It gives up the lease when its next role starts.
   */
  became(role: Role): void {
    // Only a sole voter leads with an endless lease, and a reconfig may have replaced that voter.
    if (this.#leading !== undefined && this.#endMs === FOR_EVER) {
      this.#setEnd(this.#options.nowMs() + this.#leaseMs)
    }
    if (this.#leading !== undefined) this.#stopLeading(this.#leading)
    this.#role = role
    this.#learners.clear()
    if (role === 'looking') return
    this.#grantor = undefined
    this.#observers = new ObserverLeases()
    this.#leaseMs = this.#ownLeaseMs
    this.#setEnd(NEVER)
  }

  /** Called when this member starts leading with a quorum. */
  established(): void {
    this.#leading ??= this.#startLeading()
    this.#renewByQuorum()
  }

  /**
   * Called when a configuration has come into force. A member that the new configuration removes
   * may still hold a lease, and so may still be serving clients.
   */
  reconfigured(): void {
    const former = this.#listed
    this.#listed = this.#readListed()
    if ([...former].some(id => !this.#listed.has(id))) {
      this.#memory.unlistedUntil(this.#options.nowMs() + this.#leaseMs)
    }
    if (this.#grantor !== undefined) this.#grantor.hasReconfigured = true
    this.#renewByQuorum()
  }

  /**
   * Records that a member has sent a vote. This matters only if the sender is an observer without a
   * `server.N` line. Before such an observer joins, it looks for the leader by sending votes to a
   * quorum of voters. From the vote, each of those voters learns that the observer may soon hold a
   * lease. The voters can't rely on the leader for this information, because the leader may crash
   * before passing it on.
   */
  onVote(from: PeerId): void {
    if (this.#listed.has(from)) return
    const { nowMs, zab } = this.#options
    this.#memory.unlistedUntil(nowMs() + zab.initLimitTicks * zab.tickTimeMs + this.#leaseMs)
  }

  /**
   * Renews the leader's lease after the oracle has allowed the leader to continue alone. This only
   * happens in an ensemble of two voters. `askedAtMs` is when the oracle was asked.
   */
  confirmedByOracle(askedAtMs: number): void {
    if (this.#role === 'leading') this.#extend(askedAtMs + this.#leaseMs)
  }

  /**
   * Adds lease information to an outgoing packet as extra fields (notes). Returns the packet to
   * send.
   */
  sending(link: LinkId, sent: QuorumPacket): QuorumPacket {
    const nowMs = this.#options.nowMs()
    const learner = this.#learners.get(link)
    if (isIntroduction(sent)) {
      this.#grantor = {
        link,
        pingedAtMs: NEVER,
        epoch: -1,
        listed: [],
        readsNotices: false,
        hasReconfigured: false,
        isLeaseReturned: false,
      }
      return withPingNotes(sent, {
        clock: Math.floor(nowMs),
        notices: 1,
        ...this.#memory.notes(nowMs),
      })
    }
    if (learner === undefined) return sent
    if (sent.type === PacketType.newLeader) {
      learner.newLeaderSent(nowMs)
      if (!this.#exchangesNotices(learner)) return sent
      return withPingNotes(sent, {
        'lease-length': toWholeMs(this.#leaseMs),
        'longest-lease': toWholeMs(this.#leaseMs),
        listed: this.#staticList,
      })
    }
    if (sent.type === PacketType.upToDate) this.#admit(link, learner, nowMs)
    else learner.pingSent(nowMs)
    return this.#withGrant(sent, learner, nowMs)
  }

  /** Notes that packets of any kind have arrived on a link. */
  heard(link: LinkId, nowMs: number): void {
    const learner = this.#learners.get(link)
    learner?.heard(nowMs)
    if (learner !== undefined && this.isGranted) this.#reportObserver(learner)
  }

  received(link: LinkId, received: QuorumPacket, notes: PingNotes): void {
    const nowMs = this.#options.nowMs()
    if (this.#role === 'looking') return
    if (link === this.#grantor?.link) this.#onGrant(this.#grantor, received, notes, nowMs)
    else if (isIntroduction(received) && !this.#learners.has(link)) {
      const lengthMs = notes.clock === undefined ? this.#serviceMs : this.#leaseMs
      this.#learners.set(link, new LearnerLease(lengthMs, notes, nowMs))
    } else if (received.type === PacketType.ping) this.#onReport(link, notes, nowMs)
  }

  /** Whether the learner on this link has been allowed to serve clients. */
  isAdmitted(link: LinkId): boolean {
    return this.#learners.get(link)?.member !== undefined
  }

  /**
   * Returns the lease information that this member attaches when it answers a ping from its leader.
   */
  notesForLeader(): PingNotes {
    if (!this.isGranted) return {}
    const nowMs = this.#options.nowMs()
    return { clock: Math.floor(nowMs), ...this.#observers.takeReport(nowMs) }
  }

  /**
   * Gives the lease back to the leader, together with a final report of the active sessions. After
   * this call, the member must not read any more client requests in its current role, so that the
   * report covers every request that it has answered. The leader can then expire this member's
   * sessions after their ordinary timeout. That is safe even if a client doesn't notice that its
   * connection has closed.
   */
  handBack(): void {
    const grantor = this.#grantor
    if (this.#role === 'looking' || grantor?.readsNotices !== true) return
    const { nowMs, pipeline, send } = this.#options
    const { sentToLeader, sessions } = pipeline()
    // Report all connected sessions as active, because their clients stay connected while this
    // member changes its role. Those clients may even get another reply after this report, while
    // the member finishes handling the current I/O event (`Pipeline.cycle`).
    for (const { session } of sessions.attached.values()) {
      if (session?.isLocal === false && !session.isTouched) sentToLeader.touch(session)
    }
    grantor.isLeaseReturned = true
    this.#observers.loseAll()
    const notes = { notice: PingNotice.leaseReturned, ...this.#observers.takeReport(nowMs()) }
    send(
      grantor.link,
      withPingNotes({ ...quorumPacket(PacketType.ping), data: sentToLeader.takeTouches() }, notes),
    )
  }

  /** Called before this member closes a link. */
  closing(link: LinkId): void {
    const grantor = this.#grantor
    if (link === grantor?.link && grantor.hasReconfigured && !this.isOverdue) this.handBack()
    this.#forget(link, true)
  }

  /** Called when the other side has closed a link, or the link has broken. */
  onLinkDown(link: LinkId): void {
    const { nowMs, zab } = this.#options
    const learner = this.#learners.get(link)
    // An Apache learner can't tell the leader that it has stopped serving. But it disconnects its
    // clients when its link to the leader closes. If the learner has reported its sessions within
    // the last tick, it was responsive a moment ago. So assume that it has noticed the closed link
    // too, and no longer serves clients.
    const hasLeft = learner?.takesLease === false && nowMs() - learner.reportedToMs < zab.tickTimeMs
    this.#forget(link, !hasLeft)
  }

  /**
   * Checks whether the leader may expire a session whose client has gone silent. The leader must
   * wait as long as the client could believe that its session is alive, because the client would
   * also believe that it still holds its locks.
   */
  mayExpire(session: Session, nowMs: number): boolean {
    const silentToMs = session.heardAtMs + provenSilenceMs(session.timeoutMs)
    // `silentToMs` is the time at which the client's silence became long enough to allow an expiry.
    // Expire the session only if a quorum still followed this leader at that time or later.
    // Otherwise this leader may be cut off, and the client may have moved its session to a new
    // leader.
    if (this.#leading === undefined || this.#endMs - this.#leaseMs < silentToMs) return false
    if (!this.#options.pipeline().config.sessions.hasLockGuarantee) return true
    return !this.#leading.mayBeServed(session, nowMs)
  }

  /** With reconfig, all members learn of a removal, and `reconfigured` accounts for its lease. */
  get #staticList(): readonly PeerId[] {
    return this.#options.zab.isReconfigEnabled ? [] : [...this.#listed]
  }

  get #ownLeaseMs(): number {
    return leaseMs(this.#options.zab.syncLimitTicks, this.#options.zab.tickTimeMs)
  }

  #onGrant(grantor: Grantor, { type, zxid }: QuorumPacket, notes: PingNotes, nowMs: number): void {
    invariant(!grantor.isLeaseReturned, 'a lease that was handed back is not renewed')
    const { 'lease-end': endMs, 'lease-length': lengthMs, 'other-leases': othersMs } = notes
    const longestMs = notes['longest-lease']
    grantor.pingedAtMs = nowMs
    grantor.hasReconfigured = false
    if (type === PacketType.newLeader) {
      grantor.epoch = epochOf(zxid)
      grantor.readsNotices = lengthMs !== undefined
      this.#leaseMs = lengthMs ?? this.#serviceMs
      grantor.listed = notes.listed ?? []
      this.#memory.follow(longestMs, grantor.listed)
    } else if (othersMs !== undefined && longestMs !== undefined) {
      this.#memory.inform(grantor.epoch, longestMs, nowMs + othersMs, grantor.listed)
    }
    this.#extend(endMs ?? (type === PacketType.upToDate ? FOR_EVER : NEVER))
  }

  #startLeading(): LeaderLeases {
    const { peer, pipeline, zab } = this.#options
    const nowMs = this.#options.nowMs()
    const { epoch } = peer.describe()
    const earlier = new EarlierLeases({
      epoch,
      nowMs,
      listed: this.#listed,
      isQuorum: has => peer.isQuorum(has),
      leaseMs: this.#leaseMs,
      longestMs: this.#serviceMs,
    })
    if (pipeline().database.sessions.size === 0) earlier.dismiss()
    earlier.joined(zab.me, this.#memory.notes(nowMs), nowMs)
    return new LeaderLeases(epoch, earlier, {
      tickMs: zab.tickTimeMs,
      hasObserverMasters: zab.hasObserverMasters,
      learners: this.#learners,
      sessions: () => (peer.describe().isServing ? pipeline().sessions.global.all() : []),
    })
  }

  #stopLeading({ earlier, epoch, lost }: LeaderLeases): void {
    for (const link of this.#learners.keys()) this.#forget(link, true)
    const nowMs = this.#options.nowMs()
    const granted = lost.lasting(nowMs)
    this.#leading = undefined
    // The epoch is unknown if this member gained and lost the leadership while the consensus code
    // was handling a single input. There is nothing to record in that case.
    if (epoch < 0) return
    this.#memory.inform(epoch, toWholeMs(this.#leaseMs), earlier.endMs, this.#staticList)
    this.#memory.led({ epoch, granted, earlierEndMs: earlier.endMs })
  }

  #admit(link: LinkId, learner: LearnerLease, nowMs: number): void {
    const id = this.#options.peer.describe().learners.find(each => each.link === link)?.id
    // The consensus code may have sent UPTODATE and ended this member's role while handling a
    // single input. In that case, it has already forgotten the learner.
    if (id === undefined) return
    learner.upToDateSent(id, nowMs)
    if (this.#role === 'leading') this.established()
    else if (this.isGranted) this.#reportObserver(learner)
    this.#leading?.earlier.joined(id, learner.introduction, nowMs)
    this.#leading?.onPresent(learner, [], nowMs)
  }

  /**
   * Tells the leader that a new observer has connected to this observer master. The leader must
   * learn of the observer before it tells that observer that any session is still alive.
   */
  #reportObserver(observer: LearnerLease): void {
    const { introduction, member } = observer
    if (member === undefined || !this.#observers.add(observer, member)) return
    if (this.#grantor?.readsNotices !== true) return
    const notes = { ...introduction, notice: PingNotice.observerJoined, joined: [member] }
    this.#options.send(this.#grantor.link, withPingNotes(quorumPacket(PacketType.ping), notes))
  }

  #exchangesNotices({ takesLease }: LearnerLease): boolean {
    return takesLease && (this.#role === 'leading' || this.#grantor?.readsNotices === true)
  }

  #withGrant(sent: QuorumPacket, learner: LearnerLease, nowMs: number): QuorumPacket {
    const endMs = learner.grant(this.#endMs)
    if (endMs === undefined || (this.#role !== 'leading' && !this.isGranted)) return sent
    const { member } = learner
    if (member === undefined) return withPingNotes(sent, { 'lease-end': endMs })
    const holders = this.#leading === undefined ? [member] : this.#leading.holders(learner)
    if (holders?.every(id => this.#listed.has(id)) !== true)
      this.#memory.unlistedUntil(learner.endMs)
    if (this.#leading === undefined) return withPingNotes(sent, { 'lease-end': endMs })
    const longestMs = toWholeMs(this.#leaseMs)
    // The field `other-leases` tells the learner how long other members' leases may last. That
    // includes members without a `server.N` line. If such a member may hold a lease now, assume
    // that the lease has its full length. The learner's answer to this ping may allow the leader to
    // renew that lease.
    const unlistedMs = this.#memory.unlistedEndMs > nowMs ? longestMs : 0
    return withPingNotes(sent, {
      'lease-end': endMs,
      'longest-lease': longestMs,
      'other-leases': toWholeMs(Math.max(this.#leading.earlier.endMs - nowMs, unlistedMs)),
    })
  }

  #onReport(link: LinkId, notes: PingNotes, nowMs: number): void {
    const learner = this.#learners.get(link)
    if (learner?.member === undefined) return
    this.#leading?.onObservers(link, learner, notes, nowMs)
    if (notes.notice === PingNotice.leaseReturned) this.#forget(link, false)
    if (notes.notice !== undefined) return
    learner.pingAnswered(notes.clock, notes['observer-lag'] ?? 0, nowMs)
    this.#leading?.onPresent(learner, notes.observer ?? [], nowMs)
    // Skip the renewal if it would hardly extend the lease. That is common, because every `sync`
    // request causes extra pings.
    const gainMs = learner.followedAtMs + this.#leaseMs - this.#endMs
    if (gainMs > this.#options.zab.tickTimeMs / 8) this.#renewByQuorum()
  }

  #forget(link: LinkId, mayStillServe: boolean): void {
    const learner = this.#learners.get(link)
    this.#learners.delete(link)
    if (learner?.member === undefined) return
    // A learner counts as lost if it may still be serving clients although its link has ended. An
    // archiver never counts as lost. It has neither a lease nor a `server.N` line, and leaders must
    // not wait for the end of a lease that it never had.
    const isLost = mayStillServe && (learner.takesLease || this.#listed.has(learner.member))
    if (isLost) this.#observers.lose(learner)
    else this.#observers.remove(learner)
    this.#leading?.onGone(link, learner, isLost, this.#options.nowMs())
  }

  /**
   * Renews the leader's own lease. The lease starts at the latest time at which a quorum is known
   * to have followed this leader. No newer leader can have been elected before that time, because
   * its election would have needed at least one voter from that quorum.
   */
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
    // A lease without an end means that this member has been the only voter so far. Now that there
    // are other voters, give it a lease of normal length, starting now.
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

/** Checks whether a packet can affect leases, and so must be passed to `Leases`. */
export function concernsLeases(packet: QuorumPacket): boolean {
  const { type } = packet
  if (type === PacketType.ping || isIntroduction(packet)) return true
  return type === PacketType.newLeader || type === PacketType.upToDate
}

export function isIntroduction({ type }: QuorumPacket): boolean {
  return type === PacketType.followerInfo || type === PacketType.observerInfo
}
