/** What the clients of one play have seen, and where that breaks the promise. */
import type { Clients } from './clients.ts'
import { checkHistories, type Operation } from './porcupine.ts'
import { nowMs } from './program.ts'
import { isPromised, type Scene } from './scene-definition.ts'
import type { Session, SessionPlan, Span } from './session.ts'

/** One holder. Its times count from the beginning of the fault. */
export interface Row extends SessionPlan {
  readonly name: string
  readonly toldMs: number | undefined
  /** When it was connected again for the last time. */
  readonly movedMs: number | undefined
  /** When its client reported the expiry. */
  readonly expiredMs: number | undefined
  /** When its ephemeral was deleted. */
  readonly goneMs: number | undefined
  /** How long after the deletion it still relied on its lock. */
  readonly lateMs: number | undefined
  /** The longest time without an acknowledged write, if it writes. */
  readonly pauseMs: number | undefined
  readonly missedEvents: number
}

export interface Outcome {
  /** The beginning of the fault, to find it in the logs. */
  readonly began: Date
  readonly rows: readonly Row[]
  /** The longest time in which no session had a write acknowledged. */
  readonly pauseMs: number | undefined
  readonly violations: readonly string[]
}

interface Record {
  readonly scene: Scene
  readonly clients: Clients
  /** From the fault until all sessions have settled. */
  readonly span: Span
  readonly goneMs: ReadonlyMap<string, number>
  /** How many notifications each listener should get. */
  readonly news: number
}

export function isLost(row: Row): boolean {
  return row.goneMs !== undefined || row.expiredMs !== undefined
}

export async function outcomeOf(record: Record): Promise<Outcome> {
  const { scene, clients, span } = record
  const rows = clients.holders.map(holder => rowOf(holder, record))
  const history = clients.holders.flatMap(holder => [
    ...holder.operations,
    ...(isPromised(scene, holder.plan) ? lockHistoryOf(holder, clients.rivalOf(holder)) : []),
  ])
  const violations = [
    ...rows.flatMap(row => violationOf(scene, row) ?? []),
    ...(await checkHistories(history)).map(line => `Porcupine: ${line}`),
  ]
  const began = new Date(Date.now() - (nowMs() - span.fromMs))
  return { began, rows, pauseMs: pauseOf(clients.holders, span), violations }
}

function violationOf(scene: Scene, row: Row): string | undefined {
  const { name, lateMs, toldMs, missedEvents } = row
  if (lateMs !== undefined && isPromised(scene, row)) {
    return `${name} relied on its ephemeral ${Math.ceil(lateMs)} ms after the deletion`
  }
  if (scene.expects === 'ends' && row.goneMs === undefined) return `${name} did not expire`
  if (scene.expects === 'stays' && toldMs === undefined && missedEvents !== 0) {
    return `${name} stayed connected and missed ${missedEvents} events`
  }
  return undefined
}

function rowOf(holder: Session, { span, goneMs, news }: Record): Row {
  const since = (atMs: number | undefined): number | undefined => {
    return atMs === undefined || atMs > span.toMs ? undefined : atMs - span.fromMs
  }
  const { plan, name, connections, lockPath } = holder
  const deletedMs = goneMs.get(lockPath)
  const lateMs = connections.at(-1)!.toMs - (deletedMs ?? Number.POSITIVE_INFINITY)
  return {
    ...plan,
    name,
    toldMs: since(connections[0]?.toMs),
    movedMs: since(connections.slice(1).at(-1)?.fromMs),
    expiredMs: since(holder.expiredMs),
    goneMs: since(deletedMs),
    lateMs: lateMs > 0 ? lateMs : undefined,
    pauseMs: pauseOf([holder], span),
    missedEvents: plan.traffic === 'listens' ? news - holder.notifications : 0,
  }
}

function pauseOf(sessions: readonly Session[], { fromMs, toMs }: Span): number | undefined {
  if (!sessions.some(({ plan }) => plan.traffic === 'writes')) return undefined
  const times = sessions
    .flatMap(({ operations }) => operations)
    .filter(({ kind, version = -1 }) => kind === 'write' && version >= 0)
    .map(({ returnMs }) => returnMs)
    .filter(atMs => atMs > fromMs && atMs < toMs)
    .sort((one, other) => one - other)
  return Math.max(...[...times, toMs].map((atMs, i) => atMs - (times[i - 1] ?? fromMs)))
}

/** Each operation is an instant, so the history is linearizable only if no two holds overlap. */
function lockHistoryOf(holder: Session, rival: Session | undefined): readonly Operation[] {
  const path = holder.lockPath
  return [...holder.holds(path), ...(rival?.holds(path) ?? [])].flatMap(({ fromMs, toMs }) => [
    { path, kind: 'acquire', callMs: fromMs, returnMs: fromMs },
    { path, kind: 'release', callMs: toMs, returnMs: toMs },
  ])
}
