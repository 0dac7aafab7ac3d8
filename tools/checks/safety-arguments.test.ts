/** The arguments for safety and leases name the code and the mutants that each step rests on. */
import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

const read = (file: string): string => readFileSync(file, 'utf8')

for (const page of ['docs/internals/safety.md', 'docs/internals/leases.md']) {
  test(`every file and mutant that ${page} names exists`, () => {
    const named = (pattern: RegExp): readonly string[] =>
      [...read(page).matchAll(pattern)].map(([, name = '']) => name)
    const files = named(/`(\S+\.(?:ts|txt))`/g)
    const mutants = named(/"([^"]+)"/g)
    assert.ok(files.length > 0 && mutants.length > 0, 'the check found nothing to check')
    const declared = globSync('test/sim/mutants/*.ts').map(read).join('\n')
    const missing = [
      ...files.filter(file => !existsSync(file)),
      ...mutants.filter(name => !declared.includes(name)),
    ]
    assert.deepEqual(missing, [])
  })
}
