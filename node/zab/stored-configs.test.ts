import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../lib/wire/ids.ts'
import { DEFAULT_ZAB_OPTIONS } from './options.ts'
import { Peer } from './peer.ts'
import { membership } from './testing/configs.ts'
import { termsOf } from './testing/disks.ts'
import { emptyState } from './testing/state.ts'

const OPTIONS = { ...DEFAULT_ZAB_OPTIONS, me: 1, isReconfigEnabled: true }
const configAt = (epoch: number, counter: number) => ({
  ...membership(3, 0),
  version: makeZxid(epoch, counter),
})

test('a proposed configuration from before the snapshot is erased if the terms lack it', () => {
  const last = makeZxid(5, 3)
  const state = {
    ...emptyState(5),
    lastLogged: last,
    delivered: last,
    recent: { base: last, entries: [] },
    lineage: { terms: termsOf('2a:6 3b:2 5c:3'), recovery: undefined },
  }
  for (const [what, proposed, isKept] of [
    ['beyond the end of its epoch', configAt(2, 7), false],
    ['in an epoch without transactions', configAt(4, 1), false],
    ['in the history', configAt(2, 6), true],
    ['older than all terms', configAt(1, 9), true],
  ] as const) {
    const peer = new Peer(OPTIONS, state, configAt(1, 0), proposed)
    const isStored = peer.step({ on: 'start' }).some(effect => effect.do === 'persist')
    deepEqual([peer.describe().lastSeenConfig === proposed, isStored], [isKept, !isKept], what)
  }
})

test('a committed configuration whose step was dropped is stored when the role has ended', () => {
  for (const stored of [configAt(1, 0), configAt(1, 5)]) {
    const peer = new Peer(OPTIONS, emptyState(1), configAt(1, 5))
    peer.step({ on: 'start' })
    peer.step({ on: 'diskFailed', reason: 'a test' })
    const state = { ...emptyState(1), configs: { committed: stored, lastSeen: stored } }
    const effects = peer.step({ on: 'settled', generation: 1, state })
    const [step] = effects.flatMap(effect => (effect.do === 'persist' ? effect.steps : []))
    const written = step?.step === 'config' ? step.committed.version : stored.version
    equal(written, makeZxid(1, 5))
  }
})
