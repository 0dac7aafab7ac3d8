/**
 * Faults that running members survive, and the self-checks in which the members report them. The
 * faults take effect in the model's elections, syncs and writes, whatever the self-checks say.
 */
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { Failure, LinkFailure } from '../../../lib/wire/status/failure-kinds.ts'
import type {
  PeerCheck,
  PortsReach,
  SelfCheck,
  ServingRole,
} from '../../../lib/wire/status/self-check.ts'
import type { StartFailure } from '../../../lib/wire/status/self-check-codes.ts'
import type { Process } from './ensemble.ts'
import { understand } from './links.ts'

/** How often a member examines itself while nothing makes a check due. */
const PERIOD_MS = 30_000

const UNTESTED: PortsReach = { election: null, quorum: null }

interface Situation {
  readonly nowMs: number
  readonly running: readonly Process[]
  readonly roleOf: (process: Process) => ServingRole
}

function isServing({ state }: Process): boolean {
  return state === 'serving'
}

export class HiddenFaults {
  /** A member with a nearly full disk keeps following, but doesn't count for writes. */
  isFull: (process: Process) => boolean = () => false
  /** Whether a full disk doesn't even have room for an epoch file. */
  leavesNoByte: boolean = false
  /** A member that lags keeps following, but doesn't count for writes. */
  lags: (process: Process) => boolean = () => false
  cannotStart: (process: Process) => boolean = () => false
  /** Whether new connections fail. Those that are open keep working. */
  blocks: (from: Process, to: Process) => boolean = () => false
  /** How blocked connections fail. */
  linkFailure: Failure<LinkFailure> = { kind: 'timedOut', text: 'timed out' }
  startFailure: Failure<StartFailure> = { kind: 'dataAccess', text: 'a file is unreadable' }
  /** False if the members' self-checks don't reach the operator. */
  areReported: boolean = true
  readonly #latest = new WeakMap<Process, { check: SelfCheck; key: string; dueMs: number }>()

  readonly #heard = new WeakMap<Process, WeakSet<Process>>()

  canConnect(a: Process, b: Process): boolean {
    return a === b || (understand(a.links, b.links) && !this.blocks(a, b) && !this.blocks(b, a))
  }

  countsForWrites(process: Process): boolean {
    return !this.isFull(process) && !this.lags(process)
  }

  examine(processes: readonly Process[]): void {
    for (const process of processes) this.#latest.delete(process)
  }

  /** The member's latest self-check, and those that it hears over the connections that are open. */
  checksOf(process: Process, situation: Situation): readonly SelfCheck[] | undefined {
    if (!this.areReported) return undefined
    const linked = situation.running.filter(
      each => each !== process && each.isVoter && [each, process].every(isServing),
    )
    return [process, ...linked].map(each => this.#latestCheck(each, situation))
  }

  /** It may be older than the present faults. */
  #latestCheck(process: Process, situation: Situation): SelfCheck {
    const { nowMs, running, roleOf } = situation
    const key =
      running.map(each => each.podUid + roleOf(each)).join() + process.disk.config?.version
    const latest = this.#latest.get(process)
    if (latest?.key === key && nowMs < latest.dueMs) return latest.check
    const check = this.#check(process, situation)
    this.#latest.set(process, { check, key, dueMs: nowMs + PERIOD_MS })
    return check
  }

  #check(process: Process, { running, roleOf }: Situation): SelfCheck {
    const { id, disk } = process
    const ids = (disk.config === undefined ? [] : votersOf(disk.config)).map(each => each.id)
    const others = running.filter(each => each !== process && ids.includes(each.id))
    const role = roleOf(process)
    const following = role === 'leader' ? others.filter(each => each.state === 'serving') : []
    return {
      id,
      role,
      zxid: disk.zxid,
      unapplied: 0,
      ...(process.hasLostFiles === true && { lostFiles: 'log.1 has been deleted' }),
      ...(this.isFull(process) && { logProblem: 'the disk is nearly full', logCode: 'full' }),
      ...(this.isFull(process) &&
        this.leavesNoByte && { createProblem: 'no file fits', createCode: 'full' }),
      ...(this.cannotStart(process) && {
        startProblem: this.startFailure.text,
        startCode: this.startFailure.kind,
      }),
      followers: following.map(each => {
        return { id: each.id, behind: this.lags(each) ? 100_000 : 0, hasSpace: !this.isFull(each) }
      }),
      peers: others.map((each): PeerCheck => {
        const { kind, text } = this.linkFailure
        const ports: PortsReach =
          understand(process.links, each.links) && !this.blocks(process, each)
            ? { election: true, quorum: true }
            : { election: text, quorum: text, electionCode: kind, quorumCode: kind }
        const isLinked = [process, each].every(isServing) || this.canConnect(process, each)
        // A real member only tests those that it has heard from since either of them has started.
        const heard = this.#heard.get(process) ?? new WeakSet()
        this.#heard.set(process, isLinked ? heard.add(each) : heard)
        if (!heard.has(each))
          return { id: each.id, isLinked, now: UNTESTED, afterRestart: UNTESTED }
        return { id: each.id, isLinked, now: ports, afterRestart: ports }
      }),
    }
  }
}
