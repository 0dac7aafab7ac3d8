/** Reads what Linux knows about a process's main thread, and tells why it makes no progress. */
import { readlinkSync } from 'node:fs'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'

export interface ThreadTimes {
  readonly runMs: number
  /** How long the thread was ready to run, but had no CPU. */
  readonly queuedMs: number
}

export interface ThreadWait {
  /** The letter that `ps` shows, or '' if it is unknown. */
  readonly state: string
  /** The kernel function in which the thread sleeps. */
  readonly kernelFunction: string | undefined
  /** The file that the thread's system call uses. */
  readonly file: string | undefined
}

export type ThreadActivity = 'computing' | 'waiting for a disk' | 'not scheduled' | 'blocked'

/** The numbers of read, write, pread64, pwrite64, writev, fsync, fdatasync, ftruncate, pwritev. */
const FILE_CALLS: Readonly<Record<string, readonly number[]>> = {
  x64: [0, 1, 17, 18, 20, 74, 75, 77, 296],
  arm64: [63, 64, 67, 68, 66, 82, 83, 46, 70],
}

/** A thread that has run for this share of a stall is computing, even under a low CPU limit. */
const COMPUTING_SHARE = 0.1
/** No ordinary task needs this much CPU time, however long it has to wait for it. */
const COMPUTING_MS = 1000

function taskFile(pid: number, name: string): string {
  return readSystemFile(`/proc/${pid}/task/${pid}/${name}`)
}

/** The times of this process's main thread. Without /proc, those of the whole process are used. */
export function ownThreadTimes(): ThreadTimes {
  const [runNs = 0, queuedNs = 0] = taskFile(process.pid, 'schedstat').split(' ').map(Number)
  if (runNs > 0) return { runMs: runNs / 1e6, queuedMs: queuedNs / 1e6 }
  const { user, system } = process.cpuUsage()
  return { runMs: (user + system) / 1000, queuedMs: 0 }
}

export function threadWait(pid: number): ThreadWait {
  const stat = taskFile(pid, 'stat')
  const wchan = taskFile(pid, 'wchan')
  return {
    state: stat.charAt(stat.lastIndexOf(') ') + 2),
    kernelFunction: wchan === '' || wchan === '0' ? undefined : wchan,
    file: fileInUse(pid),
  }
}

function fileInUse(pid: number): string | undefined {
  const [call = '', descriptor] = taskFile(pid, 'syscall').split(' ')
  if (call === '' || FILE_CALLS[process.arch]?.includes(Number(call)) !== true) return undefined
  try {
    return readlinkSync(`/proc/${pid}/fd/${Number(descriptor)}`)
  } catch {
    return undefined
  }
}

/**
 * Decides what a thread did during a stall. `spent` has the thread's times in the stall, and
 * `pausedMs` is how long the watchdog didn't run either.
 */
export function activityDuringStall(
  stallMs: number,
  spent: ThreadTimes,
  { state, file }: ThreadWait,
  pausedMs: number,
): ThreadActivity {
  // A network file system lets a thread sleep in the ordinary state S.
  const isOnDisk = state === 'D' || (state === 'S' && /^\/(?!dev\/)/.test(file ?? ''))
  const leastMs = isOnDisk ? stallMs / 2 : Math.min(stallMs * COMPUTING_SHARE, COMPUTING_MS)
  if (spent.runMs >= leastMs) return 'computing'
  if (pausedMs >= stallMs / 2) return 'not scheduled'
  if (isOnDisk) return 'waiting for a disk'
  return state === 'R' || spent.queuedMs >= stallMs / 2 ? 'not scheduled' : 'blocked'
}

/** libuv passes a signal to the event loop as a message of this size, through a pipe. */
const SIGNAL_MESSAGE_BYTES = 16

/**
 * Returns a function that tells whether a stuck main thread has received a signal since the last
 * call. Node.js delivers signals only to the main thread's event loop, so a worker can't handle
 * `kill -3`. But the signal handler itself still runs, and the kernel counts what it writes.
 */
export function signalDetector(): () => boolean {
  const read = (): readonly number[] => {
    const text = taskFile(process.pid, 'io')
    return [/^wchar: (\d+)/m, /^syscw: (\d+)/m].map(field => Number(field.exec(text)?.[1]))
  }
  let before = read()
  return () => {
    const now = read()
    const [bytes = 0, calls = 0] = now.map((count, i) => count - before[i]!)
    before = now
    // V8 may also have woken the event loop, which writes 8 bytes. So look for any longer write.
    return calls > 0 && bytes > calls * 8 && bytes <= calls * SIGNAL_MESSAGE_BYTES
  }
}
