/**
 * Lists the behaviours of the checklist from the names of their tests. `node
 * test/interop/behaviours/coverage.ts --write` writes the table into test/interop/README.md,
 * and coverage.test.ts compares it.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'

export const LAST_ITEM = 243

const FOLDERS = ['behaviours', 'clients', 'ensemble']
const INTEROP = join(import.meta.dirname, '..')
export const DOCUMENT: string = join(INTEROP, 'README.md')

const BEGIN = '<!-- tested: written by test/interop/behaviours/coverage.ts -->'
const END = '<!-- end of tested -->'

export interface Item {
  readonly number: number
  readonly promise: string
  /** Below test/interop. */
  readonly file: string
}

const TEST_NAME = /\bitem\(\s*(['"`])(\d+): ((?:\\.|(?!\1).)*)\1/g

/** One for each test, ordered by number. */
export function testedItems(): readonly Item[] {
  const found: Item[] = []
  for (const folder of FOLDERS) {
    for (const name of readdirSync(join(INTEROP, folder)).sort()) {
      if (!name.endsWith('.test.ts') || name === 'coverage.test.ts') continue
      const text = readFileSync(join(INTEROP, folder, name), 'utf8')
      for (const [, , number, words = ''] of text.matchAll(TEST_NAME)) {
        const promise = words.replaceAll(/\$\{.*?\}/g, '…').replaceAll(/[|<*]/g, '\\$&')
        found.push({ number: Number(number), promise, file: `${folder}/${name}` })
      }
    }
  }
  return found.sort((a, b) => a.number - b.number)
}

/** The document with an up-to-date table. */
export function withTable(document: string): string {
  const begin = document.indexOf(BEGIN)
  const end = document.indexOf(END)
  if (begin < 0 || end < begin) throw new Error(`${basename(DOCUMENT)} has lost its markers`)
  const rows = testedItems().map(item => `| ${item.number} | ${item.promise} | ${item.file} |\n`)
  const table = `${BEGIN}\n| item | behaviour | file in test/interop |\n|---|---|---|\n${rows.join('')}`
  return document.slice(0, begin) + table + document.slice(end)
}

if (process.argv[2] === '--write') {
  writeFileSync(DOCUMENT, withTable(readFileSync(DOCUMENT, 'utf8')))
}
