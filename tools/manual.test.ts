import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { commandsByHeading } from './manual.ts'

const ROOT = join(import.meta.dirname, '..')

// Most of these tests need Kubernetes. Without this check, CI would not notice a renamed heading.
test('a test names each section with commands of the pages on operations', () => {
  const tests = globSync(join(ROOT, 'test/{e2e,interop}/**/*.ts')).map(file =>
    readFileSync(file, 'utf8').replaceAll('"', "'"),
  )
  const pages = globSync('kubernetes/*.md', {
    cwd: join(ROOT, 'docs'),
    exclude: ['*/{install,upgrade}.md'],
  })
  const sections = pages.flatMap(page => [...commandsByHeading(page).keys()].map(h => [page, h]))
  assert.ok(sections.length > 0)
  const untested = sections.filter(
    names => !tests.some(text => names.every(name => text.includes(`'${name}'`))),
  )
  assert.deepEqual(untested, [])
})
