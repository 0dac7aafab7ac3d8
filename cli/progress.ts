/** Formats the progress bar that long-running commands show. */

const BAR = 20

/**
 * Formats a line such as `writing [#####---------------] 25 %, 2500 of 10000 znodes`, at most
 * `columns` wide.
 */
export function progressText(
  what: string,
  done: number,
  total: number | undefined,
  columns: number,
  unit: string = 'znodes',
): string {
  if (total === undefined) return `${what}, ${done} ${unit}`.slice(0, Math.max(0, columns - 1))
  const share = total === 0 ? 1 : Math.min(1, done / total)
  const filled = Math.floor(share * BAR)
  const bar = `[${'#'.repeat(filled)}${'-'.repeat(BAR - filled)}]`
  const text = `${what} ${bar} ${Math.floor(share * 100)} %, ${done} of ${total} ${unit}`
  // Leave the last column empty, because some terminals wrap when it is written.
  return text.slice(0, Math.max(0, columns - 1))
}
