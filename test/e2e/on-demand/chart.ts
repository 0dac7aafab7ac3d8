/** Draws the course of the scenario as the SVG picture of docs/kubernetes/observers.md. */

export interface Point {
  readonly seconds: number
  readonly readsPerSecond: number
  readonly utilizationPercent: number
  readonly observers: number
  readonly latencyMs: number
}

export interface Phase {
  readonly seconds: number
  readonly name: string
}

const PANELS = [
  ['readsPerSecond', 'Reads per second', '#1f6feb'],
  ['utilizationPercent', 'Utilization of the voters, %', '#bc4c00'],
  ['observers', 'Observers', '#1a7f37'],
  ['latencyMs', 'Mean read latency at the clients, ms', '#8250df'],
] as const
const [WIDTH, LEFT, RIGHT, TOP, PLOT, GAP] = [760, 60, 735, 56, 80, 36]
const BOTTOM = TOP + PANELS.length * (PLOT + GAP) - GAP

export function chartOf(points: readonly Point[], phases: readonly Phase[]): string {
  const end = points.at(-1)?.seconds ?? 1
  const x = (seconds: number): number => Math.round(LEFT + ((RIGHT - LEFT) * seconds) / end)
  const panels = PANELS.flatMap(([key, title, color], i) => {
    const top = TOP + i * (PLOT + GAP)
    const max = roundUp(Math.max(1, ...points.map(point => point[key])))
    const y = (value: number): number => Math.round(top + PLOT - (PLOT * value) / max)
    const line = points.map(point => `${x(point.seconds)},${y(point[key])}`).join(' ')
    return [
      text(LEFT, top - 8, title, `font-weight="bold" fill="${color}"`),
      ...[0, max].flatMap(value => [
        `<path d="M${LEFT} ${y(value)}H${RIGHT}" stroke="#d0d7de"/>`,
        text(LEFT - 6, y(value) + 4, value.toLocaleString('en'), 'text-anchor="end"'),
      ]),
      ...phases.map(
        ({ seconds }) =>
          `<path d="M${x(seconds)} ${top}v${PLOT}" stroke="#8c959f" stroke-dasharray="3"/>`,
      ),
      `<polyline points="${line}" fill="none" stroke="${color}" stroke-width="2"/>`,
    ]
  })
  const minutes = Array.from({ length: Math.floor(end / 60) + 1 }, (_, minute) =>
    text(x(minute * 60), BOTTOM + 20, `${minute} min`, 'text-anchor="middle"'),
  )
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${BOTTOM + 32}" font-family="sans-serif" font-size="12">`,
    '<rect width="100%" height="100%" fill="white"/>',
    ...phases.map(({ seconds, name }) => text(x(seconds), 20, name, 'fill="#57606a"')),
    ...panels,
    ...minutes,
    '</svg>\n',
  ].join('\n')
}

function text(x: number, y: number, content: string, attributes: string): string {
  return `<text x="${x}" y="${y}" ${attributes}>${content}</text>`
}

/** To one significant digit. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value))
  return Math.ceil(value / unit) * unit
}
