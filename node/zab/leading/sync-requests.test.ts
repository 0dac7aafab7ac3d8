import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, type PeerId } from '../../../lib/wire/ids.ts'
import { PeerCore } from '../core.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { upToDateHandle } from '../testing/handles.ts'
import { sentDuring } from '../testing/sent-packets.ts'
import { emptyState } from '../testing/state.ts'
import { Broadcast } from './broadcast.ts'
import type { LearnerHandle } from './learner-handle.ts'
import { SyncRequests } from './sync-requests.ts'

const APACHE = 7
const OURS = 8

/** An established leader with an Apache learner on link 7 and a zkcluster learner on link 8. */
class Stage {
  readonly core: PeerCore
  readonly syncs: SyncRequests
  readonly broadcast: Broadcast
  readonly #handles: Map<PeerId, LearnerHandle>
  #proposed = 0

  constructor() {
    const options = { ...DEFAULT_ZAB_OPTIONS, me: 1 }
    const config = membership(3, 0)
    this.core = new PeerCore(options, emptyState(1), config, config)
    this.#handles = new Map()
    for (const [id, link, features] of [
      [2, APACHE, 0],
      [3, OURS, 1],
    ] as const) {
      this.#handles.set(id, upToDateHandle(id, { link, features }))
    }
    this.syncs = new SyncRequests(this.core, this.#handles)
    this.broadcast = new Broadcast(this.core, this.#handles, this.syncs, 1)
    this.broadcast.refresh()
  }

  /** The packets that `link` gets during `act`, as `COMMIT 3`. */
  sent(link: number, act: () => void): string[] {
    return sentDuring(this.core, link, act)
  }

  propose(count: number): void {
    for (let i = 0; i < count; i++) {
      const entry = { zxid: makeZxid(1, ++this.#proposed), bytes: new Uint8Array(1) }
      this.broadcast.propose([entry], undefined)
    }
  }

  /** Reports that all proposals are durable on a quorum. */
  commit(): void {
    this.broadcast.onDurable(this.core.history.last, true)
    this.broadcast.onAck(this.#handles.get(3)!, this.core.history.last)
  }

  answerPing(): void {
    for (const handle of this.#handles.values()) handle.pingAnswered(true)
    this.syncs.onPingAnswer(this.broadcast.lastProposed)
  }
}

test('a sync from an Apache learner is answered at once if no proposal is pending', () => {
  const stage = new Stage()
  assert.deepEqual(
    stage.sent(APACHE, () => stage.syncs.add(1, APACHE, stage.broadcast.lastProposed)),
    ['SYNC 0'],
  )
})

test('a sync from an Apache learner is answered before the commits of later writes', () => {
  const stage = new Stage()
  const sent = stage.sent(APACHE, () => {
    stage.propose(2)
    stage.syncs.add(1, APACHE, stage.broadcast.lastProposed)
    stage.propose(2)
    stage.syncs.add(2, APACHE, stage.broadcast.lastProposed)
    stage.commit()
  })
  assert.deepEqual(
    sent.filter(text => !text.startsWith('PROPOSAL')),
    ['COMMIT 1', 'COMMIT 2', 'SYNC 0', 'COMMIT 3', 'COMMIT 4', 'SYNC 0'],
  )
})

// In ZOOKEEPER-1675 and 2136, after `sync` a client read old data.
test('a sync from a zkcluster learner waits until a quorum has answered a ping', () => {
  const stage = new Stage()
  const { lastProposed } = stage.broadcast
  assert.deepEqual(
    stage.sent(OURS, () => stage.syncs.add(1, OURS, lastProposed)),
    ['PING 0'],
  )
  assert.deepEqual(
    stage.sent(OURS, () => stage.answerPing()),
    ['SYNC 0'],
  )
})

test('the answer to a zkcluster learner contains the last zxid before the sync', () => {
  const stage = new Stage()
  const sent = stage.sent(OURS, () => {
    stage.propose(2)
    stage.syncs.add(1, OURS, stage.broadcast.lastProposed)
    stage.propose(1)
    stage.commit()
    stage.answerPing()
    stage.syncs.answer()
  })
  assert.deepEqual(sent.slice(-2), ['COMMIT 3', 'SYNC 2'])
})

test('syncs of a closed link are dropped', () => {
  const stage = new Stage()
  const sent = stage.sent(APACHE, () => {
    stage.propose(1)
    stage.syncs.add(1, APACHE, stage.broadcast.lastProposed)
    stage.syncs.forget(APACHE)
    stage.commit()
  })
  assert.ok(!sent.includes('SYNC 0'))
})
