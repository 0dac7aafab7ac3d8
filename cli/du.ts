/** The result of `zk du`: the largest subtrees, values and child lists. */

import { shownBytes, shownCount } from '../lib/base/amounts.ts'
import { Largest } from '../lib/base/largest.ts'
import { shownName } from '../lib/base/shown.ts'
import type { SeenSubtree, SeenZnode, Size, Visitor } from './survey.ts'
import { tableOf } from './table.ts'

export interface DuOptions {
  /** Rows of each list. */
  readonly rows: number
  readonly by: keyof Size
  /** Lists only subtrees down to this level, but each of them. */
  readonly depth: number | undefined
}

export interface Usage extends Size {
  readonly path: string
  readonly subtrees: readonly ({ readonly path: string } & Size)[]
  readonly values: readonly { readonly path: string; readonly bytes: number }[]
  readonly childLists: readonly {
    readonly path: string
    readonly children: number
    readonly bytes: number
  }[]
}

/** A subtree with this part in one child only leads to that child, which has the row instead. */
const MOSTLY = 0.9

export class UsageVisitor implements Visitor {
  readonly #options: DuOptions
  readonly #subtrees: Largest<Usage['subtrees'][number]>
  readonly #values: Largest<Usage['values'][number]>
  readonly #lists: Largest<Usage['childLists'][number]>

  constructor(options: DuOptions) {
    const { rows, by } = options
    this.#options = options
    this.#subtrees = new Largest(rows, each => each[by])
    this.#values = new Largest(rows, ({ bytes }) => bytes)
    this.#lists = new Largest(rows, ({ bytes, children }) => (by === 'bytes' ? bytes : children))
  }

  znode({ path, stat: { dataLength, numChildren }, listBytes }: SeenZnode): void {
    this.#values.add({ path, bytes: dataLength })
    if (numChildren > 0) this.#lists.add({ path, children: numChildren, bytes: listBytes })
  }

  subtree(subtree: SeenSubtree): void {
    const { by, depth } = this.#options
    const { path, znodes, bytes, largestPart } = subtree
    const isListed =
      depth === undefined
        ? znodes > 1 && largestPart[by] < subtree[by] * MOSTLY
        : subtree.depth <= depth
    if (isListed && subtree.depth > 0) this.#subtrees.add({ path, znodes, bytes })
  }

  usage(path: string, { znodes, bytes }: Size): Usage {
    const [subtrees, values, childLists] = [
      this.#subtrees.items,
      this.#values.items,
      this.#lists.items,
    ]
    return { path, znodes, bytes, subtrees, values, childLists }
  }
}

export function usageText(usage: Usage, by: keyof Size): string {
  const { path, znodes, bytes, subtrees, values, childLists } = usage
  const part = (size: Size): string => `${Math.round((100 * size[by]) / usage[by])} %`
  const tables = [
    [
      ['BYTES', 'ZNODES', 'PART', 'SUBTREE'],
      ...subtrees.map(each => [
        shownBytes(each.bytes),
        shownCount(each.znodes),
        part(each),
        shownName(each.path),
      ]),
    ],
    [['BYTES', 'VALUE OF'], ...values.map(each => [shownBytes(each.bytes), shownName(each.path)])],
    [
      ['BYTES', 'CHILDREN', 'CHILD LIST OF'],
      ...childLists.map(each => [
        shownBytes(each.bytes),
        shownCount(each.children),
        shownName(each.path),
      ]),
    ],
  ]
  const count = `${shownCount(znodes)} ${znodes === 1 ? 'znode' : 'znodes'}`
  return [
    `${shownName(path)} has ${count} with ${shownBytes(bytes)} of paths and values.`,
    ...tables.filter(rows => rows.length > 1).map(rows => tableOf(rows).join('\n')),
  ].join('\n\n')
}
