/** The page with the results. */
import { rounded, tableOf } from '../table.ts'
import type { Sample } from './measure.ts'

export const DELAY_MS = 20
export const LIMIT_MIB = 128
/** Our CPU time divided by the peer's. */
const GOAL = 0.5

/** The runs of one case with one size of a tree. */
export interface Runs {
  own?: Sample
  peer?: Sample | undefined
  /** The build of `--against`. */
  other?: Sample
}

export interface Row {
  readonly name: string
  readonly tree: string
  readonly peerName: string | undefined
  readonly usual: Runs
  readonly large: Runs
  /** The usual size over a slow link. */
  far?: Sample
  /** The large size under a memory limit. */
  limited?: Sample
}

/** The worse of the ratios at both sizes. A peer that has failed gives no ratio. */
function ratioOf({ usual, large }: Row, rival: 'peer' | 'other'): number | undefined {
  const ratios = [usual, large].flatMap(({ own, [rival]: theirs }) =>
    own === undefined || theirs === undefined || theirs.failure !== undefined
      ? []
      : [own.cpuMs / theirs.cpuMs],
  )
  return ratios.length === 0 ? undefined : Math.max(...ratios)
}

function limitedText({ limited }: Row): string {
  if (limited === undefined) return ''
  if (limited.failure === undefined) return 'finishes'
  return limited.failure.includes('do not fit into memory') ? 'stops' : '**fails**'
}

/** The runs that haven't done their work. Stopping under the memory limit is no failure. */
export function failuresOf(row: Row): readonly string[] {
  const { name, tree, usual, large, far, limited } = row
  const samples = [usual.own, large.own, far, limitedText(row) === 'stops' ? undefined : limited]
  return samples.flatMap(each =>
    each?.failure === undefined ? [] : [`${name}, ${tree}: ${each.failure}`],
  )
}

function cell(value: number | undefined): string {
  return value === undefined ? '' : rounded(value)
}

function cpuCell({ own }: Runs): string {
  return own?.failure === undefined ? cell(own?.cpuMs) : '**fails**'
}

export function commandsPage(rows: readonly Row[], origin: string, size: number): string {
  const hasOther = rows.some(row => ratioOf(row, 'other') !== undefined)
  const head = [
    'Case',
    'Tree',
    'CPU, ms',
    'CPU at 10 ×, ms',
    'Peak memory, MiB',
    'Round trips',
    `Time at ${DELAY_MS} ms, ms`,
    `In ${LIMIT_MIB} MiB`,
    'Peer',
    'CPU ÷ peer',
  ]
  const cells = rows.map(row => [
    `\`${row.name}\``,
    row.tree,
    cpuCell(row.usual),
    cpuCell(row.large),
    cell((row.large.own ?? row.usual.own)?.peakMib),
    row.far?.roundTrips === undefined ? '' : String(Math.round(row.far.roundTrips)),
    cell(row.far?.wallMs),
    limitedText(row),
    row.peerName ?? '',
    cell(ratioOf(row, 'peer')),
    ...(hasOther ? [cell(ratioOf(row, 'other'))] : []),
  ])
  return [
    '# Commands, recipes and HTTP routes',
    '',
    ...summaryOf(rows),
    tableOf([...head, ...(hasOther ? ['CPU ÷ other build'] : [])], cells),
    '',
    `The usual size is ${size.toLocaleString('en-US')}. See the [method](../README.md#commands-recipes-and-http-routes). ${origin}`,
    '',
  ].join('\n')
}

function summaryOf(rows: readonly Row[]): readonly string[] {
  const compared = rows.flatMap(row => {
    const ratio = ratioOf(row, 'peer')
    return ratio === undefined ? [] : [{ row, ratio }]
  })
  const [worst] = compared.toSorted((a, b) => b.ratio - a.ratio)
  if (worst === undefined) return []
  const met = compared.filter(({ ratio }) => ratio <= GOAL).length
  const { name, tree, peerName } = worst.row
  return [
    `Of the ${compared.length} rows with a peer, ${met} need at most half of its CPU time.`,
    `The worst is \`${name}\` (${tree}), with ${rounded(worst.ratio)} times the CPU time of ${peerName}.`,
    '',
  ]
}
