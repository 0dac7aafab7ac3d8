/** The ensemble of one side of the comparison: three voters and a spare machine. */
import { Ensemble, type Member } from '../ensemble/ensemble.ts'
import { KNOWS_SUPER } from '../ensemble/super-user.ts'
import { hostOf } from '../faults/cables.ts'
import { SmallDisks } from '../faults/disks.ts'
import { limitCpu } from '../harness/cpu-limit.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { http } from '../harness/http.ts'
import type { ServerKind } from '../harness/server.ts'
import { poll, until } from '../harness/wait.ts'
import { earlierRelease, PREVIOUS_RELEASE } from '../procedures/earlier-release.ts'
import { PATIENCE_MS } from './clients.ts'
import type { Day, Program, Role } from './day.ts'
import { Machines } from './machines.ts'

export interface Side {
  readonly kind: ServerKind
  /** A commit that takes the place of the current code. */
  readonly commit?: string | undefined
}

const DISK_BYTES = 2 ** 31
/** The timeout of the liveness probe in Bitnami's chart. */
const PROBE_MS = 5000
const REFUSAL_MAX_MS = 20_000
const STARTING_CORES = 1

export function addressOf({ id, port }: Member): string {
  return `${hostOf(id, 1)}:${port}`
}

export class DaySite {
  readonly ensemble: Ensemble
  readonly machines: Machines
  readonly disks: SmallDisks
  readonly #day: Day
  readonly #side: Side
  /** The members in service, each with the function that lifts its CPU limit. */
  readonly #inService = new Map<Member, () => void>()

  private constructor(
    day: Day,
    side: Side,
    parts: Pick<DaySite, 'ensemble' | 'machines' | 'disks'>,
  ) {
    this.ensemble = parts.ensemble
    this.machines = parts.machines
    this.disks = parts.disks
    this.#day = day
    this.#side = side
  }

  static async prepare(day: Day, side: Side): Promise<DaySite> {
    const plans = [false, false, false, true].map(joins => ({ kind: side.kind, joins }))
    const machines = new Machines(plans.map(() => day.memoryMb))
    const disks = new SmallDisks(DISK_BYTES)
    const cfg = {
      tickTime: 2000,
      initLimit: 10,
      syncLimit: day.syncLimit,
      forceSync: 'yes',
      preAllocSize: null,
      clientPortAddress: null,
      maxClientCnxns: 0,
      reconfigEnabled: true,
      standaloneEnabled: false,
      'admin.enableServer': side.kind === 'ours',
    }
    const options = { route: machines, disks, cfg, jvm: KNOWS_SUPER, hasClientPortKey: true }
    const ensemble = await Ensemble.prepare(plans, options)
    return new DaySite(day, side, { ensemble, machines, disks })
  }

  get voters(): readonly Member[] {
    return this.ensemble.members.slice(0, 3)
  }

  get spare(): Member {
    return this.ensemble.member(4)
  }

  /** Replaces the containers of stopped members, keeps their data, and waits until they serve. */
  async start(members: readonly Member[], program: Program): Promise<void> {
    const kind = program === 'apache' ? 'apache' : this.#side.kind
    const commit = program === 'previous' ? PREVIOUS_RELEASE : this.#side.commit
    const checkout = kind === 'ours' && commit ? await earlierRelease(commit) : undefined
    using limits = new DisposableStack()
    for (const member of members) {
      await this.ensemble.replace(member, kind, checkout)
      await member.server.launch()
      // A container has a limit from its start, and our members adapt to that.
      if (kind === 'ours') limits.defer(limitCpu(member.server.pid, STARTING_CORES))
    }
    await this.roles()
    for (const member of members) this.#inService.set(member, () => {})
  }

  /** Members start and stop without the day's limit, which would only make Apache's day longer. */
  applyCpuLimits(): void {
    for (const [member, lift] of this.#inService) {
      lift()
      this.#inService.set(member, limitCpu(member.server.pid, this.#day.cores))
    }
  }

  /** Stops a member gracefully, and waits until the others serve without it. */
  async stop(member: Member): Promise<void> {
    const lift = this.#inService.get(member)
    this.#inService.delete(member)
    lift?.()
    await member.server.terminate()
    await this.roles()
  }

  /** Waits until all running members serve under one leader. */
  async roles(): Promise<ReadonlyMap<Member, string | undefined>> {
    const members = this.ensemble.running
    const ask = async (): Promise<Map<Member, string | undefined> | undefined> => {
      const answers = await Promise.all(members.map(member => answerOf(member, 'srvr')))
      const modes = answers.map(answer => /^Mode: (\S+)/m.exec(answer)?.[1])
      if (modes.includes(undefined) || !modes.includes('leader')) return undefined
      return new Map(members.map((member, i) => [member, modes[i]]))
    }
    return poll(`members ${members.map(({ id }) => id).join(', ')} serve`, ask, PATIENCE_MS, 200)
  }

  /** Falls back to the first candidate, because an election may have moved the role elsewhere. */
  async find(role: Role, candidates: readonly Member[] = this.voters): Promise<Member> {
    const roles = await this.roles()
    return candidates.find(member => roles.get(member) === role) ?? candidates[0]!
  }

  /**
   * Sends a liveness probe to each member in service, and returns how many failed. During a
   * migration, the remaining Apache members don't count against zkcluster.
   */
  async probe(): Promise<number> {
    const members = [...this.#inService.keys()].filter(({ kind }) => kind === this.#side.kind)
    const fails = async (member: Member): Promise<boolean> =>
      (await answerOf(member, 'ruok')) !== 'imok' && this.#inService.has(member)
    return (await Promise.all(members.map(fails))).filter(Boolean).length
  }

  /** Nothing is broken on an ordinary day, so no refusal to stop a member may last. */
  async awaitSafeRestarts(): Promise<void> {
    const members = [...this.#inService.keys()].filter(({ kind }) => kind === 'ours')
    let answers: string[] = []
    const isSafe = async (): Promise<boolean> => {
      const path = '/commands/ok_to_stop'
      const ask = async ({ ports }: Member): Promise<string> => (await http(ports.admin, path)).text
      answers = await Promise.all(members.map(ask))
      return answers.every(answer => !/"answer" ?: ?"no"/.test(answer))
    }
    await until('every member may stop', isSafe, REFUSAL_MAX_MS, 500).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${answers.join('\n')}`)
    })
  }

  get crashed(): readonly Member[] {
    return [...this.#inService.keys()].filter(({ server }) => !server.isRunning)
  }

  async close(): Promise<void> {
    for (const lift of this.#inService.values()) lift()
    await this.ensemble.stop()
  }
}

async function answerOf({ port }: Member, word: string): Promise<string> {
  return fourLetter(port, word, PROBE_MS).catch(() => '')
}
