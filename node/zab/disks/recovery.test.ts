import assert from 'node:assert/strict'
import { test } from 'node:test'
import { votersOf } from '../../../lib/wire/config-string.ts'
import { parseReport, printReport } from '../../../lib/wire/disk-report.ts'
import { makeZxid, type PeerId } from '../../../lib/wire/ids.ts'
import { SenderState } from '../../../lib/wire/notification.ts'
import { Members } from '../members.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { Peer } from '../peer.ts'
import { membership } from '../testing/configs.ts'
import { diskOf, termsOf } from '../testing/disks.ts'
import { emptyState } from '../testing/state.ts'
import { mustEndSessions, planRecovery, recoveryRefusal, type Situation } from './recovery.ts'
import { replaces } from './verdict.ts'

const CONFIG = membership(3, 1)
const WALL_MS = Date.UTC(2026, 0, 2)

function plan(
  voters: readonly PeerId[] | undefined,
  isReconfigEnabled: boolean,
  situation: Partial<Situation> = {},
) {
  const heard = [diskOf('1b:9', { ensembleId: 0xcdn, lastWriteMs: WALL_MS + 5 })]
  const members = new Members(CONFIG, CONFIG, isReconfigEnabled)
  const order = { voters, wallMs: WALL_MS, id: 2n, sessions: 3 }
  const known = { heard, isLeading: false, isCutOff: false, ...situation }
  return planRecovery({ ...order, ...known }, diskOf('1a:9'), members)
}

test('a recovery covers every disk that was heard, also one whose clock is ahead', () => {
  const { recovery } = plan(undefined, false)
  const roles = { voters: [], observers: [] }
  assert.deepEqual(recovery, {
    epoch: 86_400,
    timeMs: WALL_MS + 5,
    replaced: [0xaan, 0xccn],
    ...roles,
    scope: { cutOffAt: -1n, closings: 3, heard: 2 },
  })
})

test('fewer voters are a new configuration with reconfig, and a record without it', () => {
  const [dynamic, filed] = [plan([1, 4], true), plan([1, 4], false)]
  for (const each of [dynamic, filed]) {
    assert.deepEqual(
      votersOf(each.membership).map(({ id }) => id),
      [1, 4],
    )
  }
  assert.deepEqual([dynamic.membership.version, dynamic.recovery.voters], [makeZxid(86_400, 0), []])
  assert.deepEqual([filed.membership.version, filed.recovery.observers], [CONFIG.version, [2, 3]])
})

test('the chosen member needs a vote, and every voter a server line', () => {
  assert.equal(recoveryRefusal(1, undefined, CONFIG), undefined)
  assert.match(recoveryRefusal(4, undefined, CONFIG) ?? '', /must be one of the voters/)
  assert.match(recoveryRefusal(1, [1, 7], CONFIG) ?? '', /no server line for 7/)
})

test('only the recovery of a listed member ends the role of a leader', () => {
  const roleAfter = (from: PeerId): string => {
    const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(0), membership(1, 1))
    const effects = peer.step({ on: 'start' })
    for (const effect of effects) {
      if (effect.do === 'persist')
        effects.push(...peer.step({ on: 'persisted', token: effect.token }))
    }
    assert.ok(peer.describe().isServing)
    const disk = diskOf('1a:9', { recovery: plan(undefined, false).recovery })
    const vote = { state: SenderState.looking, leader: BigInt(from), zxid: disk.last, round: 1n }
    const rest = { peerEpoch: 86_400n, version: 2, config: undefined, ensembleId: 0n, disk }
    peer.step({ on: 'vote', from, notification: { ...vote, ...rest } })
    return peer.describe().role
  }
  assert.deepEqual([roleAfter(2), roleAfter(7)], ['looking', 'leading'])
})

test('sessions go on only if a leader is chosen with all its voters', () => {
  const ends = (voters: readonly PeerId[] | undefined, isLeading: boolean): boolean =>
    mustEndSessions({
      terms: termsOf('1a:9'),
      recovery: plan(voters, false, { isLeading }).recovery,
    })
  assert.deepEqual([ends(undefined, true), ends([1, 2, 3, 4], true)], [false, false])
  assert.deepEqual([ends(undefined, false), ends([1], true)], [true, true])
})

test('a later leader ends the sessions that the first one left, and no new ones', () => {
  const { recovery } = plan(undefined, false)
  const histories = ['1a:9 86401b:2', '1a:9 86401b:2 86402c:1', '1a:9 86401b:50', '86470z:1']
  assert.deepEqual(
    histories.map(text => mustEndSessions({ terms: termsOf(text), recovery })),
    [true, false, false, false],
  )
})

test('the recovery of a member that was cut off replaces no later write', () => {
  const replacesWriteAt = (lastWriteMs: number, isCutOff: boolean): boolean => {
    const chosen = diskOf('1a:9', { recovery: plan([1], false, { isCutOff }).recovery })
    return replaces(parseReport(printReport(chosen))!, diskOf('1a:20', { lastWriteMs }))
  }
  assert.ok(replacesWriteAt(WALL_MS, true))
  assert.ok(replacesWriteAt(WALL_MS + 100, false))
  assert.ok(!replacesWriteAt(WALL_MS + 100, true))
})

test('a recovery does not replace a later one with a lower epoch', () => {
  const { recovery } = plan(undefined, false)
  const later = { ...recovery, epoch: recovery.epoch - 1, timeMs: recovery.timeMs + 1 }
  assert.ok(!replaces(diskOf('1a:9', { recovery }), diskOf('1a:20', { recovery: later })))
})
