/**
 * Reads the state of this member and, through their AdminServers, of the others, for the
 * dashboard.
 */

import { AdminClient, type HttpsSettings } from '../../../lib/base/io/admin-client.ts'
import { askPlainFourLetterWord } from '../../../lib/base/io/query-member.ts'
import { hostAndPort } from '../../../lib/base/java-format.ts'
import { standaloneText } from '../../../lib/verdicts/findings/diagnose.ts'
import { ANY_HOST, isAnyHost, tryParseMembership } from '../../../lib/wire/config-string.ts'
import {
  type AdminAnswer,
  type ConnectedObserver,
  readObservers,
  unlistedObservers,
} from '../../../lib/wire/status/admin-answers.ts'
import {
  type AdminIdentity,
  haveNoVoterInCommon,
  isSameMember,
  readAdminIdentity,
} from '../../../lib/wire/status/admin-identity.ts'
import { type Member, NO_ADMIN_SERVER, type Role } from '../../../lib/wire/status/live.ts'
import {
  type KnownMember,
  liveMemberOf,
  type RequestCounts,
  requestCountsOf,
  roleOfMode,
  silentMember,
} from '../../../lib/wire/status/live-member.ts'
import {
  collectMemberReport,
  type MemberReport,
  readMemberReport,
} from '../../../lib/wire/status/member-report.ts'
import { saysNotServing, srvrMode } from '../../../lib/wire/status/srvr.ts'
import { runCommand } from '../../admin/commands.ts'
import { DETAILS_PARAMETER } from '../../admin/details.ts'
import type { AdminView, HostAndPort, MemberView } from '../../admin/view.ts'
import type { AdminConfig } from '../../config/config.ts'
import { systemClock } from '../clock.ts'
import { ObserverReports } from './observer-reports.ts'

const ANSWER_MS = 900
const STANDALONE_ID = 0
/**
 * A request rate is computed from two readings of a member's request counters. The readings must be
 * at least this far apart, because a shorter interval would contain too few requests.
 */
const RATE_MIN_MS = 500
const RATE_MAX_MS = 10_000
/**
 * When an observer without a `server.N` line stops answering, we wait this long before we report a
 * new state for it. The observer may just be shutting down, and it takes a moment until the leader
 * reports that the observer has left.
 */
const LEAVING_MS = 3000

/** A member's report, and its answer to `disk`. */
type Answers = readonly [MemberReport, AdminAnswer]

export class MemberProbe {
  readonly #view: AdminView
  readonly #config: AdminConfig
  readonly #https: HttpsSettings
  readonly #urls: ReadonlyMap<number, string>
  readonly #links: ReadonlyMap<number, string>
  readonly #observers = new ObserverReports(systemClock)
  /** The last two readings of each member's request counters, with the older reading first. */
  readonly #counts = new Map<number, readonly RequestCounts[]>()
  /**
   * The members that are being queried. The value is true if the pending answer may already be
   * outdated. The member is then queried again as soon as that answer arrives.
   */
  readonly #asking = new Map<number, boolean>()
  readonly #latest = new Map<number, Promise<void>>()
  /** The members whose own AdminServer has given the latest answer. */
  readonly #identified = new Map<number, AdminClient>()
  /** The id of a server that runs at a member's address in its place, if there is one. */
  readonly #answeringIds = new Map<number, number | undefined>()
  /** Members whose last query timed out. */
  readonly #late = new Set<number>()

  constructor(view: AdminView, config: AdminConfig, https: HttpsSettings = {}) {
    this.#https = https
    this.#view = view
    this.#config = config
    this.#urls = urlsById(config.dashboard?.memberUrls)
    this.#links = urlsById(config.dashboard?.linkUrls)
  }

  /** The present state of this member. */
  self(): Member {
    const quorum = this.#view.quorum()
    const own = quorum?.members.find(({ id }) => id === quorum.peerId)
    const address = this.#unlisted().find(({ id }) => id === quorum?.peerId)?.host ?? null
    const known: KnownMember =
      quorum === undefined || own === undefined
        ? { id: quorum?.peerId ?? 0, isVoter: quorum === undefined, address, admin: null }
        : this.#known(own)
    const report = readMemberReport(this.#ownAnswer('zabstate'), this.#ownAnswer('monitor'))
    return this.#stateOf(known, [report, this.#ownAnswer('disk')])
  }

  /** Queries every other member. `onState` is called with each state as it arrives. */
  others(onState: (state: Member) => void): void {
    const peerId = this.#view.quorum()?.peerId
    if (peerId === undefined) return
    this.#observers.set(peerId, readObservers(this.#ownAnswer('observers')))
    for (const id of this.adminUrls().keys()) if (id !== peerId) this.#query(id, onState)
  }

  /** The AdminServers of all members, including connected observers without a `server.N` line. */
  adminUrls(): ReadonlyMap<number, string> {
    const members = this.#view.quorum()?.members ?? []
    return new Map([
      ...members.map(member => [member.id, this.#known(member).admin ?? ''] as const),
      ...this.#unlisted().map(({ id, host }) => [id, this.#adminUrl(id, host)] as const),
    ])
  }

  /** Returns a member's AdminServer, if it has shown whose it is. That may have to be awaited. */
  async identified(id: number): Promise<AdminClient | undefined> {
    if (!this.#identified.has(id)) await this.#latest.get(id)
    return this.#identified.get(id)
  }

  /**
   * Returns the URLs at which a browser can reach the AdminServers. Observers without a `server.N`
   * line are left out, because their addresses aren't in the configuration. The dashboard must
   * never switch to such an address, because users type passwords into it.
   */
  pageUrls(): readonly string[] {
    const members = this.#view.quorum()?.members ?? []
    return members.map(member => this.#links.get(member.id) ?? this.#known(member).admin ?? '')
  }

  #ownAnswer(command: string): AdminAnswer {
    return JSON.parse([...runCommand(command, this.#view, new Map())].join('')) as AdminAnswer
  }

  #unlisted(): readonly ConnectedObserver[] {
    return unlistedObservers(this.#observers.all(), this.#view.quorum()?.members ?? [])
  }

  #find(id: number): MemberView | ConnectedObserver | undefined {
    const listed = this.#view.quorum()?.members.find(each => each.id === id)
    return listed ?? this.#unlisted().find(each => each.id === id)
  }

  #query(id: number, onState: (state: Member) => void): void {
    const member = this.#find(id)
    if (member === undefined) return
    if (this.#asking.has(id)) {
      this.#asking.set(id, true)
      return
    }
    this.#asking.set(id, false)
    const before = new Set(this.#unlisted().map(each => each.id))
    const asked = 'host' in member ? this.#askUnlisted(member) : this.#ask(member)
    const done = asked.then(state => {
      const isOutdated = this.#asking.get(id)
      this.#asking.delete(id)
      this.#latest.delete(id)
      if (state !== undefined && this.#find(id) !== undefined) onState(state)
      if (isOutdated === true) this.#query(id, onState)
      // Query newly found observers at once. Otherwise a newly opened page wouldn't show them until
      // the next poll.
      const found = this.#unlisted().filter(each => !before.has(each.id))
      for (const each of found) if (!this.#asking.has(each.id)) this.#query(each.id, onState)
    })
    this.#latest.set(id, done)
  }

  /** Returns the URL of a member's AdminServer, which is assumed to use the same port as ours. */
  #adminUrl(id: number, host: string): string {
    const scheme = this.#config.forceHttps ? 'https' : 'http'
    return this.#urls.get(id) ?? `${scheme}://${hostAndPort(host, this.#config.address.port)}`
  }

  #known(member: MemberView): KnownMember {
    const { id, isParticipant: isVoter, quorumAddresses } = member
    const client = this.#clientAddressOf(member)
    const admin = this.#adminUrl(id, quorumAddresses[0]?.host ?? 'localhost')
    return { id, isVoter, address: client ? hostAndPort(client.host, client.port) : null, admin }
  }

  /**
   * Queries a member. If that member is a voter, this also records the observers that it reports.
   * Returns undefined if no answer comes, or if a different member answers.
   */
  async #answersOf(known: KnownMember): Promise<Answers | undefined> {
    const admin = this.#identified.get(known.id) ?? this.#connect(known.admin ?? '')
    // Every page gets these answers, so they must show only what anybody may see.
    const query = this.#view.hasRight('readAll', {}) ? '' : `?${DETAILS_PARAMETER}=false`
    const [report, disk, observers] = await Promise.all([
      collectMemberReport(command => admin.ask(command + query, ANSWER_MS)),
      admin.ask('disk', ANSWER_MS),
      known.isVoter ? admin.ask('observers', ANSWER_MS) : undefined,
    ])
    // Another member, or a member of another ensemble, may be listening at this address.
    const stated = readAdminIdentity({ ...report?.state, ...disk })
    const otherId = stated.id === known.id ? undefined : stated.id
    const isNeighbour = this.#isOfOtherEnsemble(known.id, stated)
    const isAlone = report?.mode === 'standalone'
    // If the other member serves, it is our address for this member that is wrong.
    const isOut = report?.mode === undefined
    const claimedId = isAlone ? STANDALONE_ID : isOut ? otherId : undefined
    this.#answeringIds.set(known.id, isNeighbour ? undefined : claimedId)
    this.#identified.delete(known.id)
    if (isAlone || isNeighbour || otherId !== undefined) return undefined
    if (stated.id !== undefined) this.#identified.set(known.id, admin)
    if (observers !== undefined) this.#observers.set(known.id, readObservers(observers))
    return report && disk && [report, disk]
  }

  /** While HTTPS is being turned on, another member may already accept nothing else. */
  #connect(url: string): AdminClient {
    const route = { commandPath: this.#config.commandUrl }
    return new AdminClient(url.replace(/^http:\/\//i, ''), this.#https, route)
  }

  /** The ports tell, unless the user has named the URL, behind which a proxy may renumber them. */
  #isOfOtherEnsemble(id: number, stated: AdminIdentity): boolean {
    const member = this.#find(id)
    if (member === undefined || this.#urls.has(id)) return false
    if ('host' in member) {
      const ours = tryParseMembership(this.#view.quorum()?.membership)
      return haveNoVoterInCommon(stated.membership, ours)
    }
    const client = this.#clientAddressOf(member)
    const electionPorts = member.electionAddresses.map(({ port }) => port)
    const clientPorts = client === undefined ? [] : [client.port]
    // Without a client port in its line, ours is only a guess, which a neighbour may fit too.
    const isGuessed = member.clientAddress === undefined && stated.electionPorts.length > 0
    return (
      isSameMember({ clientPorts: isGuessed ? [] : clientPorts, electionPorts }, stated) === false
    )
  }

  /**
   * Queries an observer that has no `server.N` line. We know of such an observer only while it is
   * connected to a voter, so we never report it as down or as looking for a leader.
   */
  async #askUnlisted({ id, host }: ConnectedObserver): Promise<Member | undefined> {
    const known = { id, isVoter: false, address: host, admin: this.#adminUrl(id, host) }
    const answers = await this.#answersOf(known)
    const state =
      answers === undefined ? withoutAdminServer(known, 'observing') : this.#stateOf(known, answers)
    const servedAtMs = this.#counts.get(id)?.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY
    const isServing = answers !== undefined && state.role !== 'looking'
    if (!isServing && systemClock.monotonicMs() - servedAtMs < LEAVING_MS) return undefined
    return { ...state, role: 'observing', admin: null }
  }

  /**
   * Queries a member. A single timeout gives undefined instead of `down`, because the member may
   * only be busy.
   */
  async #ask(member: MemberView): Promise<Member | undefined> {
    const known = this.#known(member)
    const askedAtMs = systemClock.monotonicMs()
    const answers = await this.#answersOf(known)
    const wasLate = this.#late.delete(known.id)
    if (answers !== undefined) return this.#stateOf(known, answers)
    if (systemClock.monotonicMs() - askedAtMs >= ANSWER_MS / 2) {
      this.#late.add(known.id)
      if (!wasLate && this.#counts.has(known.id)) return undefined
    }
    const client = this.#clientAddressOf(member)
    const role = client === undefined ? 'unknown' : await roleBySrvr(client)
    const silent = { ...known, admin: null }
    const claimedId = this.#answeringIds.get(known.id)
    if (claimedId !== undefined && (this.#urls.has(known.id) || !this.#sharesMachine(member))) {
      const fault =
        claimedId === STANDALONE_ID
          ? { split: standaloneText(known.address ?? `member ${known.id}`), isStandalone: true }
          : { claimedId }
      return { ...silentMember(silent, 'looking', null), ...fault }
    }
    if (role === 'hung') return { ...silentMember(silent, 'down', null), isHung: true }
    if (role !== 'down' && role !== 'dropping') {
      return this.#withLead({ ...withoutAdminServer(known, role), admin: null })
    }
    const isHeard = this.#view.hears(known.id)
    const gone = silentMember(silent, 'down', null)
    return { ...gone, ...(isHeard && { isHeard }), ...(role === 'dropping' && { isSilent: true }) }
  }

  #stateOf(known: KnownMember, [report, disk]: Answers): Member {
    const now = requestCountsOf(report, systemClock.monotonicMs())
    const counts = this.#counts.get(known.id) ?? []
    const ageMs = ({ atMs }: RequestCounts): number => (now?.atMs ?? 0) - atMs
    const before = counts.findLast(each => ageMs(each) >= RATE_MIN_MS && ageMs(each) <= RATE_MAX_MS)
    const last = counts.at(-1)
    if (now !== undefined && (last === undefined || ageMs(last) >= RATE_MIN_MS)) {
      this.#counts.set(known.id, [...counts.slice(-1), now])
    }
    const admin = this.#links.get(known.id) ?? known.admin
    return this.#withLead(liveMemberOf({ ...known, admin }, report, before, now, disk))
  }

  /**
   * Corrects the role of a leader with `leaderServes=no`, which accepts no clients and reports no
   * role.
   */
  #withLead(state: Member): Member {
    const { phase, leaderId } = this.#view.quorum() ?? {}
    const isLeader = phase === 'broadcast' && leaderId === state.id && state.role !== 'down'
    return isLeader ? { ...state, role: 'leading', isSynced: true } : state
  }

  /**
   * Returns a member's client address. If the address in its `server.N` line is a wildcard such as
   * 0.0.0.0, we use the host of its quorum address. If the line has no client address, we assume
   * that the member uses the same `clientPort` as we do. That can't be true of all members that
   * share a machine, so for such a member we return undefined.
   */
  #clientAddressOf(member: MemberView): HostAndPort | undefined {
    const { id, clientAddress, quorumAddresses } = member
    const isOwn = id === this.#view.quorum()?.peerId
    if (clientAddress === undefined && !isOwn && this.#sharesMachine(member)) return undefined
    const { host, port } = clientAddress ?? {
      host: ANY_HOST,
      port: this.#view.configuration().clientPort,
    }
    if (port < 0) return undefined
    return { host: isAnyHost(host) ? (quorumAddresses[0]?.host ?? 'localhost') : host, port }
  }

  #sharesMachine(member: MemberView): boolean {
    const { members = [] } = this.#view.quorum() ?? {}
    return members.some(other => other.id !== member.id && machineOf(other) === machineOf(member))
  }
}

function withoutAdminServer(known: KnownMember, role: Role): Member {
  const reason = `${NO_ADMIN_SERVER} at ${known.admin}`
  return { ...silentMember(known, role, reason), lacksAdminServer: true }
}

function machineOf({ quorumAddresses }: MemberView): string {
  const host = quorumAddresses[0]?.host ?? 'localhost'
  return /^127\.|^[0:]+:1$/.test(host) ? 'localhost' : host
}

/** Reads the role from `srvr`, which every member answers. */
async function roleBySrvr({ host, port }: HostAndPort): Promise<Role | 'hung' | 'dropping'> {
  const { text, wasConnected, end } = await askPlainFourLetterWord(host, port, 'srvr', ANSWER_MS)
  // A successful connection doesn't show that the member is running, because the kernel accepts
  // connections even for a suspended process.
  if (text === '' && end === 'cut off') return wasConnected ? 'hung' : 'dropping'
  const mode = srvrMode(text)
  if (mode !== undefined || saysNotServing(text)) return roleOfMode(mode)
  return wasConnected ? 'unknown' : 'down'
}

/** Reads entries such as `2=http://host:8080`. */
function urlsById(entries: readonly string[] = []): ReadonlyMap<number, string> {
  return new Map(
    entries.map(entry => {
      const at = entry.indexOf('=')
      return [Number(entry.slice(0, at)), entry.slice(at + 1)]
    }),
  )
}
