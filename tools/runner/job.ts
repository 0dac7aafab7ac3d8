/** Runs test files, or another check, in a process of their own and collects the results. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync, readFileSync, rmSync } from 'node:fs'
import { constants, setPriority } from 'node:os'
import { join } from 'node:path'
import type { Result } from './reporter.ts'

export interface Job {
  readonly name: string
  /** The test files. The list is empty for a check that only has an exit code. */
  readonly files: readonly string[]
  /** The arguments of Node.js before the files. */
  readonly flags: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /**
   * The time after which the process is ended. It may hang, for example because a test has left a
   * server running.
   */
  readonly limitMs: number
  /** True if the job only gets the CPU time that other jobs leave. */
  readonly isBackground?: boolean
}

export interface Finished {
  readonly results: readonly Result[]
  /** Empty if the output went to the terminal. */
  readonly output: string
  readonly logPath: string
}

const KILL_AFTER_MS = 5000

/** Runs one job. The output goes to a file in `logs`, or to the terminal if `isLive`. */
export async function runJob(
  job: Job,
  logs: string,
  isLive: boolean,
  interrupt?: AbortSignal,
): Promise<Finished> {
  const stem = join(logs, job.name.replaceAll(/[^\w.]+/g, '-'))
  const [logPath, resultsPath] = [`${stem}.log`, `${stem}.jsonl`]
  rmSync(resultsPath, { force: true })
  const log = openSync(logPath, 'w')
  const child = spawn(process.execPath, argumentsOf(job, resultsPath), {
    env: { ...process.env, ...job.env },
    stdio: isLive ? 'inherit' : ['ignore', log, log],
  })
  closeSync(log)
  if (job.isBackground === true && child.pid !== undefined)
    setPriority(child.pid, constants.priority.PRIORITY_LOW)
  const end = (): void => {
    child.kill()
    // Follow up with SIGKILL, because a test that is stuck in a computation doesn't handle SIGTERM.
    setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS).unref()
  }
  const deadline = setTimeout(end, job.limitMs)
  interrupt?.addEventListener('abort', end)
  await once(child, 'exit')
  clearTimeout(deadline)
  interrupt?.removeEventListener('abort', end)

  const results = readResults(resultsPath)
  const fail = (name: string): void => {
    results.push({ outcome: 'failed', file: job.name, name, durationMs: 0 })
  }
  if (interrupt?.aborted === true) fail('the run was interrupted')
  else if (child.killed) fail(`the process had not ended after ${job.limitMs / 1000} s`)
  else if (child.exitCode !== 0 && !results.some(({ outcome }) => outcome === 'failed')) {
    fail(`the process ended with ${child.signalCode ?? `exit code ${child.exitCode}`}`)
  }
  return { results, output: readFileSync(logPath, 'utf8'), logPath }
}

function argumentsOf({ files, flags }: Job, resultsPath: string): readonly string[] {
  if (files.length === 0) return flags
  const hasProperties = files.some(file => readFileSync(file, 'utf8').includes("'fast-check'"))
  return [
    ...flags,
    ...(hasProperties ? [`--import=${import.meta.resolve('./seed-properties.ts')}`] : []),
    '--disable-warning=ExperimentalWarning',
    '--test-reporter=spec',
    '--test-reporter-destination=stdout',
    `--test-reporter=${import.meta.resolve('./reporter.ts')}`,
    `--test-reporter-destination=${resultsPath}`,
    ...files,
  ]
}

function readResults(path: string): Result[] {
  if (!existsSync(path)) return []
  // The last line is empty, or incomplete if the process was killed.
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1)
  return lines.map(line => JSON.parse(line) as Result)
}
