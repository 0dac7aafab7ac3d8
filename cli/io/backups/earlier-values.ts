/** Supplies the value that each change of a history has replaced, for `zk blame --diff`. */
import { ArchiveError } from '../../../archive/errors.ts'
import type { PastStateSource } from '../../../archive/history.ts'
import type { TreeScope } from '../../../archive/scope.ts'
import type { RestoreTarget } from '../../../archive/target.ts'
import { compareValues, type ValueChange } from '../../../client/values/change.ts'
import { type DecompressedValue, plainContent } from '../../../client/values/compression.ts'
import { formatCount } from '../../../lib/base/amounts.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import { decompress } from '../decompress.ts'

const CREATED_LINES_MAX = 20
const EMPTY = new Uint8Array(0)
const UNKNOWN = 'The history does not have the earlier value.'

/** The values of znodes within one series of consecutive transactions. */
type Values = Map<string, Uint8Array>

export class EarlierValues {
  readonly #series: readonly Values[]
  #current = -1

  private constructor(series: readonly Values[]) {
    this.#series = series
  }

  /**
   * Loads the values that the selected changes start from. A transaction has only the new value, so
   * the first old one must come from the state before each series of transactions.
   */
  static async load(
    history: PastStateSource,
    sinceMs: number,
    select: (txn: Txn) => readonly Txn[],
    scope: () => TreeScope,
  ): Promise<EarlierValues> {
    const starts: { id: string | undefined; target?: RestoreTarget; paths: Set<string> }[] = []
    let created = new Set<string>()
    await history.read(
      {
        begin: (_, id) => {
          starts.push({ id, paths: new Set() })
          created = new Set()
        },
        take: txn => {
          const start = starts.at(-1)!
          for (const { body, zxid } of select(txn)) {
            if (!('data' in body)) continue
            if (!isUpdate(body.type)) created.add(body.path)
            else if (!created.has(body.path)) {
              start.target ??= { kind: 'before', zxid, history: start.id }
              start.paths.add(body.path)
            }
          }
        },
      },
      sinceMs,
    )
    const series: Values[] = []
    for (const { target, paths } of starts) {
      series.push(
        target === undefined ? new Map() : await valuesAt(history, target, scope(), paths),
      )
    }
    return new EarlierValues(series)
  }

  /** Call this when the next series of transactions begins. */
  begin(): void {
    this.#series[this.#current++]?.clear()
  }

  /** Applies a change, and describes it if it has written data. Call this for every change. */
  apply({ body }: Txn): ValueChange | undefined {
    const values = this.#series[this.#current]
    if (!('data' in body)) {
      if (body.type === OpCode.closeSession)
        for (const path of body.paths ?? []) values?.delete(path)
      if (body.type === OpCode.delete) values?.delete(body.path)
      return undefined
    }
    // Copy the data, because the history reuses its buffers.
    const data = new Uint8Array(body.data ?? EMPTY)
    const old = values?.get(body.path)
    values?.set(body.path, data)
    if (isUpdate(body.type)) return old === undefined ? UNKNOWN : changeFrom(decompress(old), data)
    return data.length === 0 ? undefined : beginningOf(changeFrom(plainContent(EMPTY), data))
  }
}

/** Cuts the diff of a new znode, so that its whole value doesn't bury the later changes. */
function beginningOf(change: ValueChange): ValueChange {
  if (typeof change === 'string' || change.length <= CREATED_LINES_MAX) return change
  const more = formatCount(change.length - CREATED_LINES_MAX)
  const text = `${more} more lines, which get --decode --at prints`
  return [...change.slice(0, CREATED_LINES_MAX), { sign: '…', text }]
}

function isUpdate(type: number): boolean {
  return type === OpCode.setData || type === OpCode.reconfig
}

function changeFrom(before: DecompressedValue, data: Uint8Array): ValueChange {
  return compareValues(before, decompress(data))
}

async function valuesAt(
  history: PastStateSource,
  target: RestoreTarget,
  scope: TreeScope,
  paths: ReadonlySet<string>,
): Promise<Values> {
  const values: Values = new Map()
  try {
    const { tree } = (await history.stateAt(target, scope)).database
    for (const path of paths) {
      const id = tree.find(path)
      if (id >= 0) values.set(path, tree.data(id) ?? EMPTY)
    }
  } catch (error) {
    // Transaction logs can reach further back than the oldest snapshot. The later changes of each
    // znode can still be compared with each other.
    if (!(error instanceof ArchiveError) || error.kind !== 'target') throw error
  }
  return values
}
