import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { test } from 'node:test'
import { runTranscript } from '../../tools/test-helpers/transcript.ts'
import { ScriptedEnsemble } from './testing/scripted-ensemble.ts'

const DATA = new URL('./testdata/', import.meta.url).pathname
const files = globSync('*.txt', { cwd: DATA }).sort()

test('transcripts exist', () => {
  assert.ok(files.length >= 8)
})

for (const file of files) {
  test(`transcript ${file}`, () => {
    const ensemble = new ScriptedEnsemble()
    runTranscript(`${DATA}${file}`, command => ensemble.run(command))
  })
}
