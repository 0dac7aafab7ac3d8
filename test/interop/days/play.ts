/** Plays a day on one side, and records what the clients see in each step. */
import type { Member } from '../ensemble/ensemble.ts'
import { superClient } from '../ensemble/super-user.ts'
import { hostOf } from '../faults/cables.ts'
import { ok } from '../harness/client.ts'
import { pause, until } from '../harness/wait.ts'
import {
  type Clients,
  PATIENCE_MS,
  type Report,
  startApplications,
  startReaders,
} from './clients.ts'
import type { Outcome, Step } from './compare.ts'
import type { Day, Operation, Program, Role } from './day.ts'
import { addressOf, DaySite, type Side } from './site.ts'

export async function play(day: Day, side: Side): Promise<Outcome> {
  const site = await DaySite.prepare(day, side)
  const hosts = site.voters.map(addressOf)
  const applications = await startApplications(site.machines.clientPrefix, hosts, day.workload)
  const shift = new Shift(site, applications)
  try {
    await shift.begin(day.startsWith)
    for (const operation of day.operations) await shift.perform(operation)
    shift.doing = 'reading the logs'
    const [needless] = site.ensemble.running.flatMap(member => member.logged(NEEDLESS) ?? [])
    if (needless !== undefined) throw new Error(`a safeguard has triggered: ${needless}`)
    return { steps: shift.steps }
  } catch (error) {
    site.ensemble.keep ||= side.kind === 'ours'
    return { steps: shift.steps, failure: `${shift.doing}: ${(error as Error).message}` }
  } finally {
    applications.stop()
    await site.close()
  }
}

/** No member is broken on an ordinary day, so none may be replaced or be called slow. */
const NEEDLESS =
  /would be faster under another member|silent or stuck|link is slow|quorum port is closed/

interface Circumstances {
  /** The member whose clients have to move. */
  readonly stopped?: Member
  readonly isBusy?: boolean
}

/** The administrator's work. Members are chosen by role, so that both sides take the same steps. */
class Shift {
  readonly steps: Step[] = []
  doing = 'starting'
  readonly #site: DaySite
  readonly #applications: Clients<Report>

  constructor(site: DaySite, applications: Clients<Report>) {
    this.#site = site
    this.#applications = applications
  }

  async begin(program: Program): Promise<void> {
    await this.#site.start(this.#site.voters, program)
    await this.#applications.ask('start')
    await this.#settle()
  }

  async perform(operation: Operation): Promise<void> {
    switch (operation.kind) {
      case 'roll':
        return this.#roll(operation.to, operation.first)
      case 'reconfig':
        return this.#reconfig()
      case 'stall':
        return this.#stall(operation.of, operation.seconds)
      case 'publish':
        return this.#step('publish the large znode', () => this.#applications.ask('publish'))
      case 'spike':
        return operation.during === 'deployment' ? this.#busyDeployment() : this.#busyRestart()
    }
  }

  async #roll(to: Program, first: Role): Promise<void> {
    let pending = this.#site.voters
    for (const role of [first, 'follower', 'leader'] as const) {
      const stopped = await this.#site.find(role, pending)
      pending = pending.filter(member => member !== stopped)
      await this.#step(`restart a ${role} as ${to}`, () => this.#restart(stopped, to), { stopped })
    }
  }

  async #restart(member: Member, program: Program): Promise<void> {
    await this.#site.stop(member)
    // A new pod takes a while, so its member misses some writes.
    await this.#settle()
    await this.#site.start([member], program)
  }

  async #busyRestart(): Promise<void> {
    const stopped = await this.#site.find('follower')
    const restart = (): Promise<void> => this.#restart(stopped, 'current')
    await this.#step('restart a follower in a spike', restart, { stopped, isBusy: true })
  }

  async #busyDeployment(): Promise<void> {
    await this.#step('deploy in a spike', () => this.#applications.ask('deploy'), { isBusy: true })
    await this.#step('stop the old deployment', () => this.#applications.ask('retire'))
  }

  async #stall(role: Role, seconds: number): Promise<void> {
    const disk = this.#site.disks.of(await this.#site.find(role))
    await this.#step(`stall a ${role}'s disk for ${seconds} s`, async () => {
      await disk.freeze()
      await pause(seconds * 1000)
      disk.thaw()
    })
  }

  async #reconfig(): Promise<void> {
    const site = this.#site
    const { id, ports } = site.spare
    const change = async (given: Readonly<Record<string, string>>): Promise<void> => {
      const client = await superClient(await site.find('leader'))
      ok(await client.reconfig(given))
      await client.close()
    }
    await this.#step('add a voter', async () => {
      await site.start([site.spare], 'current')
      const address = `${hostOf(id, 1)}:${ports.quorum}:${ports.election}`
      await change({ joiningServers: `server.${id}=${address};${ports.client}` })
    })
    await this.#step('remove a voter', async () => {
      await change({ leavingServers: String(id) })
      await site.stop(site.spare)
    })
  }

  async #step(
    name: string,
    work: () => Promise<unknown>,
    { stopped, isBusy = false }: Circumstances = {},
  ): Promise<void> {
    const site = this.#site
    this.doing = `${this.steps.length + 1}. ${name}`
    site.applyCpuLimits()
    await this.#applications.ask(`begin ${stopped ? hostOf(stopped.id, 1) : 'none'}`)
    const hosts = site.voters.filter(member => member !== stopped).map(addressOf)
    const readers = isBusy ? startReaders(site.machines.clientPrefix, hosts) : undefined
    const probes: Promise<number>[] = []
    const prober = setInterval(() => probes.push(site.probe()), 1000)
    try {
      await readers?.ask('start')
      await work()
      const report = await this.#settle()
      const failedReaders = (await readers?.ask('stop')) ?? 0
      const failedProbes = (await Promise.all(probes)).reduce((sum, each) => sum + each, 0)
      await site.awaitSafeRestarts()
      this.steps.push({ ...report, name: this.doing, failedReaders, failedProbes })
    } finally {
      clearInterval(prober)
      readers?.stop()
    }
  }

  /** Waits until every application works again. Throws if a request was refused or data is lost. */
  async #settle(): Promise<Report> {
    const before = await this.#report('report')
    const isSettled = async (): Promise<boolean> => {
      const { waiting, updates, locks } = await this.#report('report')
      return waiting === 0 && updates > before.updates && locks > before.locks
    }
    await until('all applications work again', isSettled, PATIENCE_MS, 200)
    await this.#site.roles()
    return this.#report('verify')
  }

  async #report(command: 'report' | 'verify'): Promise<Report> {
    const report = await this.#applications.ask(command)
    const crashes = this.#site.crashed.map(({ id }) => `member ${id} has crashed`)
    const faults = [...crashes, ...report.faults]
    if (faults.length > 0) throw new Error(faults.join(', '))
    return report
  }
}
