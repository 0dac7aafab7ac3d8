/**
 * Finds the members' AdminServers. `zk` believes no answer and sends no login until the AdminServer
 * has shown that it belongs to the member, because another ensemble may share the machine.
 */
import { isIP } from 'node:net'
import type { TlsOptions } from '../../../client/io/sockets.ts'
import {
  AdminClient,
  type AdminRoute,
  type HttpsSettings,
} from '../../../lib/base/io/admin-client.ts'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import {
  type AdminIdentity,
  askIdentity,
  isSameMember,
  type MemberMarks,
} from '../../../lib/wire/status/admin-identity.ts'
import { type MemberIdentity, readIdentity } from '../../../lib/wire/status/member-identity.ts'
import {
  ADMIN_HTTPS_LINE,
  ADMIN_PORT_FIELD,
  ADMIN_PORT_WORD,
  INSTANCE_FIELD,
  NO_MNTR_LINE,
  saysNotServing,
  srvrField,
} from '../../../lib/wire/status/srvr.ts'
import type { AdminPlace } from '../../status/status.ts'
import { resolveToOwnAddresses } from '../report/local-machine.ts'
import type { MemberAddress } from './member-address.ts'
import { askWord } from './probes.ts'

export const ADMIN_PORT = 8080

/** Servers that don't know the word log a warning each time, so they are asked only once. */
const withoutWord = new Set<string>()

export interface SelfDescription {
  readonly adminPort?: number | undefined
  readonly isHttps?: boolean
  readonly hasNoAdmin?: boolean
  readonly instance?: string | undefined
  readonly refusesMntr?: boolean
  readonly identity?: MemberIdentity | undefined
}

/**
 * Asks a member for the port of its AdminServer, its id and its voters. `srvr` is the member's
 * answer to that word, which names its version unless it doesn't serve.
 */
export async function askAboutItself(
  place: HostPort,
  tls: TlsOptions | undefined,
  srvr: string,
): Promise<SelfDescription> {
  const name = printHostPort(place)
  const knowsWord = srvr.includes('-zkcluster-')
  if (!knowsWord && (!saysNotServing(srvr) || withoutWord.has(name))) return {}
  const { text } = await askWord(place, ADMIN_PORT_WORD, tls)
  if (text === '') withoutWord.add(name)
  const told = srvrField(text, ADMIN_PORT_FIELD)
  const port = Number(told)
  const said = { identity: readIdentity(text), refusesMntr: text.includes(NO_MNTR_LINE) }
  if (!Number.isInteger(port) || port <= 0 || port > 0xffff)
    return { ...said, hasNoAdmin: told === 'none' }
  const isHttps = text.includes(ADMIN_HTTPS_LINE)
  return { ...said, adminPort: port, isHttps, instance: srvrField(text, INSTANCE_FIELD) }
}

/** Where to look for the AdminServer of one member. */
export interface AdminSearch {
  /** The ports that the user has given, with the one for this member first. */
  readonly given?: readonly number[] | undefined
  /** True if the user has named both ports of this server, which a tunnel may have renumbered. */
  readonly isVouchedFor?: boolean
  /** The port of a member that doesn't tell its own. */
  readonly usual?: number | undefined
  /** The port that all other members have told, which a silent member probably has too. */
  readonly common?: () => Promise<number | undefined>
  readonly limitMs?: number | undefined
  readonly https: HttpsSettings
}

export interface FoundAdmin extends AdminPlace {
  readonly stated?: AdminIdentity
}

export async function findAdmin(
  member: MemberAddress,
  told: SelfDescription,
  { given, isVouchedFor = false, usual = ADMIN_PORT, common, limitMs, https }: AdminSearch,
): Promise<FoundAdmin> {
  const { place } = member
  const [port = told.adminPort ?? usual, ...others] = given ?? []
  const address = printHostPort({ ...place, port })
  const off: FoundAdmin = { missedAdmin: { admin: address, cause: 'off' } }
  if (told.hasNoAdmin === true && given === undefined) return off
  const known = marksOf(member, told)
  const isOwn = (stated: AdminIdentity): boolean => {
    if (isVouchedFor && told.hasNoAdmin !== true)
      return isSameMember({ ...known, clientPorts: [] }, stated) !== false
    // A guessed client port may lead to another ensemble, so only the server line counts.
    const line = { clientPorts: [], electionPorts: known.electionPorts }
    if (member.isGuessed === true && isSameMember(line, stated) === false) return false
    return isSameMember(known, stated) === true
  }
  const tryPort = async (at: number, via?: AdminRoute['via']): Promise<FoundAdmin> => {
    const route = { via, isHttps: at === told.adminPort && told.isHttps }
    const admin = new AdminClient(printHostPort({ ...place, port: at }), https, route)
    const stated = await askIdentity(admin, via ? undefined : limitMs)
    if (stated !== undefined && isOwn(stated)) return { admin, stated }
    const cause = stated === undefined ? 'silent' : 'stranger'
    const failure = omitUndefined({ httpsFailure: admin.httpsFailure })
    return { missedAdmin: { admin: admin.address, cause, ...failure } }
  }
  const first = await tryPort(port)
  if (first.admin !== undefined) return first
  if (told.hasNoAdmin === true) return off
  if (port === told.adminPort) {
    for (const via of await loopbackRoutes(place.host)) {
      const local = await tryPort(port, via)
      if (local.admin !== undefined) return local
    }
    return first
  }
  // The members of different servers' lists needn't be in the order of the user's ports.
  const further =
    given === undefined ? [await common?.()] : first.missedAdmin?.cause === 'stranger' ? others : []
  const ports = [...new Set(further)].flatMap(at => (at === undefined || at === port ? [] : [at]))
  const found = await Promise.all(ports.map(at => tryPort(at)))
  return found.find(({ admin }) => admin !== undefined) ?? (given ? first : (found[0] ?? first))
}

function marksOf(
  { id, place, isUnlocated, plainPort, electionPorts = [] }: MemberAddress,
  { identity, instance }: SelfDescription,
): MemberMarks {
  const clientPorts = [isUnlocated === true ? 0 : place.port, plainPort ?? 0].filter(Boolean)
  // A server with the wrong myid is still the one at this member's address.
  return { id: identity?.id ?? id, instance, clientPorts, electionPorts }
}

/**
 * The ways to an AdminServer that listens only on loopback, if `host` is this machine. Its
 * certificate is still checked against the member's name.
 */
async function loopbackRoutes(host: string): Promise<readonly AdminRoute['via'][]> {
  if ((await resolveToOwnAddresses(host)).length === 0) return []
  const name = isIP(host) === 0 ? { servername: host } : {}
  return ['127.0.0.1', '::1'].flatMap(hostname =>
    hostname === host ? [] : [{ hostname, ...name }],
  )
}

/**
 * Returns a member's port from a list that has either one port for all members, or one for each.
 */
export function portForMember(ports: readonly number[], index: number): number {
  return ports[index] ?? ports.at(-1) ?? ADMIN_PORT
}
