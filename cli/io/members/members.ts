/** Asks the members of an ensemble for their state. */

import { lookup } from 'node:dns/promises'
import { setTimeout as pause } from 'node:timers/promises'
import { parseAddresses } from '../../../client/addresses.ts'
import type { ConnectOptions, ZkError } from '../../../client/io/index.ts'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import { LOCAL_SECRETS } from '../../../lib/base/io/admin-secret.ts'
import {
  addMembershipLine,
  completeMembership,
  emptyMembershipDraft,
  isAnyHost,
  type Membership,
  parseMembership,
  printHostPort,
  votersOf,
} from '../../../lib/wire/config-string.ts'
import { asText } from '../../../lib/wire/status/admin-answers.ts'
import {
  electionPortsOf,
  identifyAll,
  isOutside,
  mixedEnsemblesText,
} from '../../../lib/wire/status/admin-identity.ts'
import { saysNotServing, srvrMode } from '../../../lib/wire/status/srvr.ts'
import { parseProperties } from '../../../node/config/properties.ts'
import { readText } from '../../../node/io/disk/text-file.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import { CommandError } from '../../errors.ts'
import {
  type AdminPlace,
  type EnsembleStatus,
  judgeEnsembleStatus,
  type MemberReplies,
  type MemberStatus,
  type StatusContext,
  seenRole,
} from '../../status/status.ts'
import type { ConnectionSettings } from '../settings.ts'
import { adminAuth } from './admin-login.ts'
import {
  ADMIN_PORT,
  type AdminSearch,
  askAboutItself,
  findAdmin,
  portForMember,
  type SelfDescription,
} from './admin-ports.ts'
import { comparedStatus, type Listing, type SessionAnswer } from './comparison.ts'
import { findClientAddresses, idOfSession } from './locate.ts'
import type { MemberAddress } from './member-address.ts'
import { collectProblemReports, isOurs } from './member-reports.ts'
import { askWord, openProbe, tlsOptionsOf } from './probes.ts'

/**
 * A short timeout for Apache's servers, which report no problems anyway. A firewall in front of the
 * AdminServer then doesn't slow `zk status` much.
 */
const APACHE_MS = 500
/** For commands that need the AdminServer. Apache's is slow to answer its first request. */
export const PATIENT_MS = 5000
/** How long a silent member may delay the search for the AdminServers. */
const TELL_MS = 1000
const SEARCH_MS = 3000

/** The user's settings, and how long to wait for an AdminServer if the default is too short. */
export type SearchSettings = ConnectionSettings & { readonly adminMs?: number }

export interface MemberList {
  readonly members: readonly MemberAddress[]
  readonly hasGroups: boolean
  readonly adminPort: number
}

/**
 * Collects the status of all members. `zooCfg` is a file that lists them. Without it, the
 * configured servers are asked for the list.
 */
export async function ensembleStatus(
  settings: SearchSettings,
  zooCfg: string | undefined,
  adminPorts: readonly number[] | undefined,
): Promise<EnsembleStatus> {
  const { options } = settings
  const tls = tlsOptionsOf(options)
  const file = zooCfg === undefined ? undefined : fromFile(zooCfg, tls !== undefined)
  const listing =
    file === undefined
      ? await listByServers(settings, adminPorts)
      : await listByFile(file, settings, adminPorts)
  const usualPort = (file?.members ?? namedIn(settings.server))[0]?.place.port
  const portsAt = (i: number): AdminPorts => ({
    given: adminPorts && [portForMember(adminPorts, i)],
    usual: file?.adminPort ?? ADMIN_PORT,
  })
  const status = await comparedStatus(listing, {
    options,
    ask: async (member, i) => (await askAll([member], settings, portsAt(i), listing.answers))[0]!,
    askInSession: server => askInSession(server, options),
    locate: (membership, host) => {
      const listed = memberAddressesOf(withOwnHost(membership, host), usualPort, tls !== undefined)
      return findClientAddresses(listed, settings, adminPorts)
    },
  })
  const { sessionFailure } = listing
  return sessionFailure === undefined ? status : { ...status, sessionFailure }
}

async function listByServers(
  settings: SearchSettings,
  adminPorts: readonly number[] | undefined,
  mayRepeat: boolean = true,
): Promise<Listing> {
  const { server, options } = settings
  const tls = tlsOptionsOf(options)
  const given = namedIn(server)
  const named = await askAll(given, settings, { given: adminPorts })
  const known = named.some(isServing) ? undefined : await askKnown(named, settings, adminPorts)
  const first = known?.answers ?? named
  const unlisted = { named, answers: first }
  const serving = first.filter(isServing)
  if (serving.length === 0) return { ...unlisted, context: known?.context ?? { gap: NOT_ALL } }
  // A standalone server that was started on an ensemble's data still lists that ensemble's members.
  const sources = serving.filter(({ srvr }) => !isStandalone(srvr))
  if (sources.length === 0) {
    const behindNames = await Promise.all(named.map(each => serversBehind(each, options)))
    return { ...unlisted, named: behindNames.flat() }
  }
  // This machine may be the one that has used up its connections, and then gets no session.
  const isLimited = serving.some(({ troubles }) => troubles?.connectionTrouble !== undefined)
  const limited = isLimited ? await askKnown(first, settings, adminPorts) : undefined
  if (limited !== undefined) return { ...limited, named, hasNoSessions: true }
  let source: SessionAnswer
  try {
    source = await askInSession(sources.map(each => each.server).join(), options)
  } catch (error) {
    // A leader with leaderServes=no opens no sessions, and it serves a moment before its followers.
    if (mayRepeat && (await hasBegunToServe(first, options)))
      return await listByServers(settings, adminPorts, false)
    const listed = await askKnown(first, settings, adminPorts)
    const sessionFailure = (error as Error).message
    if (listed) return { ...listed, named, hasNoSessions: true, sessionFailure }
    const gap = `these members do not list the others: ${sessionFailure}`
    const isRefusing = !isLimited && (error as Partial<ZkError>).code === 'connectionLoss'
    return { ...unlisted, context: { gap, isRefusing }, hasNoSessions: true }
  }
  const { membership } = source
  if (membership.members.length === 0) return { ...unlisted, source }
  const listed = memberAddressesOf(membership, given[0]?.place.port, tls !== undefined)
  const members = await findClientAddresses(listed, settings, adminPorts)
  const answers = await askAll(members, settings, { given: adminPorts }, first)
  // If none of the members in the ensemble's configuration can be reached, they aren't necessarily
  // down. Their names may be valid only inside the ensemble's network. So report only the servers
  // that the user named.
  if (answers.every(({ srvr }) => srvr === ''))
    return { ...unlisted, source, context: { gap: judgeEnsembleStatus(answers).gap ?? OUTSIDE } }
  return { named, answers, source, context: contextOf(membership) }
}

/**
 * A client picks any address of a name, and each may lead to another standalone server. With TLS,
 * they can't be asked by address, because their certificates are for the name.
 */
async function serversBehind(
  named: MemberReplies,
  options: ConnectOptions,
): Promise<readonly MemberReplies[]> {
  const { host, port } = parseAddresses(named.server).servers[0]!
  if (usesTls({ options }) || named.srvr === '') return [named]
  const found = await lookup(host, { all: true }).catch(() => [])
  const alike = new Set(
    found.flatMap(({ address, family }) => (family === found[0]?.family ? [address] : [])),
  )
  if (alike.size < 2) return [named]
  const places = [...alike].map(address => printHostPort({ host: address, port }))
  return (await askAll(namedIn(places.join()), { options }, undefined)).filter(isServing)
}

function contextOf(membership: Membership): StatusContext {
  return {
    hasGroups: membership.groups.length > 0,
    voterIds: votersOf(membership).map(({ id }) => id),
  }
}

function isServing({ srvr }: Pick<MemberReplies, 'srvr'>): boolean {
  return srvr !== '' && !saysNotServing(srvr)
}

/** Whether one of the servers that said that they don't serve does so by now. */
async function hasBegunToServe(
  earlier: readonly MemberReplies[],
  options: ConnectOptions,
): Promise<boolean> {
  const waiting = earlier.flatMap(({ server, srvr }) =>
    saysNotServing(srvr) ? namedIn(server) : [],
  )
  const now = await Promise.all(
    waiting.map(({ place }) => askWord(place, 'srvr', tlsOptionsOf(options))),
  )
  return now.some(({ text }) => isServing({ srvr: text }))
}

/**
 * Queries the members that a member without a quorum knows of. Such a member opens no session, but
 * its AdminServer still lists them. Returns undefined if that doesn't lead to these members.
 */
async function askKnown(
  named: readonly MemberReplies[],
  settings: SearchSettings,
  adminPorts: readonly number[] | undefined,
): Promise<{ answers: readonly MemberReplies[]; context: StatusContext } | undefined> {
  const source = named.find(({ admin, srvr }) => admin !== undefined && srvr !== '')
  if (source?.admin === undefined) return undefined
  const place = parseAddresses(source.server).servers[0]!
  const answer = await source.admin.ask('diagnostics')
  const text = asText(answer?.['membership'])
  if (text === undefined) return undefined
  const membership = withOwnHost(parseMembership(text, true), place.host)
  const listed = memberAddressesOf(membership, place.port, usesTls(settings))
  const members = await findClientAddresses(listed, settings, adminPorts)
  const answers = await askAll(members, settings, { given: adminPorts }, named)
  // The addresses in the configuration may be valid only inside the ensemble's network.
  const reached = (all: readonly MemberReplies[]): number => all.filter(({ srvr }) => srvr).length
  if (reached(answers) < Math.min(reached(named), members.length)) return undefined
  return { answers, context: { hasGroups: membership.groups.length > 0 } }
}

/**
 * Collects the status of the members that a zoo.cfg lists. The leader is asked which of them are
 * voters, because the file may be outdated.
 */
async function listByFile(
  ensemble: MemberList,
  settings: SearchSettings,
  given: readonly number[] | undefined,
): Promise<Listing> {
  const { hasGroups, adminPort: usual } = ensemble
  const adminPorts = given ?? [usual]
  const { options } = settings
  const members = await locateConfiguredMembers(ensemble.members, settings, adminPorts)
  const tls = tlsOptionsOf(options)
  const answers = await askAll(members, settings, { given, usual })
  const filed = judgeEnsembleStatus(answers, { hasGroups })
  // Ask the leader if the file lists it. Otherwise ask a follower or an observer, which have the
  // same configuration.
  const [source] = ['leader', 'follower', 'observer'].flatMap(mode =>
    filed.members.filter(({ id, role }) => id !== undefined && role === mode),
  )
  const byFile = { answers, context: { hasGroups } }
  if (source === undefined || filed.split !== undefined) return byFile
  const said = await askInSession(source.server, options).catch((error: ZkError) => error)
  if (said instanceof Error) {
    const isRefusing = !hasGroups && said.code === 'connectionLoss'
    return { answers, context: { hasGroups, isRefusing }, hasNoSessions: true }
  }
  const stated = said.membership
  if (stated.members.length === 0) return byFile
  const present = memberAddressesOf(stated, ensemble.members[0]?.place.port, tls !== undefined)
  const added = present.filter(({ id }) => !members.some(member => member.id === id))
  const all =
    added.length === 0
      ? members
      : await locateConfiguredMembers([...members, ...added], settings, adminPorts)
  const ports = {
    given: given && added.map((_, i) => portForMember(given, members.length + i)),
    usual,
  }
  const more = await askAll(all.slice(members.length), settings, ports)
  return { answers: [...answers, ...more], source: said, context: contextOf(stated) }
}

/**
 * Finds the client addresses of the members that a zoo.cfg lists. If the user has set `-server`,
 * that address is tried too. The default value of `-server` isn't tried, because that server may
 * belong to a different ensemble.
 */
export async function locateConfiguredMembers(
  members: readonly MemberAddress[],
  settings: ConnectionSettings,
  adminPorts: readonly number[],
): Promise<readonly MemberAddress[]> {
  const filed = members.map(({ place }) => printHostPort(place)).join()
  const server = settings.isNamed === true ? settings.server : filed
  return await findClientAddresses(members, { ...settings, server }, adminPorts)
}

/**
 * Whether a server is standalone. This must be checked separately, because a standalone server that
 * was started on an ensemble's data still lists that ensemble's members.
 */
function isStandalone(srvr: string): boolean {
  return srvrMode(srvr) === 'standalone'
}

function namedIn(server: string): readonly MemberAddress[] {
  return parseAddresses(server).servers.map(place => ({ id: undefined, place, isVoter: true }))
}

/**
 * Returns the state of the servers that `server` lists. It doesn't look for the other members of
 * their ensemble. A server that runs, but doesn't serve, is asked for the reason.
 */
export async function namedMembers({
  server,
  options,
}: ConnectionSettings): Promise<readonly MemberStatus[]> {
  const named = namedIn(server)
  const first = await askAll(named, { options }, undefined)
  const replies = first.some(({ srvr }) => saysNotServing(srvr))
    ? await askAll(named, { options }, { given: undefined, usual: ADMIN_PORT }, first)
    : first
  const { members } = judgeEnsembleStatus(replies)
  return await Promise.all(
    members.map(async member => {
      if (seenRole(member) !== 'serving') return member
      // A member that doesn't allow `srvr` gives the same refusal whether or not it is serving. So
      // find out by trying to open a session.
      const request = askInSession(member.server, { ...options, readOnly: false })
      const failure = await request.then(
        () => undefined,
        (error: unknown) => (error as Error).message,
      )
      return failure === undefined
        ? member
        : { ...member, isServing: false, state: 'out' as const, role: failure }
    }),
  )
}

/**
 * Reads the list of members from `zooCfg` if it is given. Otherwise it asks the servers that the
 * user named. If none of them answers, it treats those servers as the members.
 */
export async function findEnsemble(
  { server, options }: ConnectionSettings,
  zooCfg: string | undefined,
): Promise<MemberList> {
  if (zooCfg !== undefined) return fromFile(zooCfg, usesTls({ options }))
  const given = namedIn(server)
  const unnamed = { members: given, hasGroups: false, adminPort: ADMIN_PORT }
  try {
    const { members, groups } = (await askInSession(server, options)).membership
    const named = memberAddressesOf({ members }, given[0]?.place.port, usesTls({ options }))
    const [only] = given.length === 1 && named.length > 0 ? given : []
    const isAlone =
      only !== undefined &&
      isStandalone((await askWord(only.place, 'srvr', tlsOptionsOf(options))).text)
    return named.length === 0 || isAlone
      ? unnamed
      : { ...unnamed, members: named, hasGroups: groups.length > 0 }
  } catch {
    return unnamed
  }
}

const NOT_ALL = 'other members may have one: name them with -server, or all with a zoo.cfg'
const OUTSIDE = 'the addresses that members have for clients cannot be reached from here'

function usesTls({ options }: Pick<ConnectionSettings, 'options'>): boolean {
  return tlsOptionsOf(options) !== undefined
}

/** Asks any one of the servers who it is, and for its own list of members. */
async function askInSession(addresses: string, options: ConnectOptions): Promise<SessionAnswer> {
  const zk = await openProbe(addresses, options)
  try {
    const { text } = await zk.getConfig()
    const place = parseAddresses(zk.server ?? addresses).servers[0]!
    const membership = withOwnHost(parseMembership(text, true), place.host)
    const id = zk.session && idOfSession(zk.session.id, membership.members)
    return { server: printHostPort(place), id, membership }
  } finally {
    await zk.close()
  }
}

/**
 * Replaces a wildcard address with `host`, the address at which the member has answered. In
 * containers, a member often has 0.0.0.0 in its own `server.N` line.
 */
export function withOwnHost(membership: Membership, host: string): Membership {
  const members = membership.members.map(member => ({
    ...member,
    addresses: member.addresses.map(each => (isAnyHost(each.host) ? { ...each, host } : each)),
  }))
  return { ...membership, members }
}

/**
 * Returns the members with their client addresses. `port` is used for `server.N` lines without a
 * client port. With TLS, it is also used for lines without a TLS port, unless it is the port of one
 * of the lines. That port then accepts TLS, whereas `secureClientPort` opens one that no line has.
 */
export function memberAddressesOf(
  { members }: Pick<Membership, 'members'>,
  port: number | undefined,
  isSecure: boolean = false,
): readonly MemberAddress[] {
  const isInLines = port === undefined || members.some(each => each.clientAddress?.port === port)
  return members.map(member => {
    const { id, addresses, clientAddress: plain, secureClientAddress, role } = member
    const clientAddress = isSecure
      ? (secureClientAddress ?? (isInLines ? plain : undefined))
      : plain
    const host = addresses[0]?.host ?? ''
    const place = clientAddress ?? { host, port: port ?? 0 }
    return {
      id,
      place: isAnyHost(place.host) ? { host, port: place.port } : place,
      isVoter: role === 'participant',
      isGuessed: clientAddress === undefined,
      electionPorts: electionPortsOf(member),
      plainPort: plain?.port,
    }
  })
}

function fromFile(path: string, isSecure: boolean = false): MemberList {
  const { entries } = parseProperties(readText(path))
  LOCAL_SECRETS.addDataDir(entries.get('dataDir')?.trim())
  const dynamic = entries.get('dynamicConfigFile')
  const lines = dynamic === undefined ? entries : parseProperties(readText(dynamic)).entries
  const draft = emptyMembershipDraft()
  for (const [key, value] of lines) {
    if (/^(server|group|weight)\./.test(key)) addMembershipLine(draft, key, value, true)
  }
  const membership = completeMembership(draft)
  const numberOf = (key: string): number | undefined => {
    const text = entries.get(key)
    return text === undefined ? undefined : parseIntegerArgument(key, text, 1, 0xffff)
  }
  const [plain, secure] = [numberOf('clientPort'), numberOf('secureClientPort')]
  const port = isSecure ? (secure ?? plain) : (plain ?? secure)
  const host = entries.get('clientPortAddress') ?? 'localhost'
  if (membership.members.length === 0 && port === undefined) {
    throw new CommandError(`${path} names neither members nor a clientPort`, 'is it a zoo.cfg?')
  }
  const alone = { id: undefined, place: { host, port: port ?? 0 }, isVoter: true, plainPort: plain }
  return {
    members:
      membership.members.length === 0 ? [alone] : memberAddressesOf(membership, port, isSecure),
    hasGroups: membership.groups.length > 0,
    adminPort: numberOf('admin.serverPort') ?? ADMIN_PORT,
  }
}

export type MemberWithAdmin = MemberAddress & AdminPlace & { readonly server: string }

/** Finds the AdminServers of members whose state isn't needed. */
export async function withAdmins(
  { members, adminPort: usual }: MemberList,
  settings: ConnectionSettings,
  given: readonly number[] | undefined,
): Promise<readonly MemberWithAdmin[]> {
  const tls = tlsOptionsOf(settings.options)
  const told = members.map(async ({ id, place, isUnlocated }): Promise<SelfDescription> => {
    if (isUnlocated === true) return {}
    const asked = askWord(place, 'srvr', tls).then(({ text }) => askAboutItself(place, tls, text))
    const said = await Promise.race([asked, pause(TELL_MS, undefined, { ref: false })])
    // Another member may answer at a guessed client port.
    return said !== undefined && (id ?? said.identity?.id) === (said.identity?.id ?? id) ? said : {}
  })
  return await Promise.all(
    members.map(async (member, i) => {
      const search = {
        ...searchOf({ given, usual }, members, i, told),
        limitMs: SEARCH_MS,
        https: settings,
      }
      const { admin, missedAdmin } = await findAdmin(member, await told[i]!, search)
      return { ...member, server: printHostPort(member.place), admin, missedAdmin }
    }),
  )
}

/** The AdminServers that were found. One server may have several names. */
export function adminsOf(members: readonly AdminPlace[]): readonly AdminServer[] {
  const all = members.flatMap(({ admin }) => admin ?? [])
  return [...new Map(all.map(admin => [admin.address, admin])).values()]
}

/**
 * Returns the AdminServers in the user's list, and as `witnesses` those of the members that
 * `-server` or ZK_SERVER names. Throws if these aren't all of one ensemble.
 */
export async function namedAdmins(
  list: string,
  settings: ConnectionSettings,
): Promise<Readonly<Record<'admins' | 'witnesses', readonly AdminServer[]>>> {
  const { server, options } = settings
  const isNamed = settings.isNamed === true || settings.hasServerVariable === true
  const admins = list.split(',').map(address => new AdminClient(address, settings))
  const named = { members: isNamed ? namedIn(server) : [], hasGroups: false, adminPort: ADMIN_PORT }
  const witnesses = adminsOf(await withAdmins(named, settings, undefined))
  const all = await identifyAll([...admins, ...witnesses])
  // A member without an AdminServer tells its server lines only in a session.
  const needsSession = isNamed && witnesses.length === 0
  const said = needsSession ? await askInSession(server, options).catch(() => undefined) : undefined
  const lines = said?.membership.members.length ? said.membership : undefined
  const stranger = all.find(each => isOutside(each, lines))
  const objection = stranger
    ? `${stranger.admin.address} does not belong to the ensemble of ${server}`
    : mixedEnsemblesText(all)
  if (objection === undefined) return { admins, witnesses }
  throw new CommandError(
    `Nothing was changed: ${objection}`,
    'name only AdminServers of one ensemble, which must be that of -server or ZK_SERVER',
  )
}

function searchOf(
  { given, usual }: AdminPorts,
  members: readonly MemberAddress[],
  index: number,
  told: readonly Promise<SelfDescription>[],
): Omit<AdminSearch, 'https'> {
  const common = async (): Promise<number | undefined> => {
    const ports = (await Promise.all(told)).flatMap(({ adminPort }) => adminPort ?? [])
    return ports.length > 1 && new Set(ports).size === 1 ? ports[0] : undefined
  }
  const { id, place } = members[index]!
  const isOnlyOne = members.filter(each => each.place.host === place.host).length === 1
  return {
    given: given && [portForMember(given, index), ...given],
    isVouchedFor: given !== undefined && id === undefined && (isOnlyOne || given.length > 1),
    usual,
    common,
  }
}

interface AdminPorts {
  /** The ports that the user has given. Without them, each member is asked for its port. */
  readonly given: readonly number[] | undefined
  /** The port of a member that doesn't tell its own. */
  readonly usual?: number
}

/**
 * Queries every member. Without `adminPorts`, it uses only the client ports. `earlier` holds the
 * replies from a previous attempt. A member that didn't answer in that attempt isn't asked again,
 * so that the user doesn't wait for a second timeout.
 */
async function askAll(
  members: readonly MemberAddress[],
  settings: Omit<SearchSettings, 'server'>,
  adminPorts: AdminPorts | undefined,
  earlier: readonly MemberReplies[] = [],
): Promise<readonly MemberReplies[]> {
  const { options, adminMs } = settings
  const tls = tlsOptionsOf(options)
  const replies = members.map(
    async ({ id, place, isVoter, isUnlocated }): Promise<MemberReplies> => {
      const server = printHostPort(place)
      const row = { id, isVoter, server, srvr: '' }
      if (isUnlocated === true) return { ...row, server: server.replace(/:\d+$/, ''), isUnlocated }
      const silent = earlier.find(each => each.server === server && each.srvr === '')
      if (silent !== undefined) {
        const { failure, failureKind, missedAdmin } = silent
        return { ...row, failure, failureKind, missedAdmin }
      }
      const { text, reason, kind } = await askWord(place, 'srvr', tls)
      if (text !== '') return { ...row, srvr: text }
      return { ...row, failure: reason.replace(`${server}: `, ''), failureKind: kind }
    },
  )
  if (adminPorts === undefined) return await Promise.all(replies)
  const told = members.map(async ({ place }, i) =>
    askAboutItself(place, tls, (await replies[i]!).srvr),
  )
  return await Promise.all(
    members.map(async (member, i): Promise<MemberReplies> => {
      const [reply, said] = [await replies[i]!, await told[i]!]
      const { srvr, missedAdmin } = reply
      if (missedAdmin?.cause === 'silent') return reply
      const isApache = isServing(reply) && !isOurs(srvr)
      const limitMs = adminMs ?? (isApache ? APACHE_MS : undefined)
      const found = await findAdmin(member, said, {
        ...searchOf(adminPorts, members, i, told),
        limitMs,
        https: settings,
      })
      const place = { admin: found.admin, missedAdmin: found.missedAdmin }
      const lacksPort = found.stated?.lacksClientPort === true
      if (member.isUnlocated === true && !lacksPort) return { ...reply, ...place }
      const auth = adminAuth({ options })
      const reports = await collectProblemReports(member.place, found, { ...said, srvr }, tls, auth)
      return {
        ...reply,
        ...(lacksPort && {
          failure: 'it has no client port',
          failureKind: 'refused' as const,
          isUnlocated: false,
        }),
        ...(reports.srvr !== undefined && { failure: undefined, failureKind: undefined }),
        adminPort: adminPorts.given === undefined ? said.adminPort : undefined,
        identity: said.identity,
        ...place,
        ...reports,
      }
    }),
  )
}
