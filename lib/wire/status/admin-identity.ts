/**
 * Finds out whose AdminServer answers at an address. Ensembles that share machines usually have the
 * same ids, so the id alone proves nothing. `zk` and the dashboard both decide by this file.
 */
import type { AdminServer } from '../../base/admin-server.ts'
import {
  findMember,
  type Member,
  type Membership,
  parseHostPort,
  tryParseMembership,
} from '../config-string.ts'
import type { PeerId } from '../ids.ts'
import { type AdminAnswer, asList, asNumber, asText } from './admin-answers.ts'

/** What is known about a member, or what an AdminServer says about its own member. */
export interface MemberMarks {
  readonly id?: PeerId | undefined
  /** A random name of the running process. Apache and 0.8.0 have none. */
  readonly instance?: string | undefined
  readonly clientPorts: readonly number[]
  readonly electionPorts: readonly number[]
}

export interface AdminIdentity extends MemberMarks {
  /** Undefined for a standalone server, and for Apache's. */
  readonly membership: Membership | undefined
  /** True if the member says that it has neither a plain nor a TLS port for clients. */
  readonly lacksClientPort: boolean
}

/** Returns undefined if nothing answers. None of these commands needs a login. */
export async function askIdentity(
  admin: Pick<AdminServer, 'ask'>,
  limitMs?: number,
): Promise<AdminIdentity | undefined> {
  const ask = (command: string): Promise<AdminAnswer | undefined> => admin.ask(command, limitMs)
  const [disk, zabState] = await Promise.all([ask('disk'), ask('zabstate')])
  if (disk === undefined && zabState === undefined) return undefined
  if (disk?.['instance'] !== undefined) return readAdminIdentity(disk)
  // Apache has only the first of these commands, and answers it only while it serves.
  const more = await Promise.all([ask('configuration'), disk?.['error'] ? {} : ask('diagnostics')])
  return readAdminIdentity({ ...zabState, ...disk, ...more[0], ...more[1] })
}

/** Reads the fields of `disk`, or those that older servers spread over several commands. */
export function readAdminIdentity(fields: AdminAnswer): AdminIdentity {
  const id = asNumber(fields['server_id']) ?? asNumber(fields['myid'])
  const membership = tryParseMembership(asText(fields['membership']))
  const line = membership && id !== undefined ? findMember(membership, id) : undefined
  const ports = [fields['client_port'], fields['secure_client_port']].map(asNumber)
  const inLine = parseHostPort(asText(fields['client_address']) ?? '')?.port
  const election = Object(fields['election_address']) as AdminAnswer
  return {
    id,
    instance: asText(fields['instance']),
    clientPorts: [...ports, inLine].flatMap(port => (port !== undefined && port > 0 ? [port] : [])),
    electionPorts: line ? electionPortsOf(line) : asList(election['all_ports'], asNumber),
    membership,
    lacksClientPort: ports.every(port => port === -1),
  }
}

export function electionPortsOf({ addresses }: Member): readonly number[] {
  return addresses.map(({ electionPort }) => electionPort)
}

/**
 * Whether an AdminServer on a member's machine belongs to that member. Returns undefined if the two
 * have nothing that can be compared. One common port is enough, because two processes can't share
 * it, whereas a proxy or a container may give the other ports new numbers.
 */
export function isSameMember(known: MemberMarks, stated: MemberMarks): boolean | undefined {
  if (known.instance !== undefined) return known.instance === stated.instance
  if (known.id !== undefined && stated.id !== undefined && known.id !== stated.id) return false
  const comparable = (['clientPorts', 'electionPorts'] as const).filter(
    kind => known[kind].length > 0 && stated[kind].length > 0,
  )
  if (comparable.length === 0) return undefined
  return comparable.some(kind => known[kind].some(port => stated[kind].includes(port)))
}

/** For observers without a `server.N` line, whose ports no other member knows. */
export function haveNoVoterInCommon(a: Membership | undefined, b: Membership | undefined): boolean {
  if (a === undefined || b === undefined) return false
  return !a.members.some(member => {
    const other = findMember(b, member.id)
    return other && electionPortsOf(other).some(port => electionPortsOf(member).includes(port))
  })
}

/** An AdminServer that a user has named, and what it says about its member. */
export interface NamedAdmin extends AdminIdentity {
  readonly admin: AdminServer
}

/** Leaves out the servers that don't state a server id, because they may be any program. */
export async function identifyAll(admins: readonly AdminServer[]): Promise<readonly NamedAdmin[]> {
  const all = await Promise.all(
    admins.map(async admin => [admin, await askIdentity(admin)] as const),
  )
  return all.flatMap(([admin, stated]) => (stated?.id === undefined ? [] : [{ ...stated, admin }]))
}

/** Whether the server lines prove that a server is not a member of that ensemble. */
export function isOutside(stated: AdminIdentity, ensemble: Membership | undefined): boolean {
  if (stated.membership !== undefined) return haveNoVoterInCommon(stated.membership, ensemble)
  const line = ensemble && findMember(ensemble, stated.id ?? -1)
  const electionPorts = line === undefined ? [] : electionPortsOf(line)
  return isSameMember({ clientPorts: [], electionPorts }, stated) === false
}

/** Returns the reason why these can't be the AdminServers of one ensemble, if there is one. */
export function mixedEnsemblesText(all: readonly NamedAdmin[]): string | undefined {
  for (const a of all.filter(({ membership }) => membership !== undefined)) {
    for (const b of all) {
      const both = `${a.admin.address} and ${b.admin.address}`
      if (isOutside(b, a.membership)) return `${both} belong to different ensembles`
      if (a.id === b.id && a.instance && b.instance && a.instance !== b.instance)
        return `${both} are two servers that both say that they are member ${a.id}`
    }
  }
  return undefined
}
