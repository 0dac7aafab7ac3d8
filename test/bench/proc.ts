/** Reads the kernel's statistics of processes. */
import { readdirSync, readFileSync } from 'node:fs'

const CLOCK_TICKS_PER_SECOND = 100

export interface ProcessTimes {
  /** User and system time of all threads, with a resolution of 10 ms. */
  readonly cpuUs: number
  readonly rssBytes: number
}

export function processTimes(pid: number): ProcessTimes {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
  // The process name in parentheses may contain any character, so parsing starts after the last
  // parenthesis.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  const ticks = Number(fields[11]) + Number(fields[12])
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const rssKb = Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0)
  return { cpuUs: (ticks * 1e6) / CLOCK_TICKS_PER_SECOND, rssBytes: rssKb * 1024 }
}

/** The sums for several processes. */
export function timesOf(pids: readonly number[]): ProcessTimes {
  return pids.map(processTimes).reduce((sum, one) => ({
    cpuUs: sum.cpuUs + one.cpuUs,
    rssBytes: sum.rssBytes + one.rssBytes,
  }))
}

/**
 * Returns a function that tells which part of the CPU time the host of a virtual machine has
 * withheld since this call.
 */
export function watchSteal(): () => number {
  const before = machineTicks()
  return () => {
    const now = machineTicks()
    return (now.stolen - before.stolen) / Math.max(1, now.all - before.all)
  }
}

function machineTicks(): { readonly all: number; readonly stolen: number } {
  // The eighth figure is the steal time. Those behind it repeat parts of the first ones.
  const ticks = readFileSync('/proc/stat', 'latin1').split(/\s+/).slice(1, 9).map(Number)
  return { all: ticks.reduce((sum, one) => sum + one), stolen: ticks[7]! }
}

/** CPU time of a process's main thread since its start, in milliseconds. */
export function workOfMainThread(pid: number): number {
  const nanoseconds = readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1').split(' ')[0]
  return Number(nanoseconds) / 1e6
}

/** The CPU time of a JVM's just-in-time compilers since its start. It is 0 for other programs. */
export function jvmCompilerUs(pid: number): number {
  let nanoseconds = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const read = (file: string): string =>
      readFileSync(`/proc/${pid}/task/${thread}/${file}`, 'latin1')
    try {
      if (/^C\d Compiler/.test(read('comm'))) nanoseconds += Number(read('schedstat').split(' ')[0])
    } catch {
      // The thread has ended since the folder was read.
    }
  }
  return nanoseconds / 1000
}

/**
 * Number of voluntary context switches of a process's threads. Each one is followed by a wake-up.
 */
interface Sleeps {
  readonly all: number
  readonly mainThread: number
}

export function sleepsOf(pid: number): Sleeps {
  let all = 0
  let mainThread = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const count = sleepsOfThread(pid, thread)
    all += count
    if (thread === String(pid)) mainThread = count
  }
  return { all, mainThread }
}

function sleepsOfThread(pid: number, thread: string): number {
  try {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8')
    return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1] ?? 0)
  } catch {
    return 0 // the thread has ended since the folder was read
  }
}
