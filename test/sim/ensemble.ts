/**
 * An ensemble of production members on simulated machines, with their clients and the properties
 * that must hold. Everything happens in the events of one `World`.
 */

import { sessionId } from '../../lib/wire/ids.ts'
import { CrashPoints } from './argument/crash-points.ts'
import { LeaseSteps } from './argument/lease-steps.ts'
import { SafetySteps } from './argument/safety-steps.ts'
import { SessionSteps } from './argument/session-steps.ts'
import { Client, TIMEOUT_MS } from './clients/client.ts'
import { type Answer, isWrite, type Witness } from './clients/history.ts'
import { Workload } from './clients/workload.ts'
import { World } from './event-scheduler.ts'
import type { ConfigPlace } from './machine/config-files.ts'
import { Machine } from './machine/machine.ts'
import type { Volume } from './machine/volume.ts'
import type { Property } from './properties/property.ts'
import { allProperties } from './properties/table.ts'
import { SimNet } from './sim-net.ts'
import { Violation } from './violation.ts'

/** Calls back after all promises that are ready have continued: `setImmediate`. */
export type Soon = (callback: () => void) => unknown

export interface EnsembleOptions {
  readonly seed: number
  readonly isTracing: boolean
  readonly voters: number
  readonly observers: number
  readonly clients: number
  /** The session timeouts of the clients, in turn. */
  readonly timeoutsMs?: readonly number[] | undefined
  /** Member 1 behaves like one of Apache's. */
  readonly hasApache?: boolean
  /** Lines of zoo.cfg. */
  readonly settings: readonly string[]
  /** See `MachineSetup`. */
  readonly historyCount?: number | undefined
  readonly configPlace?: ConfigPlace | undefined
  readonly lastCounter?: number | undefined
  /** Client 0 speaks only to member 1, client 1 to member 2, and so on. */
  readonly areAtHome?: boolean | undefined
}

/** Time after the last fault within which all members serve again. */
const LIVENESS_MS = 60_000
const BATCH = 64
const DELAYS = { delayMs: { low: 0.2, high: 3 } }

export class Ensemble implements Witness {
  readonly world: World
  readonly net: SimNet
  readonly machines: readonly Machine[]
  /** Machines that properties look at: members, and their clones. */
  readonly seen: Machine[]
  readonly clients: readonly Client[]
  readonly workload: Workload
  readonly properties: Property[]
  readonly crashPoints: CrashPoints
  /** See `SessionSteps.givenUp`. */
  readonly givenUp: Set<bigint>
  /** Copies of disks that a fault made, and may bring back. */
  readonly backups: Volume[] = []
  /** The disk of a member of another ensemble. */
  foreign: Volume | undefined = undefined
  /** How often each fault struck. */
  readonly struck: Map<string, number> = new Map()
  /** Acknowledged writes. */
  writes = 0
  /** Answered reads. */
  reads = 0
  /** How often all faults have been ended. A fault that strikes late checks it first. */
  heals = 0
  /** The newest acknowledged write. */
  #known = 0n
  readonly #soon: Soon

  constructor(options: EnsembleOptions, soon: Soon) {
    const { seed, isTracing, voters, observers, areAtHome = false } = options
    const { configPlace: place, historyCount, lastCounter } = options
    this.#soon = soon
    this.world = new World(seed, isTracing)
    this.net = new SimNet(this.world, DELAYS)
    const ids = Array.from({ length: voters + observers }, (_, i) => i + 1)
    const lines = ids.map(id => serverLine(id, id > voters ? 'observer' : 'participant'))
    const zooCfg = [...options.settings, ...lines].join('\n')
    const setup = { zooCfg, place, historyCount, lastCounter }
    const steps = new SafetySteps()
    const leaseSteps = new LeaseSteps(() => this.world.nowMs)
    const sessionSteps = new SessionSteps(
      () => this.world.nowMs,
      leaseSteps,
      () => this.clients,
    )
    this.properties = [...allProperties(() => this.clients), steps, leaseSteps, sessionSteps]
    this.givenUp = sessionSteps.givenUp
    this.crashPoints = new CrashPoints(seed, steps, soon)
    this.machines = ids.map(id => new Machine(this.world, this.net, id, setup))
    this.machines[0]!.isApache = options.hasApache === true
    this.seen = [...this.machines]
    for (const machine of this.machines) {
      machine.onLog = (event, facts, isWarning) => {
        const { nowMs } = this.world
        if (event === 'the data is saved') machine.disk?.trustFiles()
        for (const property of this.properties)
          property.onLog?.(machine, event, facts, nowMs, isWarning)
      }
      machine.onSend = packet => {
        for (const property of this.properties) property.onSend?.(machine, packet)
      }
      machine.onFrame = connection => sessionSteps.onFrame(machine, connection)
      machine.onFileChange = change => {
        steps.onFileChange(machine)
        this.crashPoints.onFileChange(machine, change)
      }
    }
    this.clients = Array.from({ length: options.clients }, (_, i) => {
      const reached = areAtHome ? [this.machines[i % ids.length]!] : this.machines
      const timeoutMs = options.timeoutsMs?.[i % options.timeoutsMs.length]
      return new Client(i, this.world, reached, this, () => this.#known, timeoutMs)
    })
    this.workload = new Workload(this.world, this.clients)
  }

  start(): void {
    for (const machine of this.machines) machine.start()
    this.workload.isOn = true
  }

  /** Runs for `ms` of simulated time. Resolves with true as soon as `isDone` does. */
  async run(ms: number, isDone: () => boolean = () => false): Promise<boolean> {
    const { crashPoints, world } = this
    const endMs = world.nowMs + ms
    const end = world.after(ms, () => undefined)
    const step = (): boolean | 'crash point' | undefined => {
      this.#afterEvent()
      if (crashPoints.isDue) return 'crash point'
      if (isDone()) {
        end.cancel()
        return true
      }
      if (world.nowMs >= endMs) return false
      world.step()
      return undefined
    }
    for (;;) {
      const result = await this.#pump(step)
      if (result !== 'crash point') return result
      await crashPoints.tryPoints()
    }
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    if (await this.run(LIVENESS_MS, isDone)) return
    throw new Violation('liveness', `not within ${LIVENESS_MS} ms: ${what}`)
  }

  /** Ends all faults. */
  heal(): void {
    this.heals++
    this.net.heal()
    this.net.setTimes(DELAYS)
    for (const machine of this.machines) {
      machine.device.heal()
      machine.process?.resume()
      machine.remedy?.()
      machine.remedy = undefined
      machine.start()
    }
  }

  /** Ends all faults. Then all members must serve, answer writes, and show the same. */
  async rest(): Promise<void> {
    this.heal()
    await this.settle(this.machines)
  }

  /** These members must serve, answer writes, and show the same, whatever the others do. */
  async settle(machines: readonly Machine[]): Promise<void> {
    this.workload.isOn = true
    await this.until('the members serve', () => machines.every(({ serving }) => serving))
    const { writes } = this
    await this.until('writes are answered', () => this.writes > writes + 3)
    this.workload.isOn = false
    await this.until('all questions are answered, and the members show the same', () => {
      if (this.clients.some(({ waiting }) => waiting > 0)) return false
      // A member might go on serving a session that has ended.
      const isKnown = ({ isConnected, session }: Client): boolean =>
        !isConnected ||
        machines.every(({ serving }) => serving?.pipeline.database.sessions.has(sessionId(session)))
      if (!this.clients.every(isKnown)) return false
      const zxids = machines.map(({ serving }) => serving?.pipeline.database.lastZxid)
      if (zxids.some(zxid => zxid === undefined || zxid !== zxids[0])) return false
      return this.properties.every(property => property.isAtRest?.(machines) ?? true)
    })
    for (const property of this.properties) property.atRest?.(machines)
  }

  /**
   * While nothing is wrong, members keep their roles and clients their connections, for longer than
   * a session lives without its client.
   */
  async stayCalm(): Promise<void> {
    const { clients, machines, workload } = this
    workload.isOn = true
    workload.isCalm = true
    // Writes would keep sessions alive that the leader hears of in no other way.
    workload.only = 'read'
    // Until then clients leave connections that fell silent.
    await this.run(TIMEOUT_MS * 1.5)
    const present = (): readonly unknown[] => [
      ...machines.map(({ server }) => server?.ensemble?.roleSinceMs),
      ...clients.map(({ socket }) => socket),
    ]
    const before = present()
    await this.run(TIMEOUT_MS * 1.5)
    const changed = present().findIndex((each, i) => each !== before[i])
    workload.isCalm = false
    workload.only = undefined
    if (changed < 0) return
    const who = machines[changed]?.id ?? `client ${changed - machines.length}`
    throw new Violation('nothing breaks without a fault', `${who} lost its role or connection`)
  }

  /**
   * All members are off and a majority has lost its data. What was acknowledged before is not
   * promised any more, and the clients are new processes.
   */
  forget(): void {
    for (const property of this.properties) property.forget?.()
    for (const client of this.clients) client.restart()
    this.workload.restart()
    this.#known = 0n
  }

  summary(): string {
    return this.machines.map(machine => machine.describe()).join('\n')
  }

  // ----------------------------------------------------------------------------------- Witness

  onAnswer(answer: Answer): void {
    const { world } = this
    if (world.isTracing) {
      const { client, kind, path, value = '', error, zxid } = answer
      const outcome = error === undefined ? 'lost' : `${error} at ${zxid.toString(16)}`
      world.trace(`client ${client} ${kind} ${path} ${value}: ${outcome}`)
    }
    for (const property of this.properties) property.onAnswer?.(answer)
    this.workload.onAnswer(answer)
    if (answer.error !== 0) return
    if (answer.kind === 'read') this.reads++
    if (!isWrite(answer)) return
    this.writes++
    if (answer.zxid > this.#known) this.#known = answer.zxid
  }

  onSessionEnd(session: bigint, isClosed: boolean): void {
    this.world.trace(`session ${session} is over, closed by its client: ${isClosed}`)
    for (const property of this.properties) property.onSessionEnd?.(session, isClosed)
  }

  #afterEvent(): void {
    for (const property of this.properties) property.afterEvent?.(this.seen)
  }

  /** Calls `step` until it returns a result. Between two calls, all promises continue. */
  #pump<T>(step: () => T | undefined): Promise<T> {
    return new Promise((resolve, reject) => {
      let isOver = false
      const next = (): void => {
        if (isOver) return
        try {
          const result = step()
          if (result === undefined) return
          isOver = true
          resolve(result)
        } catch (error) {
          isOver = true
          reject(error)
        }
      }
      const batch = (): void => {
        if (isOver) return
        // One callback for each step, since promises continue between two callbacks.
        for (let i = 0; i < BATCH; i++) this.#soon(next)
        this.#soon(batch)
      }
      batch()
    })
  }
}

export function serverLine(id: number, role: string): string {
  return `server.${id}=host${id}:2888:3888:${role};2181`
}
