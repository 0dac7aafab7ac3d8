/**
 * A wrong disk does not destroy an ensemble: the quickest scenes of `npm run faults --
 * --wrong-disks`, which plays all of them and also runs Apache. `ZKCLUSTER_SEED=n` repeats the
 * choice of members that lose data or start late.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import type { ServerKind } from '../harness/server.ts'
import { playScene } from './play.ts'
import { SCENES } from './scenes.ts'

const OURS: readonly ServerKind[] = ['ours', 'ours', 'ours']
const MIXED: readonly ServerKind[] = ['ours', 'apache', 'ours']
const QUICK: readonly (readonly [name: string, kinds: readonly ServerKind[]])[] = [
  ['majority-empty', OURS],
  ['log-volume-majority', OURS],
  ['old-member', OURS],
  ['old-data-later-epochs', OURS],
  ['old-majority', OURS],
  ['foreign-equal', MIXED],
]

for (const [name, kinds] of QUICK) {
  void test(`${name}, ${kinds.join(' ')}, seed ${SEED}`, async context => {
    const scene = SCENES.find(candidate => candidate.name === name)
    assert.ok(scene !== undefined, `there is a scene ${name}`)
    const { faults, notes } = await playScene(scene, { kinds, seed: SEED, hasAftermath: false })
    for (const note of notes) context.diagnostic(note)
    assert.deepEqual(faults, [], scene.title)
  })
}
