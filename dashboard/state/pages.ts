/** Divides long lists into pages. */

export const PAGE_ROWS = 100

/** Returns `from`, or the start of the last page if the list now ends before `from`. */
export function pageStart(from: number, total: number): number {
  return from < total ? from : Math.max(0, Math.ceil(total / PAGE_ROWS) - 1) * PAGE_ROWS
}
