/**
 * Plays a scene with the automatic remedies and without them, and checks that the remedies leave no
 * client clearly worse off, during the faults or afterwards (docs/internals/simulator.md).
 */
import type { Ensemble, Soon } from '../ensemble.ts'
import { Violation } from '../violation.ts'
import { Exceptions } from './exceptions.ts'
import type { Outcome, PairedPlan } from './plan.ts'
import { playRun, type Run } from './play.ts'

/**
 * A client is clearly worse off if it waits more than this many times as long, plus the two
 * allowances. `PAUSE_MS` covers a short pause, but not a disconnect.
 */
const WORSE_FACTOR = 1.5
const PER_REQUEST_MS = 10
const PAUSE_MS = 2500
/**
 * Chance decides which packets are lost and where a client reconnects. So a scene that looks worse
 * is played this many times, and is judged by the totals. One unlucky reconnect can cost 40 s,
 * which has to average out to less than `PAUSE_MS`. Stopping as soon as the totals look good would
 * let a harmful remedy pass by luck.
 */
const PLAYS_IN_DOUBT = 20
/**
 * A scene fails only if its totals are still worse after this many plays. After a rolling restart,
 * a client that lands on a slow member loses 100 s, with or without remedies. Among the clients of
 * a thousand seeds, some have that bad luck in most of the first plays.
 */
const PLAYS_BEFORE_FAILING = 80
/** What one client has waited in one period, summed over the plays. */
interface Balance {
  withMs: number
  withoutMs: number
  allowedMs: number
}

/** Rejects with Violation or InvariantError. `see` gets each ensemble that has remedies. */
export async function judgeRemedies(
  plan: PairedPlan,
  { isTracing, seed }: { readonly seed: number; readonly isTracing: boolean },
  soon: Soon,
  see: (ensemble: Ensemble) => void = () => undefined,
): Promise<Outcome> {
  const balances = new Map<string, Balance>()
  let first: Omit<Outcome, 'isVoid'> | undefined
  let isVoid = true
  let plays = 1
  for (let play = 0; ; play++) {
    const options = { seed: seed + play * 1_000_003, isTracing }
    const withRemedies = await playRun(plan, { ...options, hasRemedies: true }, soon, see)
    // If no remedy has acted, the second run would be the same as the first.
    const without =
      withRemedies.remedies.length === 0
        ? withRemedies
        : await playRun(plan, { ...options, hasRemedies: false }, soon, () => undefined)
    const exceptions = new Exceptions(withRemedies, without)
    isVoid &&= exceptions.isVoid
    addCosts(balances, exceptions, withRemedies, without)
    const waitedMs = { with: totalMs(withRemedies), without: totalMs(without) }
    first ??= { ensemble: withRemedies.ensemble, remedies: withRemedies.remedies, waitedMs }
    const worse = [...balances].filter(([, { allowedMs, withMs }]) => withMs > allowedMs)
    if (play + 1 < plays) continue
    if (worse.length > 0 && plays < PLAYS_BEFORE_FAILING) {
      plays = plays === 1 ? PLAYS_IN_DOUBT : PLAYS_BEFORE_FAILING
      continue
    }
    if (worse.length === 0) {
      const outcome = { ...first, isVoid }
      plan.expect?.(outcome)
      return outcome
    }
    const seconds = (ms: number): string => `${(ms / PLAYS_BEFORE_FAILING / 1000).toFixed(1)} s`
    const lines = worse.map(
      ([who, each]) => `${who} waits ${seconds(each.withMs)} instead of ${seconds(each.withoutMs)}`,
    )
    const text = [...lines, describePlan(plan), ...first.remedies].join('\n  ')
    throw new Violation('remedies make nothing worse', text)
  }
}

function addCosts(
  balances: Map<string, Balance>,
  exceptions: Exceptions,
  withRemedies: Run,
  without: Run,
): void {
  for (const [i, { home, name }] of withRemedies.applications.entries()) {
    for (const period of ['during the faults', 'afterwards']) {
      const isAfterwards = period === 'afterwards'
      const [costs = [], costsWithout = []] = [withRemedies, without].map(run =>
        run.applications[i]!.costs.filter(cost => {
          return exceptions.counts(cost, home) && cost.atMs >= run.recoveredAtMs === isAfterwards
        }),
      )
      const key = `${period}, ${name}`
      const balance = balances.get(key) ?? { withMs: 0, withoutMs: 0, allowedMs: 0 }
      const factor = WORSE_FACTOR + (isAfterwards ? 0 : exceptions.extraFactorAt(home))
      const requests = costs.filter(({ isRequest }) => isRequest).length
      balance.withMs += sumMs(costs)
      balance.withoutMs += sumMs(costsWithout)
      balance.allowedMs += factor * sumMs(costsWithout) + PAUSE_MS + PER_REQUEST_MS * requests
      balances.set(key, balance)
    }
  }
}

function sumMs(costs: readonly { readonly ms: number }[]): number {
  return costs.reduce((sum, { ms }) => sum + ms, 0)
}

function totalMs({ applications }: Run): number {
  return sumMs(applications.flatMap(({ costs }) => costs))
}

function describePlan({ episodes, ...rest }: PairedPlan): string {
  const named = episodes.map(({ trouble, ...episode }) => ({ name: trouble.name, ...episode }))
  return JSON.stringify({ ...rest, episodes: named })
}
