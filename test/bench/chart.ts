/** Draws the README's chart: zkcluster's CPU time for each workload, as a share of Apache's. */

export interface ChartBar {
  readonly title: string
  /** zkcluster's CPU time divided by Apache's. */
  readonly ratio: number
}

const WIDTH = 820
const MARGIN = 20
const HEADING_HEIGHT = 68
const ROW_HEIGHT = 26
const BARS_X = 360
const LONGEST_BAR = 390
const HEADING = 'CPU time of zkcluster compared with Apache ZooKeeper (lower is better)'

// An image cannot know the colour of the page around it, so each scheme has its own background.
const STYLE = `
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.heading { font-size: 15px; font-weight: 600 }
.end { text-anchor: end }
.middle { text-anchor: middle }
.background { fill: #ffffff }
.zkcluster { fill: #0969da }
.Apache { stroke: #818b98; stroke-width: 2; stroke-dasharray: 4 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .background { fill: #0d1117 }
  .zkcluster { fill: #4493f8 }
}
`

export function percent(ratio: number): string {
  return `${Math.round(ratio * 100)}%`
}

export function chartOf(bars: readonly ChartBar[]): string {
  const scale = LONGEST_BAR / Math.max(1, ...bars.map(({ ratio }) => ratio))
  const apacheX = BARS_X + Math.round(scale)
  const bottom = HEADING_HEIGHT + bars.length * ROW_HEIGHT
  const height = bottom + MARGIN
  const shapes = bars.flatMap(({ title, ratio }, row) => {
    const y = HEADING_HEIGHT + row * ROW_HEIGHT
    const length = Math.round(ratio * scale)
    return [
      text(BARS_X - 10, y + 13, title, 'end'),
      `<rect class="zkcluster" x="${BARS_X}" y="${y}" width="${length}" height="16"/>`,
      text(BARS_X + length + 8, y + 13, percent(ratio)),
    ]
  })
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${HEADING}</title>`,
    `<style>${STYLE}</style>`,
    `<rect class="background" width="${WIDTH}" height="${height}" rx="6"/>`,
    text(MARGIN, 28, HEADING, 'heading'),
    text(apacheX, HEADING_HEIGHT - 14, 'Apache: 100%', 'middle'),
    ...shapes,
    `<path class="Apache" d="M${apacheX} ${HEADING_HEIGHT - 8}V${bottom}"/>`,
    '</svg>\n',
  ].join('\n')
}

function text(x: number, y: number, words: string, style: string = 'label'): string {
  const escaped = words.replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  return `<text class="${style}" x="${x}" y="${y}">${escaped}</text>`
}
