/**
 * Lets a member start on a volume of Bitnami's chart or pravega's operator. A member leaves the
 * files where they are, so that the former server can start on them again.
 */

/** Where Bitnami's image keeps `myid` and `version-2` on its volume. */
export const BITNAMI_FOLDER = 'data'

/** The variable that passes `spec.adoptFrom` to a pod. */
export const ADOPT_VARIABLE = 'ZK_POD_ADOPT_FROM'

/** The data directory on a volume that is mounted at `volume`. */
export function dataDirOn(volume: string, adoptFrom: string | undefined): string {
  return adoptFrom === 'Bitnami' ? `${volume}/${BITNAMI_FOLDER}` : volume
}

/**
 * Returns why a member must not start with the server list that pravega's operator has left, if
 * there is a reason. Pravega's servers keep zoo.cfg in the same place as members, which take only
 * the server list from it. `dynamicCfg` is the content of the file that it names.
 */
export function unusableListReason(
  zooCfg: string,
  dynamicCfg: string | undefined,
  id: number,
): string | undefined {
  if (!/^skipACL=/m.test(zooCfg) || /^db\.autocreate=/m.test(zooCfg)) return undefined
  const way = 'delete this claim if the other servers have the data'
  if (dynamicCfg === undefined) {
    return `the list of servers that conf/zoo.cfg names is missing; expected a complete volume: ${way}`
  }
  const own = new RegExp(`^server\\.${id}=(.*)$`, 'm').exec(dynamicCfg)?.[1]?.trim()
  if (own === undefined) {
    return `server ${id} was removed from the old ensemble; expected the claim of a present server: ${way}`
  }
  if (/:2888:3888(:\w+)?;(.*:)?2181$/.test(own)) return undefined
  return `the old server has the address ${own}; expected the ports 2888, 3888 and 2181: restore a backup of it instead`
}
