/**
 * An ensemble on a busy platform: a client writes, an administrator drains nodes, and the operator
 * is sometimes away. At every step, what the operator says is compared with what is true.
 */

import type { JsonObject } from '../../api/manifest.ts'
import { conditionOf, numberAt, textAt } from '../../api/read.ts'
import { Annotation } from '../../desired/labels.ts'
import { Administrator } from './administrator.ts'
import type { Process } from './ensemble.ts'
import type { Mutable } from './kube.ts'
import { evicts, SEED } from './scenario-helpers.ts'
import { TestWorld } from './simulated-cluster.ts'

const STEP_MS = 5000
/** For this long, writes may fail while the ZkCluster still looks healthy. */
const UNNOTICED_MS = 60_000

export class Platform {
  readonly world: TestWorld
  readonly administrator: Administrator
  isOperatorAway: boolean = false
  /** Set this while nothing is wrong, so that Degraded or a held drain fails the test. */
  isHealthy: boolean = false
  /**
   * The node that is being drained. As `kubectl drain` does, each step tries the evictions again.
   */
  draining: string | undefined
  readonly #seed: number
  #lastWriteMs: number
  #acknowledged: bigint = 0n

  /** Starts an ensemble with 1 GiB volumes, on two more nodes than it has voters. */
  static async start(spec: JsonObject = {}, seed: number = SEED): Promise<Platform> {
    const world = new TestWorld(seed, { storage: { data: { size: '1Gi' } }, ...spec })
    const voters = numberAt(spec, 'voters') ?? 3
    world.nodes.add(...Array.from({ length: voters + 2 }, () => 8))
    if (!(await world.settle())) throw new Error(`not settled: ${world.log.join('\n')}`)
    return new Platform(world, seed)
  }

  private constructor(world: TestWorld, seed: number) {
    this.world = world
    this.administrator = new Administrator(world)
    this.#seed = seed
    this.#lastWriteMs = world.kube.nowMs
  }

  get voters(): readonly Mutable[] {
    const { kube } = this.world
    return kube.podsOf(kube.find('StatefulSet', 'zk')!)
  }

  /** The names of the voters' pods, beginning with the leader. */
  get roles(): readonly string[] {
    const leader = this.world.ensemble.leader?.pod
    const names = this.voters.map(pod => pod.metadata.name).sort()
    return names.toSorted((a, b) => Number(b === leader) - Number(a === leader))
  }

  get summary(): string {
    return textAt(this.world.cluster, 'status', 'summary') ?? ''
  }

  get budget(): Mutable | undefined {
    return this.world.kube.find('PodDisruptionBudget', 'zk')
  }

  get areDrainsHeld(): boolean {
    return numberAt(this.budget, 'spec', 'maxUnavailable') === 0
  }

  /** A condition as `True UnsafeToStop`. */
  state(type: string): string {
    return ['status', 'reason'].map(key => textAt(this.world.condition(type), key)).join(' ')
  }

  message(type: string): string {
    return textAt(this.world.condition(type), 'message') ?? ''
  }

  /** The printed command that contains this text. */
  command(text: string): string | undefined {
    return this.administrator.advice.find(command => command.includes(text))
  }

  nodeOf(pod: string): string {
    return textAt(this.world.kube.find('Pod', pod), 'spec', 'nodeName') ?? ''
  }

  mayEvict(pod: string): boolean {
    const { kube } = this.world
    return kube.refusalOfEviction(kube.find('Pod', pod)!) === undefined
  }

  drain(node: string): void {
    const { kube } = this.world
    kube.editSpec(kube.find('Node', node)!, { unschedulable: true })
    this.draining = node
  }

  /** The node keeps the connections that are open, and drops new ones to its pods. */
  firewall(node: string): void {
    this.world.ensemble.faults.blocks = (_from, to) => this.nodeOf(to.pod) === node
  }

  /** Fills these pods' volumes, until they are enlarged. */
  fill(...pods: readonly string[]): void {
    this.world.ensemble.faults.isFull = ({ pod, diskBytes }: Process) =>
      pods.includes(pod) && diskBytes() === 2 ** 30
  }

  /** Runs for some time, or until `isDone`. Throws as soon as a rule is broken. */
  async run(seconds: number, isDone: () => boolean = () => false): Promise<boolean> {
    const { world } = this
    for (let ms = 0; ms < seconds * 1000; ms += STEP_MS) {
      world.tick(STEP_MS)
      if (world.ensemble.acknowledged > this.#acknowledged) this.#lastWriteMs = world.kube.nowMs
      this.#acknowledged = world.ensemble.acknowledged
      if (!this.isOperatorAway) await this.#operate()
      this.#checkBudget()
      await this.#evict()
      if (isDone()) return true
    }
    return false
  }

  async until(what: string, isDone: () => boolean, seconds: number = 900): Promise<void> {
    if (!(await this.run(seconds, isDone))) this.fail(`never: ${what}`)
  }

  /** Waits until all voters serve, nothing is held, and the status says so. */
  untilWell(): Promise<void> {
    return this.until(
      'the ensemble is well',
      () =>
        this.state('Ready') === 'True Settled' &&
        this.state('Degraded') === 'False AllWell' &&
        this.world.ensemble.canCommit &&
        textAt(this.world.cluster, 'status', 'faultSince') === undefined &&
        !this.areDrainsHeld,
    )
  }

  fail(problem: string): never {
    const status = ['Ready', 'Degraded'].map(
      type => `${type} ${this.state(type)}: ${this.message(type)}`,
    )
    const seed = `ZKCLUSTER_SEED=${this.#seed} ZKCLUSTER_SEEDS=1`
    throw new Error(
      [problem, seed, this.summary, ...status, ...this.world.log.slice(-8)].join('\n'),
    )
  }

  /** After a change, the real operator looks again within a tenth of a second. */
  async #operate(): Promise<void> {
    const { world } = this
    for (let passes = 0; passes < 5; passes++) {
      const result = await world.reconcile()
      this.#checkStatus()
      if (result?.hasMore !== true) break
    }
    world.plans.splice(0, world.plans.length - 1)
  }

  async #evict(): Promise<void> {
    if (this.draining === undefined) return
    const pods = this.world.nodes.podsOn(this.draining)
    if (pods.length === 0) this.draining = undefined
    // The model blames the operator for unsafe evictions, but these are the administrator's.
    const { violations } = this.world.ensemble
    const known = violations.length
    for (const { metadata } of pods) {
      if (metadata.deletionTimestamp === undefined) await evicts(this.world, metadata.name)
    }
    violations.length = known
  }

  /** Our budget is never weaker than the usual one, which needs all other voters to be ready. */
  #checkBudget(): void {
    if (this.budget === undefined && this.world.cluster.spec?.['disruptionBudget'] === false) return
    const isUp = (pod: Mutable): boolean =>
      pod.metadata.deletionTimestamp === undefined &&
      conditionOf(pod, 'Ready')?.['status'] === 'True'
    const replicas = numberAt(this.world.kube.find('StatefulSet', 'zk'), 'spec', 'replicas') ?? 0
    const up = this.voters.filter(isUp)
    const exposed = up.find(pod => up.length < replicas && this.mayEvict(pod.metadata.name))
    if (exposed !== undefined)
      this.fail(`${exposed.metadata.name} can be evicted beside another voter`)
  }

  #checkOutageReport(text: string): void {
    if (!this.state('Degraded').startsWith('True')) {
      this.fail('writes have failed for a minute, but the ZkCluster is not Degraded')
    }
    if (this.world.ensemble.leader !== undefined) return
    for (const { pod } of this.world.ensemble.processes.values()) {
      if (text.includes(`${pod} does not become ready`)) this.fail(`${pod} only lacks a quorum`)
    }
  }

  #checkStatus(): void {
    const { world, areDrainsHeld } = this
    const degraded = this.message('Degraded')
    const says = [/drains are held/.test(this.summary), /drains are held/i.test(degraded)]
    if (says.some(isSaid => isSaid !== areDrainsHeld)) {
      this.fail(`the status disagrees with the budget, which holds drains: ${areDrainsHeld}`)
    }
    if (areDrainsHeld !== Annotation.drainsHeld in (this.budget?.metadata.annotations ?? {})) {
      this.fail('the annotation of the budget disagrees with the budget')
    }
    const isAdmitted = /go ahead anyway|drains are not held/i.test(degraded) || !this.budget
    if (/may not stop/.test(degraded) && !areDrainsHeld && !isAdmitted) {
      this.fail('a voter may not stop, but a drain would evict it')
    }
    const isReady = this.state('Ready').startsWith('True')
    if (world.kube.nowMs - this.#lastWriteMs >= UNNOTICED_MS) {
      if (isReady) this.fail('writes have failed for a minute, but the ZkCluster is Ready')
      this.#checkOutageReport(`${this.summary} ${degraded}`)
    }
    if (this.isHealthy && (this.state('Degraded').startsWith('True') || areDrainsHeld)) {
      this.fail('a healthy ensemble is Degraded, or its drains are held')
    }
    if (/\bmember \d|server\.N/i.test(degraded)) this.fail('the message is not about pods')
  }
}
