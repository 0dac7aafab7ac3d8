/**
 * Finds the members' AdminServers. `zk` believes no answer and sends no login until the AdminServer
 * has shown that it belongs to the member, because another ensemble may share the machine.
 */
import type { TlsOptions } from '../../../client/io/sockets.ts'
import { HTTPS_FALLBACK } from '../../../lib/base/io/https-fallback.ts'
import { LOOPBACK_ROUTES } from '../../../lib/base/io/loopback-routes.ts'
import { ADMIN_TIMEOUT_MS, askAdminServer } from '../../../lib/base/io/query-member.ts'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import {
  type AdminIdentity,
  askIdentity,
  isSameMember,
  type MemberMarks,
} from '../../../lib/wire/admin-identity.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import { type MemberIdentity, readIdentity } from '../../../lib/wire/member-identity.ts'
import {
  ADMIN_HTTPS_LINE,
  ADMIN_PORT_FIELD,
  ADMIN_PORT_WORD,
  INSTANCE_FIELD,
  NO_MNTR_LINE,
  saysNotServing,
  srvrField,
} from '../../../lib/wire/srvr.ts'
import type { AdminPlace, MissedAdmin } from '../../status.ts'
import { resolveToOwnAddresses } from '../report/local-machine.ts'
import type { MemberAddress } from './member-address.ts'
import { askWord } from './probes.ts'

export const ADMIN_PORT = 8080

/** Servers that don't know the word log a warning each time, so they are asked only once. */
const withoutWord = new Set<string>()

export interface SelfDescription {
  readonly adminPort?: number | undefined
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
  // Trying plain HTTP first would make the member log a warning.
  if (text.includes(ADMIN_HTTPS_LINE)) HTTPS_FALLBACK.expectHttps(printHostPort({ ...place, port }))
  return { ...said, adminPort: port, instance: srvrField(text, INSTANCE_FIELD) }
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
}

export interface FoundAdmin extends AdminPlace {
  readonly stated?: AdminIdentity
}

export async function findAdmin(
  member: MemberAddress,
  told: SelfDescription,
  {
    given,
    isVouchedFor = false,
    usual = ADMIN_PORT,
    common,
    limitMs = ADMIN_TIMEOUT_MS,
  }: AdminSearch,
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
  const tryPort = (at: number): Promise<FoundAdmin> =>
    check(printHostPort({ ...place, port: at }), isOwn, limitMs)
  const first = await tryPort(port)
  if (first.admin !== undefined) return first
  if (told.hasNoAdmin === true) return off
  if (port === told.adminPort) return (await onLoopback(place.host, address, isOwn)) ?? first
  // The members of different servers' lists needn't be in the order of the user's ports.
  const further =
    given === undefined ? [await common?.()] : first.missedAdmin?.cause === 'stranger' ? others : []
  const ports = [...new Set(further)].flatMap(at => (at === undefined || at === port ? [] : [at]))
  const found = await Promise.all(ports.map(tryPort))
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

export function identityAt(admin: string, limitMs: number): Promise<AdminIdentity | undefined> {
  return askIdentity(command => askAdminServer(admin, command, limitMs))
}

async function check(
  admin: string,
  isOwn: (stated: AdminIdentity) => boolean,
  limitMs: number,
): Promise<FoundAdmin> {
  const stated = await identityAt(admin, limitMs)
  if (stated !== undefined && isOwn(stated)) return { admin, stated }
  const missedAdmin: MissedAdmin =
    stated === undefined
      ? {
          admin,
          cause: 'silent',
          ...omitUndefined({ httpsFailure: HTTPS_FALLBACK.failureAt(admin) }),
        }
      : { admin, cause: 'stranger' }
  return { missedAdmin }
}

/**
 * Looks on loopback for an AdminServer that isn't at `admin`, if the member runs on this machine.
 * If it is there, later requests to `admin` go that way.
 */
async function onLoopback(
  host: string,
  admin: string,
  isOwn: (stated: AdminIdentity) => boolean,
): Promise<FoundAdmin | undefined> {
  if (LOOPBACK_ROUTES.has(admin) || (await resolveToOwnAddresses(host)).length === 0)
    return undefined
  for (const loopback of ['127.0.0.1', '::1'].filter(each => each !== host)) {
    LOOPBACK_ROUTES.set(admin, loopback)
    const found = await check(admin, isOwn, ADMIN_TIMEOUT_MS)
    if (found.admin !== undefined) return found
    LOOPBACK_ROUTES.delete(admin)
  }
  return undefined
}

/**
 * Returns a member's port from a list that has either one port for all members, or one for each.
 */
export function portForMember(ports: readonly number[], index: number): number {
  return ports[index] ?? ports.at(-1) ?? ADMIN_PORT
}
