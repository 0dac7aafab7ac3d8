/** Constants that the API, the planner and the manifests share. */

/**
 * The server ids of observers. Each pool has a block of 20 ids. The first block starts at 20, and
 * the last block ends at 239. The ids stay below 256, because only the low byte of a server id goes
 * into session ids. With higher ids, two members could create the same session id.
 */
export const POOL_IDS = 20
export const POOL_FIRST_ID = 20
export const POOLS_MAX = 11

/**
 * The highest member id. A member's id is the first byte of its session ids. That byte can't be
 * 255, because a znode whose `ephemeralOwner` starts with 255 counts as a TTL znode.
 */
export const MEMBER_ID_MAX = 254

/**
 * The maximum length of a cluster's name. Every StatefulSet has this limit, because Kubernetes puts
 * `<name>-<hash>` into a label of its pods, and a label's length is limited.
 */
export const CLUSTER_NAME_MAX = 52

/** The longest name of a pool, whose StatefulSet is named `<name>-observers`. */
export const POOL_NAME_MAX = 40

/** The longest name of a Service. */
export const SERVICE_NAME_MAX = 63

/**
 * Keys of zoo.cfg that the operator sets itself, and keys that would block its access to
 * the leader. A dot at the end means all keys with this prefix. All other keys are allowed
 * in `spec.config`.
 */
export const REFUSED_CONFIG_KEYS: readonly string[] = [
  'dataDir',
  'dataLogDir',
  'clientPort',
  'clientPortAddress',
  'secureClientPort',
  'secureClientPortAddress',
  'server.',
  'group.',
  'weight.',
  'version',
  'dynamicConfigFile',
  'peerType',
  'standaloneEnabled',
  'reconfigEnabled',
  'skipACL',
  'db.autocreate',
  'datadir.autocreate',
  'observer.pinned',
  'admin.',
  'metricsProvider.',
  'quorumListenOnAllIPs',
  'DigestAuthenticationProvider.',
  'authProvider.',
  'superUser',
  'ssl.',
  'sslQuorum',
  'portUnification',
  'quorum.auth.',
  // These two keys could lock the operator out. The operator connects to the leader as an ordinary
  // client, and has no SASL user.
  'leaderServes',
  'sessionRequireClientSASLAuth',
]

/**
 * The prefix of environment variables that only the operator may set. The variable `POD_NAME` is
 * reserved for the operator too.
 */
export const RESERVED_VARIABLE_PREFIX = 'ZK_POD_'

/** The volumes that every member has. Optional features, such as a log volume or TLS, add more. */
export const OWN_VOLUMES: readonly string[] = ['data', 'config', 'ensemble']

/** Name of the member's container in its pod. */
export const MEMBER_CONTAINER_NAME = 'zookeeper'

/** The maximum number of folders that `status.setAside` lists for each member. */
export const SET_ASIDE_MAX = 32

/**
 * The values of `spec.maxBufferBytes`. The minimum is ZooKeeper's default. It also catches a number
 * that was meant as kB or MB.
 */
export const MAX_BUFFER_RANGE = { min: 0xfffff, max: 0x8000000 } as const

/** The highest `spec.update.order`. */
export const LAST_ORDER = 1000
