import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { play } from './io/play.ts'
import { NAMED_PAIRS } from './remedies/named-pairs.ts'

const RANDOM_SCENES = 12

for (const scene of Object.keys(NAMED_PAIRS)) {
  test(`no client is worse off when ${scene}`, { tags: ['slow'] }, async () => {
    await play({ seed: 1, scene, isPaired: true })
  })
}

test('a distant leader stays when its line has just begun to lose packets', {
  tags: ['slow'],
}, async () => {
  await play({ seed: 613, isPaired: true })
})

test('a former leader keeps its clients while it joins its successor over a very slow line', {
  tags: ['slow'],
}, async () => {
  await play({ seed: 731, isPaired: true })
})

test('no client is worse off in random scenes', { tags: ['slow'] }, async () => {
  for (const seed of seeds(RANDOM_SCENES)) await play({ seed, isPaired: true })
})
