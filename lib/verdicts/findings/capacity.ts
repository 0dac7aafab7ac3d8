/** Findings about memory and disks that are nearly full, or will be soon. */
import { DAY_MS, formatBytes, formatRoughTime } from '../../base/amounts.ts'
import type { AdminAnswer } from '../../wire/status/admin-answers.ts'
import type { CheckName, Finding } from './finding.ts'
import { TREE_REMEDY } from './members.ts'

/** The share of a limit from which it is near. The alert ZkMemoryFillsUp has the same threshold. */
export const NEAR_LIMIT = 0.8
/** Disks are often fuller than that for good, and the rest of a large one lasts long. */
const NEAR_FULL_DISK = 0.85
const FORECAST_MAX_MS: number = 30 * DAY_MS
/**
 * Limits how far a forecast looks ahead, as a multiple of the period over which growth was
 * measured. An application creates many znodes in its first minutes. Without this limit, that
 * growth would be projected over weeks.
 */
const REACH = 100
/**
 * Growth is reported as a problem only if it was measured over at least this period. Growth over a
 * shorter period may come from a single import, so it only causes a warning.
 */
const SUSTAINED_MS: number = 5 * 60_000

export interface Usage {
  readonly usedBytes: number
  readonly maxBytes: number
  /** A list of growth rates from the answer to `outlook`. */
  readonly growths?: unknown
}

export function levelForTimeLeft(leftMs: number): Finding['level'] {
  return leftMs < 7 * DAY_MS ? 'problem' : 'warning'
}

export function checkTreeMemory(name: string, usage: Usage): Finding | undefined {
  const [used, max] = [usage.usedBytes, usage.maxBytes].map(formatBytes)
  const state = `The tree takes ${used} of the memory of ${name}. From ${max} on, writes that add data are refused.`
  return checkCapacity('memory', state, TREE_REMEDY, usage)
}

export interface DiskSpace {
  readonly sizeBytes: number
  readonly freeBytes: number
  /** The member takes no writes if less than this is free. */
  readonly reserveBytes?: number
  readonly isPurging?: boolean | undefined
  readonly growths?: unknown
}

export function checkDiskSpace(name: string, space: DiskSpace): Finding | undefined {
  const { sizeBytes, freeBytes, reserveBytes = 0, isPurging, growths } = space
  const limit = reserveBytes === 0 ? '' : `, and takes no writes below ${formatBytes(reserveBytes)}`
  const state = `The disk of ${name} has ${formatBytes(freeBytes)} of ${formatBytes(sizeBytes)} free${limit}.`
  const purge = isPurging === false ? 'set autopurge.purgeInterval=1' : 'remove unrelated files'
  const remedy = `Enlarge the volume, or ${purge}. Don't delete snapshots or transaction logs by hand, because the member needs them to start.`
  const usage = { usedBytes: sizeBytes - freeBytes, maxBytes: sizeBytes - reserveBytes, growths }
  return checkCapacity('disk', state, remedy, usage)
}

/** Returns undefined if there is enough room, or if the figures are unknown. */
export function checkCapacity(
  check: CheckName,
  state: string,
  remedy: string,
  { usedBytes, maxBytes, growths }: Usage,
): Finding | undefined {
  if (!(usedBytes > 0 && maxBytes > 0)) return undefined
  if (usedBytes >= maxBytes)
    return { level: 'problem', check, text: `${state} It is full.`, remedy }
  const [first] = growthsOf(growths)
    .map(({ spanMs, perMs }) => ({ spanMs, perMs, leftMs: (maxBytes - usedBytes) / perMs }))
    .filter(({ spanMs, leftMs }) => leftMs <= Math.min(FORECAST_MAX_MS, spanMs * REACH))
    .sort((a, b) => a.leftMs - b.leftMs)
  if (first === undefined) {
    const isNear = usedBytes >= maxBytes * (check === 'disk' ? NEAR_FULL_DISK : NEAR_LIMIT)
    const text = `${state} It is nearly full.`
    return isNear ? { level: 'warning', check, text, remedy } : undefined
  }
  const { spanMs, perMs, leftMs } = first
  const pace = `${formatBytes(perMs * 3_600_000)} an hour, as in the last ${formatRoughTime(spanMs)}`
  return {
    level: spanMs < SUSTAINED_MS ? 'warning' : levelForTimeLeft(leftMs),
    check,
    text: `${state} At ${pace}, it is full in ${formatRoughTime(leftMs)}.`,
    remedy,
  }
}

export function growthsOf(
  value: unknown,
): readonly { readonly spanMs: number; readonly perMs: number }[] {
  return (Array.isArray(value) ? (value as (AdminAnswer | null)[]) : []).map(each => ({
    spanMs: Number(each?.['seconds']) * 1000,
    perMs: Number(each?.['bytes_per_second']) / 1000,
  }))
}
