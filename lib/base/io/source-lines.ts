/**
 * Translates positions in our bundles to the files and lines of the sources.
 *
 * Decoding a source map takes several megabytes, which a stuck or crashing member may not have. So
 * the build converts each map into a table (`tools/line-tables.ts`), which is searched on disk.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/** A position in a script. Lines and columns count from 0. */
export interface ScriptPosition {
  readonly url: string
  readonly line: number
  readonly column: number
}

/**
 * The table of a script is in a file with this suffix. It has the number of rows, the sorted rows,
 * and the names of the sources, one on each line. All numbers have 32 bits, and are little-endian.
 */
export const LINE_TABLE_SUFFIX = '.lines'

/** A row says where in the script a piece of a source line begins. */
export type LineTableRow = readonly [
  line: number,
  column: number,
  source: number,
  sourceLine: number,
]
const ROW_BYTES = 16

const FRAME = /((?:file:\/\/|\/)[^\n()]*?\.[cm]?js):(\d+):(\d+)/g

/** Rewrites the frames of a stack. Frames of scripts without a table stay as they are. */
export function withSourceLines(stack: string): string {
  const frames = Array.from(stack.matchAll(FRAME), ([, url = '', line, column]) => ({
    url,
    line: Number(line) - 1,
    column: Number(column) - 1,
  }))
  const found = sourcePositions(frames)
  let next = 0
  return stack.replace(FRAME, text => {
    const source = found.get(frames[next++]!)
    return source === undefined ? text : `${source.url}:${source.line + 1}`
  })
}

/**
 * Finds the source line of each position that has one. Its `url` is a path in the repository, such
 * as `node/zab/peer.ts`, and its column is 0.
 */
export function sourcePositions(
  positions: readonly ScriptPosition[],
): ReadonlyMap<ScriptPosition, ScriptPosition> {
  const found = new Map<ScriptPosition, ScriptPosition>()
  for (const url of new Set(positions.map(each => each.url))) {
    let file: number | undefined
    try {
      file = openSync((url.startsWith('file:') ? fileURLToPath(url) : url) + LINE_TABLE_SUFFIX, 'r')
      const find = finderOf(file)
      for (const position of positions.filter(each => each.url === url)) {
        const source = find(position)
        if (source !== undefined) found.set(position, source)
      }
    } catch {
      // Only our bundles have tables.
    } finally {
      if (file !== undefined) closeSync(file)
    }
  }
  return found
}

function finderOf(file: number): (position: ScriptPosition) => ScriptPosition | undefined {
  const read = (into: Buffer, at: number): Buffer =>
    into.subarray(0, readSync(file, into, 0, into.length, at))
  const rows = read(Buffer.alloc(4), 0).readUInt32LE()
  const namesAt = 4 + rows * ROW_BYTES
  const sources = String(read(Buffer.alloc(fstatSync(file).size - namesAt), namesAt)).split('\n')
  const row = Buffer.alloc(ROW_BYTES)
  return ({ line, column }) => {
    let source: ScriptPosition | undefined
    for (let [low, high] = [0, rows]; low < high; ) {
      const middle = (low + high) >>> 1
      readSync(file, row, 0, ROW_BYTES, 4 + middle * ROW_BYTES)
      const rowLine = row.readUInt32LE(0)
      if ((rowLine - line || row.readUInt32LE(4) - column) > 0) {
        high = middle
        continue
      }
      low = middle + 1
      if (rowLine !== line) continue
      source = { url: sources[row.readUInt32LE(8)] ?? '', line: row.readUInt32LE(12), column: 0 }
    }
    return source
  }
}
