/**
 * `node tools/run-tests.ts SUITE [TEXT...]` runs a suite of runner/suites.ts, or those of its files
 * whose path contains one of the texts. It prints progress, failures and one total.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { filterOf, unmatched } from './runner/filters.ts'
import { type Job, runJob } from './runner/job.ts'
import type { Result } from './runner/reporter.ts'
import { SUITES } from './runner/suites.ts'
import { listOf, secondsOf, timesOf, totalOf, withoutPasses } from './runner/summary.ts'
import { SEED } from './test-helpers/seed.ts'

const [name = '', ...texts] = process.argv.slice(2)
const filters = texts.map(filterOf)
const plan = SUITES[name]?.(filters)
if (plan === undefined) {
  console.error(`Unknown suite "${name}". Use one of ${Object.keys(SUITES).join(', ')}.`)
  process.exit(2)
}
const waiting = new Set(plan.workers.flat())
const jobCount = waiting.size
// A filter that matches nothing is only a warning as long as other filters match, because a shell
// glob may include folders without tests.
const warnings = unmatched(name, plan, filters)
if (jobCount === 0) {
  console.error(warnings.join('\n'))
  process.exit(1)
}
const isLive = jobCount === 1

const logs = join('build', 'test-logs', name)
mkdirSync(logs, { recursive: true })
console.log(`Running the ${name} tests with ZKCLUSTER_SEED=${SEED}.`)
if (!isLive) console.log(`The logs are in ${logs}.`)
await plan.setUp?.()

const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    waiting.clear()
    interrupt.abort()
  })
}

const all: Result[] = []
const failedLogs: string[] = []
let finished = 0
await Promise.all(
  plan.workers.map(async jobs => {
    for (const job of jobs) if (waiting.delete(job)) await runAndReport(job)
  }),
)

const timesPath = join(logs, 'times.txt')
writeFileSync(timesPath, `${timesOf(all).join('\n')}\n`)
const failures = listOf(all, 'failed')
console.log(['', ...listOf(all, 'skipped'), ...failures].join('\n'))
for (const path of failedLogs) console.log(`details: ${path}`)
const ending = interrupt.signal.aborted ? 'Interrupted after' : 'Finished in'
console.log(`${ending} ${Math.round(process.uptime())} s. ${timesPath} has the time of each file.`)
console.log(all.length === 0 ? 'The selected files have no test in this suite.' : totalOf(all))
for (const warning of warnings) console.log(warning)
if (plan.hint !== undefined) console.log(plan.hint)
process.exitCode = failures.length > 0 || all.length === 0 ? 1 : 0

async function runAndReport(job: Job): Promise<void> {
  const beganMs = performance.now()
  const { results, output, logPath } = await runJob(job, logs, isLive, interrupt.signal)
  all.push(...results)
  const hasFailed = results.some(({ outcome }) => outcome === 'failed')
  const progress = `[${++finished}/${jobCount}]`.padStart(9)
  const time = secondsOf(performance.now() - beganMs)
  console.log(`${progress} ${hasFailed ? '✖' : '✔'} ${time}  ${job.name}`)
  if (!hasFailed || isLive) return
  console.log(withoutPasses(output))
  failedLogs.push(logPath)
}
