/**
 * Plans how clients are spread evenly over members, for `zk`, the operator and the dashboard.
 * A member can only close a connection. The client chooses its next member, and may return to the
 * same one. So the plan has small rounds, and counts again after each.
 */

export interface MemberClients {
  readonly id: number
  readonly connections: number
}

/** One call of `shed_connections`. */
export interface Shed {
  readonly id: number
  readonly percentage: number
  /** About this many connections end. */
  readonly connections: number
}

/** What the planner needs to know of earlier rounds. The caller stores it. */
export interface Progress {
  readonly rounds: number
  /** The connections of all members before the last round, and how many it was to close. */
  readonly total: number
  readonly shed: number
  /** How often the planner has waited for those clients. */
  readonly waits: number
  /** The surplus when the effect of the rounds was last checked, and the closes since then. */
  readonly checkedSurplus: number
  readonly shedSinceCheck: number
}

export type Outcome = 'Balanced' | 'NoEffect' | 'ClientsMissing' | 'TooManyRounds'

export const OUTCOME_TEXTS: Readonly<Record<Outcome, string>> = {
  Balanced: 'The clients are spread evenly enough: no member is far above the mean.',
  NoEffect:
    'The clients do not move. Check that their connect strings or their load balancer include all members, and that their sessions are not local.',
  ClientsMissing:
    "Many clients have not reconnected to these members. Check the other members and the clients' logs before you try again.",
  TooManyRounds: 'The clients are still uneven after the last round. Run zk rebalance to continue.',
}

/** Without `sheds`, the caller only waits and counts again. */
export type Decision =
  | { readonly outcome: Outcome }
  | { readonly sheds: readonly Shed[]; readonly progress: Progress }

/** The pause before the next count. Apache's Java client waits up to 2 s before it reconnects. */
export const ROUND_PAUSE_MS = 3000

/** A member may have this multiple of the mean. Closer to it, most closes would have no effect. */
const TOLERATED = 1.2
/** A round aims below the limit, because some clients return. */
const AIMED = 1.12
/** Limits for one member in one round. */
const ROUND_PERCENTAGE_MAX = 20
const ROUND_CONNECTIONS_MAX = 500
const ROUNDS_MAX = 40
const WAITS_MAX = 4
/** This part of all clients may end between two counts for reasons of their own. */
const TURNOVER = 0.02
/** A smaller difference between two members is no load worth a warning. */
const NOTABLE_CONNECTIONS = 25

export interface Spread {
  readonly total: number
  readonly mean: number
  /** A member with more connections sheds some. */
  readonly limit: number
  /** This many clients must move until no member is above the mean. */
  readonly surplus: number
}

/** The figures of members that serve the same clients. */
export function spreadOf(members: readonly MemberClients[]): Spread {
  const total = sumOf(members)
  const mean = total / Math.max(1, members.length)
  const share = Math.ceil(mean)
  const surplus = members.reduce((sum, each) => sum + Math.max(0, each.connections - share), 0)
  return { total, mean, limit: Math.max(Math.floor(mean * TOLERATED), share + 1), surplus }
}

/** Call it again after ROUND_PAUSE_MS, with new counts of the same members, until it ends. */
export function planRound(members: readonly MemberClients[], before?: Progress): Decision {
  const { total, mean, limit, surplus } = spreadOf(members)
  if (before !== undefined && total < before.total) {
    const areManyMissing = before.total - total > Math.max(1, before.shed / 2, total * TURNOVER)
    if (before.waits < (areManyMissing ? WAITS_MAX : 1)) {
      return { sheds: [], progress: { ...before, waits: before.waits + 1 } }
    }
    if (areManyMissing) return { outcome: 'ClientsMissing' }
  }
  const sheds = members.filter(each => each.connections > limit).map(each => shedOf(each, mean))
  if (sheds.length === 0) return { outcome: 'Balanced' }
  const { rounds = 0, checkedSurplus = surplus, shedSinceCheck = 0 } = before ?? {}
  if (rounds >= ROUNDS_MAX) return { outcome: 'TooManyRounds' }
  // Of clients that choose among N members at random, at least every Nth reduces the surplus.
  // The check waits for a sample in which a quarter of that is unlikely to be chance.
  const expected = shedSinceCheck / members.length
  const isCheckDue = expected >= Math.min(12, Math.max(4, mean))
  if (isCheckDue && checkedSurplus - surplus < expected / 4) return { outcome: 'NoEffect' }
  const shed = sumOf(sheds)
  const check = isCheckDue
    ? { checkedSurplus: surplus, shedSinceCheck: shed }
    : { checkedSurplus, shedSinceCheck: shedSinceCheck + shed }
  return { sheds, progress: { rounds: rounds + 1, total, shed, waits: 0, ...check } }
}

function shedOf({ id, connections }: MemberClients, mean: number): Shed {
  const count = Math.min(
    connections - Math.ceil(mean * AIMED),
    Math.ceil((connections * ROUND_PERCENTAGE_MAX) / 100),
    ROUND_CONNECTIONS_MAX,
  )
  // Apache's command takes whole numbers.
  const percentage = Math.max(1, Math.round((100 * count) / connections))
  return { id, percentage, connections: Math.round((connections * percentage) / 100) }
}

/** A sentence about an imbalance that is worth moving clients for. Undefined: there is none. */
export function imbalanceText(members: readonly MemberClients[]): string | undefined {
  const sorted = [...members].sort((a, b) => b.connections - a.connections)
  const [most, least] = [sorted[0], sorted.at(-1)]
  if (most === undefined || least === undefined) return undefined
  const { mean, limit } = spreadOf(members)
  const difference = most.connections - least.connections
  const isNotable = difference >= Math.max(NOTABLE_CONNECTIONS, least.connections)
  if (!isNotable || most.connections <= limit) return undefined
  return `Clients are spread unevenly: member ${most.id} has ${most.connections} connections, member ${least.id} has ${least.connections}, and the mean is ${Math.round(mean)}.`
}

function sumOf(members: readonly MemberClients[]): number {
  return members.reduce((sum, { connections }) => sum + connections, 0)
}
