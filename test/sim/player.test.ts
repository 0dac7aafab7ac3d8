import assert from 'node:assert/strict'
import { test } from 'node:test'
import { play } from './io/play.ts'

test('an error in the thread fails its job, and the next job is played', {
  tags: ['slow'],
}, async () => {
  await assert.rejects(
    play({ seed: 1, scene: 'none' }),
    /the scene is in the table.*--scene "none" --seed 1/,
  )
  assert.ok((await play({ seed: 3 })).writes > 0)
})
