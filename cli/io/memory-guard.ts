/**
 * Stops a command before it runs out of memory. If the command runs in a member's container, the
 * kernel would otherwise kill the largest process there, which is the member.
 */
import { freemem, totalmem } from 'node:os'
import { ArchiveError } from '../../archive/errors.ts'
import { type ScopeDepth, TreeScope } from '../../archive/scope.ts'
import { ControlGroup, type MemoryLimit } from '../../lib/base/io/control-groups.ts'
import { isWithin, QUOTA_PATH } from '../../lib/wire/paths.ts'

const MIB: number = 1 << 20

function machineLimit(): MemoryLimit {
  // Systems other than Linux count their caches as used memory, so `freemem` would be too low
  // there.
  const unused = (): number => totalmem() - process.memoryUsage.rss()
  return { bytes: totalmem(), freeBytes: process.platform === 'linux' ? freemem : unused }
}

/**
 * Returns a Scope, which selects the znodes to load into memory. The Scope aborts the loading when
 * little memory is left.
 */
export function memoryGuardedScope(top: string = '/', depth: ScopeDepth = 'subtree'): TreeScope {
  const limits = [...new ControlGroup().limits(), machineLimit()]
  const check = (): void => {
    for (const { bytes, freeBytes } of limits) {
      const free = freeBytes()
      if (free >= Math.min(24 * MIB + bytes / 16, 256 * MIB)) continue
      const left = `${Math.floor(free / MIB)} of ${Math.floor(bytes / MIB)} MiB are left`
      const remedy = 'name a smaller subtree, or run the command where more memory is free'
      throw new ArchiveError('target', `the znodes do not fit into memory: ${left}; ${remedy}`)
    }
  }
  // The usage of a quota is computed from the znodes that the quota applies to. So if quota znodes
  // are shown, the whole tree must be loaded.
  const showsUsage = isWithin(top, QUOTA_PATH) || (depth === 'subtree' && isWithin(QUOTA_PATH, top))
  return showsUsage ? new TreeScope(['/'], 'subtree', check) : new TreeScope([top], depth, check)
}
