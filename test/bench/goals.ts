/**
 * The performance goals of the project. They are fixed, so that a page of results can show which
 * are met.
 */
import type { Kind as LoadKind } from './load/workloads.ts'

/** Ratios of our result to Apache's. */
interface LoadGoal {
  readonly cpu?: number
  readonly throughput?: number
  readonly p99?: number
}

const P99 = 0.6
const P99_BESIDE_OTHER_WORK = 1

const READS: ReadonlySet<LoadKind> = new Set(['get', 'exists', 'children', 'sync'])

export function isRead(kind: LoadKind): boolean {
  return READS.has(kind)
}

const CPU_ALONE: Readonly<Record<string, number>> = {
  'get-d1': 0.45,
  'get-d16': 0.12,
  'get-d64': 0.06,
  'exists-d16': 0.12,
  'children-16': 0.12,
  'get-at-2000': 0.5,
  'set-d16': 0.3,
  'set-d64': 0.2,
  'create-d16': 0.3,
  'set-1x1': 0.6,
  'set-at-500': 0.8,
  'watch-persistent-500': 0.4,
  'watchflood-50': 0.4,
  storm: 0.4,
  ephemeral: 0.4,
}

const CPU_ENSEMBLE: Readonly<Record<string, number>> = {
  'set-d16': 0.2,
  'create-d16': 0.2,
  'multi-8': 0.3,
}

/** Goals for loads without a fixed rate. */
const THROUGHPUT_ENSEMBLE: Readonly<Record<string, number>> = {
  'set-d16': 1.5,
  'create-d16': 1.5,
  'multi-8': 1.5,
  'mixed-50': 1.5,
}

export function loadGoal(
  { name, kind, rate }: { readonly name: string; readonly kind: LoadKind; readonly rate: number },
  { members, isBusy }: { readonly members: number; readonly isBusy?: boolean },
): LoadGoal {
  if (isBusy === true) return { p99: P99_BESIDE_OTHER_WORK }
  if (members === 1) {
    const cpu = CPU_ALONE[name]
    const isWrite = kind === 'set' || kind === 'create' || kind === 'createdelete'
    return {
      ...(cpu === undefined ? {} : { cpu }),
      ...(rate === 0 && isRead(kind) ? { throughput: 2 } : {}),
      ...(rate === 0 && isWrite ? { throughput: 1.3 } : {}),
      p99: P99,
    }
  }
  const cpu = CPU_ENSEMBLE[name]
  const throughput = isRead(kind) && rate === 0 ? 2 : THROUGHPUT_ENSEMBLE[name]
  return {
    ...(cpu === undefined ? {} : { cpu }),
    ...(throughput === undefined ? {} : { throughput }),
    p99: P99,
  }
}

/** Scenarios of standalone servers, then those of ensembles. */
export type ScenarioName =
  | 'coldstart'
  | 'dataset'
  | 'idle'
  | 'fsync'
  | 'churn'
  | 'watches'
  | 'ephemerals'
  | 'reconnect'
  | 'large'
  | 'failover'
  | 'rolling'
  | 'wakeups'
  | 'observers'
  | 'rejoin'

/** An upper limit, relative to Apache or absolute. */
export interface FigureGoal {
  readonly ratio?: number
  readonly most?: number
}

/** Goals by scenario and by the prefix of the figure's name. */
const FIGURES: readonly (readonly [ScenarioName, string, FigureGoal])[] = [
  ['coldstart', 'first answer', { ratio: 0.15 }],
  ['dataset', 'memory per znode', { ratio: 0.4, most: 290 }],
  ['dataset', 'restart, s', { ratio: 0.7 }],
  ['dataset', 'restart CPU', { ratio: 0.25 }],
  ['dataset', 'longest ping', { most: 20 }],
  ['idle', 'memory per session', { most: 4 }],
  ['idle', 'CPU per ping', { ratio: 0.5 }],
  ['fsync', 'set-d16', { ratio: 1 }],
  ['churn', 'that memory relative', { most: 150 }],
  ['churn', 'longest ping', { most: 100 }],
  ['watches', 'memory per watch', { most: 150 }],
  ['watches', 'longest ping', { most: 100 }],
  ['ephemerals', 'longest ping', { most: 100 }],
  ['reconnect', 'longest ping', { most: 100 }],
  ['large', 'start CPU', { ratio: 0.25 }],
  ['large', 'longest ping', { most: 100 }],
  ['failover', 'longest time without a write', { ratio: 0.5 }],
  ['rolling', 'lost requests', { most: 0 }],
  ['rolling', 'longest time without a write', { ratio: 0.2 }],
  ['observers', 'CPU of the voters', { most: 5 }],
  ['observers', 'throughput of writes', { most: 5 }],
  ['rejoin', '20000 missed writes until in sync', { ratio: 0.7 }],
  ['rejoin', 'empty disk, 1000000 znodes until in sync', { ratio: 0.7 }],
  ['rejoin', 'longest ping', { most: 20 }],
]

/** The names of all loads with goals, for a check that all are measured. */
export function loadsWithGoals(): readonly string[] {
  return [CPU_ALONE, CPU_ENSEMBLE, THROUGHPUT_ENSEMBLE].flatMap(table => Object.keys(table))
}

export function figureGoal(scenario: ScenarioName, figure: string): FigureGoal | undefined {
  return FIGURES.find(([of, start]) => of === scenario && figure.startsWith(start))?.[2]
}
