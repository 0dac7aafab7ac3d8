/** The machines of a procedure, and what an administrator does with them. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestRandom } from '../../../lib/base/testing/random.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import type { Member, Settings } from '../ensemble/ensemble.ts'
import { KNOWS_SUPER } from '../ensemble/super-user.ts'
import type { ServerKind } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { awaitQuestion, recover, refusalOf } from '../wrong-disks/decide.ts'
import { ADMIN_SERVER, Stage } from '../wrong-disks/ensemble-setup.ts'
import { hasFailed, SERVICE_MS, type Service, servingOf } from '../wrong-disks/judge.ts'
import type { Circumstance } from './circumstances.ts'
import { earlierRelease, PREVIOUS_RELEASE, RELEASE_0_1 } from './earlier-release.ts'

const RELEASES: Readonly<Record<'previous' | 'oldest', string>> = {
  previous: PREVIOUS_RELEASE,
  oldest: RELEASE_0_1,
}

/** The content of a zoo.cfg. Without voters it is that of a standalone server. */
export interface Layout {
  readonly voters: readonly Member[]
  readonly observers?: readonly Member[]
  /** The administrator confirms that a member of an ensemble is to serve alone. */
  readonly isAloneConfirmed?: boolean
}

/** What the administrator knows, and the members do not. */
export interface Decision {
  /** The member whose data the ensemble must continue with. */
  readonly right: Member
  /** The voters from now on, if they change. */
  readonly voters?: readonly Member[]
}

interface Plan {
  readonly circumstances: readonly Circumstance[]
  readonly spares: number
}

const SETTINGS: Settings = {
  tickTime: 500,
  initLimit: 20,
  syncLimit: 10,
  preAllocSize: 64,
  forceSync: 'no',
  '4lw.commands.whitelist': '*',
}

/** Longer than voters wait for each other at a cold start. */
const APART_MS = 6000

export class ProcedureSite {
  readonly stage: Stage
  readonly kind: ServerKind
  readonly remedies: string[] = []
  /** Further lines for every zoo.cfg that is written from now on. */
  settings: Settings = {}
  readonly #plan: Plan
  readonly #logStarts = new Map<Member, number>()
  /** How many of the `remedies` a restart has followed. */
  #remediesRestarted = 0

  private constructor(stage: Stage, plan: Plan, kind: ServerKind) {
    this.stage = stage
    this.kind = kind
    this.#plan = plan
  }

  /** Prepares the machines. They have a `myid`, but no zoo.cfg yet. */
  static async prepare(plan: Plan, kind: ServerKind, random: TestRandom): Promise<ProcedureSite> {
    const kinds = Array.from({ length: plan.circumstances.includes('five') ? 5 : 3 }, () => kind)
    const others = Array.from({ length: plan.spares }, () => ({ kind }))
    const options = { others, jvm: KNOWS_SUPER, keepConfig: true, isEdited: true }
    return new ProcedureSite(await Stage.prepare({ kinds, random }, options), plan, kind)
  }

  /** Does `work` on a second set of machines with the same ids. Its checks count for this site. */
  async beside(name: string, work: (other: ProcedureSite) => Promise<void>): Promise<void> {
    const other = await ProcedureSite.prepare(this.#plan, this.kind, this.stage.random)
    const { faults, notes, views, ensemble } = other.stage
    try {
      await work(other)
      await other.checkRemedies()
    } finally {
      this.stage.faults.push(...faults.map(text => `${name}, ${text}`))
      this.stage.notes.push(...notes.map(text => `${name}, ${text}`))
      this.stage.views.push(...views.map(view => ({ ...view, when: `${name}, ${view.when}` })))
      this.remedies.push(...other.remedies)
      this.#remediesRestarted += other.remedies.length
      ensemble.keep ||= this.kind === 'ours' && faults.length > 0
      await other.stage.close()
    }
  }

  has(circumstance: Circumstance): boolean {
    return this.#plan.circumstances.includes(circumstance)
  }

  get voters(): readonly Member[] {
    return this.stage.voters
  }

  get spares(): readonly Member[] {
    return this.stage.ensemble.members.slice(this.voters.length)
  }

  member(id: number): Member {
    return this.stage.ensemble.member(id)
  }

  votersBut(...members: readonly Member[]): readonly Member[] {
    return this.voters.filter(voter => !members.includes(voter))
  }

  /** Replaces the zoo.cfg of the members, as a configuration management tool does. */
  configure(members: readonly Member[], layout: Layout): void {
    const { voters, observers = [], isAloneConfirmed = false } = layout
    const lines = [
      ...voters.map(({ line }) => line),
      ...observers.map(({ line }) => line.replace(':participant', ':observer')),
    ]
    for (const member of members) {
      const hasAdmin = this.kind === 'ours' && !this.has('no-admin')
      const logs = this.stage.logVolumeOf(member)
      const settings: Settings = {
        ...SETTINGS,
        ...ADMIN_SERVER,
        'admin.enableServer': hasAdmin,
        'admin.serverPort': member.ports.admin,
        dataDir: member.dataDir,
        standaloneEnabled: !this.has('no-standalone'),
        reconfigEnabled: this.has('reconfig'),
        ...(existsSync(logs) ? { dataLogDir: logs } : {}),
        ...(voters.length === 0 ? { clientPort: member.port, clientPortAddress: '127.0.0.1' } : {}),
        ...(observers.includes(member) ? { peerType: 'observer' } : {}),
        ...(isAloneConfirmed ? { allowSingleServer: true } : {}),
        ...this.settings,
      }
      const keys = Object.entries(settings).map(([key, value]) => `${key}=${value}`)
      writeFileSync(member.server.configFile, `${[...keys, ...lines].join('\n')}\n`)
    }
  }

  /** Installs a new ensemble, starts it, and writes the batch `first`. */
  async begin(layout: Layout = { voters: this.voters }): Promise<void> {
    const members = [...layout.voters, ...(layout.observers ?? [])]
    this.configure(members, layout)
    await this.serve(members)
    await this.write('first')
  }

  /** Writes a batch, and waits until every serving member has logged it. */
  async write(name: string): ReturnType<Stage['write']> {
    return this.stage.writeToAllDisks(name)
  }

  /** Starts the members. With `apart`, those in `last` start seconds after the others. */
  async start(members: readonly Member[], last: readonly Member[] = []): Promise<void> {
    for (const member of members) this.#logStarts.set(member, logOf(member).length)
    const late = this.has('apart') ? last : []
    await this.stage.start(members.filter(member => !late.includes(member)))
    if (late.length === 0) return
    await pause(APART_MS)
    await this.stage.start(late)
  }

  /** Starts the members, and waits until they serve. */
  async serve(members: readonly Member[]): Promise<void> {
    await this.start(members)
    const isDone = async (): Promise<boolean> => {
      const serving = await servingOf(this.stage.ensemble)
      const ended = members.find(({ server }) => !server.isRunning)
      if (ended !== undefined) throw new Error(`${ended.id} ended\n${ended.server.logTail(4)}`)
      return members.every(member => serving.includes(member))
    }
    await until(`${members.map(({ id }) => id).join(', ')} serve`, isDone, SERVICE_MS, 100)
  }

  async stop(members: readonly Member[] = this.stage.ensemble.running): Promise<void> {
    if (!this.has('stopped')) return this.stage.stop(members)
    await Promise.all(members.map(async ({ server }) => server.terminate()))
  }

  /** A rolling restart. `change` runs while the member is stopped. */
  async roll(
    members: readonly Member[],
    change: (member: Member) => Promise<void> | void,
  ): Promise<void> {
    for (const member of members) {
      await this.stop([member])
      await change(member)
      await this.serve([member])
    }
  }

  /** Gives a stopped member new addresses, as on another machine. */
  async readdress(member: Member): Promise<void> {
    const [client = 0, admin = 0, quorum = 0, election = 0] = await freePorts(4)
    member.ports = { client, admin, quorum, election }
  }

  /**
   * Installs another program on a stopped machine. Its configuration and log stay. On Apache's side
   * of the comparison, every program is Apache.
   */
  async install(member: Member, program: ServerKind | keyof typeof RELEASES): Promise<void> {
    if (this.kind === 'apache') return
    const { folder } = member.server
    const files = readdirSync(folder).map(name => {
      return { name, text: readFileSync(join(folder, name), 'utf8') }
    })
    const { ensemble } = this.stage
    if (program === 'previous' || program === 'oldest') {
      await ensemble.replace(member, 'ours', await earlierRelease(RELEASES[program]))
    } else await ensemble.replace(member, program)
    const to = member.server.folder
    for (const { name, text } of files) writeFileSync(join(to, name), text.replaceAll(folder, to))
  }

  /** What the member has logged since its last start. */
  newLogOf(member: Member): string {
    return logOf(member).slice(this.#logStarts.get(member))
  }

  /**
   * Records what clients get. All running members must serve. Only with a `decision` may members
   * of zkcluster ask first: the administrator then follows the remedy that they name.
   */
  async check(when: string, decision?: Decision, service: Service = 'all'): Promise<void> {
    if (decision !== undefined && this.kind === 'ours') await this.#followRemedy(decision)
    await this.stage.judge(when, service)
    for (const { id, server } of [...this.#logStarts.keys()].filter(hasFailed)) {
      this.stage.faults.push(`${when}: ${id} ended with ${server.exitCode}`)
    }
  }

  /** Does nothing if all members serve, or if none names `zk recover`. */
  async #followRemedy({ right, voters }: Decision): Promise<void> {
    const { ensemble, notes } = this.stage
    const question = await awaitQuestion(ensemble, async member => {
      if (!this.has('no-admin')) return refusalOf(member)
      const lines = this.newLogOf(member).split('\n')
      return lines.findLast(line => /"level":"(warn|error)".*zk recover/.test(line))
    })
    if (question === undefined) return
    notes.push(`${question.member.id} asks: ${question.text}`)
    if (this.has('no-admin')) {
      await this.stop([right])
      writeFileSync(join(right.dataDir, 'recover'), voters?.map(({ id }) => id).join(',') ?? '')
      await this.start([right])
      this.remedies.push('a file `recover`')
    } else {
      await recover(ensemble, right, voters)
      this.remedies.push('`zk recover`')
    }
  }

  /** The result must last: all running members restart, and then serve without a question. */
  async checkRestart(): Promise<void> {
    const members = this.stage.ensemble.running
    await this.stop()
    await this.start(members)
    await this.check('all start again')
    this.#remediesRestarted = this.remedies.length
  }

  /** Ends a procedure with `checkRestart` if none has followed its last remedy. */
  async checkRemedies(): Promise<void> {
    if (this.#remediesRestarted < this.remedies.length) await this.checkRestart()
  }
}

function logOf({ server }: Member): string {
  return existsSync(join(server.folder, 'server.log')) ? server.log : ''
}
