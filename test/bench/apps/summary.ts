/** What the README, the sizing guide and the list of missed goals say about the applications. */
import { chartOf, percent } from '../chart.ts'
import { digits } from '../report.ts'
import { rounded, tableOf } from '../table.ts'
import { type AppResult, cpuRatio, figureOf, meanCpuRatio, workloadOf } from './results.ts'
import { PROFILES } from './workloads.ts'

const STALL_GOAL_MS = 50

const isProfile = (result: AppResult): boolean => PROFILES.includes(workloadOf(result))
const stallMs = (result: AppResult): number => figureOf(result, 'ours', 'stallMs')

export function appsChart(results: readonly AppResult[]): string {
  const profiles = results.filter(isProfile)
  return chartOf(profiles.map(each => ({ title: workloadOf(each).title, ratio: cpuRatio(each) })))
}

/** The mean and the worst result, and every workload that we lose. */
export function worstApps(results: readonly AppResult[]): string {
  const costliestFirst = results.toSorted((a, b) => cpuRatio(b) - cpuRatio(a))
  const [costliest] = costliestFirst
  if (costliest === undefined) {
    throw new Error('results/ has no application workloads. Run: npm run bench -- apps')
  }
  const profiles = results.filter(isProfile)
  const lost = costliestFirst
    .filter(result => cpuRatio(result) > 1)
    .map(result => `* ${workloadOf(result).title}: ${percent(cpuRatio(result))}`)
  return [
    `Over [${profiles.length} workloads modelled on applications](test/bench/results/apps/README.md), zkcluster needed`,
    `${percent(meanCpuRatio(profiles))} of Apache's CPU time (geometric mean). The worst result, counting ${results.length - profiles.length} extreme cases too, was ${percent(cpuRatio(costliest))}.`,
    ...(lost.length > 0 ? ['Apache needed less in these workloads:\n', ...lost] : []),
  ].join('\n')
}

export function appsSizing(results: readonly AppResult[]): string {
  const shown = results.filter(each => isProfile(each) || each.name === 'sessions-10k')
  const rows = shown.map(result => {
    const { title, unit, members } = workloadOf(result)
    return [
      members === 1 ? `${title} (all on one server)` : title,
      `${rounded(figureOf(result, 'ours', 'cpuMs') / members)} ms per ${unit}`,
      `${rounded(figureOf(result, 'ours', 'rssBytes') / 2 ** 20)} MiB`,
    ]
  })
  return tableOf(['Workload', 'CPU time per member', 'Memory per member'], rows)
}

/** Rows for the table of missed goals. */
export function missedAppGoals(results: readonly AppResult[]): string[][] {
  const page = '[applications](results/apps/README.md)'
  return results.flatMap(result => {
    const { name, cpuGoal = 1 } = workloadOf(result)
    const rows: string[][] = []
    if (cpuRatio(result) > cpuGoal) {
      rows.push([page, `${name}: CPU`, `${cpuRatio(result).toPrecision(3)} ×`, `≤ ${cpuGoal} ×`])
    }
    if (stallMs(result) > STALL_GOAL_MS) {
      const both = `${digits(stallMs(result))} (Apache: ${digits(figureOf(result, 'apache', 'stallMs'))})`
      rows.push([page, `${name}: longest stall, ms`, both, `≤ ${STALL_GOAL_MS}`])
    }
    return rows
  })
}
