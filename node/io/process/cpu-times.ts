/** Reads how much CPU time this process has used, and how much it may use. */
import { CpuLimit, readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { CpuTimes } from '../../admin/load-meter.ts'

const limit = new CpuLimit()

export function cpuTimes(): CpuTimes {
  const { user, system } = process.cpuUsage()
  const processMs = (user + system) / 1000
  // These are the times of the main thread. On systems without this Linux file, the CPU time of the
  // whole process counts as the main thread's.
  const [runNs = 0, waitNs = 0] = readSystemFile('/proc/self/schedstat').split(' ').map(Number)
  const threadMs = runNs > 0 ? runNs / 1e6 : processMs
  return { processMs, threadMs, threadWaitMs: waitNs / 1e6, limitCores: limit.cores() }
}
