/**
 * Keeps the members of an ensemble on one rule for session passwords. The leader chooses the rule
 * (`PasswordSwitch`), and its learners adopt it and report back. Like the leases, this happens
 * beside the consensus code, in notes on its packets.
 */
import type { Alarm, Clock, Log, Random, Timers } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import { readPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { RENEWAL_TICKS } from '../../sessions/lease-times.ts'
import { type PasswordRule, versionAfter } from '../../sessions/password-rule.ts'
import type { Role } from '../../zab/effects.ts'
import type { LinkId } from '../../zab/inputs.ts'
import { readLearnerIntroduction } from '../../zab/leading/learner-handle.ts'
import type { Peer } from '../../zab/peer.ts'
import { isIntroduction } from '../clients/leases.ts'
import {
  type PasswordReport,
  printReport,
  reportIn,
  ruleIn,
  withReport,
  withRule,
} from './password-notes.ts'
import { type PasswordSurvey, PasswordSwitch } from './password-switch.ts'
import type { SessionPasswords } from './session-passwords.ts'

export const LACKS_SESSION_SECRET = 'it cannot check secret session passwords'
const STEP_BACK =
  'to go back to Apache or 0.8.0, restart one of the other voters with session.passwords=public (docs/reference/security.md#session-passwords)'

interface ExchangeOptions {
  readonly passwords: SessionPasswords
  readonly peer: Pick<Peer, 'describe' | 'disks' | 'isQuorum'>
  readonly pipeline: () => Pipeline
  readonly clock: Clock
  readonly timers: Timers
  readonly random: Random
  readonly log: Log
}

/**
 * A learner of this leader or observer master. Archivers serve no sessions, so they aren't kept.
 */
interface Learner {
  readonly id: PeerId
  /** The rule that the learner had when it connected. */
  readonly rule: PasswordRule | undefined
  /** Undefined if the learner knows only public passwords. */
  report: PasswordReport | undefined
  /** The rule that it was last sent. It gets none before UPTODATE. */
  sent: PasswordRule | undefined
}

export class PasswordExchange {
  readonly #options: ExchangeOptions
  readonly #warnings: WarningLimiter
  readonly #learners = new Map<LinkId, Learner>()
  #role: Role = 'looking'
  /** The link to the leader or observer master, and the report that was last sent on it. */
  #upstream: { readonly link: LinkId; report: string } | undefined = undefined
  #switch: PasswordSwitch | undefined = undefined
  /** Set when a refused member has started a rollback under `secretUntilRollback`. */
  #isRollingBack = false
  #alarm: Alarm | undefined = undefined

  constructor(options: ExchangeOptions) {
    this.#options = options
    this.#warnings = new WarningLimiter(options.log, options.clock)
  }

  became(role: Role): void {
    this.stop()
    this.#role = role
    this.#learners.clear()
    this.#upstream = undefined
    this.#switch = undefined
    this.#isRollingBack = false
  }

  stop(): void {
    this.#alarm?.cancel()
    this.#alarm = undefined
  }

  /** Called when this member leads a quorum, before it or any of its learners serves. */
  established(): void {
    if (this.#switch !== undefined || this.#role !== 'leading') return
    const { passwords, peer, pipeline, random } = this.#options
    const { id: me, epoch, learners } = peer.describe()
    // This quorum includes a member of each quorum that has settled with a rule.
    const quorum = learners.flatMap(({ isSynced, link }) => {
      return (isSynced && this.#learners.get(link)) || []
    })
    for (const { rule } of quorum) {
      if (rule !== undefined && rule.version > passwords.rule.version) passwords.adopt(rule)
    }
    const { config, database } = pipeline()
    this.#switch = new PasswordSwitch({
      passwords,
      random,
      epoch,
      sessions: () => [...pipeline().sessions.global.all()],
      stageMs: RENEWAL_TICKS * config.tickTimeMs,
    })
    // A new ensemble doesn't wait for its last member, or its first clients would have to
    // reconnect.
    const isNew = database.sessions.size === 0 && peer.disks().get(me)?.znodes === 0
    const allWantSecret = quorum.every(({ id, report }) => report?.forSecret.includes(id))
    if (isNew && this.#wantsSecret && allWantSecret) this.#switch.jumpTo('secret')
    this.#reviewSoon()
  }

  /** Adds notes to an introduction, to UPTODATE or to a ping. Returns the packet to send. */
  sending(link: LinkId, packet: QuorumPacket): QuorumPacket {
    const { passwords } = this.#options
    if (isIntroduction(packet)) {
      const report = this.#report()
      this.#upstream = { link, report: printReport(report) }
      return withReport(withRule(packet, passwords.rule), report)
    }
    const isUpToDate = packet.type === PacketType.upToDate
    if (isUpToDate) this.established()
    const learner = this.#learners.get(link)
    if (learner?.report === undefined) return packet
    const isOutdated = learner.sent !== undefined && learner.sent !== passwords.rule
    if (!isUpToDate && !isOutdated) return packet
    learner.sent = passwords.rule
    return withRule(packet, passwords.rule)
  }

  /** Adds this member's report to its answer to a ping, if the report has changed. */
  answering(answer: QuorumPacket): QuorumPacket {
    const report = this.#report()
    const text = printReport(report)
    if (report.settled < 0) void this.#options.passwords.settle()
    if (this.#upstream === undefined || this.#upstream.report === text) return answer
    this.#upstream.report = text
    return withReport(answer, report)
  }

  /** Reads the notes of a packet. Returns false if the link must be closed instead. */
  received(link: LinkId, packet: QuorumPacket): boolean {
    if (this.#role === 'looking') return true
    if (link === this.#upstream?.link) this.#fromUpstream(packet)
    else if (isIntroduction(packet)) return this.#introduced(link, packet)
    else {
      const [learner, report] = [this.#learners.get(link), reportIn(packet)]
      if (learner?.report === undefined || report === undefined) return true
      learner.report = report
      this.#reviewSoon()
    }
    return true
  }

  onLinkClosed(link: LinkId): void {
    if (this.#learners.delete(link)) this.#reviewSoon()
  }

  #fromUpstream(packet: QuorumPacket): void {
    const { log, passwords, peer } = this.#options
    const rule = ruleIn(packet)
    if (rule !== undefined) {
      if (rule.goal === 'public') this.#isRollingBack = false
      passwords.adopt(rule)
    } else if (packet.type === PacketType.upToDate && passwords.rule.stage !== 'public') {
      // Refusing this leader could keep the ensemble down. Its sessions have public passwords.
      const { epoch, leader } = peer.describe()
      log.warn('the leader knows only public session passwords, so this member uses them too', {
        leader,
      })
      const version = versionAfter(passwords.rule, epoch)
      passwords.adopt({ ...passwords.rule, version, stage: 'public', goal: 'public' })
    }
  }

  #introduced(link: LinkId, packet: QuorumPacket): boolean {
    const { passwords, pipeline } = this.#options
    const introduction = tryIntroduction(link, packet)
    if (introduction === undefined || this.#learners.has(link)) return true
    const { id, features } = introduction
    const isArchiver = features !== 0 && readPingNotes(packet.authinfo).clock === undefined
    if (isArchiver) return true
    const report = reportIn(packet)
    const { stage, goal } = passwords.rule
    if (report === undefined && stage !== 'public') {
      this.#isRollingBack ||= pipeline().config.sessions.passwords === 'secretUntilRollback'
      // Going back takes a quorum. If there is none yet, this learner may be needed for it.
      const isGoingBack = goal === 'public' || this.#wantsPublic
      if (!isGoingBack || this.#role !== 'leading' || this.#switch !== undefined) {
        this.#warnings.warn('a member is refused', {
          member: id < 0 ? 'unknown' : id,
          reason: LACKS_SESSION_SECRET,
          remedy: isGoingBack ? 'wait until all clients have public passwords again' : STEP_BACK,
        })
        this.#reviewSoon()
        return false
      }
    }
    this.#learners.set(link, { id, rule: ruleIn(packet), report, sent: undefined })
    this.#reviewSoon()
    return true
  }

  get #wantsSecret(): boolean {
    const setting = this.#options.pipeline().config.sessions.passwords
    return setting === 'secret' || setting === 'secretUntilRollback'
  }

  get #wantsPublic(): boolean {
    if (this.#isRollingBack) return true
    const isAnyUnable = [...this.#learners.values()].some(({ report }) => report === undefined)
    return isAnyUnable || this.#options.pipeline().config.sessions.passwords === 'public'
  }

  /** The report of this member and of all its learners. */
  #report(): PasswordReport {
    const { passwords, pipeline } = this.#options
    const { version } = passwords.rule
    const learners = [...this.#learners.values()]
    const isSettled = learners.every(each => each.sent === undefined || this.#hasSettled(each))
    const me = pipeline().config.quorum?.serverId ?? -1
    return {
      settled: isSettled && passwords.isSettled ? version : -1,
      wantsPublic: this.#wantsPublic,
      forSecret: [
        ...(this.#wantsSecret ? [me] : []),
        ...learners.flatMap(({ report }) => report?.forSecret ?? []),
      ],
    }
  }

  /** A learner without the secret has nothing to settle. */
  #hasSettled({ report }: Learner): boolean {
    return report === undefined || report.settled === this.#options.passwords.rule.version
  }

  #survey(): PasswordSurvey {
    const { peer } = this.#options
    const { id: me, committedConfig, lastSeenConfig } = peer.describe()
    const learners = [...this.#learners.values()]
    const { forSecret, settled, wantsPublic } = this.#report()
    const voters = new Set(votersOf(committedConfig).map(({ id }) => id))
    const goesBack = wantsPublic || learners.some(it => voters.has(it.id) && it.report?.wantsPublic)
    const listed = [...committedConfig.members, ...lastSeenConfig.members]
    const goesOn = listed.every(({ id }) => forSecret.includes(id))
    const hasSettled = (id: PeerId): boolean =>
      id === me || learners.some(each => each.id === id && this.#hasSettled(each))
    return {
      wanted: goesBack ? 'public' : goesOn ? 'secret' : undefined,
      isSettled: settled >= 0 && peer.isQuorum(hasSettled),
    }
  }

  /** Reviews the switch until it is finished. An ensemble that doesn't switch needs no timer. */
  #reviewSoon(): void {
    const change = this.#switch
    if (change === undefined || this.#alarm !== undefined) return
    const { clock, passwords, peer, pipeline, timers } = this.#options
    const { wanted = passwords.rule.goal } = this.#survey()
    if (change.isFinished && wanted === passwords.rule.goal) return
    this.#alarm = timers.after(pipeline().config.tickTimeMs / 4, () => {
      this.#alarm = undefined
      void passwords.settle()
      if (peer.describe().isServing) change.review(this.#survey(), clock.monotonicMs())
      this.#reviewSoon()
    })
  }
}

/** The consensus code closes the link of a learner whose introduction is malformed. */
function tryIntroduction(
  link: LinkId,
  packet: QuorumPacket,
): ReturnType<typeof readLearnerIntroduction> | undefined {
  try {
    return readLearnerIntroduction(link, packet)
  } catch (error) {
    if (error instanceof JuteError) return undefined
    throw error
  }
}
