/**
 * Lets a member start on a volume that was created by Bitnami's chart or pravega's operator. The
 * member leaves the files where they are, so that the former ZooKeeper server can start on them
 * again after a rollback.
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
 * Checks the server list that pravega's operator has left on the volume. Returns the reason why a
 * member must not start with that list, or undefined if the list is usable.
 *
 * A member saves its zoo.cfg at the same path as pravega's operator does. So at its first start,
 * the member would read pravega's file and use that server list. `zooCfg` is the content of that
 * file, and `dynamicCfg` is the content of the dynamic configuration file that it names.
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
