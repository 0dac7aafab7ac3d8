/**
 * Stops a command before it uses up the memory. In a member's container the kernel would kill the
 * largest process, which is the member.
 */
import { existsSync, readFileSync } from 'node:fs'
import { freemem, totalmem } from 'node:os'
import { dirname } from 'node:path'
import { ArchiveError } from '../../archive/errors.ts'
import { type Depth, Scope } from '../../archive/scope.ts'
import { isWithin, QUOTA_PATH } from '../../lib/wire/paths.ts'

const MIB: number = 1 << 20
const GROUPS = '/sys/fs/cgroup'

/** The files of control groups, and the keys of memory.stat for memory that cannot be dropped. */
const VERSIONS = [
  {
    line: /^\d+:memory:(.*)$/m,
    root: `${GROUPS}/memory`,
    limit: 'memory.limit_in_bytes',
    used: /^total_(?:rss|shmem) (\d+)$/gm,
  },
  { line: /^0::(.*)$/m, root: GROUPS, limit: 'memory.max', used: /^(?:anon|shmem|sock) (\d+)$/gm },
] as const

interface Limit {
  readonly bytes: number
  readonly freeBytes: () => number
}

function textOf(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : ''
}

/** `process.availableMemory` counts the page cache as used, and a member's log fills that. */
function* groupLimits(): Generator<Limit> {
  const own = textOf('/proc/self/cgroup')
  for (const { line, root, limit, used } of VERSIONS) {
    const path = line.exec(own)?.[1]
    if (path === undefined) continue
    for (let group = root + path; group.startsWith(root); group = dirname(group)) {
      const bytes = Number.parseInt(textOf(`${group}/${limit}`), 10)
      const freeBytes = (): number =>
        [...textOf(`${group}/memory.stat`).matchAll(used)].reduce(
          (free, [, each]) => free - Number(each),
          bytes,
        )
      if (bytes < totalmem()) yield { bytes, freeBytes }
    }
  }
}

function machineLimit(): Limit {
  // Other systems report their caches as used.
  const unused = (): number => totalmem() - process.memoryUsage.rss()
  return { bytes: totalmem(), freeBytes: process.platform === 'linux' ? freemem : unused }
}

/** A scope that stops the reading when little memory is left. */
export function scopeOf(top: string = '/', depth: Depth = 'subtree'): Scope {
  const limits = [...groupLimits(), machineLimit()]
  const check = (): void => {
    for (const { bytes, freeBytes } of limits) {
      const free = freeBytes()
      if (free >= Math.min(24 * MIB + bytes / 16, 256 * MIB)) continue
      const left = `${Math.floor(free / MIB)} of ${Math.floor(bytes / MIB)} MiB are left`
      const remedy = 'name a smaller subtree, or run the command where more memory is free'
      throw new ArchiveError('target', `the znodes do not fit into memory: ${left}; ${remedy}`)
    }
  }
  // The usage of a quota is counted from the znodes that it limits.
  const showsUsage = isWithin(top, QUOTA_PATH) || (depth === 'subtree' && isWithin(QUOTA_PATH, top))
  return showsUsage ? new Scope(['/'], 'subtree', check) : new Scope([top], depth, check)
}
