/**
 * Tests find the manual's commands by page and heading. Most of those tests need Kubernetes, so
 * without these checks a renamed heading or a removed block would go unnoticed for a long time.
 */
import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { commandsByHeading } from './manual.ts'

const ROOT = join(import.meta.dirname, '..', '..')
const DOCS = join(ROOT, 'docs')
const TESTS = globSync(join(ROOT, 'test/**/*.ts')).map(file => readFileSync(file, 'utf8'))

/** A call of `commandBlocks` or `follow`, with the code around it that chooses blocks. */
const CALL = new RegExp(
  String.raw`(?:const \[(?<names>[^\]]*)\] =\s*)?\b(?:commandBlocks|follow)\(\s*` +
    String.raw`(?:'(?<page>[^']+\.md)'|(?<constant>[A-Z_]+)),\s*(?<quote>['"])(?<heading>.+?)\k<quote>` +
    String.raw`(?:,\s*(?:'(?<language>\w*)'|(?<block>\w+)))?,?\s*\)(?:\[(?<index>\d+)\]|(?<method>\s*\.))?`,
  'g',
)

interface Use {
  readonly page: string
  readonly heading: string
  readonly language: string
  /** The highest index of a block that the test needs. */
  readonly last: number
}

function usesIn(source: string): readonly Use[] {
  return [...source.matchAll(CALL)].map(({ groups = {}, index: position }) => {
    const { names = '', page, constant, heading = '', language = 'sh', block, index } = groups
    const loop = new RegExp(String.raw`^.*const ${block} of \[[\d, ]*(\d)\]`, 's')
    const chosen = block && (loop.exec(source.slice(0, position))?.[1] ?? block)
    return {
      page: page ?? new RegExp(`const ${constant} = '(.*)'`).exec(source)?.[1] ?? `${constant}`,
      heading,
      language,
      last: Number(index ?? chosen ?? (groups['method'] ? 0 : names.split(',').length - 1)),
    }
  })
}

function isMissing({ page, heading, language, last }: Use): boolean {
  if (!existsSync(join(DOCS, page))) return true
  return commandsByHeading(page, language).get(heading)?.[last] === undefined
}

const USES = TESTS.flatMap(usesIn)

test('every page, heading and block that a test names exists', () => {
  assert.ok(USES.length > 50, 'the check found nothing to check')
  assert.deepEqual(USES.filter(isMissing), [])
})

test('a missing page, heading or block is detected', () => {
  const missingIn = (code: string): readonly boolean[] =>
    usesIn(`const PAGE = 'kubernetes/scale.md'\n${code}`).map(isMissing)
  assert.deepEqual(missingIn("follow(PAGE, 'Delete')"), [false])
  const wrong = [
    "follow(OTHER, 'Delete')",
    "follow(PAGE, 'Remove')",
    "follow(PAGE, 'Delete', 1)",
    "for (const block of [0, 1]) follow(PAGE, 'Delete', block)",
    "commandBlocks(PAGE, 'Delete')[1]",
    "commandBlocks(PAGE, 'Delete', 'yaml')",
    "const [first, second] = commandBlocks(PAGE, 'Delete')",
  ]
  for (const code of wrong) assert.deepEqual(missingIn(code), [true], code)
})

test('a test names each section with commands in the guides for Kubernetes', () => {
  // Installing and upgrading need a registry, so their tests use commands of their own.
  const pages = globSync('kubernetes/*.md', { cwd: DOCS, exclude: ['*/{install,upgrade}.md'] })
  const named = new Set(USES.map(({ page, heading }) => `${page}: ${heading}`))
  const sections = [...pages, 'migrate/volumes.md'].flatMap(page =>
    [...commandsByHeading(page).keys()].map(heading => `${page}: ${heading}`),
  )
  assert.deepEqual(
    sections.filter(section => !named.has(section)),
    [],
  )
})
