import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { withSourceLines } from '../lib/base/io/source-lines.ts'
import { lineTables } from './line-tables.ts'

void test('every throw in a bundle is found on its line of the source', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster line tables '))
  t.after(() => rmSync(folder, { recursive: true }))
  const outfile = join(folder, 'bundle.js')
  const options = { outfile, bundle: true, format: 'esm', sourcemap: 'external' } as const
  const entryPoints = ['lib/wire/config-string.ts']
  const { outputFiles } = await build({ ...options, entryPoints, write: false })
  for (const [path, table] of lineTables(outputFiles)) writeFileSync(path, table)
  const frames = outputFiles
    .find(({ path }) => path.endsWith('.js'))!
    .text.split('\n')
    .flatMap((text, i) => (text.includes('throw ') ? `${i + 1}:${text.indexOf('throw ') + 1}` : []))
    .map(place => `    at run (${pathToFileURL(outfile).href}:${place})`)
  assert.ok(frames.length > 5)
  const others = ['    at node:internal/timers:1:2', '    at other (/no/table.js:3:4)']
  const stack = withSourceLines([...others, ...frames].join('\n')).split('\n')
  assert.deepEqual(stack.slice(0, 2), others)
  for (const frame of stack.slice(2)) {
    const [, file = '', line] = /(lib\/\w+\/[\w-]+\.ts):(\d+)\)$/.exec(frame) ?? assert.fail(frame)
    assert.match(readFileSync(file, 'utf8').split('\n')[Number(line) - 1]!, /throw /, frame)
  }
  assert.equal(new Set(stack).size, stack.length)
})
