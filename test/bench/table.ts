const rowOf = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`

/** A table in Markdown. */
export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [rowOf(head), `|${'---|'.repeat(head.length)}`, ...rows.map(rowOf)].join('\n')
}

/** Two significant digits, because equal runs differ by more than the third. */
export function rounded(value: number): string {
  return Number(value.toPrecision(2)).toLocaleString('en-US')
}
