/** Checks the source tree: line width, leftovers, versions. */
import { deepEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

const COLUMNS_MAX = 100

const FOLDERS = '{lib,archive,client,cli,dashboard,node,operator,test,tools}'

/** Words that must not be committed, split in two, so that this file does not match itself. */
const LEFTOVERS = [
  ['TO', 'DO'],
  ['FIX', 'ME'],
  ['X', 'XX'],
  ['@ts-', 'ignore'],
  ['@ts-', 'nocheck'],
  ['.on', 'ly('],
  ['.sk', 'ip('],
].map(parts => parts.join(''))

function sources(): string[] {
  return globSync(`${FOLDERS}/**/*.{ts,tsx}`).filter(file => !file.includes('node_modules'))
}

test('no line is wider than 100 columns', () => {
  const wrong: string[] = []
  for (const file of sources()) {
    const lines = readFileSync(file, 'utf8').split('\n')
    for (const [i, line] of lines.entries()) {
      // Lines with a string, a pattern or an import cannot always be wrapped.
      const isUnbreakable = /^\s*(import |export .* from |\/\^)|['"`]/.test(line)
      if (line.length > COLUMNS_MAX && !isUnbreakable)
        wrong.push(`${file}:${i + 1}: ${line.length}`)
    }
  }
  deepEqual(wrong, [])
})

test('nothing unfinished is left behind', () => {
  const wrong: string[] = []
  for (const file of sources()) {
    const lines = readFileSync(file, 'utf8').split('\n')
    for (const [i, line] of lines.entries()) {
      for (const leftover of LEFTOVERS)
        if (line.includes(leftover)) wrong.push(`${file}:${i + 1}: ${leftover}`)
    }
  }
  ok(sources().length > 100, 'the check found nothing to check')
  deepEqual(wrong, [])
})

test('the versions of Node.js agree', () => {
  const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as {
    engines: { node: string }
    devDependencies: { node: string }
  }
  deepEqual(readFileSync('.node-version', 'utf8').trim(), manifest.devDependencies.node)
  const [major] = manifest.devDependencies.node.split('.')
  for (const file of ['Dockerfile', 'test/e2e/Dockerfile', 'tools/release/images.ts']) {
    const majors = new Set(readFileSync(file, 'utf8').match(/(?<=node:)\d+/g))
    deepEqual([...majors], [major], `the base in ${file}`)
  }
  // The client's requirement. A member checks itself that it has Node.js 24.
  deepEqual(manifest.engines.node, '>=20')
})
