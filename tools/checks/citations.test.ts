/**
 * Every Markdown page that a comment, a message or another page cites must exist, and so must the
 * section that it names: `quorum.md "Synchronisation"`, `storage.md 5.1` or `tls.md#keys`.
 */
import { deepEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'

const FOLDERS =
  '{lib,archive,client,cli,dashboard,node,operator,test,tools,docs,charts,manifests,examples}'
const FILES = [`${FOLDERS}/**/*.{ts,tsx,md,yaml,sh,py,go,java,c}`, '*.md', 'Dockerfile']

/** A line break within a comment, with the comment marker of the next line. */
const GAP = String.raw`(?:\s+(?:(?:\*|//|#)\s+)?)`

/** `//host/page.md`, `${name}-page.md` and `forge.md[name]` cite no page here. */
const CITATION = new RegExp(
  String.raw`(?<link>\]\()?(?<!(?://|\})[\w./-]*)(?<path>(?:[\w.-][\w./+-]*)?[\w-]\.md)\b(?!\[)` +
    String.raw`(?:#(?<anchor>[\w-]+)|${GAP}(?:"(?<heading>[^"]+)"|(?<section>\d+(?:\.\d+)*)))?`,
  'g',
)

/** The broken citations in `files`, whose keys are paths. */
function wrongCitations(files: ReadonlyMap<string, string>): readonly string[] {
  const pages = [...files.keys()].filter(file => file.endsWith('.md'))
  const headings = new Map(pages.map(page => [page, headingsOf(files.get(page) ?? '')]))
  const wrong: string[] = []
  for (const [file, text] of files) {
    for (const { 0: citation, index, groups = {} } of text.matchAll(CITATION)) {
      const path = groups['path'] ?? ''
      const near = join(dirname(file), path)
      // The benchmark's generators write to the same folder below results/.
      const nearResults = join(dirname(file).replace(/^test\/bench(?=\/apps$)/, '$&/results'), path)
      // Paths in Markdown links are relative to the page. Generators write to docs/reference.
      const isLink = groups['link'] !== undefined && file.endsWith('.md')
      const cited = pages.filter(
        page =>
          page === near ||
          page === nearResults ||
          (!isLink && page === join('docs', path)) ||
          (!isLink && `/${page}`.endsWith(`/${path.replace(/^\.\.\//, 'docs/')}`)),
      )
      if (cited.some(page => hasSection(headings.get(page) ?? [], groups))) continue
      const line = text.slice(0, index).split('\n').length
      wrong.push(`${file}:${line}: ${citation}`)
    }
  }
  return wrong
}

function headingsOf(page: string): readonly string[] {
  const text = page.replace(/^```.*?^```/gms, '')
  return [...text.matchAll(/^#+ +(.*?) *$/gm)].map(([, heading = '']) => heading)
}

function hasSection(
  headings: readonly string[],
  { anchor, heading, section }: Readonly<Record<string, string | undefined>>,
): boolean {
  if (anchor !== undefined) return headings.some(each => anchorOf(each) === anchor)
  if (heading !== undefined) {
    const wanted = heading.replace(new RegExp(GAP, 'g'), ' ')
    return headings.some(each => each.replaceAll('`', '') === wanted.replaceAll('`', ''))
  }
  return section === undefined || headings.some(each => /^[\d.]*\d/.exec(each)?.[0] === section)
}

/** The anchor that GitHub creates for a heading. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-')
}

test('every cited page and section exists', () => {
  const names = globSync(FILES).filter(
    file => !file.includes('node_modules') && file !== 'tools/checks/citations.test.ts',
  )
  ok(names.length > 500, 'the check found nothing to check')
  const files = new Map(names.map(name => [name, readFileSync(name, 'utf8')]))
  deepEqual(wrongCitations(files), [])
})

test('the index links every page of the manual', () => {
  const index = readFileSync('docs/README.md', 'utf8')
  const pages = globSync('**/*.md', {
    cwd: 'docs',
    exclude: ['README.md', 'internals/decisions/*'],
  })
  deepEqual(
    pages.filter(page => !index.includes(`](${page}`)),
    [],
  )
})

test('a broken citation is detected', () => {
  const page = '# Quorum\n\n## Two phases\n\n```\n# a comment\n```\n\n## 5.1 `ack`\n'
  const wrongIn = (text: string, file = 'node/a.ts'): readonly string[] => {
    const files = new Map([
      ['docs/protocol/quorum.md', page],
      [file, text],
    ])
    return wrongCitations(files)
  }
  const good = [
    '/** See quorum.md. */',
    '/** docs/protocol/quorum.md "Two phases" */',
    '/**\n * protocol/quorum.md "Two\n * phases", quorum.md\n * "5.1 ack"\n */',
    '// quorum.md 5.1, quorum.md#two-phases, https://example.org/other.md',
  ]
  for (const text of good) deepEqual(wrongIn(text), [], text)
  const bad = [
    'faults.md',
    'docs/quorum.md',
    'quorum.md "Two"',
    'quorum.md "a comment"',
    'quorum.md 5',
    'quorum.md#phases',
  ]
  for (const text of bad) deepEqual(wrongIn(`\n// ${text}`), [`node/a.ts:2: ${text}`])
  deepEqual(wrongIn('[it](protocol/quorum.md#two-phases)', 'docs/a.md'), [])
  deepEqual(wrongIn('[it](quorum.md)', 'docs/a.md'), ['docs/a.md:1: ](quorum.md'])
})
