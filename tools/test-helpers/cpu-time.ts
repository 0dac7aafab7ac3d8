/** The CPU time of `work`. Unlike elapsed time, it doesn't grow when the machine is busy. */
export function cpuTimeMs(work: () => void): number {
  const before = process.threadCpuUsage()
  work()
  const { user, system } = process.threadCpuUsage(before)
  return (user + system) / 1000
}
