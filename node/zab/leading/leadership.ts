/**
 * Decides whether a leader keeps its role. It keeps the role while a quorum follows it or may still
 * connect. In an ensemble of two voters, it also keeps the role while the oracle allows it to
 * continue alone (membership/oracle.ts).
 */

import {
  NO_LEADER_CONTACT_REPORT,
  type Notification,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import type { PeerCore } from '../core.ts'
import { APPOINTED_ROUND } from '../election/vote.ts'
import { AlarmName } from '../inputs.ts'
import { Oracle } from '../membership/oracle.ts'
import type { LeaderPhase } from './leader-phase.ts'
import type { LearnerHandle } from './learner-handle.ts'

/**
 * How long an elected leader waits for voters that say that they are connecting, even if the tick
 * is shorter. Between distant sites, TCP, TLS and the first packet take that long together.
 */
const CONNECTING_MS = 2000

/** What `Leadership` needs from the leader. */
interface LeaderState {
  phase(): LeaderPhase
  isEstablished(): boolean
  isSynced(id: PeerId): boolean
  /** Whether the members that acknowledge proposals form a quorum. */
  canCommit(): boolean
  /** Resumes the work that was waiting for a quorum, because there may be a quorum now. */
  proceed(): void
}

export class Leadership {
  readonly #core: PeerCore
  readonly #handles: ReadonlyMap<PeerId, LearnerHandle>
  readonly #leader: LeaderState
  /**
   * Voters that were last heard looking for a leader or following another one, and haven't
   * connected since.
   */
  readonly #searching = new Set<PeerId>()
  /** Voters whose last notification said that they follow this leader. */
  readonly #connecting = new Set<PeerId>()
  /** Members that were synchronised with this leader, and then lost their link. */
  readonly #lost = new Set<PeerId>()
  /**
   * True if this leader has no quorum, and keeps its role only because voters are probably still
   * connecting (`#areVotersOnTheirWay`).
   */
  #isHoldingOn = false
  readonly #oracle: Oracle
  /**
   * True if the oracle's last answer allowed this member to lead alone in an ensemble of two
   * voters.
   */
  #isAlone: boolean
  #halfTicks = 0
  #phaseHalfTicks = 0

  constructor(core: PeerCore, handles: ReadonlyMap<PeerId, LearnerHandle>, leader: LeaderState) {
    this.#core = core
    this.#handles = handles
    this.#leader = leader
    this.#oracle = new Oracle(core)
    this.#isAlone = core.members.isAlone
  }

  /**
   * Restarts the timeout (initLimit or syncLimit) of the leader's current phase. Call this when a
   * phase begins, or when a long transfer makes progress.
   */
  extend(): void {
    this.#phaseHalfTicks = 0
  }

  get halfTicksWithoutProgress(): number {
    return this.#phaseHalfTicks
  }

  /**
   * Handles a vote. If the sender doesn't follow this leader, the leader records that and checks
   * whether it can still get a quorum.
   */
  onNotification(id: PeerId, { leader, state }: Notification): void {
    const isLooking = state === SenderState.looking
    if (!isLooking && this.#leader.isEstablished()) return
    if (!isLooking && Number(leader) === this.#core.me) {
      this.#connecting.add(id)
      this.#searching.delete(id)
      return
    }
    this.#connecting.delete(id)
    // If this leader was appointed in a hand-over rather than elected, ignore the vote during the
    // first half tick. Apache members start an election after a hand-over. They learn about the new
    // leader from the answers to their votes, so the sender will probably join. If it doesn't, it
    // will send its vote again.
    if (this.#isAppointed && this.#halfTicks === 0 && !this.#leader.isEstablished()) return
    this.#searching.add(id)
    if (this.#isHoldingOn) this.#checkQuorum()
    this.#yieldLeadership()
  }

  onIntroduced(id: PeerId): void {
    this.#searching.delete(id)
  }

  onTick(): void {
    this.#halfTicks++
    this.#phaseHalfTicks++
    if (this.#halfTicks % 2 === 0) this.#checkQuorum()
    this.#yieldLeadership()
    this.#askAbsentVoters()
  }

  /**
   * Handles a lost link. If the leader has lost its quorum, it waits briefly before stepping down,
   * because the link may be restored within moments. The wait is short, because a leader that can't
   * commit must not serve clients for long.
   */
  onLinkLost(id: PeerId): void {
    if (this.#core.members.isVoter(id)) this.#lost.add(id)
    if (!this.#leader.isEstablished() || this.#isFollowed) return
    // `#searching` holds the voters that were last heard looking for a leader or following another
    // one. This leader has since told those voters that it has a quorum, so assume that they are
    // now connecting to it.
    this.#searching.clear()
    const afterMs = this.#core.options.tickTimeMs / 4
    this.#core.emit({ do: 'setAlarm', name: AlarmName.quorum, afterMs })
  }

  onAlarm(): void {
    this.#checkQuorum()
  }

  /**
   * If this member leads a two-voter ensemble alone, asks the oracle (the external tie-breaker)
   * whether it may continue. Call this each time an operation waits for a quorum.
   */
  consult(): void {
    if (this.#isAlone && !this.#isAccompanied) this.#oracle.ask()
  }

  onVerdict(token: number, mayLeadAlone: boolean): void {
    // Ignore the oracle's answer if it is outdated, or if the other voter has connected since we
    // asked.
    if (!this.#oracle.takes(token) || this.#isAccompanied) return
    const { me } = this.#core
    const phase = this.#leader.phase()
    const wasAlone = this.#isAlone
    this.#isAlone = mayLeadAlone
    if (!mayLeadAlone) {
      if (wasAlone || this.#leader.isEstablished()) {
        this.#core.leave('no other voter follows, and the oracle does not speak for it')
      }
    } else if (!wasAlone && (phase === 'accepting' || phase === 'promises')) {
      // Step down, so that this member can begin an epoch that is reserved for leading alone (see
      // `epochForLoneLeader`). The current epoch isn't safe. The other voter hasn't accepted it,
      // and so could later begin its own epoch with the same number.
      this.#core.leave('an epoch without the other voter is needed', me)
    } else {
      if (!wasAlone) this.#core.note('leads without the other voter', { why: 'the oracle says 1' })
      this.#leader.proceed()
    }
  }

  get #isAppointed(): boolean {
    return this.#core.voting.vote.round === APPOINTED_ROUND
  }

  /** Whether the synchronised members are a quorum. */
  get #isFollowed(): boolean {
    return isQuorumOfAll(this.#core.members.rules, id => this.#leader.isSynced(id))
  }

  /**
   * Whether enough voters to form a quorum are probably still connecting. This matters after a
   * hand-over. The former leader may be part of the new leader's first quorum, and may then exit
   * while distant voters are still connecting. The new leader has no quorum at that moment, but
   * keeps its role, because an election would only make those voters start over.
   */
  get #areVotersOnTheirWay(): boolean {
    const { contacts, members, options } = this.#core
    if (!this.#isAppointed || options.hasOracle) return false
    if (this.#halfTicks > options.syncLimitTicks * 2) return false
    // If enough voters are back for an election, they may otherwise hold one without this member.
    const isPresent = (id: PeerId): boolean => this.#leader.isSynced(id) || this.#searching.has(id)
    if (isQuorumOfAll(members.rules, isPresent)) return false
    const isExpected = (id: PeerId): boolean =>
      !this.#lost.has(id) && !this.#searching.has(id) && !contacts.unreachable.has(id)
    return isQuorumOfAll(members.rules, id => this.#leader.isSynced(id) || isExpected(id))
  }

  /**
   * Whether another voter follows this leader. Before the leader is established, it is enough that
   * another voter has connected.
   */
  get #isAccompanied(): boolean {
    const { me, members } = this.#core
    const isEstablished = this.#leader.isEstablished()
    return members.voters.some(id => {
      return id !== me && (isEstablished ? this.#leader.isSynced(id) : this.#handles.has(id))
    })
  }

  #yieldLeadership(): void {
    const { me, members, options, quorumWait } = this.#core
    if (this.#leader.isEstablished() || !quorumWait.isOver(this.#halfTicks)) return
    const isEarly = (this.#halfTicks * options.tickTimeMs) / 2 < CONNECTING_MS
    const isElectionWanted = this.#searching.size > 0
    if (!isElectionWanted && (isEarly || !this.#isDelayingReadOnlyMode)) return
    const isExpected = (id: PeerId): boolean =>
      id === me || this.#handles.has(id) || (isEarly && this.#connecting.has(id))
    if (isQuorumOfAll(members.rules, isExpected)) return
    quorumWait.backOff()
    this.#core.emit({ do: 'count', what: 'voterLost', running: 0 })
    const reason = isElectionWanted ? 'others look for a leader' : 'read-only mode is enabled'
    this.#core.leaveFailed(me, `voters are missing, and ${reason}`)
  }

  /**
   * Whether too few voters are reachable for a quorum, and this member could serve reads if it
   * weren't waiting for them. That happens when the former leader hands over while a majority stops.
   * Without read-only mode, waiting costs nothing.
   */
  get #isDelayingReadOnlyMode(): boolean {
    const { contacts, members, options } = this.#core
    if (!options.hasReadOnlyMode || options.hasOracle) return false
    return !isQuorumOfAll(
      members.rules,
      id => this.#handles.has(id) || !contacts.unreachable.has(id),
    )
  }

  /**
   * Asks the voters that haven't connected for their state. We have to ask, because a voter that
   * follows another leader sends no votes on its own.
   */
  #askAbsentVoters(): void {
    const { contacts, isLeaving, isReporting, me, members, voting } = this.#core
    if (this.#leader.isEstablished() || isLeaving || !isReporting) return
    const isAbsent = (id: PeerId): boolean => id !== me && !this.#handles.has(id)
    const to = members.voters.filter(id => isAbsent(id) && !contacts.givesNoStance(id))
    this.#core.notify(to, voting.vote, SenderState.leading, {
      ...NO_LEADER_CONTACT_REPORT,
      asks: true,
    })
  }

  #checkQuorum(): void {
    const { options } = this.#core
    const phase = this.#leader.phase()
    if (this.#leader.isEstablished()) {
      this.#isHoldingOn = !this.#isFollowed && this.#areVotersOnTheirWay
      if (this.#isHoldingOn) return
      if (!this.#isFollowed) {
        if (this.#isAccompanied || !this.#oracle.ask()) {
          this.#core.leave('fewer than a quorum follow')
        }
      } else if (!this.#leader.canCommit()) {
        this.#core.leave('a new epoch is needed, in which all that follow can acknowledge')
      } else if (phase === 'handingOver') {
        this.#leader.proceed()
        if (this.#phaseHalfTicks > options.syncLimitTicks * 2) {
          this.#core.leave('no voter was synchronised in time to take over')
        }
      }
    } else if (this.#phaseHalfTicks > options.initLimitTicks * 2) {
      this.#core.leaveFailed(this.#core.me, `no quorum came within initLimit (${phase})`)
    } else if (!this.#isAccompanied) {
      this.#oracle.ask()
    }
  }
}
