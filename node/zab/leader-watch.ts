/**
 * Decides when a learner gives up a leader that has fallen silent (decision 18). Leaving only helps
 * if the other voters can elect another leader. So a learner that has heard nothing for half of the
 * time limit asks the other voters whether they still hear the leader. At the limit, it leaves if a
 * quorum of them doubts the leader too or has no leader. Without such a quorum, initLimit and
 * syncLimit apply as they do in Apache.
 *
 * Time is measured by counting how often this member's own alarm fires, so a pause of its own
 * process doesn't count as the leader's silence.
 */
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import { NO_STANCE, type Notification, SenderState } from '../../lib/wire/notification.ts'
import { readPingNotes } from '../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { Core } from './core.ts'
import { AlarmName } from './inputs.ts'
import { isQuorumOfAll, withoutOther } from './quorum.ts'

/** How many times the learner checks on its leader within the leader's time limit. */
const LIMIT_CHECKS = 8
const DOUBT_CHECKS = LIMIT_CHECKS / 2
/**
 * While the leader is in doubt, the other voters are asked at every check whether they still hear
 * it. An answer stays valid for this many checks.
 */
const ANSWER_CHECKS = 2
/**
 * A link counts as quiet after this many checks without a packet. A working link carries a ping at
 * every second check, or a little later.
 */
const QUIET_CHECKS = 3

/** What another voter has said about the leader during the present silence. */
interface Opinion {
  /** `elsewhere` means that the voter is looking for a leader, or follows a different one. */
  readonly kind: 'trusts' | 'doubts' | 'elsewhere'
  readonly atCheck: number
}

/** What the watch needs from its learner. */
interface Watched {
  /**
   * Whether the learner is waiting for its own disk, in which case the silence isn't the leader's
   * fault.
   */
  isBusy(): boolean
  /** Whether the learner has no connection to the leader's quorum port yet. */
  isConnecting(): boolean
  /**
   * Whether the learner is served by a follower (an observer master), in which case it can move
   * without disturbing other members.
   */
  hasMaster(): boolean
  /** Opens a second connection to the leader. Call `onReached` if that succeeds. */
  probe(): void
}

export class LeaderWatch {
  readonly #core: Core
  readonly #leader: PeerId
  readonly #learner: Watched
  readonly #opinions = new Map<PeerId, Opinion>()
  #isServed = false
  /**
   * The `leader.timeoutMs` that the leader states in its pings. Apache and version 0.4 state none.
   */
  #statedMs: number | undefined = undefined
  /**
   * True if the leader's last ping showed that it is stuck, meaning that no quorum answers it or it
   * can't commit.
   */
  #isLeaderStuck = false
  #hasHeard = false
  /**
   * `#silentChecks` counts the checks since the leader last showed that it works. `#quietChecks`
   * counts those since anything last arrived on its link.
   */
  #silentChecks = 0
  #quietChecks = 0
  /** True if the leader has proved to be alive and reachable since the current silence began. */
  #isBack = false
  /** The number of checks during the current silence at which the network may have been down. */
  #outageChecks = 0
  #durable: Zxid
  /** The last logged and the last delivered zxid at the previous check. */
  #last: Zxid
  #delivered: Zxid

  constructor(core: Core, leader: PeerId, learner: Watched) {
    this.#core = core
    this.#leader = leader
    this.#learner = learner
    this.#durable = this.#last = core.history.last
    this.#delivered = core.history.delivered
  }

  get isServed(): boolean {
    return this.#isServed
  }

  get doubts(): boolean {
    return this.#silentChecks >= DOUBT_CHECKS
  }

  start(): void {
    if (this.#core.options.leaderTimeoutMs === 0) return
    const afterMs = this.#limitMs / LIMIT_CHECKS
    this.#core.emit({ do: 'setAlarm', name: AlarmName.watch, afterMs })
  }

  /** Called when the leader has a quorum, and this member's log is durable. */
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
    // An Apache leader doesn't report that it is stuck, so we infer that from proposals that stay
    // uncommitted.
    const hasOpen = this.#isServed && this.#core.history.undelivered > 0
    this.#isLeaderStuck = this.#statedMs === undefined ? hasOpen : notes.stuck !== undefined
  }

  /** Called when a part of a snapshot or packet arrives, or the leader's machine accepts a probe. */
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
    this.#opinions.set(from, { kind, atCheck: this.#silentChecks })
    return !this.#hasLife && this.#isGivenUp
  }

  /** Returns whether to give up the leader. */
  onAlarm(): boolean {
    this.start()
    const { history } = this.#core
    const hasLife = this.#hasLife
    this.#quietChecks = this.#hasHeard ? 0 : this.#quietChecks + 1
    this.#hasHeard = false
    this.#last = history.last
    this.#delivered = history.delivered
    if (hasLife) {
      this.#silentChecks = this.#outageChecks = 0
      this.#isBack = false
      this.#opinions.clear()
      return false
    }
    this.#silentChecks++
    if (!this.doubts) return false
    if (this.#silentChecks >= DOUBT_CHECKS + ANSWER_CHECKS && this.#isCutOff) {
      this.#outageChecks = this.#silentChecks
    }
    if (this.#isGivenUp) return true
    this.#ask()
    return false
  }

  /**
   * Called when the leader proves to be alive and reachable. Its links may just be recovering from
   * an outage.
   */
  #onBack(): void {
    if (!this.#isBack) this.#outageChecks = this.#silentChecks
    this.#isBack = true
  }

  /**
   * The number of checks without a sign of progress after which this member gives up the leader. An
   * Apache leader that still sends pings gets the whole of syncLimit.
   */
  get #limitChecks(): number {
    const { syncLimitTicks, tickTimeMs } = this.#core.options
    if (!this.#isUnstated || this.#quietChecks >= QUIET_CHECKS) return LIMIT_CHECKS
    return LIMIT_CHECKS * Math.max(1, (syncLimitTicks * tickTimeMs) / this.#limitMs)
  }

  get #isUnstated(): boolean {
    return this.#isServed && this.#statedMs === undefined
  }

  get #limitMs(): number {
    const { failedLeaders, options } = this.#core
    if (!this.#isServed) return failedLeaders.patienceMs
    // A leader that states no timeout pings only every half tick, so allow it at least two ticks.
    return this.#statedMs ?? Math.max(options.leaderTimeoutMs, 2 * options.tickTimeMs)
  }

  /** Whether the time since the last check gives no reason to doubt the leader. */
  get #hasLife(): boolean {
    if (this.#learner.isBusy()) return true
    if (!this.#hasHeard || !this.#isLeaderStuck) return this.#hasHeard
    // Don't blame the leader if this member is late with its own acknowledgements, because any
    // other leader would be stuck too.
    const { delivered } = this.#core.history
    const isLate = this.#isServed && this.#last > delivered && this.#last > this.#durable
    return delivered > this.#delivered || isLate
  }

  #ask(): void {
    const { contacts, isObserver, me, members, voting } = this.#core
    // Be more patient with an Apache leader, because its administrator has chosen syncLimit to
    // allow for garbage collection pauses. Such a leader only counts as silent if its machine
    // accepts no connection either.
    const isProbed = this.#isUnstated && this.#quietChecks >= QUIET_CHECKS
    if (isProbed && this.#silentChecks % DOUBT_CHECKS === 0) this.#learner.probe()
    const stance = { ...NO_STANCE, isServed: this.#isServed, doubts: true, asks: true }
    if (isObserver) {
      // Ask with a vote that says that this member is looking for a leader, because both Apache's
      // voters and ours answer such a vote from an observer.
      this.#core.notify(members.voters, this.#core.ownVote(), SenderState.looking, stance)
      return
    }
    const to = members.voters.filter(id => id !== me && !contacts.givesNoStance(id))
    this.#core.notify(to, voting.vote, SenderState.following, stance)
  }

  #opinionOf(id: PeerId): Opinion['kind'] | undefined {
    const opinion = this.#opinions.get(id)
    if (opinion === undefined) return undefined
    // An opinion normally expires, but not if it comes from a member that can't be asked again.
    // Such members send votes only while they look for a leader, and at growing intervals.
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
    // After a network outage, give the leader extra time, because its link may be the last to
    // recover. TCP doubles its pause between retransmissions, so the recovery can take as long as
    // the outage itself.
    if (this.#isServed && this.#silentChecks < DOUBT_CHECKS + 2 * this.#outageChecks) return false
    // A leader's own doubt counts only if this member can't even connect to it.
    const isShutOut = this.#learner.isConnecting()
    return this.#isQuorum(id => {
      const opinion = this.#opinionOf(id)
      return opinion === 'elsewhere' || (opinion === 'doubts' && (id !== this.#leader || isShutOut))
    })
  }

  /**
   * Whether this member and the given voters are a quorum, or could be one with the oracle's
   * permission.
   */
  #isQuorum(has: (id: PeerId) => boolean): boolean {
    const { me, members, options } = this.#core
    const rules = members.rules.map(rule => (options.hasOracle ? withoutOther(rule, me) : rule))
    return isQuorumOfAll(rules, id => id === me || has(id))
  }
}
