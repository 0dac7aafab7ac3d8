/**
 * A simplified model of an ensemble for tests: elections, syncs, writes and reconfigurations, on
 * disks that can be lost. It uses the real code that decides how a pod starts (node/config/pod.ts).
 * If an elected leader lacks acknowledged writes, the model reports that as a bug in the operator.
 */

import type { Random } from '../../../lib/base/ports.ts'
import type { ShedRequest } from '../../../lib/base/rebalance.ts'
import { textHash } from '../../../lib/base/text-hash.ts'
import {
  type Membership,
  parseMembership,
  printDynamicFile,
  printMembership,
  votersOf,
} from '../../../lib/wire/config-string.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import type { ArchiverStatus } from '../../../lib/wire/status/archiver-status.ts'
import { planPodStart } from '../../../node/config/pod.ts'
import type {
  Credentials,
  DiskAnswer,
  DiskSpace,
  EnsembleApi,
  MemberAnswer,
  MemberRole,
  ReconfigOutcome,
  Reconfiguration,
} from '../../ports/ensemble-api.ts'
import type { Certificate } from '../../ports/pki.ts'
import { HiddenFaults } from './hidden-faults.ts'
import { type Links, understand } from './links.ts'
import { TestPki } from './pki.ts'

/** The content of a member's PVC, or of the pod's own disk if the pod has no PVC. */
export interface Disk {
  myid: number | undefined
  hasData: boolean
  zxid: bigint
  config: Membership | undefined
  wipedAt: string | undefined
  restored: string | undefined
  firstStartOf: string | undefined
  /** The epoch of the last recovery that the disk knows of. */
  recovered?: number | undefined
  /** True if the disk holds acknowledged writes that the other disks lack. */
  isDiverged?: boolean
  setAside?: readonly string[]
}

/** The DNS domain of the pods in this model. It is fixed, whatever the pod template says. */
const DOMAIN = 'zk-headless.apps.svc.cluster.local'

/** The size of a simulated disk if the pod has no PVC. */
const DISK_BYTES: number = 8 * 2 ** 30

export function emptyDisk(): Disk {
  const unmarked = { wipedAt: undefined, restored: undefined, firstStartOf: undefined }
  return { myid: undefined, hasData: false, zxid: -1n, config: undefined, ...unmarked }
}

interface Mounted {
  readonly members: string
  readonly firstStartUntil: number | undefined
  readonly firstStartOf: string | undefined
  readonly wipe: string
  readonly restored: string
  readonly inherited: string
  readonly createdAt: number | undefined
  readonly settings: string
  readonly migrating?: string | undefined
}

export interface Process {
  readonly pod: string
  readonly podUid: string
  readonly address: string
  readonly firstId: number
  readonly isVoter: boolean
  readonly isPinned: boolean
  readonly isEphemeral: boolean
  readonly disk: Disk
  /** Returns the size of the disk, or undefined if no size was given. */
  readonly diskBytes: () => number | undefined
  readonly memoryLimitBytes?: number | undefined
  readonly mounted: () => Mounted
  readonly links: Links
  /** The operator's credentials, as the member read them when it started. */
  readonly operator: Credentials | undefined
  id: number
  /** Whether a migration was under way when the member started. Members don't re-read this. */
  isMigrating?: boolean
  state: 'waiting' | 'looking' | 'serving'
  /** True if its files were deleted. It then stays out of the ensemble, and keeps its data. */
  hasLostFiles?: boolean
  connections: number
  /** How many of the connections own ephemeral znodes. */
  owners?: number
  unreadyUntilMs?: number
  /**
   * The member's own certificate, followed by the CAs that it trusts. It is set only if the
   * operator manages TLS.
   */
  certificates?: readonly Certificate[] | undefined
}

const quorum = (voters: number): number => Math.floor(voters / 2) + 1

export class TestEnsemble implements EnsembleApi {
  readonly processes: Map<string, Process> = new Map<string, Process>()
  /** Newest write that was acknowledged to clients. */
  acknowledged: bigint = 0n
  /**
   * Whether clients can reach the ensemble. While they can't, writes don't count as acknowledged,
   * and may be lost.
   */
  isServed: () => boolean = () => true
  nowMs: number = 0
  leader: Process | undefined
  leaderSinceMs: number = 0
  /** Violations that the model found. Each one fails the test. */
  readonly violations: string[] = []
  readonly faults: HiddenFaults = new HiddenFaults()
  handOverFails: boolean = false
  epoch: bigint = 0n
  /** Pods that were told to recover. */
  readonly recoveries: string[] = []
  snapshotBytes: number = 2 ** 20
  /** The memory that the znodes need. A member has half of its limit for them. */
  treeBytes: number = 0
  /** Free space for transaction logs, if they have their own volume. */
  logFreeBytes: number | undefined = undefined
  /** Whether the leader reports how many non-voting members are in sync. */
  countsJoiners: boolean = true
  /** True if a configuration has been proposed but not committed. */
  isReconfiguring: boolean = false
  /**
   * Whether clients have access to the ensemble. Until they do, the operator is allowed to restart
   * the creation of the ensemble from scratch.
   */
  hasClients: boolean = false
  /** Whether members are cut off from each other. They still answer the operator. */
  isCut: boolean = false
  /** Pods whose members receive writes late. */
  slow: ReadonlySet<string> = new Set<string>()
  /** The pods whose members run, but don't answer the operator. */
  readonly unanswering: Set<string> = new Set()
  /** Why members refuse to join the ensemble, by pod name. */
  refusals: ReadonlyMap<string, string> = new Map<string, string>()
  /**
   * The split-brain message that members give the operator, or undefined if they haven't detected a
   * second ensemble.
   */
  heardSplit: string | undefined = undefined
  /** What members report about the old ensemble during a migration. */
  shadow: MemberAnswer['shadow'] = undefined
  /** Connections that members have shed. */
  shedCount: number = 0
  shedOwners: number = 0
  /** Connections that members still had when they stopped. */
  cutCount: number = 0
  /** Returns the load figures that a member includes in its answer to the operator. */
  figures: (process: Process) => Partial<MemberAnswer> = () => ({})
  /** Whether a client of the pod `from` can reconnect to the pod `to`. */
  reaches: (from: string, to: string) => boolean = () => true
  /**
   * The members that form a second ensemble, with the configuration on their disks. The first of
   * them is its leader.
   */
  #apart: readonly Process[] = []
  readonly #random: Random

  constructor(random: Random) {
    this.#random = random
  }

  start(process: Process): void {
    this.processes.set(process.podUid, process)
    this.#begin(process)
  }

  stop(podUid: string): void {
    const process = this.processes.get(podUid)
    if (process === this.leader) this.leader = undefined
    if (process?.hasLostFiles === true) Object.assign(process.disk, emptyDisk())
    this.processes.delete(podUid)
    this.cutCount += process?.connections ?? 0
  }

  /** Simulates a cleanup job that deletes a running member's snapshots and logs. */
  deleteFiles(pod: string): void {
    const process = this.#running().find(each => each.pod === pod)!
    if (process === this.leader) this.#loseLead()
    Object.assign(process, { hasLostFiles: true, state: 'looking' })
  }

  #begin(process: Process): void {
    if (this.faults.cannotStart(process)) return
    const { disk } = process
    const mounted = process.mounted()
    const start = planPodStart(
      {
        podName: process.pod,
        firstId: process.firstId,
        isVoter: process.isVoter,
        isPinned: process.isPinned,
        isEphemeral: process.isEphemeral,
        domain: DOMAIN,
        zooCfg: '',
        members: mounted.members,
        firstStartUntil: mounted.firstStartUntil,
        firstStartOf: mounted.firstStartOf,
        wipe: mounted.wipe,
        restored: mounted.restored,
        inherited: mounted.inherited,
        createdAt: mounted.createdAt,
        migrating: mounted.migrating,
        nowSeconds: Math.floor(this.nowMs / 1000),
      },
      {
        myid: disk.myid?.toString(),
        zooCfg: disk.config === undefined ? undefined : `${printDynamicFile(disk.config)}\n`,
        hasData: disk.hasData,
        isLogLost: false,
        wipedAt: disk.wipedAt,
        restored: disk.restored,
        firstStartOf: disk.firstStartOf,
      },
    )
    if (start.do === 'refuse') this.violations.push(`${process.pod}: ${start.reason}`)
    if (start.do !== 'start') return
    process.id = start.id
    process.isMigrating = mounted.migrating !== undefined
    if (start.wipe !== undefined) {
      Object.assign(disk, emptyDisk(), { wipedAt: start.wipe.version })
    }
    if (start.isCopy) disk.config = undefined
    disk.restored = start.restored
    disk.firstStartOf = start.firstStartOf ?? disk.firstStartOf
    disk.myid = start.id
    if (disk.config === undefined) disk.config = membershipOf(start.zooCfg)
    const far = disk.config.members.find(({ addresses }) =>
      addresses[0]?.host.includes('.original.'),
    )
    if (far !== undefined) this.violations.push(`${process.pod} contacts the original`)
    if (start.initialize) {
      disk.hasData = true
      disk.zxid = 0n
    }
    process.state = 'looking'
  }

  /** Advances the model by one step, which includes elections, syncs and one write. */
  tick(): void {
    for (const process of this.processes.values()) {
      if (process.state === 'waiting') this.#begin(process)
    }
    this.#checkLinks()
    this.#checkLeader()
    if (this.leader === undefined) this.#elect()
    else {
      this.#sync()
      this.#write()
    }
  }

  /** Makes these pods form a second ensemble until they stop. The first pod leads that ensemble. */
  split(pods: readonly string[], disk: Partial<Disk>): void {
    this.#apart = pods.flatMap(pod => this.#running().filter(each => each.pod === pod))
    for (const process of this.#apart) {
      if (process === this.leader) this.#loseLead()
      Object.assign(process.disk, disk)
      process.state = 'serving'
    }
  }

  #running(): Process[] {
    return [...this.processes.values()].filter(process => process.state !== 'waiting')
  }

  #alive(): Process[] {
    return this.#running().filter(each => !this.#apart.includes(each) && each.hasLostFiles !== true)
  }

  /**
   * Records a violation if two members have incompatible TLS or SASL settings. In a real ensemble,
   * such a mismatch would affect clients by the next election at the latest.
   */
  #checkLinks(): void {
    const alive = this.#alive()
    for (const one of alive) {
      const deaf = alive.find(each => each.isVoter && !understand(one.links, each.links))
      if (deaf === undefined || this.leader === undefined || !this.hasClients) continue
      const violation = `${one.pod} and ${deaf.pod} do not understand each other`
      if (!this.violations.includes(violation)) this.violations.push(violation)
    }
  }

  #checkLeader(): void {
    const { leader } = this
    if (leader === undefined) return
    const synced = this.#syncedVoters(leader)
    const voters = votersOf(leader.disk.config!).length
    if (synced.length >= quorum(voters) && !this.isCut) return
    this.#loseLead()
  }

  #loseLead(): void {
    this.leader = undefined
    for (const process of this.#alive()) process.state = 'looking'
  }

  #syncedVoters(leader: Process): Process[] {
    const ids = new Set(votersOf(leader.disk.config!).map(member => member.id))
    return this.#alive().filter(
      process =>
        ids.has(process.id) &&
        (process === leader || process.state === 'serving') &&
        understand(process.links, leader.links),
    )
  }

  #elect(): void {
    if (this.isCut || this.#random.int(3) === 0) return
    this.#spreadRecovery()
    const alive = this.#alive().filter(process => process.disk.hasData)
    if (alive.some(({ disk }) => disk.isDiverged)) return
    const newest = alive.reduce<Membership | undefined>((best, { disk }) => {
      if (disk.config === undefined) return best
      return best === undefined || disk.config.version > best.version ? disk.config : best
    }, undefined)
    if (newest === undefined) return
    const ids = new Set(votersOf(newest).map(member => member.id))
    const voters = this.#someOf(
      alive.filter(process => ids.has(process.id)),
      quorum(ids.size),
    )
    if (voters.length < quorum(ids.size)) return this.#loseLead()
    const best = voters.reduce((a, b) =>
      b.disk.zxid > a.disk.zxid || (b.disk.zxid === a.disk.zxid && b.id > a.id) ? b : a,
    )
    if (!voters.every(voter => this.faults.canConnect(voter, best))) return
    if (best.disk.zxid < this.acknowledged) {
      this.violations.push(
        `${best.pod} leads with ${best.disk.zxid}, but ${this.acknowledged} was acknowledged`,
      )
    }
    this.epoch++
    best.disk.zxid = this.epoch << 32n
    best.disk.config = newest
    best.state = 'serving'
    this.#lead(best)
    // A member only becomes the leader once a quorum follows it, so set the followers at once.
    for (const voter of voters) if (voter !== best) this.#follow(voter)
  }

  /**
   * Simulates that all members learn of the last recovery, and adopt the data of the member that it
   * was run on. A member that has additional data first moves that data to a `set-aside` folder.
   */
  #spreadRecovery(): void {
    const [right] = this.#alive().toSorted(
      (a, b) => (b.disk.recovered ?? 0) - (a.disk.recovered ?? 0),
    )
    if (right?.disk.recovered === undefined) return
    const { recovered, zxid, config } = right.disk
    for (const { disk } of this.#alive()) {
      if (disk.recovered === recovered || !disk.hasData) continue
      if (disk.isDiverged === true || disk.zxid > zxid) disk.setAside = ['/data/set-aside.1']
      Object.assign(disk, { recovered, zxid, config, isDiverged: false })
    }
  }

  /**
   * Returns a random subset of `processes` with at least `least` members. It simulates that a
   * message reaches only some members in time.
   */
  #someOf(processes: readonly Process[], least: number): readonly Process[] {
    const chosen = [...processes]
    while (chosen.length > least && this.#random.int(2) === 0) {
      chosen.splice(this.#random.int(chosen.length), 1)
    }
    return chosen
  }

  #acknowledge(zxid: bigint): void {
    if (this.isServed()) this.acknowledged = zxid
  }

  #lead(process: Process): void {
    this.leader = process
    this.leaderSinceMs = this.nowMs
    this.#acknowledge(process.disk.zxid)
  }

  #follow(process: Process): void {
    const { disk } = this.leader!
    process.disk.zxid = disk.zxid
    process.disk.config = disk.config
    process.disk.recovered = disk.recovered
    process.disk.hasData = true
    process.state = 'serving'
  }

  #sync(): void {
    this.#spreadRecovery()
    for (const process of this.#alive()) {
      if (process.disk.isDiverged === true) continue
      if (process.state !== 'looking' || this.#random.int(3) === 0) continue
      if (this.faults.canConnect(process, this.leader!)) this.#follow(process)
    }
  }

  /** Sends one write to the leader and to a random selection of members that includes a quorum. */
  #write(): void {
    const leader = this.leader!
    const voters = votersOf(leader.disk.config!).length
    const synced = this.#syncedVoters(leader).filter(each => this.faults.countsForWrites(each))
    if (synced.length < quorum(voters)) return
    leader.disk.zxid++
    let acks = Number(synced.includes(leader))
    for (const other of this.#alive()) {
      if (other === leader || other.state !== 'serving' || this.faults.lags(other)) continue
      const isNeeded = synced.includes(other) && acks < quorum(voters)
      if (!isNeeded && (this.slow.has(other.pod) || this.#random.int(2) === 0)) continue
      other.disk.zxid = leader.disk.zxid
      if (synced.includes(other)) acks++
    }
    this.#acknowledge(leader.disk.zxid)
  }

  // --- what the operator asks ---

  describe(host: string): Promise<MemberAnswer | undefined> {
    const process = this.#running().find(each => each.address === host)
    if (process === undefined || this.unanswering.has(process.pod)) {
      return Promise.resolve(undefined)
    }
    const answer = this.#answer(process)
    // Simulate replication: right after answering, the member catches up with the leader, unless it
    // is slow or belongs to a second ensemble.
    const { leader } = this
    const isSlow =
      this.slow.has(process.pod) || this.#apart.includes(process) || this.faults.lags(process)
    if (leader !== undefined && process.state === 'serving' && !isSlow) {
      process.disk.zxid = leader.disk.zxid
    }
    return Promise.resolve(answer)
  }

  examine(): Promise<void> {
    this.faults.examine(this.#running())
    return Promise.resolve()
  }

  #checksOf(process: Process): MemberAnswer['checks'] {
    return this.faults.checksOf(process, {
      nowMs: this.nowMs,
      running: this.#running(),
      roleOf: each => {
        const role = roleOf(each, each === this.leader || each === this.#apart[0])
        return role === 'looking' ? 'none' : role
      },
    })
  }

  #answer(process: Process): MemberAnswer {
    const { disk, id, state } = process
    const isServing = state === 'serving'
    const { config } = disk
    const isLeading = process === this.leader || process === this.#apart[0]
    const synced = isLeading ? this.#syncedVoters(process).length - 1 : 0
    const others = this.#alive().filter(each => each.state === 'serving' && !isVoting(each))
    const count = (role: MemberRole): number =>
      this.countsJoiners ? others.filter(each => roleOf(each, false) === role).length : 0
    return {
      id,
      role: roleOf(process, isLeading),
      isServing,
      isVoting: isVoting(process),
      zxid: disk.zxid as Zxid,
      version: '3.9.6-test',
      membership: isServing && config !== undefined ? printMembership(config) : undefined,
      lastSeenConfig: (config?.version ?? 0n) + (this.isReconfiguring ? 1n : 0n),
      leader: isLeading
        ? {
            syncedFollowers: synced,
            syncedNonVotingFollowers: count('follower'),
            syncedObservers: count('observer'),
            leadingForMs: this.nowMs - this.leaderSinceMs,
          }
        : undefined,
      connections: process.connections,
      readLatencyMs: undefined,
      settings: textHash(process.mounted().settings),
      space: this.#spaceOf(process),
      refusal: disk.isDiverged === true ? 'another history' : this.refusals.get(process.pod),
      setAside: disk.setAside ?? [],
      split: this.heardSplit,
      lostFiles: process.hasLostFiles === true ? 'log.1 has been deleted' : undefined,
      checks: this.#checksOf(process),
      shadow: process.isMigrating === true ? this.shadow : undefined,
      certificates: process.certificates?.map(each => each.fingerprint),
      ...this.#memoryOf(process),
      ...this.figures(process),
    }
  }

  /** The voter with the least memory limits the tree of all members. */
  #memoryOf(process: Process): Partial<MemberAnswer> {
    const { memoryLimitBytes } = process
    const voters = this.leader === undefined ? [] : this.#syncedVoters(this.leader)
    const isTreeFull = [process, ...voters].some(
      each => this.treeBytes >= (each.memoryLimitBytes ?? Number.POSITIVE_INFINITY) / 2,
    )
    return {
      memoryLimitBytes,
      ...(isTreeFull && { isTreeFull, memoryTrouble: 'the tree is full' }),
    }
  }

  /** The archiver's answer, or undefined if it doesn't answer. */
  archiver: ArchiverStatus | undefined = undefined

  describeArchiver(): Promise<ArchiverStatus | undefined> {
    return Promise.resolve(this.archiver)
  }

  requestCopy(_host: string, _token: string, name: string): Promise<string | undefined> {
    const { archiver } = this
    if (archiver === undefined) return Promise.resolve('no answer')
    this.archiver = { ...archiver, requests: { [name]: null, ...archiver.requests } }
    return Promise.resolve(undefined)
  }

  describeDisk(host: string): Promise<DiskAnswer | undefined> {
    const process = this.#running().find(each => each.address === host)
    if (process === undefined) return Promise.resolve(undefined)
    const { zxid, recovered = 0, config, isDiverged = false } = process.disk
    return Promise.resolve({
      id: process.id,
      znodes: 5,
      zxid: zxid as Zxid,
      lastWrite: '2026-11-18T11:00:00.000Z',
      ensembleId: `0x${recovered}${Number(isDiverged)}`,
      epochRecovered: recovered,
      voters: config === undefined ? [] : votersOf(config).map(member => member.id),
      isConflict: isDiverged,
    })
  }

  recover(
    host: string,
    as: Credentials,
    voters: readonly number[] | undefined,
  ): Promise<string | undefined> {
    const process = this.#running().find(each => each.address === host)
    if (process === undefined || !this.#logsIn(process, as)) return Promise.resolve('who is that?')
    const { disk } = process
    this.recoveries.push(process.pod)
    // A real recovery derives its epoch from the clock. Use a similarly large epoch, so that the
    // tests cover zxids that don't fit in a JavaScript number.
    this.epoch += 31_000_000n
    const members = disk.config!.members.map(member => {
      if (voters === undefined) return member
      return { ...member, role: voters.includes(member.id) ? 'participant' : 'observer' } as const
    })
    disk.config = { ...disk.config!, members, version: this.epoch << 32n }
    Object.assign(disk, { recovered: Number(this.epoch), isDiverged: false })
    // The administrator may run the recovery on a member that isn't serving in the ensemble, and so
    // accepts a loss of data. Writes that this member lacks then no longer count as acknowledged.
    if (process.state !== 'serving' || this.#apart.includes(process)) this.acknowledged = disk.zxid
    this.#apart = []
    this.#loseLead()
    return Promise.resolve(undefined)
  }

  /** Whether the operator can connect to a member, and the member accepts its password. */
  #logsIn(
    { pod, links, certificates, operator }: Process,
    { digest, trust }: Credentials,
  ): boolean {
    if (links.hasAdminTls === true && trust === undefined) {
      this.violations.push(`${pod} has TLS, but gets the operator's password in plaintext`)
    }
    if (trust !== undefined) {
      const pki = new TestPki()
      const [own] = certificates ?? []
      const isTrusted = !own || pki.read(trust.authorities).some(ca => pki.isIssuedBy(own, ca))
      if (links.hasAdminTls !== true || trust.certificate === '' || !isTrusted) return false
    }
    return operator?.digest === digest
  }

  #spaceOf({ disk, diskBytes }: Process): DiskSpace {
    const snapshotBytes = disk.hasData ? this.snapshotBytes : 0
    const freeBytes = (diskBytes() ?? DISK_BYTES) - snapshotBytes
    const { logFreeBytes } = this
    return { freeBytes, snapshotBytes, ...(logFreeBytes === undefined ? {} : { logFreeBytes }) }
  }

  reconfig(
    host: string,
    as: Credentials,
    { joining, leaving, ifVersion }: Reconfiguration,
  ): Promise<ReconfigOutcome> {
    const { leader } = this
    const refuse = (reason: string): Promise<ReconfigOutcome> =>
      Promise.resolve({ ok: false, reason })
    if (leader === undefined || leader.address !== host) return refuse('CONNECTIONLOSS')
    if (!this.#logsIn(leader, as)) return refuse('NOAUTH')
    const config = leader.disk.config!
    if (config.version !== ifVersion) return refuse('BADVERSION')
    const kept = printDynamicFile(config)
      .split('\n')
      .filter(
        line =>
          ![...leaving.map(id => `server.${id}=`), ...joining.map(keyOf)].some(key =>
            line.startsWith(key),
          ),
      )
    const next = parseMembership([...kept, ...joining].join('\n'), true)
    const synced = new Set(
      this.#alive()
        .filter(each => each.state === 'serving')
        .map(each => each.id),
    )
    const ready = votersOf(next).filter(member => synced.has(member.id)).length
    if (votersOf(next).length === 0) return refuse('BADARGUMENTS')
    if (ready < quorum(votersOf(next).length)) return refuse('NEWCONFIGNOQUORUM')
    leader.disk.zxid++
    const activated = { ...next, version: leader.disk.zxid }
    this.#acknowledge(leader.disk.zxid)
    for (const process of this.#alive()) {
      if (process.state !== 'serving') continue
      process.disk.zxid = leader.disk.zxid
      process.disk.config = activated
    }
    if (!votersOf(next).some(member => member.id === leader.id)) this.#loseLead()
    return Promise.resolve({ ok: true })
  }

  handOver(host: string, as: Credentials, to: number | undefined): Promise<string | undefined> {
    const { leader } = this
    if (this.handOverFails) return Promise.resolve('unknown command')
    if (leader === undefined || leader.address !== host) return Promise.resolve('it does not lead')
    if (as.trust?.certificate === '') {
      return Promise.resolve(`Secret ${as.trust.secretName} has no certificate`)
    }
    if (!this.#logsIn(leader, as)) return Promise.resolve('who is that?')
    const successor = this.#syncedVoters(leader).find(
      each => each !== leader && (to === undefined || each.id === to),
    )
    if (successor === undefined) return Promise.resolve('no voter is synchronised')
    successor.disk.zxid = leader.disk.zxid
    this.epoch++
    successor.disk.zxid = this.epoch << 32n
    this.#lead(successor)
    for (const other of this.#syncedVoters(successor)) {
      if (!this.faults.canConnect(other, successor)) other.state = 'looking'
      else if (other !== successor) this.#follow(other)
    }
    return Promise.resolve(undefined)
  }

  isReady(process: Process | undefined): boolean {
    return process?.state === 'serving' && (process.unreadyUntilMs ?? 0) <= this.nowMs
  }

  /**
   * Closes client connections. Each client reconnects at once to a random member, as it would
   * through a Service.
   */
  shed(host: string, as: Credentials, request: ShedRequest): Promise<number | string> {
    const serving = this.#alive().filter(each => each.state === 'serving')
    const process = serving.find(each => each.address === host)
    if (process === undefined || !this.#logsIn(process, as)) return Promise.resolve('who is that?')
    const { percentage, exemptsOwners, unreadySeconds } = request
    if (unreadySeconds !== undefined) process.unreadyUntilMs = this.nowMs + unreadySeconds * 1000
    const targets = serving.filter(
      each => this.isReady(each) && this.reaches(process.pod, each.pod),
    )
    const { connections, owners = 0 } = process
    const count = Math.round(((connections - (exemptsOwners ? owners : 0)) * percentage) / 100)
    const movedOwners = Math.max(0, count - (connections - owners))
    process.connections -= count
    process.owners = owners - movedOwners
    for (let i = 0; i < count; i++) {
      const target = targets[this.#random.int(targets.length)]!
      target.connections++
      if (i < movedOwners) target.owners = (target.owners ?? 0) + 1
    }
    this.shedOwners += movedOwners
    this.shedCount += count
    return Promise.resolve(count)
  }

  /** Whether a write would be acknowledged now. */
  get canCommit(): boolean {
    const { leader, faults } = this
    if (leader === undefined) return false
    const able = this.#syncedVoters(leader).filter(each => faults.countsForWrites(each))
    return able.length >= quorum(votersOf(leader.disk.config!).length)
  }

  /**
   * Returns the pods of the voters that are in sync, and the total number of voters. Returns
   * undefined if there is no leader.
   */
  margin(): { readonly synced: readonly string[]; readonly voters: number } | undefined {
    const { leader } = this
    if (leader === undefined) return undefined
    return {
      synced: this.#syncedVoters(leader).map(process => process.pod),
      voters: votersOf(leader.disk.config!).length,
    }
  }
}

function membershipOf(zooCfg: string): Membership {
  const lines = zooCfg.split('\n').filter(line => line.startsWith('server.'))
  return parseMembership(lines.join('\n'), true)
}

function keyOf(line: string): string {
  return line.slice(0, line.indexOf('=') + 1)
}

function isVoting({ disk: { config }, id }: Process): boolean {
  return config !== undefined && votersOf(config).some(member => member.id === id)
}

function roleOf(process: Process, isLeading: boolean): MemberRole {
  if (isLeading) return 'leader'
  if (process.state !== 'serving') return 'looking'
  return isVoting(process) || (process.isVoter && !process.isPinned) ? 'follower' : 'observer'
}
