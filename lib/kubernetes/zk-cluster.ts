/** Constants of a ZkCluster that both the operator and `zk` need. */

export const API_GROUP = 'zkcluster.dev'
export const VERSION = 'v1alpha1'
export const API_VERSION: string = `${API_GROUP}/${VERSION}`

export const VOTERS_MAX = 9
/**
 * The voter pod with the ordinal N has the server id N + 1, unless its cluster was created by a
 * migration.
 */
export const VOTER_ID_OFFSET = 1
/**
 * A migration gives the new voters a range of consecutive ids. These numbers are the possible
 * starts of that range. The migration picks the first range that doesn't contain the id of an old
 * member.
 */
export const MIGRATION_FIRST_IDS: readonly number[] = [11, VOTER_ID_OFFSET, 241]

export const PORTS = {
  client: 2181,
  /** The port for TLS clients. */
  secure: 2281,
  quorum: 2888,
  election: 3888,
  admin: 8080,
  metrics: 7000,
  /** The port of the dashboard, which needs a log-in. */
  dashboard: 8090,
} as const

/** Keys for the timeouts between members, with the values that members use by default. */
export const DEFAULT_TIMES = { tickTime: 2000, initLimit: 10, syncLimit: 5 } as const

/** The four-letter words that the operator and common tools use. Members always allow them. */
export const FOUR_LETTER_WORDS: readonly string[] = [
  'srvr',
  'ruok',
  'isro',
  'mntr',
  'conf',
  'stat',
  'wchs',
  'dirs',
]
