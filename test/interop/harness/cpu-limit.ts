/** The CPU limit of a container, for a process that is already running. Needs root. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = '/sys/fs/cgroup'
const PERIOD_US = 100_000

/** Returns a function that removes the limit. Call it even if the process has ended. */
export function limitCpu(pid: number, cores: number): () => void {
  const isVersion1 = existsSync(join(ROOT, 'cpu', 'cpu.cfs_quota_us'))
  const line = isVersion1 ? /^\d+:cpu(?:,cpuacct)?:(.*)$/m : /^0::(.*)$/m
  const root = isVersion1 ? join(ROOT, 'cpu') : ROOT
  const named = join(root, line.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[1] ?? '')
  const before = existsSync(named) ? named : root
  const quota = String(Math.round(cores * PERIOD_US))
  if (!isVersion1) {
    writeFileSync(join(ROOT, 'cgroup.subtree_control'), '+cpu')
    // Version 2 has one group per process, and leaving it would lift the test's memory limit.
    if (before.startsWith(join(ROOT, 'zkcluster-'))) {
      writeFileSync(join(before, 'cpu.max'), quota)
      return () => writeFileSync(join(before, 'cpu.max'), 'max')
    }
  }
  const group = join(isVersion1 ? before : root, `zkcluster-cpu-${pid}`)
  mkdirSync(group)
  writeFileSync(join(group, isVersion1 ? 'cpu.cfs_quota_us' : 'cpu.max'), quota)
  writeFileSync(join(group, 'cgroup.procs'), String(pid))
  return () => {
    for (const left of readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n')) {
      if (left !== '') writeFileSync(join(before, 'cgroup.procs'), left)
    }
    rmdirSync(group)
  }
}
