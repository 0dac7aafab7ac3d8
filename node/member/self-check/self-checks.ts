/**
 * Decides when a member examines itself, and keeps the results (docs/reference/ok-to-stop.md). It
 * only observes: nothing in the member acts on what it finds.
 */
import type { Alarm, Clock, Log, Timers } from '../../../lib/base/ports.ts'
import type { EnsembleEvidence } from '../../../lib/verdicts/ok-to-stop/facts.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { SelfCheck } from '../../../lib/wire/status/self-check.ts'
import { voterListOf } from '../../../lib/wire/voter-list.ts'
import { type ExaminedMember, examine, otherVoters, type Probes } from './examination.ts'
import { CheckExchange } from './exchange.ts'

/** How often the member looks for a change of roles or connections, which makes a check due. */
const GLANCE_MS = 2000
const QUIET_PERIOD_MS = 30_000
/** While something is wrong, the member checks more often, so that a repair shows soon. */
const TROUBLED_PERIOD_MS = 10_000
/** A check waits this long, so that simultaneous requests share it and a flood is cheap. */
const GATHER_MS = 100

/** Prepares the probes of one self-check. `isRequested` is false for a periodic one. */
export type ProbeFactory = (isRequested: boolean) => Probes

interface SelfChecksOptions {
  readonly member: ExaminedMember
  readonly tell: (to: PeerId, content: Uint8Array) => void
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Timers
  readonly log: Log
}

export class SelfChecks {
  readonly exchange: CheckExchange
  readonly #options: SelfChecksOptions
  #probes: ProbeFactory | undefined = undefined
  #alarm: Alarm | undefined = undefined
  #latest: SelfCheck | undefined = undefined
  #running: Promise<unknown> = Promise.resolve()
  /** A check that hasn't begun yet, so that its result is fresh for a caller that asks now. */
  #next: Promise<SelfCheck | undefined> | undefined = undefined
  #isRequested = false
  #dueMs = 0
  #situation = ''
  #loggedProblem: string | undefined = undefined

  constructor(options: SelfChecksOptions) {
    this.#options = options
    this.exchange = new CheckExchange({
      ...options,
      latest: () => this.#latest,
      examine: () => this.#examineSoon(true),
    })
  }

  /** Until this is called, the member only answers other members. */
  start(probes: ProbeFactory): void {
    const { clock, timers } = this.#options
    this.#probes = probes
    this.#alarm = timers.every(GLANCE_MS, () => {
      const isDue = clock.monotonicMs() >= this.#dueMs || this.#situation !== this.#situationNow()
      if (isDue) void this.#examineSoon(false)
    })
  }

  stop(): void {
    this.#probes = undefined
    this.#alarm?.cancel()
    this.exchange.stop()
  }

  /** The latest self-checks of this member and of the voters to which it is connected. */
  evidence(): EnsembleEvidence {
    const { id, describe, role } = this.#options.member
    const voters = this.#otherVoters()
    const heard = this.exchange.checks.filter(check => voters.includes(check.id))
    const membership = describe()?.committedConfig
    const isStatic = this.#latest?.list?.isStatic
    const lists = new Map(isStatic === true ? this.exchange.votedLists : [])
    if (membership !== undefined) lists.set(id, voterListOf(membership, isStatic))
    return {
      membership,
      members: [
        { id, seen: role(), check: this.#latest },
        ...heard.map(check => ({ id: check.id, check })),
      ],
      lists,
    }
  }

  /** Makes this member and the voters examine themselves now, and waits for the results. */
  async refresh(): Promise<void> {
    const { exchange } = this
    const voters = this.#otherVoters().filter(id => exchange.understands(id))
    await Promise.all([this.#examineSoon(true), ...voters.map(id => exchange.refresh(id))])
  }

  /** Without reconfig, these include the members that are voters only in their own list. */
  #otherVoters(): readonly PeerId[] {
    const listed = otherVoters(this.#options.member).map(({ id }) => id)
    const lists = this.#latest?.list?.isStatic === true ? [...this.exchange.votedLists] : []
    const claiming = lists.flatMap(([id, { rule }]) => (rule.voters.includes(id) ? [id] : []))
    return [...new Set([...listed, ...claiming])].filter(id => id !== this.#options.member.id)
  }

  #examineSoon(isRequested: boolean): Promise<SelfCheck | undefined> {
    this.#isRequested ||= isRequested
    if (this.#next !== undefined) return this.#next
    const gathered = new Promise<void>(done => this.#options.timers.after(GATHER_MS, done))
    this.#next = Promise.all([this.#running, gathered]).then(() => this.#examine())
    this.#running = this.#next
    return this.#next
  }

  async #examine(): Promise<SelfCheck | undefined> {
    const { clock, member, timers } = this.#options
    const probes = this.#probes?.(this.#isRequested)
    this.#next = undefined
    this.#isRequested = false
    if (probes === undefined) return undefined
    this.#situation = this.#situationNow()
    this.#dueMs = Number.POSITIVE_INFINITY
    const check = await examine(member, probes, this.exchange, timers)
    this.#dueMs = clock.monotonicMs() + (isTroubled(check) ? TROUBLED_PERIOD_MS : QUIET_PERIOD_MS)
    this.#latest = check
    this.#logProblem(check)
    // Observers ask for themselves. A message that got no reply would count against their link.
    if (check.role !== 'observer')
      this.exchange.publish(
        check,
        check.peers.map(({ id }) => id),
      )
    return check
  }

  /** Changes whenever the last self-check is evidently outdated. */
  #situationNow(): string {
    const { member } = this.#options
    const { leader, learners = [] } = member.describe() ?? {}
    const voters = this.#otherVoters().map(id => {
      const { isSynced, hasSpace } = learners.find(learner => learner.id === id) ?? {}
      return [id, this.exchange.understands(id), isSynced, hasSpace === false]
    })
    const problems = [member.lostFiles(), member.logProblem()].map(each => each !== undefined)
    return JSON.stringify([member.role(), leader, problems, voters])
  }

  #logProblem({ role, startProblem, createProblem }: SelfCheck): void {
    const { log } = this.#options
    const problem = startProblem ?? createProblem
    if (role === 'none' || problem === this.#loggedProblem) return
    this.#loggedProblem = problem
    if (problem === undefined) log.info('this member would survive a restart again')
    else log.warn('this member would not survive a restart', { problem })
  }
}

function isTroubled(check: SelfCheck): boolean {
  const { logProblem, createProblem, startProblem, unapplied, followers, peers } = check
  const reaches = peers.flatMap(({ now, afterRestart }) => [now, afterRestart])
  return (
    (logProblem ?? createProblem ?? startProblem) !== undefined ||
    unapplied > 0 ||
    followers.some(({ behind }) => behind > 0) ||
    reaches.some(({ election, quorum }) =>
      [election, quorum].some(each => typeof each === 'string'),
    )
  )
}
