/** Converts source maps into the tables that `lib/base/io/source-lines.ts` reads. */
import { SourceMap, type SourceMapPayload } from 'node:module'
import { LINE_TABLE_SUFFIX, type LineTableRow } from '../lib/base/io/source-lines.ts'

interface Output {
  readonly path: string
  readonly text: string
}

/** Returns the paths and contents of the tables for the files that esbuild has produced. */
export function lineTables(outputs: readonly Output[]): readonly (readonly [string, Buffer])[] {
  return outputs.flatMap(({ path, text }) => {
    const map = outputs.find(each => each.path === `${path}.map`)
    return map === undefined ? [] : [[path + LINE_TABLE_SUFFIX, tableOf(text, map.text)] as const]
  })
}

function tableOf(script: string, mapText: string): Buffer {
  const payload = JSON.parse(mapText) as SourceMapPayload
  const map = new SourceMap(payload)
  const indexes = new Map(payload.sources.map((name, i) => [name, i]))
  const rows: LineTableRow[] = []
  for (const [line, text] of script.split('\n').entries()) {
    for (const { index } of text.matchAll(/[\w$#]+|\S/g)) {
      const entry = map.findEntry(line, index)
      if (!('generatedLine' in entry) || entry.generatedLine !== line) continue
      const source = indexes.get(entry.originalSource) ?? 0
      const [lastLine, , lastSource, lastSourceLine] = rows.at(-1) ?? []
      if (lastLine === line && lastSource === source && lastSourceLine === entry.originalLine)
        continue
      rows.push([line, index, source, entry.originalLine])
    }
  }
  const numbers = [rows.length, ...rows.flat()]
  const table = Buffer.alloc(4 * numbers.length)
  for (const [i, number] of numbers.entries()) table.writeUInt32LE(number, 4 * i)
  const names = payload.sources.map(name => name.replace(/^(\.\.\/)+/, ''))
  return Buffer.concat([table, Buffer.from(names.join('\n'))])
}
