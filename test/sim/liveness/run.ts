/**
 * One seed of the liveness check (docs/internals/simulator.md). An ensemble starts in a random
 * environment and must stay calm. Then a minority of its voters breaks for good, and the others
 * must keep taking writes, also when they have to elect a new leader later.
 */
import { Ensemble, type Soon } from '../ensemble.ts'
import { strikeFor } from '../faults/strike.ts'
import type { Machine } from '../machine/machine.ts'
import { describeEnvironment, roundTripMs } from '../net/environment.ts'
import { connected, leaderOf, others } from '../scenes/shared-steps.ts'
import { HANDED_OVER } from '../scenes/slow-members.ts'
import { Violation } from '../violation.ts'
import { LASTING_FAULTS, type LastingFault, type Repair, repairAll } from './lasting-faults.ts'
import { NoFalseAlarms } from './no-false-alarms.ts'
import { NoVoteStorm } from './no-vote-storm.ts'
import { NothingNeedless } from './nothing-needless.ts'
import { boundMs, type Cause, classOf, isLossy, type LivenessPlan, timeoutMsOf } from './plan.ts'
import { WritesResume } from './writes-resume.ts'

const ASK_EVERY_MS = 100
const RANDOM_FAULTS_MS = 6000
/** While writes succeed, clients write less often, which makes a seed much cheaper. */
const RELAXED_EVERY_MS = 700
/** The same goes for the clients of members that are not expected to serve. */
const RELAXED_RETRY_MS = 4000
/** A process that is still stopping after this time is killed. */
const STOP_MS = 3000
/** This is longer than all limits of an election, and than the wait before a split is reported. */
const LONG_WATCH_MS = 100_000
const REPAIRED_MS_BELOW = 20_000
const RELAPSE_WATCH_MS = 30_000

export interface Pause {
  /** The cause, and the class of the ensemble. */
  readonly kind: string
  readonly ms: number
}

export interface LivenessResult {
  readonly ensemble: Ensemble
  readonly pauses: readonly Pause[]
}

/** Rejects with Violation or InvariantError. `see` gets the ensemble before the run. */
export function runLiveness(
  plan: LivenessPlan,
  soon: Soon,
  see: (ensemble: Ensemble) => void = () => undefined,
): Promise<LivenessResult> {
  const ensemble = new Ensemble(plan, soon)
  see(ensemble)
  return new LivenessRun(ensemble, plan).play()
}

class LivenessRun {
  readonly #ensemble: Ensemble
  readonly #plan: LivenessPlan
  readonly #writes: WritesResume
  readonly #needless = new NothingNeedless()
  readonly #alarms = new NoFalseAlarms()
  readonly #pauses: Pause[] = []
  #broken: ReadonlyMap<Machine, readonly LastingFault[]> = new Map()
  #repair: Repair = () => undefined
  /** The voters without a lasting fault. */
  #healthy: readonly Machine[]

  constructor(ensemble: Ensemble, plan: LivenessPlan) {
    this.#ensemble = ensemble
    this.#plan = plan
    this.#writes = new WritesResume(ensemble.world)
    this.#healthy = ensemble.machines.slice(0, plan.voters)
    ensemble.properties.push(
      this.#writes,
      this.#needless,
      this.#alarms,
      new NoVoteStorm(ensemble.world),
    )
  }

  async play(): Promise<LivenessResult> {
    const ensemble = this.#ensemble
    const { environment, faults, hiccup, settings } = this.#plan
    const { machines, net, workload, world } = ensemble
    world.trace(`${settings.join(' ')} ${describeEnvironment(environment)}`)
    net.setEnvironment(environment)
    const apache = world.random.chance(20) ? world.random.pick(this.#healthy) : undefined
    if (apache !== undefined) apache.isApache = true
    workload.only = 'set'
    ensemble.start()
    await ensemble.until('the ensemble begins', () => workload.isReady)
    workload.isOn = false
    workload.everyMs = RELAXED_EVERY_MS
    await ensemble.until('all members serve', () => machines.every(({ serving }) => serving))
    await connected(ensemble)
    await this.#stayCalm(this.#timeoutMs, [])
    if (hiccup === 'restart' && apache === undefined) await this.#restartFollower()
    if (hiccup === 'outage' && apache === undefined) await this.#loseAllPackets()
    if (faults.length > 0) await this.#breakAmidFaults(apache)
    else await this.#breakSuddenly(apache)
    await this.#replaceLeader()
    if (this.#plan.isLong) await this.#watchForMinutes()
    return { ensemble, pauses: this.#pauses }
  }

  get #timeoutMs(): number {
    return timeoutMsOf(this.#plan.timing)
  }

  /** Waits if necessary, because a leader that is far from the others may be handing over. */
  async #leader(): Promise<Machine> {
    const ensemble = this.#ensemble
    const areServing = (): boolean => ensemble.machines.every(({ serving }) => serving)
    if (!ensemble.machines.some(({ isLeading }) => isLeading)) {
      await ensemble.until('the hand-over ends', areServing)
    }
    return leaderOf(ensemble)
  }

  /** No member except the `excused` ones may change its role, warn or disconnect its client. */
  async #stayCalm(ms: number, excused: readonly Machine[], act?: () => void): Promise<void> {
    const { clients } = this.#ensemble
    const kept = clients.filter(({ machine }) => !excused.some(each => each === machine))
    const sockets = kept.map(({ socket }) => socket)
    let hasMovedCloser = false
    this.#needless.isNeedless = (machine, event, isWarning) => {
      hasMovedCloser ||= event === HANDED_OVER && this.#isFarFromQuorum(machine)
      if (hasMovedCloser) return false
      if (event === 'sending a snapshot') return true
      // Requests really are slow on some networks.
      const isUnexplained = isWarning && act === undefined && event !== 'slow request'
      return !excused.includes(machine) && (event === 'role' || isUnexplained)
    }
    act?.()
    await this.#ensemble.run(ms)
    this.#needless.isNeedless = () => false
    const lost = kept.find(({ socket }, i) => socket !== sockets[i])
    if (lost === undefined || hasMovedCloser) return
    throw new Violation(this.#needless.name, `client ${lost.id} has lost its connection`)
  }

  /** Whether another voter is much closer to a quorum, so that a hand-over has a reason. */
  #isFarFromQuorum({ id }: Machine): boolean {
    const voters = this.#healthy.map(each => each.id)
    const quorumMs = (from: number): number => {
      const roundTripsMs = voters.map(to => roundTripMs(this.#plan.environment, from, to))
      return roundTripsMs.sort((a, b) => a - b)[voters.length >> 1]!
    }
    return voters.some(other => 2 * quorumMs(other) < quorumMs(id))
  }

  async #restartFollower(): Promise<void> {
    const ensemble = this.#ensemble
    const { clients, workload, world } = ensemble
    const leader = await this.#leader()
    const follower = world.random.pick(others(ensemble, leader))
    world.trace(`hiccup: ${follower.id} restarts`)
    await this.#stayCalm(boundMs(this.#plan, 'silent leader'), [follower], () => {
      follower.end(false)
      workload.write(clients[leader.id - 1]!)
    })
    await ensemble.until('the follower is back', () => follower.serving !== undefined)
    await connected(ensemble)
  }

  /** TCP may take as long again to recover, and that must still be within syncLimit. */
  async #loseAllPackets(): Promise<void> {
    const { environment, timing } = this.#plan
    const { net, world } = this.#ensemble
    if (isLossy(environment)) return
    const longestMs = Math.min(8000, ((timing.syncLimit - 2) * timing.tickMs) / 2)
    const outageMs = world.random.int(longestMs + 1)
    world.trace(`hiccup: all packets are lost for ${outageMs} ms`)
    await this.#stayCalm(2 * outageMs + this.#timeoutMs, [], () => {
      world.after(outageMs, net.add({ effect: 'drop' }))
    })
  }

  async #breakSuddenly(apache: Machine | undefined): Promise<void> {
    const { world } = this.#ensemble
    // An idle ensemble notices less, and a busy one has proposals in flight.
    const isBusy = world.random.chance(50)
    await this.#ensemble.run(world.random.int(1000))
    if (isBusy) this.#askHealthyMembers(false)
    await this.#ensemble.run(world.random.int(8))
    const leader = await this.#leader()
    const struck = this.#breakMinority(apache, leader)
    const isSilenced = struck.size === 1 && struck.get(leader)?.every(({ silences }) => silences)
    if (!isBusy && world.random.chance(30)) {
      // This voter may have to succeed the leader before anything has shown that it is broken.
      world.trace(`${leader.id} is stopped`)
      await this.#restart(leader, () => this.#stop(leader))
      await this.#expectWrites('lasting faults')
    } else await this.#expectWrites(isSilenced ? 'silent leader' : 'lasting faults')
  }

  async #breakAmidFaults(apache: Machine | undefined): Promise<void> {
    const ensemble = this.#ensemble
    ensemble.workload.isOn = true
    ensemble.world.after(ensemble.world.random.int(RANDOM_FAULTS_MS), () => {
      this.#breakMinority(apache, undefined)
    })
    await strikeFor(ensemble, this.#plan.faults, RANDOM_FAULTS_MS)
    ensemble.heal()
    // A client may need much longer than its member to notice a dead connection.
    for (const { socket } of ensemble.clients) socket?.break()
    await this.#expectWrites('random faults')
  }

  /** A member that imitates Apache follows none of our rules, so it is always in the minority. */
  #breakMinority(
    apache: Machine | undefined,
    leader: Machine | undefined,
  ): ReadonlyMap<Machine, readonly LastingFault[]> {
    const ensemble = this.#ensemble
    const { random } = ensemble.world
    const most = Math.floor((this.#plan.voters - 1) / 2)
    const size = random.chance(75) ? most : 1
    const victims = new Set(apache === undefined ? [] : [apache])
    if (leader !== undefined && victims.size < size && random.chance(50)) victims.add(leader)
    while (victims.size < size) victims.add(random.pick(this.#healthy))
    this.#healthy = this.#healthy.filter(each => !victims.has(each))
    const draw = (): readonly LastingFault[] =>
      Array.from({ length: random.pick([1, 1, 2]) }, () => random.pick(LASTING_FAULTS))
    const struck = new Map([...victims].map(victim => [victim, draw()]))
    this.#broken = struck
    this.#strike()
    return struck
  }

  #strike(): void {
    const ensemble = this.#ensemble
    const repairs: Repair[] = []
    for (const [victim, faults] of this.#broken) {
      ensemble.clients[victim.id - 1]!.retryMsBelow = RELAXED_RETRY_MS
      for (const fault of faults) {
        ensemble.world.trace(`lasting fault of ${victim.id}: ${fault.name}`)
        ensemble.struck.set(fault.name, (ensemble.struck.get(fault.name) ?? 0) + 1)
        if (fault.isOfDisk === true) this.#alarms.badDisks.add(victim)
        repairs.push(fault.strike(victim, ensemble, ensemble.world.random))
      }
    }
    this.#repair = repairAll(repairs)
  }

  /** Members remember what they have done about a fault, and that must not delay the next time. */
  async #watchForMinutes(): Promise<void> {
    const { world } = this.#ensemble
    await this.#expectWrites('lasting faults', LONG_WATCH_MS)
    await this.#replaceLeader()
    world.trace('the lasting faults end')
    this.#repair()
    await this.#expectWrites('lasting faults', world.random.int(REPAIRED_MS_BELOW))
    this.#strike()
    await this.#expectWrites('lasting faults', RELAPSE_WATCH_MS)
    await this.#replaceLeader()
  }

  /** Now the broken members get their chance to be elected. */
  async #replaceLeader(): Promise<void> {
    const leader = this.#healthy.find(({ isLeading }) => isLeading)
    if (leader === undefined) return
    const { workload, world } = this.#ensemble
    workload.isOn = false
    await this.#restart(leader, () =>
      world.random.chance(70) ? leader.end(false) : this.#stop(leader),
    )
    await this.#expectWrites('lasting faults')
  }

  #stop(machine: Machine): void {
    const { process } = machine
    machine.stop()
    this.#ensemble.world.after(STOP_MS, () => {
      if (machine.process === process) machine.end(false)
    })
  }

  /** A majority is healthy again once the next process has started. */
  async #restart(machine: Machine, end: () => void): Promise<void> {
    if (!this.#healthy.includes(machine)) return end()
    const { starts } = machine
    this.#writes.watch([], Number.POSITIVE_INFINITY)
    end()
    await this.#ensemble.until(`${machine.id} restarts`, () => machine.starts > starts)
  }

  /** Watches for `watchMs`, and then until the next write. */
  async #expectWrites(cause: Cause, watchMs: number = 2 * this.#timeoutMs): Promise<void> {
    const ensemble = this.#ensemble
    const { timing } = this.#plan
    const writes = this.#writes
    const limitMs = Math.max(boundMs(this.#plan, cause), this.#plan.acceptedPauseMs)
    let hasApacheLed = false
    ensemble.world.trace(`writes must resume within ${limitMs} ms after ${cause}`)
    const ids = this.#healthy.map(({ id }) => id)
    writes.watch(ids, limitMs)
    ensemble.workload.isOn = false
    const endMs = ensemble.world.nowMs + watchMs
    let { checks } = writes
    while (ensemble.world.nowMs < endMs || writes.checks === checks) {
      hasApacheLed ||= ensemble.machines.some(({ isApache, isLeading }) => isApache && isLeading)
      // An Apache leader may pause for all of syncLimit, and a write needs it three times.
      if (hasApacheLed) writes.boundMs = limitMs + 3 * timing.syncLimit * timing.tickMs
      if (writes.checks > checks) await ensemble.run(RELAXED_EVERY_MS)
      checks = writes.checks
      this.#askHealthyMembers(writes.pauseMs < 2 * RELAXED_EVERY_MS)
      await ensemble.run(ASK_EVERY_MS)
    }
    const kind = hasApacheLed ? 'under an Apache leader' : `after ${cause}, ${classOf(this.#plan)}`
    this.#pauses.push({ kind, ms: writes.longestMs })
  }

  #askHealthyMembers(isOneEnough: boolean): void {
    const { clients, workload, world } = this.#ensemble
    const ready = this.#healthy
      .map(({ id }) => clients[id - 1]!)
      .filter(({ isConnected, waiting }) => isConnected && waiting < 2)
    const asked = isOneEnough && ready.length > 0 ? [world.random.pick(ready)] : ready
    this.#writes.onWriteDue()
    for (const client of asked) workload.write(client)
  }
}
