/**
 * Decides when a learner abandons a leader that has fallen silent (decision 18). Leaving helps only
 * if the other voters can elect another leader. So after half of the leader's timeout has passed in
 * silence, the learner asks the other voters whether they still hear the leader.
 *
 * When the timeout ends, the learner counts the voters that don't hear the leader either, or don't
 * follow it. If they make up a quorum, the learner leaves. Otherwise it keeps waiting, and
 * initLimit and syncLimit apply as they do in Apache.
 *
 * The learner measures time in "checks", which are the firings of its own timer. So a pause of its
 * own process doesn't count as silence of the leader.
 */

import {
  NO_LEADER_CONTACT_REPORT,
  type Notification,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll, loneVoterRule } from '../../../lib/wire/quorum-rule.ts'
import { readPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { PeerCore } from '../core.ts'
import { AlarmName } from '../inputs.ts'

/**
 * The learner checks periodically whether it has heard from its leader. This many checks fit into
 * the leader's timeout.
 */
const LIMIT_CHECKS = 8
const DOUBT_CHECKS = LIMIT_CHECKS / 2
/**
 * If the leader stays silent, the learner asks the other voters at every periodic check whether
 * they still hear the leader. An answer stays valid for this many checks.
 */
const ANSWER_CHECKS = 2
/**
 * The link to the leader counts as quiet if no packet has arrived during this many periodic checks
 * in a row. On a working link, a ping arrives about every two checks.
 */
const QUIET_CHECKS = 3

/** What another voter has said about the leader since the leader fell silent. */
interface Opinion {
  /**
   * The voter's opinion of the leader. `elsewhere` means that the voter is looking for a leader, or
   * follows a different one.
   */
  readonly kind: 'trusts' | 'doubts' | 'elsewhere'
  readonly atCheck: number
}

/** What `LeaderMonitor` needs from its learner. */
interface Watched {
  /**
   * Whether the learner is waiting for its own disk, in which case the silence isn't the leader's
   * fault.
   */
  isBusy(): boolean
  /** Whether the learner has no connection to the leader's quorum port yet. */
  isConnecting(): boolean
  /**
   * Whether the learner is an observer that gets its transactions from a follower (an observer
   * master). Such an observer can switch to another observer master without disturbing other
   * members.
   */
  hasMaster(): boolean
  /** Opens a second connection to the leader. Call `onReached` if that succeeds. */
  probe(): void
}

export class LeaderMonitor {
  readonly #core: PeerCore
  readonly #leader: PeerId
  readonly #learner: Watched
  readonly #opinions = new Map<PeerId, Opinion>()
  #isServed = false
  /**
   * The value of `leader.timeoutMs` that the leader sends in its pings. It is undefined for Apache,
   * which doesn't send one.
   */
  #statedMs: number | undefined = undefined
  /**
   * True if the leader's last ping showed that it is stuck, meaning that no quorum answers it or it
   * can't commit.
   */
  #isLeaderStuck = false
  #hasHeard = false
  /**
   * Two measures of the leader's silence, counted in periodic checks (`onAlarm`). `#silentChecks`
   * counts since the leader last showed that it is working. `#quietChecks` counts since anything at
   * all arrived from the leader, even a ping which says that the leader is stuck.
   */
  #silentChecks = 0
  #quietChecks = 0
  /** True if the leader has shown that it is alive and reachable since it last fell silent. */
  #isBack = false
  /** True if the leader has shown only one sign of life since this member last doubted it. */
  #wasOnlyWoken = false
  /** How long a suspected network outage has lasted, counted in periodic checks (`onAlarm`). */
  #outageChecks = 0
  #durable: Zxid
  /**
   * `#last` is this member's last logged zxid, and `#delivered` is its last committed one. Both
   * hold the values that they had at the most recent periodic check (`onAlarm`).
   */
  #last: Zxid
  #delivered: Zxid

  constructor(core: PeerCore, leader: PeerId, learner: Watched) {
    this.#core = core
    this.#leader = leader
    this.#learner = learner
    this.#durable = this.#last = core.history.last
    this.#delivered = core.history.delivered
  }

  get isServed(): boolean {
    return this.#isServed
  }

  /**
   * Whether to tell the other voters that this member doubts the leader. A member that has heard
   * from the leader after an outage holds its doubt back until its extra time is nearly over.
   * Otherwise a voter that hasn't noticed the outage would count that doubt, and leave.
   */
  get doubts(): boolean {
    const isRecovering = this.#isBack && this.#silentChecks < this.#recoveryChecks
    return this.#isOverdue && !isRecovering
  }

  /** Whether the leader has shown no progress for half of its timeout. */
  get #isOverdue(): boolean {
    return this.#silentChecks >= DOUBT_CHECKS
  }

  /**
   * The extra time that the leader gets after a network outage, because the connection to it may be
   * the last to recover. TCP doubles its pause after each retransmission, so a connection can stay
   * silent for up to twice the length of the outage.
   */
  get #recoveryChecks(): number {
    return this.#isServed ? 2 * this.#outageChecks : 0
  }

  start(): void {
    if (this.#core.options.leaderTimeoutMs === 0) return
    const afterMs = this.#limitMs / LIMIT_CHECKS
    this.#core.emit({ do: 'setAlarm', name: AlarmName.leaderCheck, afterMs })
  }

  /** Called once the leader has a quorum and this member's log is durable. */
  onServed(): void {
    this.#isServed = true
    this.#durable = this.#core.history.last
    this.start()
  }

  onPacket({ type, authinfo }: QuorumPacket): void {
    if (this.#quietChecks >= QUIET_CHECKS) this.#onBack()
    this.#quietChecks = 0
    this.#hasHeard = true
    if (type !== PacketType.ping && type !== PacketType.upToDate) return
    const notes = readPingNotes(authinfo)
    this.#statedMs = notes['leader-timeout']
    // An Apache leader doesn't tell us when it is stuck. So we suspect that it is stuck whenever
    // this member has proposals that aren't committed yet.
    const hasOpen = this.#isServed && this.#core.history.undelivered > 0
    this.#isLeaderStuck = this.#statedMs === undefined ? hasOpen : notes.stuck !== undefined
  }

  /**
   * Records a sign of life from the leader. That is the arrival of a part of a snapshot or packet,
   * or the success of a test connection to the leader's machine (`Watched.probe`).
   */
  onReached(): void {
    this.#isLeaderStuck = false
    this.#hasHeard = true
  }

  onDurable(upTo: Zxid): void {
    this.#durable = upTo
  }

  /** Handles a voter's notification. Returns whether to give up the leader. */
  onNotification(from: PeerId, { leader, stance, state }: Notification): boolean {
    const isElsewhere = state === SenderState.looking || Number(leader) !== this.#leader
    const kind = isElsewhere ? 'elsewhere' : stance?.doubts === true ? 'doubts' : 'trusts'
    if (from === this.#leader && !isElsewhere && this.#quietChecks >= QUIET_CHECKS) this.#onBack()
    const hasLeft = isElsewhere && from !== this.#leader && this.#opinionOf(from) === 'doubts'
    this.#opinions.set(from, { kind, atCheck: this.#silentChecks })
    return !this.#hasLife && (this.#isGivenUp || (hasLeft && this.#mustLeaveToo))
  }

  /**
   * Whether to follow a voter that has just given up the leader. That voter has waited for the
   * whole timeout, and may have counted on this member's doubt for its quorum. If this member now
   * stayed because one packet got through, the ensemble would lose another timeout.
   */
  get #mustLeaveToo(): boolean {
    if (!this.#isOverdue || !this.#isServed || this.#core.isObserver) return false
    return this.#isQuorum(
      id => id !== this.#leader && (this.#opinionOf(id) ?? 'trusts') !== 'trusts',
    )
  }

  /**
   * Runs the periodic check on the leader. Returns true if the learner should abandon the leader.
   */
  onAlarm(): boolean {
    this.start()
    const { history } = this.#core
    const hasLife = this.#hasLife
    this.#quietChecks = this.#hasHeard ? 0 : this.#quietChecks + 1
    this.#hasHeard = false
    this.#last = history.last
    this.#delivered = history.delivered
    if (hasLife) {
      this.#wasOnlyWoken = this.#isOverdue && this.#statedMs !== undefined
      this.#silentChecks = this.#outageChecks = 0
      this.#isBack = false
      this.#opinions.clear()
      return false
    }
    this.#silentChecks++
    if (!this.#isOverdue) return false
    // The other voters were first asked about the leader when `#silentChecks` reached
    // `DOUBT_CHECKS`. If too few of them have answered by now, suspect a network outage.
    if (this.#silentChecks > DOUBT_CHECKS && this.#isCutOff) this.#outageChecks = this.#silentChecks
    if (this.#isGivenUp) return true
    this.#ask()
    return false
  }

  /**
   * Called when the leader turns out to be alive and reachable after a silence. The silence is
   * recorded as a possible network outage. That gives the leader extra time, because its
   * connections may still be recovering.
   */
  #onBack(): void {
    if (!this.#isBack) this.#outageChecks = this.#silentChecks
    this.#isBack = true
  }

  /**
   * The number of periodic checks without a sign of progress after which this member may abandon
   * the leader. If the leader runs Apache and is still sending pings, the number is raised so that
   * this member waits at least syncLimit.
   */
  get #limitChecks(): number {
    const { syncLimitTicks, tickTimeMs } = this.#core.options
    // A starved leader may run for a moment just before each timeout, without finishing any write.
    if (this.#wasOnlyWoken) return DOUBT_CHECKS + 1
    if (!this.#isUnstated || this.#quietChecks >= QUIET_CHECKS) return LIMIT_CHECKS
    return LIMIT_CHECKS * Math.max(1, (syncLimitTicks * tickTimeMs) / this.#limitMs)
  }

  get #isUnstated(): boolean {
    return this.#isServed && this.#statedMs === undefined
  }

  get #limitMs(): number {
    const { failedLeaders, options } = this.#core
    if (!this.#isServed) return failedLeaders.patienceMs
    // A leader that doesn't announce its timeout sends only one ping every half tick, so wait at
    // least two ticks for it.
    return this.#statedMs ?? Math.max(options.leaderTimeoutMs, 2 * options.tickTimeMs)
  }

  /**
   * Whether the learner has no reason to suspect the leader, judging by what has happened since the
   * last check.
   */
  get #hasLife(): boolean {
    if (this.#learner.isBusy()) return true
    if (!this.#hasHeard || !this.#isLeaderStuck) return this.#hasHeard
    // The leader seems stuck. Don't blame it if this member is itself late with writing and
    // acknowledging proposals. This member would hold up any other leader in the same way.
    const { delivered } = this.#core.history
    const isLate = this.#isServed && this.#last > delivered && this.#last > this.#durable
    return delivered > this.#delivered || isLate
  }

  #ask(): void {
    const { contacts, isObserver, me, members, voting } = this.#core
    // Be more patient with an Apache leader, because it may just be pausing for a garbage
    // collection. Its administrator has chosen syncLimit to allow for such pauses. So open a test
    // connection to the leader. If that succeeds, the leader's machine is up, which counts as a
    // sign of life.
    const isProbed = this.#isUnstated && this.#quietChecks >= QUIET_CHECKS
    if (isProbed && this.#silentChecks % DOUBT_CHECKS === 0) this.#learner.probe()
    const stance = {
      ...NO_LEADER_CONTACT_REPORT,
      isServed: this.#isServed,
      doubts: this.doubts,
      asks: true,
    }
    if (isObserver) {
      // To find out which leader the voters follow, an observer sends them a vote in the state
      // LOOKING. Both Apache and zkcluster voters answer such a vote from an observer.
      this.#core.notify(members.voters, this.#core.ownVote(), SenderState.looking, stance)
      return
    }
    const to = members.voters.filter(id => id !== me && !contacts.givesNoStance(id))
    this.#core.notify(to, voting.vote, SenderState.following, stance)
  }

  #opinionOf(id: PeerId): Opinion['kind'] | undefined {
    const opinion = this.#opinions.get(id)
    if (opinion === undefined) return undefined
    // What a voter has said about the leader normally expires after ANSWER_CHECKS checks. It stays
    // valid if the voter runs Apache or an old zkcluster version, because we can't ask that voter
    // for a newer answer. That voter sends votes only while it looks for a leader, and the
    // intervals between them grow.
    const isRecent = this.#silentChecks - opinion.atCheck <= ANSWER_CHECKS
    return isRecent || this.#core.contacts.givesNoStance(id) ? opinion.kind : undefined
  }

  get #isCutOff(): boolean {
    const { contacts } = this.#core
    return !this.#isQuorum(id => {
      if (this.#opinionOf(id) !== undefined) return true
      return id !== this.#leader && contacts.givesNoStance(id)
    })
  }

  get #isGivenUp(): boolean {
    if (this.#silentChecks < this.#limitChecks) return false
    if (this.#learner.hasMaster()) return !this.#isCutOff
    if (this.#isQuorum(id => this.#opinionOf(id) === 'elsewhere')) return true
    if (this.#silentChecks < DOUBT_CHECKS + this.#recoveryChecks) return false
    // Leave if a quorum of voters doubts the leader or doesn't follow it. A leader that is stuck
    // also answers with `doubts` about itself. That answer counts towards the quorum only if this
    // member can't even connect to the leader.
    const isShutOut = this.#learner.isConnecting()
    return this.#isQuorum(id => {
      const opinion = this.#opinionOf(id)
      return opinion === 'elsewhere' || (opinion === 'doubts' && (id !== this.#leader || isShutOut))
    })
  }

  /**
   * Checks whether this member forms a quorum together with the voters for which `has` returns
   * true. If there are two voters and an oracle (`oraclePath`), this member alone counts as a
   * quorum.
   */
  #isQuorum(has: (id: PeerId) => boolean): boolean {
    const { me, members, options } = this.#core
    const rules = members.rules.map(rule => (options.hasOracle ? loneVoterRule(rule, me) : rule))
    return isQuorumOfAll(rules, id => id === me || has(id))
  }
}
