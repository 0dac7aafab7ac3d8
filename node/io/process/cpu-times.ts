/** Reads how much CPU time this process has used, and how much it may use. */
import { CpuLimit, readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { CpuTimes } from '../../admin/load-meter.ts'

const limit = new CpuLimit()

export function cpuTimes(): CpuTimes {
  const { user, system } = process.cpuUsage()
  const processMs = (user + system) / 1000
  // This Linux file tells how long the main thread has run, and how long it has waited for a CPU.
  // If the file is missing, the CPU time of the whole process is used for the main thread.
  const [runNs = 0, waitNs = 0] = readSystemFile('/proc/self/schedstat').split(' ').map(Number)
  const threadMs = runNs > 0 ? runNs / 1e6 : processMs
  return { processMs, threadMs, threadWaitMs: waitNs / 1e6, limitCores: limit.cores() }
}
