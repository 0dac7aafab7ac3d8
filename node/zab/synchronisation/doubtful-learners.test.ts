/** How a leader synchronises Apache's learners, which cannot prove that their history is equal. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, type Zxid } from '../../../lib/wire/ids.ts'
import { ProtocolFeature, packetName } from '../../../lib/wire/records/quorum.ts'
import { PeerCore } from '../core.ts'
import type { LearnerHandle } from '../leading/learner-handle.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { promisedHandle } from '../testing/handles.ts'
import { emptyState } from '../testing/state.ts'
import { LearnerSync } from './leader-sync.ts'

const ID = 2
const LAST = makeZxid(1, 20)

/** A leader in epoch 2, whose history ends with `LAST`. */
class LeaderStub {
  readonly core: PeerCore
  readonly warnings: string[] = []
  readonly #sync: LearnerSync
  #links = 0

  constructor() {
    const config = membership(3, 0)
    this.core = new PeerCore({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(1), config, config)
    for (let i = 1; i <= 20; i++) {
      this.core.history.append({ zxid: makeZxid(1, i), bytes: new Uint8Array(10) })
      this.core.history.deliverNext()
    }
    this.#sync = new LearnerSync(this.core, new Map(), {
      epoch: () => 2,
      committedTo: () => this.core.history.delivered,
      close: ({ link }) => this.core.emit({ do: 'close', link, reason: 'it must return' }),
      onSyncing: () => undefined,
    })
  }

  /** The first two packets on a new link from the learner. */
  firstSent(last: Zxid, features: number = 0): readonly [string, LearnerHandle] {
    const handle = promisedHandle(ID, { link: ++this.#links, last, features })
    const effects = this.core.beginStep()
    this.#sync.begin(handle)
    const sent = effects.flatMap(effect => {
      if (effect.do === 'sendSnapshot') return ['SNAP']
      if (effect.do === 'close') return ['closed']
      if (effect.do === 'note' && effect.isWarning) this.warnings.push(effect.event)
      return effect.do === 'send' ? effect.packets.map(({ type }) => packetName(type)) : []
    })
    return [sent.slice(0, 2).join(', '), handle]
  }

  acknowledge(handle: LearnerHandle): void {
    handle.newLeaderAcked()
    this.#sync.onSynced(handle)
  }
}

test("a restarted Apache learner gets a SNAP even if its last zxid equals the leader's", () => {
  for (const last of [LAST, makeZxid(1, 7)]) {
    const leader = new LeaderStub()
    const [first, handle] = leader.firstSent(last)
    assert.equal(first, 'SNAP, NEWLEADER')
    leader.acknowledge(handle)
    assert.match(
      leader.firstSent(LAST)[0],
      /^DIFF/,
      'a process that the leader has synchronised before gets a DIFF',
    )
    leader.core.survey.doubtDisk(ID)
    assert.equal(leader.firstSent(LAST)[0], 'SNAP, NEWLEADER', 'the member was restarted')
  }
})

test('learners that can prove their history, and empty ones, get a DIFF', () => {
  const leader = new LeaderStub()
  assert.equal(leader.firstSent(LAST, ProtocolFeature.ancestry)[0], 'ANCESTRY, DIFF')
  assert.match(leader.firstSent(makeZxid(0, 0))[0], /^DIFF/)
})

test('a learner with a longer log gets a TRUNC first, and the SNAP when it reconnects', () => {
  const leader = new LeaderStub()
  assert.equal(leader.firstSent(makeZxid(1, 25))[0], 'TRUNC, closed')
  assert.deepEqual(leader.warnings, ['truncates the log of an Apache member'])
  assert.equal(leader.firstSent(LAST)[0], 'SNAP, NEWLEADER')
  // If the log cannot be truncated there, the learner must still get a SNAP at its next attempt.
  const other = new LeaderStub()
  assert.equal(other.firstSent(makeZxid(1, 25))[0], 'TRUNC, closed')
  assert.equal(other.firstSent(makeZxid(1, 25))[0], 'TRUNC, NEWLEADER')
})
