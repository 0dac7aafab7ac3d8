import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, NO_ZXID, type PeerId } from '../../../lib/wire/ids.ts'
import { PeerCore } from '../core.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { upToDateHandle } from '../testing/handles.ts'
import { emptyState } from '../testing/state.ts'
import { HandOver } from './hand-over.ts'
import type { LearnerHandle } from './learner-handle.ts'

interface Scenario {
  readonly preferred?: readonly PeerId[]
  /** Members that have not written the last transaction. */
  readonly behind?: readonly PeerId[]
  /** Members that do not answer the leader's ping. */
  readonly silent?: readonly PeerId[]
  /** Members that answer that they are short of disk space. */
  readonly full?: readonly PeerId[]
  readonly isOverdue?: boolean
  readonly to?: PeerId
  readonly extraWaitMs?: number
}

/** A hand-over of member 1, after the answers to its ping. */
function begun({ behind = [], silent = [], full = [], to, ...request }: Scenario) {
  const config = membership(3, 0)
  const core = new PeerCore({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(1), config, config)
  core.history.append({ zxid: makeZxid(1, 1), bytes: new Uint8Array(0) })
  core.history.deliverNext()
  const handles = [2, 3].map((id): [PeerId, LearnerHandle] => {
    const last = behind.includes(id) ? NO_ZXID : core.history.last
    const handle = upToDateHandle(id, { features: 1, last })
    handle.pingSent(1)
    if (!silent.includes(id)) handle.pingAnswered(!full.includes(id))
    return [id, handle]
  })
  return { core, handOver: new HandOver(core, new Map(handles), { ...request, to }, 1) }
}

/** The successor that member 1 chooses. */
function successor(scenario: Scenario): PeerId | undefined {
  const { core, handOver } = begun(scenario)
  if (scenario.isOverdue === true) handOver.onAlarm()
  handOver.tryFinish()
  return core.takeDeparture()?.next
}

test('the successor is a preferred member, if there is one', () => {
  assert.deepEqual(
    [[2, 3], [2], [3], []].map(preferred => successor({ preferred })),
    [3, 2, 3, 3],
  )
  assert.equal(successor({ preferred: [3], to: 2 }), 2)
})

test('the successor has answered since the request', () => {
  assert.equal(successor({ silent: [3] }), 2)
  assert.equal(successor({ silent: [3], to: 3 }), undefined)
  assert.equal(successor({ silent: [3], preferred: [3] }), undefined)
  assert.equal(successor({ silent: [3], preferred: [3], isOverdue: true }), 2)
})

test('the successor has written everything', () => {
  assert.deepEqual(
    [[], [3], [2, 3]].map(behind => successor({ behind })),
    [3, 2, undefined],
  )
})

test('a leader does not hand over by itself to a voter whose disk has filled up meanwhile', () => {
  const mayBegin = (scenario: Scenario): boolean => begun(scenario).handOver.mayBegin
  assert.equal(mayBegin({ to: 2, extraWaitMs: 0, full: [2] }), false)
  assert.equal(mayBegin({ to: 2, extraWaitMs: 0, full: [3] }), true)
  assert.equal(mayBegin({ to: 2, full: [2] }), true, 'an administrator has asked for that voter')
  assert.equal(mayBegin({ full: [2, 3] }), true, 'the leader is stopping')
})
