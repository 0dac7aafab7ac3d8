/** Asks the members of an old ensemble for their state, configuration and settings. */

import {
  type HostPort,
  isAnyHost,
  type Member,
  type Membership,
  parseHostPort,
  tryParseMembership,
} from '../../lib/wire/config-string.ts'
import type { OldEnsemble, OldMemberQueries, OldServer } from './old-ensemble.ts'

export function parseServerAddresses(servers: string): readonly HostPort[] {
  return servers.split(',').flatMap(server => parseHostPort(server) ?? [])
}

export interface OldEnsembleSurvey {
  /** The servers that the user has named. */
  readonly named: readonly HostPort[]
  /**
   * Whether clients use TLS. If so, a member's client port is taken from the addresses that the
   * user gave (`named`). The `server.N` lines of the configuration list only the plaintext port.
   */
  readonly hasTls: boolean
  /**
   * The configuration, if it is already known. Otherwise it is read from the servers in `named`.
   */
  readonly known?: Membership | undefined
  readonly isOld?: (member: Member) => boolean
  /** The AdminServer's port. If it is undefined, the settings are not read. */
  readonly adminPort: number | undefined
}

/** Where clients reach a member. */
export function clientAddressOf(
  { addresses, clientAddress }: Member,
  { named, hasTls }: Pick<OldEnsembleSurvey, 'named' | 'hasTls'>,
): HostPort {
  const isListed = clientAddress !== undefined && !isAnyHost(clientAddress.host)
  const host = isListed ? clientAddress.host : (addresses[0]?.host ?? '')
  const given = named.find(each => each.host === host) ?? named[0]
  return { host, port: (hasTls ? undefined : clientAddress?.port) ?? given?.port ?? 0 }
}

/** Asks all old members. */
export async function surveyOldEnsemble(
  ask: OldMemberQueries,
  survey: OldEnsembleSurvey,
): Promise<OldEnsemble> {
  const { named, known, isOld = () => true, adminPort } = survey
  const first = known ? [] : await Promise.all(named.map(place => askServer(ask, place, undefined)))
  // Ignore the configuration that a standalone server reports. A server that was started on an
  // ensemble's data still lists that ensemble's members, although it is no longer one of them.
  const listed = first
    .filter(({ state }) => state?.mode !== 'standalone')
    .map(({ session }) => tryParseMembership(session?.config))
  const membership = known ?? listed.find(each => each !== undefined)
  if (membership === undefined) return { membership, servers: first }
  const asked = await Promise.all(
    membership.members.filter(isOld).map(member => {
      const place = clientAddressOf(member, survey)
      // Don't query a member that is listed with a wildcard address, because the connection would
      // go to our own machine.
      if (!isAnyHost(place.host)) return askServer(ask, place, member)
      return Promise.resolve({ ...UNASKED, place, member, failure: 'this is no address' })
    }),
  )
  const leader = asked.find(({ state, session }) => state?.mode === 'leader' && session)
  if (leader === undefined) return { membership, servers: asked }
  // Ask the other members for their zxids again, now that the leader has answered. A member that
  // was only a moment behind the leader will have caught up.
  const servers = await Promise.all(
    asked.map(async server => {
      if (server === leader || server.session === undefined) return server
      const again = await ask.state(server.place)
      if ('failure' in again || server.state === undefined) return server
      return { ...server, state: { ...server.state, zxid: again.zxid } }
    }),
  )
  if (adminPort === undefined) return { membership, servers }
  return { membership, servers, settings: await ask.settings(leader.place, adminPort) }
}

const UNASKED = { state: undefined, session: undefined } as const

async function askServer(
  ask: OldMemberQueries,
  place: HostPort,
  member: Member | undefined,
): Promise<OldServer> {
  const server = { ...UNASKED, place, member }
  const state = await ask.state(place)
  if ('failure' in state) return { ...server, ...state }
  if (state.mode === undefined || state.mode === 'read-only') {
    return { ...server, state, failure: 'it has no leader' }
  }
  const session = await ask.session(place)
  if ('failure' in session) return { ...server, state, ...session }
  return { ...server, state, session, failure: undefined }
}
