/** Tables for the generated pages. */

export function markdownRow(...cells: readonly string[]): string {
  return `| ${cells.map(cell => cell.replaceAll('|', '\\|')).join(' | ')} |`
}

export function markdownTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const lines = rows.map(cells => markdownRow(...cells))
  return [markdownRow(...head), `${'|---'.repeat(head.length)}|`, ...lines].join('\n')
}
