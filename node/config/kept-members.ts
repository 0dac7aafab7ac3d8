/**
 * The members since the last reconfig, stored beside `myid`. Apache's member has them only in the
 * folder of zoo.cfg, which may be read-only, or new with each container. It then starts with the
 * former members, and may serve without the writes that the present ones have acknowledged.
 */
import {
  hasSameMembers,
  isAnyHost,
  type Member,
  type Membership,
  memberOf,
} from '../../lib/wire/config-string.ts'
import { hexDigits, type PeerId } from '../../lib/wire/ids.ts'
import type { Findings } from './problems.ts'

export interface KeptPaths {
  readonly committed: string
  /** The file of a configuration that was proposed, and isn't known to be committed. */
  readonly next: string
}

/**
 * Returns the paths of these files. Returns undefined if zoo.cfg is inside the data directory,
 * because its dynamic files then last as long as the data.
 */
export function keptPaths(configPath: string, dataDir: string): KeptPaths | undefined {
  const folder = dataDir.replace(/(.)\/+$/, '$1')
  if (folder === '' || configPath.startsWith(`${folder}/`)) return undefined
  return { committed: `${folder}/membership`, next: `${folder}/membership.next` }
}

/**
 * The members that member `me` starts with if `kept`, from `path`, is newer than the list of
 * zoo.cfg.
 */
export function startWithKept(
  kept: Membership,
  filed: Membership,
  me: PeerId | undefined,
  path: string,
  findings: Findings,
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
  const own = me === undefined ? undefined : memberOf(filed, me)
  if (own === undefined || memberOf(kept, own.id) !== undefined) return kept
  // This member has left, or has not joined yet. It starts as an observer, so it has no vote. The
  // version is one lower, so that the member adopts the configuration of the others as soon as it
  // meets them.
  const observer: Member = { ...own, role: 'observer' }
  const members = [...kept.members, observer].sort((a, b) => a.id - b.id)
  return { ...kept, members, version: kept.version - 1n }
}

/**
 * Whether both configurations share an address. If not, the data directory may be a copy, and must
 * not join the original's ensemble.
 */
function haveCommonPlace(kept: Membership, filed: Membership): boolean {
  const known = placesOf(kept)
  const named = placesOf(filed)
  // Compose files give a member 0.0.0.0 in its own line, and the first member may have no other
  // line.
  if (named.length === 0) return filed.members.length > 0
  return named.some(place => known.includes(place))
}

function placesOf({ members }: Membership): string[] {
  return members
    .flatMap(({ addresses }) => addresses)
    .filter(({ host }) => !isAnyHost(host))
    .map(({ host, quorumPort }) => `${host}:${quorumPort}`)
}
