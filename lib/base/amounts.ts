/** Formats numbers, sizes and durations for people. */

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB']

export function formatBytes(bytes: number): string {
  let [value, power] = [bytes, 0]
  for (; value >= 1024 && power < UNITS.length - 1; power++) value /= 1024
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)} ${UNITS[power]}`
}

export function formatCount(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ',')
}

export const DAY_MS = 86_400_000

const TIMES = [
  ['years', 365 * DAY_MS],
  ['days', DAY_MS],
  ['hours', 3_600_000],
  ['minutes', 60_000],
] as const

/** Formats a duration in the largest unit that gives a number of at least 2, as in `36 hours`. */
export function formatRoughTime(ms: number): string {
  const [unit, unitMs] = TIMES.find(([, each]) => ms >= 2 * each) ?? ['seconds', 1000]
  return `${formatCount(Math.max(2, ms / unitMs))} ${unit}`
}

/** Formats a duration for a table, using at most two units. */
export function formatDuration(ms: number | null): string {
  if (ms === null) return '–'
  const seconds = Math.round(ms / 1000)
  if (seconds < 60) return `${seconds} s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`
  if (seconds < 86_400)
    return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`
  return `${Math.floor(seconds / 86_400)} d ${Math.floor((seconds % 86_400) / 3600)} h`
}
