/**
 * Plans how to spread clients evenly over the members. `zk`, the operator and the dashboard all use
 * this planner. A member can't send a client to a particular other member. It can only close the
 * connection, and the client may then return to the same member. So connections are closed in
 * rounds, a few at a time, and the clients are counted again after each round.
 */

export interface MemberClients {
  readonly id: number
  readonly connections: number
}

/**
 * The arguments of the AdminServer command `shed_connections`. Apache reads only the
 * percentage.
 */
export interface ShedRequest {
  readonly percentage: number
  /**
   * If true, sessions that own ephemeral znodes stay connected, and the percentage applies to the
   * remaining sessions.
   */
  readonly exemptsOwners?: boolean
  /**
   * A connection is normally closed only when it has no pending request. If this is true, a
   * connection that stays busy is closed anyway after a while.
   */
  readonly closesBusy?: boolean
  /** Only connections that are at least this old are closed. */
  readonly olderThanMs?: number
  /** The member fails its readiness probe for this many seconds, but keeps serving. */
  readonly unreadySeconds?: number
}

/** Converts the request to the fields that the AdminServer expects. */
export function shedRequestBody(request: ShedRequest): Readonly<Record<string, unknown>> {
  const { percentage, exemptsOwners, unreadySeconds } = request
  return { percentage, exempt_ephemeral_owners: exemptsOwners, unready_seconds: unreadySeconds }
}

/** One call of `shed_connections`. */
export interface ShedCall {
  readonly id: number
  readonly percentage: number
  /** The approximate number of connections that the call closes. */
  readonly connections: number
}

/** What the planner needs to know of earlier rounds. The caller stores it. */
export interface RebalanceProgress {
  readonly rounds: number
  /**
   * `total` is the number of connections on all members before the last round. `shed` is how many
   * of them that round was meant to close.
   */
  readonly total: number
  readonly shed: number
  /** How many rounds the planner has waited for the disconnected clients to return. */
  readonly waits: number
  /** The members that should gain clients. */
  readonly receivers?: readonly number[]
  /**
   * The number of clients that the `receivers` lacked at the last progress check, compared with the
   * mean. If they lack fewer at the next check, clients have moved to them.
   */
  readonly checkedSurplus: number
  readonly shedSinceCheck: number
}

export type RebalanceOutcome = 'Balanced' | 'NoEffect' | 'ClientsMissing' | 'TooManyRounds'

export const REBALANCE_OUTCOME_TEXTS: Readonly<Record<RebalanceOutcome, string>> = {
  Balanced: 'The clients are spread evenly enough: no member is far from the mean.',
  NoEffect:
    'The clients do not move. Check that their connect strings or their load balancer include all members, and that their sessions are not local.',
  ClientsMissing:
    "Many clients have not reconnected to these members. Check the other members and the clients' logs before you try again.",
  TooManyRounds: 'The clients are still uneven after the last round. Run zk rebalance to continue.',
}

export const EXEMPT_SESSIONS_TEXT =
  'Sessions that own ephemeral znodes are exempt, and are not counted.'

/**
 * The planner's decision for one round: either the final outcome, or the connections to close. If
 * `sheds` is empty, the caller only waits and counts the clients again.
 */
export type RebalanceDecision =
  | { readonly outcome: RebalanceOutcome }
  | { readonly sheds: readonly ShedCall[]; readonly progress: RebalanceProgress }

/**
 * The pause after a round, before the clients are counted again. It leaves them time to reconnect:
 * Apache's Java client waits up to 2 s before it does so.
 */
export const ROUND_PAUSE_MS = 3000

/**
 * A member counts as overloaded if it has more than this many times the mean number of connections.
 * With a limit closer to the mean, closing connections would rarely improve the balance.
 */
const TOLERATED = 1.2
/**
 * A round tries to bring an overloaded member down to this many times the mean. That is less than
 * TOLERATED, because some clients reconnect to the same member.
 */
const AIMED = 1.12
/**
 * A member has too few clients if it has fewer than TOLERATED_LOW times the mean number of
 * connections. A round then tries to bring it up to AIMED_LOW times the mean.
 */
const TOLERATED_LOW = 0.75
const AIMED_LOW = 0.8
/**
 * The planner tests whether clients can move at all. From the number of connections that it has
 * closed, it estimates how many clients should have arrived at the emptier members. When that
 * estimate reaches this number, the planner counts the real arrivals. It gives up if there are
 * hardly any.
 */
const CHECK_ARRIVALS = 8
/** The most connections that one member closes in one round, as a percentage and as a number. */
const ROUND_PERCENTAGE_MAX = 20
export const ROUND_CONNECTIONS_MAX = 500
const ROUNDS_MAX = 40
const WAITS_MAX = 4
/** The fraction of all clients that may disconnect for reasons of their own between two rounds. */
const TURNOVER = 0.02
/** If two members differ by fewer connections than this, the imbalance isn't worth a warning. */
const NOTABLE_CONNECTIONS = 25

export interface ClientSpread {
  readonly total: number
  readonly mean: number
  /** A member with more connections than this must shed some. */
  readonly limit: number
  /**
   * If any member has fewer connections than this, the members above the mean close some of theirs,
   * so that clients move to that member.
   */
  readonly floor: number
  /** The number of clients that must move so that no member is above the mean. */
  readonly surplus: number
}

/** Computes how evenly clients are spread over members that serve the same clients. */
export function measureClientSpread(members: readonly MemberClients[]): ClientSpread {
  const total = sumOf(members)
  const mean = total / Math.max(1, members.length)
  const share = Math.ceil(mean)
  const surplus = members.reduce((sum, each) => sum + Math.max(0, each.connections - share), 0)
  const limit = Math.max(Math.floor(mean * TOLERATED), share + 1)
  const floor = Math.max(0, Math.min(Math.ceil(mean * TOLERATED_LOW), Math.floor(mean) - 2))
  return { total, mean, limit, floor, surplus }
}

/**
 * Plans one round. Call it again after ROUND_PAUSE_MS, with new counts of the same members, until
 * it returns an `outcome`.
 */
export function planRebalanceRound(
  members: readonly MemberClients[],
  before?: RebalanceProgress,
): RebalanceDecision {
  const { total, mean, floor } = measureClientSpread(members)
  if (before !== undefined && total < before.total) {
    const areManyMissing = before.total - total > Math.max(1, before.shed / 2, total * TURNOVER)
    if (before.waits < (areManyMissing ? WAITS_MAX : 1)) {
      return { sheds: [], progress: { ...before, waits: before.waits + 1 } }
    }
    if (areManyMissing) return { outcome: 'ClientsMissing' }
  }
  const closes = wantedCloses(members)
  if (closes.size === 0) return { outcome: 'Balanced' }
  const { rounds = 0, receivers = [], checkedSurplus = 0, shedSinceCheck = 0 } = before ?? {}
  if (rounds >= ROUNDS_MAX) return { outcome: 'TooManyRounds' }
  const lack = (group: readonly MemberClients[]): number =>
    Math.max(0, Math.round(group.length * mean - sumOf(group)))
  const watched = members.filter(({ id }) => receivers.includes(id))
  // Estimate how many of the disconnected clients have reconnected to the members that should gain
  // clients (`watched`). Assume that each client chooses a member at random.
  const expected = (shedSinceCheck * watched.length) / members.length
  const isCheckDue = expected >= CHECK_ARRIVALS
  const needed = Math.floor(Math.min(expected / 5, Math.max(1, checkedSurplus / 5)))
  if (isCheckDue && checkedSurplus - lack(watched) < needed) return { outcome: 'NoEffect' }
  const bound = members.some(each => each.connections < floor) ? floor : mean
  const emptier = members.filter(each => each.connections < bound)
  // Use the first round as a trial. Close only as many connections as are needed to find out
  // whether clients move to other members at all.
  const trial = Math.max((CHECK_ARRIVALS * members.length) / emptier.length, total * TURNOVER)
  const wanted = [...closes.values()].reduce((sum, count) => sum + count)
  const scale = rounds === 0 ? Math.min(1, trial / wanted) : 1
  const sheds = [...closes].map(([member, count]) => shedOf(member, Math.ceil(count * scale)))
  const shed = sumOf(sheds)
  const isNewCheck = isCheckDue || watched.length === 0 || watched.some(each => closes.has(each))
  const check = isNewCheck
    ? {
        receivers: emptier.map(({ id }) => id),
        checkedSurplus: lack(emptier),
        shedSinceCheck: shed,
      }
    : { receivers, checkedSurplus, shedSinceCheck: shedSinceCheck + shed }
  return { sheds, progress: { rounds: rounds + 1, total, shed, waits: 0, ...check } }
}

/**
 * Returns how many connections each member should close, so that the fullest members lose clients
 * and the emptiest members gain some.
 */
function wantedCloses(members: readonly MemberClients[]): ReadonlyMap<MemberClients, number> {
  const { mean, limit, floor } = measureClientSpread(members)
  const least = Math.min(...members.map(each => each.connections))
  const donors = members.filter(each => each.connections > mean)
  // `toFill` is the number of extra connections to close so that the emptiest member gets enough
  // clients. The overloaded members close `excess` connections anyway, and some of those clients
  // will move to the emptiest member. So `excess` is subtracted.
  const fullest = donors.filter(each => each.connections > limit)
  const excess = sumOf(fullest) - fullest.length * Math.ceil(mean * AIMED)
  const toFill = least < floor ? (mean * AIMED_LOW - least) * members.length - excess : 0
  const closes = donors.map(member => {
    const { connections } = member
    const toRelieve = connections > limit ? connections - Math.ceil(mean * AIMED) : 0
    const count = Math.min(
      toRelieve + Math.ceil(Math.max(0, toFill) / donors.length),
      Math.ceil((connections * ROUND_PERCENTAGE_MAX) / 100),
      ROUND_CONNECTIONS_MAX,
    )
    return [member, count] as const
  })
  return new Map(closes.filter(([, count]) => count > 0))
}

function shedOf({ id, connections }: MemberClients, count: number): ShedCall {
  // Apache's `shed_connections` takes only whole percentages.
  const percentage = Math.max(1, Math.round((100 * count) / connections))
  return { id, percentage, connections: Math.round((connections * percentage) / 100) }
}

/** Describes an imbalance that is worth moving clients for. Returns undefined if there is none. */
export function imbalanceText(members: readonly MemberClients[]): string | undefined {
  const sorted = [...members].sort((a, b) => b.connections - a.connections)
  const [most, least] = [sorted[0], sorted.at(-1)]
  if (most === undefined || least === undefined) return undefined
  const { mean, limit, floor } = measureClientSpread(members)
  const difference = most.connections - least.connections
  const isNotable = difference >= Math.max(NOTABLE_CONNECTIONS, least.connections)
  if (!isNotable || (most.connections <= limit && least.connections >= floor)) return undefined
  return `Clients are spread unevenly: member ${most.id} has ${most.connections} connections, member ${least.id} has ${least.connections}, and the mean is ${Math.round(mean)}.`
}

function sumOf(members: readonly MemberClients[]): number {
  return members.reduce((sum, { connections }) => sum + connections, 0)
}
