import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, type PeerId, zxid } from '../../../lib/wire/ids.ts'
import { PeerCore } from '../core.ts'
import { AlarmName } from '../inputs.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership, reconfigTxn } from '../testing/configs.ts'
import { upToDateHandle } from '../testing/handles.ts'
import { sentDuring } from '../testing/sent-packets.ts'
import { Broadcast } from './broadcast.ts'
import type { LearnerHandle } from './learner-handle.ts'
import { SyncRequests } from './sync-requests.ts'

/** Member 1 leads members 2 and 3. Link numbers equal member ids, and all disks are fast. */
class Stage {
  readonly core: PeerCore
  readonly broadcast: Broadcast
  readonly handles: Map<PeerId, LearnerHandle> = new Map()
  isDiskQuick = true
  #proposed = 0

  constructor() {
    const recent = { base: zxid(0n), entries: [] }
    const epochs = { acceptedEpoch: 1, currentEpoch: 1 }
    const config = membership(3, 0)
    const state = { lastLogged: zxid(0n), delivered: zxid(0n), ...epochs, recent }
    const options = { ...DEFAULT_ZAB_OPTIONS, me: 1, isReconfigEnabled: true }
    this.core = new PeerCore(options, state, config, config)
    for (const id of [2, 3]) this.join(id)
    const syncs = new SyncRequests(this.core, this.handles)
    this.broadcast = new Broadcast(this.core, this.handles, syncs, 1)
    this.broadcast.refresh()
  }

  join(id: PeerId): LearnerHandle {
    const handle = upToDateHandle(id)
    this.handles.set(id, handle)
    return handle
  }

  propose(): void {
    const entry = { zxid: makeZxid(1, ++this.#proposed), bytes: new Uint8Array(1) }
    this.broadcast.propose([entry], undefined)
  }

  /** The leader and then the members `ids` report that the whole log is durable. */
  log(...ids: readonly PeerId[]): void {
    this.broadcast.onDurable(this.core.history.last, this.isDiskQuick)
    for (const id of ids) this.broadcast.onAck(this.handles.get(id)!, this.core.history.last)
  }

  /** Commits writes one after the other. Member 2 is always the first follower to acknowledge. */
  write(count: number): void {
    for (let i = 0; i < count; i++) {
      this.propose()
      this.log(2, 3)
    }
  }

  /** The packets that a follower gets during `act`, as `COMMIT 3`. */
  sent(to: PeerId, act: () => void): string[] {
    return sentDuring(this.core, to, act)
  }

  /** Whether member 3 gets the next proposal at once, and not only with its commit. */
  isAsked(): boolean {
    const isAsked = this.sent(3, () => this.propose()).length > 0
    this.log(2, 3)
    return isAsked
  }
}

test('a follower whose ack is not needed gets each proposal together with its commit', () => {
  const stage = new Stage()
  stage.write(31)
  assert.deepEqual(
    stage.sent(3, () => stage.propose()),
    ['PROPOSAL 32'],
  )
  stage.log(2, 3)
  assert.deepEqual(
    stage.sent(3, () => stage.propose()),
    [],
  )
  assert.deepEqual(
    stage.sent(2, () => stage.propose()),
    ['PROPOSAL 34'],
  )
  const commits = ['PROPOSAL 33', 'COMMIT 33', 'PROPOSAL 34', 'COMMIT 34']
  assert.deepEqual(
    stage.sent(3, () => stage.log(2)),
    commits,
  )
})

test('after a late commit all followers get proposals at once, for the next 100 to 250 writes', () => {
  const stage = new Stage()
  stage.write(32)
  stage.propose()
  assert.deepEqual(
    stage.sent(3, () => stage.broadcast.onAlarm()),
    ['PROPOSAL 33'],
  )
  assert.deepEqual(
    stage.sent(3, () => stage.log(2)),
    ['COMMIT 33'],
  )
  let writes = 1
  while (stage.isAsked()) writes++
  assert.ok(writes > 100 && writes < 250, `${writes} writes until proposals are deferred again`)
})

test('if the commit is not late yet, the alarm is set again', () => {
  const stage = new Stage()
  stage.write(32)
  stage.propose()
  stage.log(2)
  stage.propose()
  const effects = stage.core.beginStep()
  stage.broadcast.onAlarm()
  assert.deepEqual(effects, [{ do: 'setAlarm', name: AlarmName.deferred, afterMs: 10 }])
  assert.deepEqual(
    stage.sent(3, () => stage.broadcast.onAlarm()),
    ['PROPOSAL 34'],
  )
})

test('the choice changes when the other follower becomes the faster one', () => {
  const stage = new Stage()
  stage.write(32)
  for (let i = 0; i < 1100; i++) {
    stage.propose()
    stage.log(3, 2)
  }
  assert.deepEqual(
    stage.sent(3, () => stage.propose()),
    [`PROPOSAL ${32 + 1100 + 1}`],
  )
  assert.deepEqual(
    stage.sent(2, () => stage.propose()),
    [],
  )
})

test('a single slow ack does not change the choice', () => {
  const stage = new Stage()
  stage.write(31)
  stage.propose()
  stage.log(3, 2)
  assert.deepEqual(
    stage.sent(3, () => stage.propose()),
    [],
  )
})

test('if writes are rare, all followers are compared again after some time', () => {
  const stage = new Stage()
  stage.write(32)
  for (let halfTick = 0; halfTick < 32; halfTick++) stage.broadcast.onTick()
  assert.ok(!stage.isAsked())
  assert.ok(stage.isAsked())
})

test("no proposal is deferred if the leader's own disk is the slowest", () => {
  const stage = new Stage()
  stage.write(31)
  for (let i = 0; i < 10; i++) {
    stage.propose()
    for (const handle of stage.handles.values()) {
      stage.broadcast.onAck(handle, stage.core.history.last)
    }
  }
  assert.deepEqual(
    stage.sent(3, () => stage.propose()),
    ['PROPOSAL 42'],
  )
})

test('no proposal is deferred with a slow disk, with many writes in flight, or during a reconfig', () => {
  const slow = new Stage()
  slow.isDiskQuick = false
  slow.write(64)
  assert.ok(slow.isAsked())

  const busy = new Stage()
  busy.write(32)
  const sent = busy.sent(3, () => {
    for (let i = 0; i < 9; i++) busy.propose()
  })
  assert.deepEqual(
    sent,
    [33, 34, 35, 36, 37, 38, 39, 40, 41].map(at => `PROPOSAL ${at}`),
  )

  const changing = new Stage()
  changing.write(32)
  const config = { ...membership(3, 1), version: makeZxid(1, 33) }
  const entry = { zxid: makeZxid(1, 33), bytes: reconfigTxn(config) }
  assert.deepEqual(
    changing.sent(3, () => changing.broadcast.propose([entry], config)),
    ['PROPOSAL 33'],
  )
})

test('if the follower without deferral is lost, the other one gets the missing proposals', () => {
  const stage = new Stage()
  stage.write(32)
  stage.propose()
  stage.handles.delete(2)
  const sent = stage.sent(3, () => stage.broadcast.refresh())
  assert.deepEqual(sent, ['PROPOSAL 33'])
})

test('a lost follower gets no deferred proposals', () => {
  const stage = new Stage()
  stage.write(32)
  stage.propose()
  stage.handles.delete(3)
  const lost = stage.sent(3, () => {
    stage.broadcast.refresh()
    stage.log(2)
  })
  assert.deepEqual(lost, [])
})
