import { deepEqual, equal, ok } from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import type { WebSocket } from 'ws'
import type { Timers } from '../../../lib/base/ports.ts'
import { Slices } from '../../../lib/base/slices.ts'
import type { LiveMessage } from '../../../lib/wire/live.ts'
import { silentMember } from '../../../lib/wire/live-member.ts'
import { FAKE_QUORUM, fakeView } from '../../admin/testing/view.ts'
import type { AdminView, QuorumView } from '../../admin/view.ts'
import { NO_LOG } from '../../pipeline/testing/member.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { LiveState } from './live-state.ts'
import type { MemberProbe } from './member-probe.ts'

/** The part of a WebSocket that the tests need. `bufferedAmount`: what the page has not read. */
class Page extends EventEmitter {
  readonly OPEN = 1
  readyState = 1
  bufferedAmount = 0
  readonly sent: string[] = []

  send(text: string): void {
    this.sent.push(text)
  }

  terminate(): void {
    this.readyState = 3
    this.emit('close')
  }
}

/** The test fires the timers. No other member is queried. */
function scene(view: Partial<AdminView> = {}) {
  const alarms = new Set<() => void>()
  const soon: (() => void)[] = []
  let quorum: QuorumView = FAKE_QUORUM
  const timers: Timers = {
    ...systemTimers,
    soon: callback => void soon.push(callback),
    every: (_ms, ring) => {
      alarms.add(ring)
      return { cancel: () => void alarms.delete(ring) }
    },
  }
  let calls = 0
  const known = { id: 1, isVoter: true, address: null, admin: null }
  const self = () => ({ ...silentMember(known, 'leading', null), znodes: ++calls })
  const live = new LiveState({
    view: fakeView({ quorum: () => quorum, ...view }),
    probe: { self, others: () => {}, adminUrls: () => new Map() } as unknown as MemberProbe,
    // Time stands still, so short answers come at once.
    slices: new Slices({ monotonicMs: () => 0 }, systemTimers),
    clock: systemClock,
    timers,
    log: NO_LOG,
    isWritable: false,
    hasOwnPort: false,
  })
  const add = (): Page => {
    const page = new Page()
    live.add(page as unknown as WebSocket)
    return page
  }
  /** The member reports changes of the ensemble, several at a time. */
  const change = (changes: Partial<QuorumView>): void => {
    quorum = { ...quorum, ...changes }
    live.changed()
    live.changed()
    for (const callback of soon.splice(0)) callback()
  }
  return { add, alarms, change, calls: () => calls }
}

test('a member without a connected page does not poll', () => {
  const { add, alarms, calls } = scene()
  equal(calls() + alarms.size, 0)
  const [first, second] = [add(), add()]
  equal(calls(), 1)
  first.terminate()
  ok(alarms.size > 0)
  second.terminate()
  equal(alarms.size, 0)
})

test('a page that does not read is disconnected, and the others continue', () => {
  const { add, alarms } = scene()
  const [slow, quick] = [add(), add()]
  slow.bufferedAmount = 2 << 20
  const [tick] = alarms
  tick?.()
  deepEqual([slow.readyState, slow.sent.length], [3, 1])
  deepEqual([quick.readyState, quick.sent.length], [1, 2])
})

test('a change in the ensemble is reported at once, and kept for the next page', () => {
  const { add, change, calls } = scene()
  change({ epoch: 7, leaderId: 4 })
  equal(calls(), 0)
  const page = add()
  const messages = (): readonly LiveMessage[] => page.sent.map(text => JSON.parse(text))
  const [state] = messages()
  deepEqual(state?.type === 'state' && state.events.map(({ text }) => text), [
    `member 1 started and became the leader in epoch ${FAKE_QUORUM.epoch}`,
    'member 4 was elected and leads',
  ])
  change({ phase: 'election', leaderId: undefined })
  equal(calls(), 2)
  change({ phase: 'broadcast', epoch: 8, leaderId: 1 })
  deepEqual(
    messages().flatMap(message => (message.type === 'event' ? message.event.text : [])),
    ['member 1 was elected and leads'],
  )
})

test('a query that fails is answered with an error, and the page can ask again', () => {
  const { add } = scene({
    watchesByPath: () => {
      throw new RangeError('Invalid string length')
    },
  })
  const page = add()
  const ask = (question: object): unknown => {
    page.emit('message', Buffer.from(JSON.stringify(question)))
    return JSON.parse(page.sent.at(-1)!)
  }
  const error = 'the query failed; the log of the member has the cause'
  for (let id = 1; id < 10; id++) {
    deepEqual(ask({ ask: 'watches', id }), { type: 'answer', id, error })
  }
})
