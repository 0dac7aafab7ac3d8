/**
 * Keeps a copy of the current membership in the data directory, next to `myid`. Apache stores the
 * result of a reconfig only in the folder of zoo.cfg. That folder may be read-only, or may be
 * recreated with each container. In those cases an Apache server restarts with an outdated
 * membership, and may serve a tree that lacks acknowledged writes.
 */
import {
  findMember,
  hasSameMembers,
  isAnyHost,
  type Member,
  type Membership,
} from '../../lib/wire/config-string.ts'
import { hexDigits, type PeerId } from '../../lib/wire/ids.ts'
import type { ConfigFindings } from './problems.ts'

export interface KeptMembersPaths {
  readonly committed: string
  /** The file for a membership that has been proposed but isn't known to be committed. */
  readonly next: string
}

/**
 * Returns the paths of the membership files in the data directory. Returns undefined if zoo.cfg is
 * itself inside the data directory. No copy is needed then, because the dynamic configuration files
 * next to zoo.cfg last as long as the data.
 */
export function keptMembersPaths(
  configPath: string,
  dataDir: string,
): KeptMembersPaths | undefined {
  const folder = dataDir.replace(/(.)\/+$/, '$1')
  if (folder === '' || configPath.startsWith(`${folder}/`)) return undefined
  return { committed: `${folder}/membership`, next: `${folder}/membership.next` }
}

/**
 * Returns the membership that member `me` starts with. `kept` is the membership in the data
 * directory, and was read from the file `path`. `filed` is the server list in zoo.cfg. Call this
 * only if `kept` is newer than `filed`.
 */
export function startWithKeptMembers(
  kept: Membership,
  filed: Membership,
  me: PeerId | undefined,
  path: string,
  findings: ConfigFindings,
): Membership {
  const version = hexDigits(kept.version)
  if (!haveCommonPlace(kept, filed)) {
    findings.problem(
      `${path} has a server list from a reconfig, and zoo.cfg names none of those servers: ` +
        `expected at least one of them. To use the list in zoo.cfg, add version=${version} to ` +
        `zoo.cfg or delete ${path}`,
    )
    return filed
  }
  if (!hasSameMembers(kept, filed)) {
    findings.warn(
      `ignoring the server list in zoo.cfg: ${path} has a newer one from a reconfig. To use ` +
        `zoo.cfg instead, add version=${version} to it`,
    )
  }
  const own = me === undefined ? undefined : findMember(filed, me)
  if (own === undefined || findMember(kept, own.id) !== undefined) return kept
  // zoo.cfg lists this member, but the newer membership in the data directory doesn't. So the
  // member either has been removed or hasn't joined yet.
  return withUnlistedMember(kept, own)
}

/**
 * Returns a configuration with which `own` can start, although `membership` doesn't list it. It is
 * added as an observer, so that it can't vote. The version is lowered by one. The other members'
 * configuration then looks newer, and the member adopts it as soon as it reaches them.
 */
export function withUnlistedMember(membership: Membership, own: Member): Membership {
  const observer: Member = { ...own, role: 'observer' }
  const members = [...membership.members, observer].sort((a, b) => a.id - b.id)
  return { ...membership, members, version: membership.version - 1n }
}

/**
 * Whether the two configurations have at least one address in common. If not, the data directory
 * may have been copied from another ensemble, and this member must not join that ensemble.
 */
function haveCommonPlace(kept: Membership, filed: Membership): boolean {
  const known = placesOf(kept)
  const named = placesOf(filed)
  // zoo.cfg may contain no address that can be compared. That happens with Docker Compose: a
  // member's own `server.N` line uses 0.0.0.0, and the first member's zoo.cfg may list no other
  // server. Treat this case as if the configurations had an address in common.
  if (named.length === 0) return filed.members.length > 0
  return named.some(place => known.includes(place))
}

function placesOf({ members }: Membership): string[] {
  return members
    .flatMap(({ addresses }) => addresses)
    .filter(({ host }) => !isAnyHost(host))
    .map(({ host, quorumPort }) => `${host}:${quorumPort}`)
}
