/**
 * Stops a command before it runs out of memory. If the command runs in a member's container, the
 * kernel would otherwise kill the largest process there, which is the member.
 */
import { freemem, totalmem } from 'node:os'
import { ArchiveError } from '../../archive/errors.ts'
import { type ScopeDepth, TreeScope } from '../../archive/scope.ts'
import { ControlGroup, type MemoryLimit } from '../../lib/base/io/control-groups.ts'
import { isWithin, QUOTA_PATH } from '../../lib/wire/paths.ts'
import { CommandError } from '../errors.ts'
import type { Terminal } from './terminal.ts'

const MIB: number = 1 << 20
/** Reading the limits takes as long as a hundred znodes, so it isn't repeated more often. */
const CHECKED_EVERY_MS = 5
const PLENTY_BYTES: number = 4096 * MIB
const REMEDY = 'name a smaller subtree, or run the command where more memory is free'

function currentLimits(): readonly MemoryLimit[] {
  // Systems other than Linux count their caches as used memory, so `freemem` would be too low
  // there.
  const unused = (): number => totalmem() - process.memoryUsage.rss()
  const machine = { bytes: totalmem(), freeBytes: process.platform === 'linux' ? freemem : unused }
  return [...new ControlGroup().limits(), machine]
}

/** Whether so much is free that a heap of several times the live data harms no member. */
export function hasPlentyOfMemory(): boolean {
  return currentLimits().every(({ freeBytes }) => freeBytes() >= PLENTY_BYTES)
}

/**
 * Says how much memory is left, if that is too little for `moreBytes` and a reserve. The reserve
 * depends on the limit, but is at most `reserveMaxBytes`.
 */
function shortage(
  limits: readonly MemoryLimit[],
  moreBytes: number = 0,
  reserveMaxBytes: number = Number.POSITIVE_INFINITY,
): string | undefined {
  for (const { bytes, freeBytes } of limits) {
    const free = freeBytes()
    if (free - moreBytes >= Math.min(24 * MIB + bytes / 16, 256 * MIB, reserveMaxBytes)) continue
    return `${Math.floor(free / MIB)} of ${Math.floor(bytes / MIB)} MiB are left`
  }
  return undefined
}

/**
 * Returns a Scope, which selects the znodes to load into memory. The Scope aborts the loading when
 * little memory is left, and shows the progress on `terminal`.
 */
export function memoryGuardedScope(
  top: string = '/',
  depth: ScopeDepth = 'subtree',
  terminal?: Terminal,
): TreeScope {
  const limits = currentLimits()
  let count = 0
  // A Scope calls this function after about each MiB that it has loaded.
  const check = (): void => {
    terminal?.progress('loading', ++count, undefined, 'MiB')
    const left = shortage(limits)
    if (left === undefined) return
    throw new ArchiveError('target', `the znodes do not fit into memory: ${left}; ${REMEDY}`)
  }
  // The usage of a quota is computed from the znodes that the quota applies to. So if quota znodes
  // are shown, the whole tree must be loaded.
  const showsUsage = isWithin(top, QUOTA_PATH) || (depth === 'subtree' && isWithin(QUOTA_PATH, top))
  return showsUsage ? new TreeScope(['/'], 'subtree', check) : new TreeScope([top], depth, check)
}

/**
 * Returns the `checkMemory` of a job that collects znodes from a server. Its reserve is never more
 * than the job has taken so far, so that a small job still runs in a container that is nearly full.
 */
export function memoryGuard(
  readLimits: () => readonly MemoryLimit[] = currentLimits,
  usedBytes: () => number = () => process.memoryUsage.rss(),
): (moreBytes?: number) => void {
  let limits: readonly MemoryLimit[] | undefined
  let firstBytes: number | undefined
  let checkedMs = Number.NEGATIVE_INFINITY
  return (moreBytes = 0) => {
    if (moreBytes === 0 && performance.now() - checkedMs < CHECKED_EVERY_MS) return
    limits ??= readLimits()
    firstBytes ??= usedBytes()
    const left = shortage(limits, moreBytes, usedBytes() - firstBytes)
    checkedMs = performance.now()
    if (left !== undefined) {
      throw new CommandError(`The znodes do not fit into memory: ${left}`, REMEDY)
    }
  }
}
