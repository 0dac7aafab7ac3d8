import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { test } from 'node:test'
import { SCENES } from '../scenes/table.ts'
import { ARCHIVE_MUTANTS } from './archive.ts'
import { withMistake } from './mutant.ts'
import { MUTANTS } from './table.ts'

test('every mistake still has its place in the production code, and can be loaded', () => {
  assert.ok(MUTANTS.length >= 25)
  for (const mutant of [...MUTANTS, ...ARCHIVE_MUTANTS]) {
    const source = readFileSync(mutant.file, 'utf8')
    const wrong = withMistake(source, mutant)
    assert.notEqual(wrong, source, mutant.name)
    assert.doesNotThrow(() => stripTypeScriptTypes(wrong), mutant.name)
  }
  for (const { scene } of MUTANTS) {
    assert.ok(scene === undefined || SCENES.some(({ name }) => name === scene))
  }
  const names = new Set(MUTANTS.map(({ name }) => name))
  assert.equal(names.size, MUTANTS.length, 'two mutants have the same name')
})
