/** How a client chooses its server. */

/** The mode that a server reports. */
export type ServerMode = 'leader' | 'follower' | 'observer' | 'standalone' | 'read-only'

export interface Server {
  /** The host as the user gave it. */
  readonly host: string
  readonly port: number
  /** One of the host's current addresses. */
  readonly address: string
  /** A unique name: `host:port`, or `address:port` if a host has several addresses. */
  readonly name: string
  /**
   * `mode` and `latencyMs` are known only if the strategy sets `isAsking` and the server answers.
   */
  readonly mode: ServerMode | undefined
  readonly latencyMs: number | undefined
}

/**
 * Information about the client for which a strategy chooses a server. It never changes during the
 * client's lifetime.
 */
export interface Chooser {
  /** The number of clients that this process created before this one, plus a random offset. */
  readonly turn: number
  /** A random integer, 0 <= seed < 2^31. */
  readonly seed: number
}

/**
 * Returns the servers in the order in which this client should try them. The client prefers the
 * first server, and moves back to it when it is available again. So the function must always return
 * the same order for the same servers.
 */
export type Choose = (servers: readonly Server[], client: Chooser) => readonly Server[]

export interface Strategy {
  readonly choose: Choose
  /** If true, the client asks the servers for their mode and latency before each choice. */
  readonly isAsking?: boolean | undefined
  /**
   * If true, the client stays with its server until the connection is lost. Set this if `choose`
   * may return a different order on each call.
   */
  readonly isStaying?: boolean | undefined
}

export type StrategyName =
  | 'random'
  | 'round-robin'
  | 'first-reachable'
  | 'least-latency'
  | 'observers-first'

/**
 * Orders the servers by rendezvous hashing. Each client gets its own order, and adding or removing
 * a server doesn't change the order of the other servers. So when the ensemble changes, as few
 * clients as possible have to move.
 */
const random: Choose = (servers, { seed }) => {
  const ranked = servers.map(server => ({ server, rank: rankOf(server.name, seed) }))
  return ranked.sort((a, b) => a.rank - b.rank).map(({ server }) => server)
}

/**
 * Derives the whole order of the servers from the client's number, `turn`. With n servers, `turn %
 * n` chooses the first server. The quotient of that division chooses among the remaining servers in
 * the same way, and so on. Clients with the same first choice thus have different second choices,
 * so the clients of a failed server spread evenly over the other servers.
 */
const roundRobin: Choose = (servers, { turn }) => {
  const left = [...servers]
  const order: Server[] = []
  for (let rest = turn; left.length > 0; ) {
    const count = left.length
    order.push(...left.splice(rest % count, 1))
    rest = Math.floor(rest / count)
  }
  return order
}

const observersFirst: Choose = (servers, client) => {
  const ranked = random(servers, client)
  const isObserver = (server: Server): boolean => server.mode === 'observer'
  return [...ranked.filter(isObserver), ...ranked.filter(server => !isObserver(server))]
}

/**
 * A server counts as one of the nearest if its latency is at most `lowest latency * EQUAL_FACTOR +
 * EQUAL_MS`.
 */
const EQUAL_FACTOR = 1.25
const EQUAL_MS = 1

const leastLatency: Choose = (servers, client) => {
  const measured = ({ latencyMs = Number.MAX_VALUE }: Server): number => latencyMs
  const nearMs = Math.min(...servers.map(measured)) * EQUAL_FACTOR + EQUAL_MS
  const rank = (server: Server): number => (measured(server) <= nearMs ? 0 : measured(server))
  return [...random(servers, client)].sort((a, b) => rank(a) - rank(b))
}

export const STRATEGIES: Readonly<Record<StrategyName, Strategy>> = {
  random: { choose: random },
  'round-robin': { choose: roundRobin },
  'first-reachable': { choose: servers => servers },
  'least-latency': { choose: leastLatency, isAsking: true, isStaying: true },
  'observers-first': { choose: observersFirst, isAsking: true },
}

/**
 * Hashes a name with seeded FNV-1a. It then applies the final step of MurmurHash3, so that similar
 * names get very different results.
 */
function rankOf(name: string, seed: number): number {
  let hash = seed ^ 0x811c9dc5
  for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return (hash ^ (hash >>> 16)) >>> 0
}
