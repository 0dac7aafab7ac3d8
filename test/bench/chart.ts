/** Draws the README's chart: for each figure, one bar for zkcluster and one for Apache. */

export interface ChartFigure {
  readonly title: string
  readonly better: 'higher' | 'lower'
  readonly ours: number
  readonly apache: number
  /** Returns a value with its unit. */
  readonly print: (value: number) => string
}

const MARGIN = 20
const COLUMN_WIDTH = 420
const HEADING_HEIGHT = 44
const FIGURE_HEIGHT = 80
const NAME_WIDTH = 72
const LONGEST_BAR = 190

// An image cannot know the colour of the page around it, so each scheme has its own background.
const STYLE = `
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.heading { font-size: 15px; font-weight: 600 }
.title { font-weight: 600 }
.background { fill: #ffffff }
.zkcluster { fill: #0969da }
.Apache { fill: #818b98 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .background { fill: #0d1117 }
  .zkcluster { fill: #4493f8 }
}
`

export function chartOf(figures: readonly ChartFigure[]): string {
  const columns = [...Map.groupBy(figures, ({ better }) => better)]
  const width = MARGIN + columns.length * COLUMN_WIDTH
  const height = HEADING_HEIGHT + Math.max(...columns.map(([, own]) => own.length)) * FIGURE_HEIGHT
  const shapes = columns.flatMap(([better, own], column) => {
    const x = MARGIN + column * COLUMN_WIDTH
    return [
      text(x, 28, better === 'higher' ? 'Higher is better' : 'Lower is better', 'heading'),
      ...own.flatMap((figure, row) => pairOfBars(figure, x, HEADING_HEIGHT + row * FIGURE_HEIGHT)),
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">`,
    '<title>zkcluster and Apache ZooKeeper, each with three servers</title>',
    `<style>${STYLE}</style>`,
    `<rect class="background" width="${width}" height="${height}" rx="6"/>`,
    ...shapes,
    '</svg>\n',
  ].join('\n')
}

/** The units differ, so each pair has its own scale, which starts at zero. */
function pairOfBars({ title, ours, apache, print }: ChartFigure, x: number, y: number): string[] {
  const bar = (name: string, value: number, top: number): string[] => {
    const length = Math.round((LONGEST_BAR * value) / Math.max(ours, apache))
    return [
      text(x, top + 12, name),
      `<rect class="${name}" x="${x + NAME_WIDTH}" y="${top}" width="${length}" height="16"/>`,
      text(x + NAME_WIDTH + length + 8, top + 12, print(value)),
    ]
  }
  return [
    text(x, y + 14, title, 'title'),
    ...bar('zkcluster', ours, y + 24),
    ...bar('Apache', apache, y + 44),
  ]
}

function text(x: number, y: number, words: string, style: string = 'label'): string {
  const escaped = words.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  return `<text class="${style}" x="${x}" y="${y}">${escaped}</text>`
}
