/**
 * Tries the points at which a member can crash, without disturbing the run. After a member's files
 * have changed, two copies of them are started with the production code in a world of their own:
 * one as a kill would leave them, and one as a power loss might. Each copy must start, keep its
 * vote, and claim and count only what the safety argument allows.
 */
import { SeededRandom, World } from '../event-scheduler.ts'
import type { FileChange } from '../machine/disk.ts'
import type { Machine } from '../machine/machine.ts'
import { DIGEST_ALARM } from '../properties/own-alarms.ts'
import { SimNet } from '../sim-net.ts'
import { Violation } from '../violation.ts'
import type { Claim } from './restarted-member.ts'
import type { SafetySteps } from './safety-steps.ts'

const NAME = 'a crash breaks no guarantee'

/** Most changes are writes of a member that serves, and those are all alike. */
const ORDINARY_SHARE = 1 / 50
const ORDINARY = /\/log\.[0-9a-f]+$|\/lastCommitted$|\/ballast|\/snapshot\..*\.tmp$/
/** How many changes after that of a configuration don't count as ordinary. */
const AFTER_RECONFIG = 4
const START_EVENTS_MAX = 20_000

interface Watched {
  /** The newest change that hasn't been tried. */
  change: FileChange | undefined
  configVersions: bigint
  unusualChanges: number
}

export class CrashPoints {
  /** The share of the points that is tried, from 0 to 1. With 1, ordinary writes are tried too. */
  share = 0
  /** Only the points of these machines are tried. Undefined: those of all. */
  only: readonly Machine[] | undefined = undefined
  /** How many points have been tried. */
  tried = 0
  readonly #steps: SafetySteps
  readonly #soon: (callback: () => void) => unknown
  /** It is not the world's generator, so a run is the same whichever points are tried. */
  readonly #random: SeededRandom
  readonly #watched = new Map<Machine, Watched>()
  #isDue = false

  constructor(seed: number, steps: SafetySteps, soon: (callback: () => void) => unknown) {
    this.#random = new SeededRandom(seed ^ 0xc4a5)
    this.#steps = steps
    this.#soon = soon
  }

  /** Whether `tryPoints` must be called before the next event. */
  get isDue(): boolean {
    return this.#isDue
  }

  onFileChange(machine: Machine, change: FileChange): void {
    if (this.share === 0 || this.only?.includes(machine) === false) return
    const watched = this.#watched.get(machine) ?? {
      change: undefined,
      configVersions: 0n,
      unusualChanges: 0,
    }
    this.#watched.set(machine, watched)
    const { peer, serving } = machine
    const versions = peer && peer.committedConfig.version + peer.lastSeenConfig.version
    if (versions !== undefined && versions !== watched.configVersions) {
      watched.configVersions = versions
      watched.unusualChanges = AFTER_RECONFIG
    }
    const isRoutine = serving !== undefined && watched.unusualChanges-- <= 0
    const isOrdinary = isRoutine && this.share < 1 && ORDINARY.test(change.path)
    const share = isOrdinary ? this.share * ORDINARY_SHARE : this.share
    if (this.#random.int(100_000) >= share * 100_000) return
    watched.change = change
    this.#isDue = true
  }

  /** Rejects with Violation. */
  async tryPoints(): Promise<void> {
    this.#isDue = false
    this.#steps.refresh()
    for (const [machine, watched] of this.#watched) {
      const { change } = watched
      watched.change = undefined
      if (change === undefined || !hasOwnFiles(machine)) continue
      this.tried++
      for (const isPowerLost of [false, true]) {
        const problem = await this.#try(machine, isPowerLost)
        if (problem === undefined) continue
        const point = `${isPowerLost ? 'power loss' : 'kill'} after "${change.operation} ${change.path}"`
        throw new Violation(NAME, `after a ${point}, member ${machine.id} ${problem}`)
      }
    }
  }

  async #try(machine: Machine, isPowerLost: boolean): Promise<string | undefined> {
    const world = new World(this.#random.int(2 ** 31), false)
    const net = new SimNet(world, { delayMs: { low: 1, high: 1 } })
    const copy = machine.copyAfterCrash(world, net, isPowerLost)
    let claim: Claim | undefined
    let loss: string | undefined
    let isTreeWrong = false
    copy.onLog = (event, { epoch, reason, zxid }) => {
      if (event === DIGEST_ALARM && !machine.isHarmed) isTreeWrong = true
      if (event === 'vote') claim ??= { epoch: Number(epoch), last: readZxid(String(zxid)) }
      if (event.startsWith('the disk has lost transactions')) loss = String(reason)
    }
    try {
      await this.#start(copy, world)
    } catch (error) {
      return `does not start: ${String(error)}`
    }
    if (isTreeWrong) return 'starts with a tree that fails its digest'
    // A write that the power loss has torn can't be told from damage (disk.md "Damaged
    // directories").
    const mayTear = isPowerLost || machine.tearsInAnyOrder
    const isTorn = mayTear && loss?.includes('the member continues from') === true
    if (loss !== undefined && !isTorn) return `has no vote: ${loss}`
    const votes = copy.peer?.committedConfig.members.some(
      ({ id, role }) => id === copy.id && role === 'participant',
    )
    return this.#steps.judgeCopy(machine, copy, votes === true ? claim : undefined)
  }

  async #start(copy: Machine, world: World): Promise<void> {
    copy.start()
    const hasStarted = (): boolean =>
      copy.server?.pipeline.isServing === true || (copy.peer?.phase ?? 'stopped') !== 'stopped'
    while (!hasStarted()) {
      if (world.events > START_EVENTS_MAX) throw new Error('it takes too long')
      world.step()
      await new Promise<void>(resolve => this.#soon(resolve))
    }
  }
}

/** Whether the running process has loaded these files, and only it has changed them since. */
function hasOwnFiles({ disk, hasRot, isHarmed, isEmptied, server }: Machine): boolean {
  const hasLoaded = server !== undefined || !isHarmed || isEmptied
  return disk !== undefined && !disk.isTamperedWith && !hasRot && hasLoaded
}

/** A member logs negative zxids as unsigned numbers. */
function readZxid(text: string): bigint {
  return BigInt.asIntN(64, BigInt(text))
}
