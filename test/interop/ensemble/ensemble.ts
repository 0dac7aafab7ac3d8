/** Ensembles of real processes on loopback, with any mix of our members and Apache's. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { printMember, type QuorumAddress } from '../../../lib/wire/config-string.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { Client } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import type { Packaging } from '../harness/packagings.ts'
import type { ConnectKnobs } from '../harness/raw-client.ts'
import { Server, type ServerKind } from '../harness/server.ts'
import { isConnectedTo, listensOn } from '../harness/sockets.ts'
import { poll, until, WAIT_MS } from '../harness/wait.ts'

export type Settings = Readonly<Record<string, string | number | boolean | null>>

export interface MemberPlan {
  readonly kind: ServerKind
  readonly role?: 'participant' | 'observer'
  /** Lines of zoo.cfg that override those of the ensemble. */
  readonly cfg?: Settings
  /** System properties that override those of the ensemble. */
  readonly jvm?: EnsembleOptions['jvm']
  /** The member joins later: the other members start without its server line. */
  readonly joins?: boolean
}

/** How members reach each other if not directly at their ports. */
export interface Route {
  prepare(places: readonly Place[]): Promise<void>
  /** The addresses at which `from` reaches `to`. */
  addressesOf(from: number, to: Place): readonly QuorumAddress[]
  /** Whether all members know a member by the same addresses. */
  readonly isSameForAll: boolean
  /** Arguments before the command of a member. */
  prefixOf?(id: number): readonly string[]
  stop(): void
}

/** A separate disk for each member. */
export interface Disks {
  /** Called when the data directories exist, with myid in them. */
  prepare(places: readonly Place[]): Promise<void>
  /** Called when no member runs any more. */
  stop(): Promise<void>
}

export interface EnsembleOptions {
  readonly route?: Route
  readonly disks?: Disks
  readonly cfg?: Settings
  readonly jvm?: Readonly<Record<string, string | number | boolean>>
  readonly keepConfig?: boolean
  readonly packaging?: Packaging
  /** The test writes each zoo.cfg itself, so the members' lists may differ. */
  readonly isEdited?: boolean
  /** Each member has `clientPort`, and the server lines have no client address. */
  readonly hasClientPortKey?: boolean
  /** The host of the client addresses in the server lines. The default is 127.0.0.1. */
  readonly clientHost?: string
}

export type Mode = 'leader' | 'follower' | 'observer' | 'read-only'

/** Short, so that a frozen member is noticed soon, but long enough for a busy machine. */
const TICK_MS = 500
const SETTINGS: Settings = {
  tickTime: TICK_MS,
  initLimit: 20,
  syncLimit: 6,
  extendedTypesEnabled: true,
}

/** Time for loading, election and synchronisation on a busy machine. */
const ESTABLISH_MS = 40_000
const PROBE_MS = 1000

export interface MemberPorts {
  readonly client: number
  readonly admin: number
  readonly quorum: number
  readonly election: number
}

/** What a member keeps when its process is replaced. */
export interface Place {
  readonly id: number
  readonly plan: MemberPlan
  readonly ports: MemberPorts
  readonly dataDir: string
}

/** Key and value of the `server.N` line, with the client address. */
function serverLine(
  { id, ports, plan }: Place,
  addresses: readonly QuorumAddress[] = loopback(ports),
): readonly [string, string] {
  const role = plan.role ?? 'participant'
  const clientAddress = { host: '127.0.0.1', port: ports.client }
  return [`server.${id}`, printMember({ id, addresses, role, clientAddress })]
}

/** The addresses of a member that is reached directly. */
export function loopback({ quorum, election }: MemberPorts): readonly QuorumAddress[] {
  return [{ host: '127.0.0.1', quorumPort: quorum, electionPort: election }]
}

/** One member: its place in the ensemble, and its current process. */
export class Member implements Place {
  readonly id: number
  readonly plan: MemberPlan
  ports: MemberPorts
  readonly dataDir: string
  server: Server

  constructor({ id, plan, ports, dataDir }: Place, server: Server) {
    this.id = id
    this.plan = plan
    this.ports = ports
    this.dataDir = dataDir
    this.server = server
  }

  get port(): number {
    return this.ports.client
  }

  get kind(): ServerKind {
    return this.server.kind
  }

  /** The server line in the form that reconfig takes. */
  get line(): string {
    return serverLine(this).join('=')
  }

  /** The answer to `srvr`. Undefined if the member does not serve. */
  async srvr(
    timeoutMs: number = PROBE_MS,
  ): Promise<{ readonly mode: Mode; readonly zxid: bigint } | undefined> {
    if (!this.server.isRunning) return undefined
    try {
      const text = await fourLetter(this.port, 'srvr', timeoutMs)
      const mode = /^Mode: (\S+)/m.exec(text)?.[1]
      const zxid = /^Zxid: 0x([0-9a-f]+)/m.exec(text)?.[1]
      if (mode === undefined || zxid === undefined) return undefined
      return { mode: mode as Mode, zxid: BigInt(`0x${zxid}`) }
    } catch {
      return undefined
    }
  }

  async connect(knobs: ConnectKnobs = {}): Promise<Client> {
    return Client.connect(this.port, knobs)
  }

  /** The newest line of the member's log that matches. */
  logged(pattern: RegExp): string | undefined {
    return this.server.log.split('\n').findLast(line => pattern.test(line))
  }

  countLogged(pattern: RegExp): number {
    return this.server.log.split('\n').filter(line => pattern.test(line)).length
  }
}

export class Ensemble {
  readonly members: readonly Member[]
  readonly #root: string
  readonly #options: EnsembleOptions
  keep: boolean = process.env['ZKCLUSTER_KEEP'] !== undefined

  private constructor(members: readonly Member[], root: string, options: EnsembleOptions) {
    this.members = members
    this.#root = root
    this.#options = options
  }

  /** Creates folders and ports for members 1, 2, ... without starting them. */
  static async prepare(
    plans: readonly MemberPlan[],
    options: EnsembleOptions = {},
  ): Promise<Ensemble> {
    const root = mkdtempSync(join(tmpdir(), 'zkcluster-ensemble-'))
    const ports = await freePorts(plans.length * 4)
    const places = plans.map((plan, i): Place => {
      const [client = 0, admin = 0, quorum = 0, election = 0] = ports.slice(i * 4, i * 4 + 4)
      const id = i + 1
      const dataDir = join(root, `member-${id}`)
      emptyFolder(dataDir, id)
      return { id, plan, ports: { client, admin, quorum, election }, dataDir }
    })
    await options.disks?.prepare(places)
    await options.route?.prepare(places)
    const members = places.map(place => {
      return new Member(place, makeServer(place, place.plan.kind, places, options))
    })
    return new Ensemble(members, root, options)
  }

  /**
   * Prepares the ensemble, starts all members that do not join later, and waits until they serve.
   */
  static async start(
    plans: readonly MemberPlan[],
    options: EnsembleOptions = {},
  ): Promise<Ensemble> {
    const ensemble = await Ensemble.prepare(plans, options)
    try {
      const first = ensemble.members.filter(member => member.plan.joins !== true)
      for (const member of first) await member.server.launch()
      await ensemble.awaitServing(first)
      return ensemble
    } catch (error) {
      ensemble.keep = true
      await ensemble.stop()
      throw error
    }
  }

  /**
   * Starts `first`, then all other stopped members. `first` becomes leader if no other member has a
   * longer history, and no member with a larger id has an equal one.
   */
  async startUnder(first: Member): Promise<void> {
    await first.server.launch()
    const isLooking = (): boolean => first.logged(/LOOKING|"role":"looking"/) !== undefined
    await until(`member ${first.id} looks for a leader`, isLooking, ESTABLISH_MS)
    // On a busy machine the log line may come before the port is reachable. The others would then
    // elect one of themselves.
    const isListening = (): boolean => listensOn(first.server.pid, first.ports.election)
    await until(`member ${first.id} can be reached`, isListening, ESTABLISH_MS)
    for (const member of this.members) {
      if (member.server.isRunning || member.plan.joins === true) continue
      await member.server.launch()
      // Two members without a connection to `first` would elect one of themselves. The member with
      // the larger id opens the connection. It may close again once the election is over.
      const [callee, caller] = member.id < first.id ? [member, first] : [first, member]
      if (member.plan.role === 'observer') continue
      await until(
        `members ${member.id} and ${first.id} are connected`,
        async () =>
          isConnectedTo(caller.server.pid, callee.ports.election) ||
          ((await member.srvr())?.mode ?? 'read-only') !== 'read-only',
        ESTABLISH_MS,
      )
    }
    const leader = await this.awaitServing()
    assert.equal(leader.id, first.id, `member ${first.id} leads`)
  }

  async killAll(): Promise<void> {
    await Promise.all(this.running.map(async member => member.server.kill()))
  }

  get running(): readonly Member[] {
    return this.members.filter(member => member.server.isRunning)
  }

  /** Whether all members have the same configuration. */
  get isSameConfig(): boolean {
    return this.#options.isEdited !== true && (this.#options.route?.isSameForAll ?? true)
  }

  member(id: number): Member {
    const member = this.members[id - 1]
    if (member === undefined) throw new Error(`no member ${id}`)
    return member
  }

  /** Waits until all of `members` serve. Returns the leader. */
  async awaitServing(
    members: readonly Member[] = this.running,
    timeoutMs: number = ESTABLISH_MS,
  ): Promise<Member> {
    const names = members.map(member => member.id).join(', ')
    try {
      return await poll(
        `members ${names} serve`,
        async () => {
          const seen = await Promise.all(members.map(async member => member.srvr()))
          // A member without a connection to the others for two seconds serves read-only until it
          // has one.
          if (seen.some(each => (each?.mode ?? 'read-only') === 'read-only')) return undefined
          const leaders = members.filter((_, i) => seen[i]?.mode === 'leader')
          return leaders.length === 1 ? leaders[0] : undefined
        },
        timeoutMs,
      )
    } catch (error) {
      throw new Error(`${String(error)}\n${this.#tails(members)}`, { cause: error })
    }
  }

  /** Waits for a leader other than `former`. The remaining members may be in any state. */
  async awaitLeader(former?: Member): Promise<Member> {
    return poll(
      'a leader',
      async () => {
        for (const member of this.running) {
          if (member !== former && (await member.srvr())?.mode === 'leader') return member
        }
        return undefined
      },
      ESTABLISH_MS,
    )
  }

  /** Members of a mode, in order of their ids. */
  async inMode(mode: Mode, timeoutMs?: number): Promise<readonly Member[]> {
    const found: Member[] = []
    for (const member of this.running) {
      if ((await member.srvr(timeoutMs))?.mode === mode) found.push(member)
    }
    return found
  }

  async leader(): Promise<Member> {
    // On a busy machine, the leader may need longer than a probe's usual timeout to answer.
    const leader = (await this.inMode('leader'))[0] ?? (await this.inMode('leader', WAIT_MS))[0]
    assert.ok(leader !== undefined, 'a member leads')
    return leader
  }

  /** kill -9, and deletes everything in the data directory except myid. */
  emptyDisk(member: Member): void {
    assert.ok(!member.server.isRunning, `member ${member.id} is stopped`)
    emptyFolder(member.dataDir, member.id)
  }

  /**
   * Makes the next start of `member` use this kind of server, with the same data. `checkout` is the
   * folder of another version of zkcluster.
   */
  async replace(member: Member, kind: ServerKind, checkout?: string): Promise<void> {
    await member.server.stop()
    member.server = makeServer(member, kind, this.members, this.#options, checkout)
  }

  /** Does the work, then stops all members. If the work fails, data and logs are kept. */
  async during(work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      this.keep = true
      throw error
    } finally {
      await this.stop()
    }
  }

  async stop(): Promise<void> {
    for (const member of this.members) {
      member.server.resume()
      member.server.keep = this.keep
    }
    for (const member of this.members) await member.server.stop()
    this.#options.route?.stop()
    await this.#options.disks?.stop()
    if (this.keep) console.error(`data of the ensemble stays in ${this.#root}`)
    else rmSync(this.#root, { recursive: true, force: true })
  }

  #tails(members: readonly Member[]): string {
    return members
      .map(({ id, kind, server }) => `--- member ${id} (${kind})\n${tail(server)}`)
      .join('\n')
  }
}

function tail(server: Server): string {
  try {
    return server.logTail(12)
  } catch {
    return 'no log'
  }
}

function emptyFolder(folder: string, id: number): void {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder)
  writeFileSync(join(folder, 'myid'), `${id}\n`)
}

function makeServer(
  place: Place,
  kind: ServerKind,
  places: readonly Place[],
  options: EnsembleOptions,
  checkout?: string,
): Server {
  const { cfg, keepConfig, packaging, route, hasClientPortKey = false } = options
  const clientAddress = hasClientPortKey ? '' : `;${options.clientHost ?? '127.0.0.1'}:$1`
  const jvm = { ...options.jvm, ...place.plan.jvm }
  const known = places.filter(other => other.plan.joins !== true || other.id === place.id)
  const settings = {
    ...SETTINGS,
    clientPort: hasClientPortKey ? place.ports.client : null,
    clientPortAddress: hasClientPortKey ? '127.0.0.1' : null,
    ...cfg,
    ...place.plan.cfg,
    ...Object.fromEntries(
      known
        .map(other => serverLine(other, route?.addressesOf(place.id, other)))
        .map(([key, line]) => [key, line.replace(/;.*:(\d+)$/, clientAddress)]),
    ),
    // Apache reads the role from peerType and refuses a server line that contradicts it.
    ...(place.plan.role === 'observer' ? { peerType: 'observer' } : {}),
  }
  const prefix = [...(route?.prefixOf?.(place.id) ?? []), ...entryOf(checkout)]
  const whole = { cfg: settings, dataDir: place.dataDir, jvm, keepConfig, prefix, packaging }
  return new Server(kind, whole, place.ports.client, place.ports.admin)
}

/** A prefix that turns the command `node ENTRY zoo.cfg` into one with the entry of `checkout`. */
function entryOf(checkout: string | undefined): readonly string[] {
  if (checkout === undefined) return []
  return ['sh', '-c', 'exec "$1" "$0" "$3"', join(checkout, 'node', 'main.ts')]
}

/** Runs `work` with an ensemble and stops it. If the work fails, everything is kept. */
export async function withEnsemble(
  plans: readonly MemberPlan[],
  options: EnsembleOptions,
  work: (ensemble: Ensemble) => Promise<void>,
): Promise<void> {
  const ensemble = await Ensemble.start(plans, options)
  await ensemble.during(async () => work(ensemble))
}

export const OURS: MemberPlan = { kind: 'ours' }
export const APACHE: MemberPlan = { kind: 'apache' }
export const OUR_OBSERVER: MemberPlan = { kind: 'ours', role: 'observer' }
export const APACHE_OBSERVER: MemberPlan = { kind: 'apache', role: 'observer' }
