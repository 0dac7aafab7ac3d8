/** Apache's Java clients on an ensemble, and the figures of a rebalancing. */
import { join } from 'node:path'
import { type Printed, typed } from '../../../cli/io/testing/run.ts'
import { measureClientSpread } from '../../../lib/base/rebalance.ts'
import { MemberClient } from '../../../operator/io/member-client.ts'
import { Dialogue } from '../clients/dialogue.ts'
import type { Ensemble, EnsembleOptions, Member } from '../ensemble/ensemble.ts'
import { poll } from '../harness/wait.ts'
import { apachePeer } from '../peers/apache.ts'
import { javaProgram } from '../peers/compiled.ts'

export const HOST = '127.0.0.1'
export const OPTIONS: EnsembleOptions = {
  cfg: { 'admin.enableServer': true, maxClientCnxns: 0, tickTime: 2000 },
}
const START_MS = 90_000

/** As ManyClients.java prints them. */
type Counts = Readonly<
  Record<'moved' | 'disconnects' | 'expired' | 'answered' | 'unanswered' | 'lostReplies', number>
>

interface Figures extends Counts {
  readonly before: readonly number[]
  readonly after: readonly number[]
  readonly mustMove: number
  readonly seconds: number
}

/** The operator's access to a member. */
export function operatorOf({ ports }: Member): MemberClient {
  return new MemberClient(ports)
}

export class Scene {
  readonly #ensemble: Ensemble
  readonly #servers: string
  readonly #count: number
  #clients: Dialogue | undefined

  /** `ports` make the connect string of `count` clients, and of `zk`. */
  constructor(ensemble: Ensemble, ports: readonly number[], count: number) {
    this.#ensemble = ensemble
    this.#servers = ports.map(port => `${HOST}:${port}`).join()
    this.#count = count
  }

  /** Runs the clients until `work` ends. */
  async during(work: () => Promise<void>): Promise<void> {
    const source = join(import.meta.dirname, 'ManyClients.java')
    const classPath = await javaProgram(source, (await apachePeer()).classPath)
    const jvm = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath]
    const args = [...jvm, 'ManyClients', this.#servers, String(this.#count)]
    this.#clients = new Dialogue('java', args, {})
    try {
      await this.#clients.hear(/^ready$/m, START_MS)
      await work()
    } finally {
      await this.#clients.end()
    }
  }

  /** Runs a command of `zk` with the AdminServers of `members`. */
  zk(command: string, members: readonly Member[] = this.#ensemble.members): Promise<Printed> {
    const ports = members.map(({ ports }) => ports.admin).join()
    return typed(this.#servers, [`${command} --admin-port ${ports}`])
  }

  /** The connections of each running member, once all clients are connected. */
  connections(): Promise<readonly number[]> {
    const ask = async (): Promise<readonly number[] | undefined> => {
      const answers = this.#ensemble.running.map(member => operatorOf(member).describe(HOST))
      const counts = (await Promise.all(answers)).map(answer => answer?.connections ?? Number.NaN)
      return counts.reduce((sum, each) => sum + each) === this.#count ? counts : undefined
    }
    return poll('all clients are connected', ask, START_MS, 250)
  }

  /** What members and clients see of `work`. */
  async measure(work: () => Promise<void>): Promise<Figures> {
    const before = await this.connections()
    await this.#takeCounts()
    const startedMs = performance.now()
    await work()
    const seconds = Math.round((performance.now() - startedMs) / 1000)
    const after = await this.connections()
    const mustMove = measureClientSpread(
      before.map((connections, id) => ({ id, connections })),
    ).surplus
    return { before, after, mustMove, seconds, ...(await this.#takeCounts()) }
  }

  async #takeCounts(): Promise<Counts> {
    const [json] = await this.#clients!.ask('', /\{"moved".*\}/)
    return JSON.parse(json) as Counts
  }
}
