import assert from 'node:assert/strict'
import { test } from 'node:test'
import { votersOf } from '../../../lib/wire/config-string.ts'
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { parseDiskReport, printDiskReport } from '../../../lib/wire/disk-report.ts'
import { SenderState } from '../../../lib/wire/frames/notification.ts'
import { makeZxid, type PeerId } from '../../../lib/wire/ids.ts'
import { MembershipTracker } from '../membership/membership-tracker.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { Peer } from '../peer.ts'
import { EPOCH_MAX } from '../synchronisation/epochs.ts'
import { membership } from '../testing/configs.ts'
import { diskOf, termsOf } from '../testing/disks.ts'
import { coreOf, voteFor } from '../testing/driver.ts'
import { emptyState } from '../testing/state.ts'
import {
  configWithChosenRoles,
  mustEndSessions,
  planRecovery,
  type RecoverySituation,
  recoveryRefusal,
  stateToken,
} from './recovery.ts'
import { replacesByRecovery } from './verdict.ts'

const CONFIG = membership(3, 1)
const WALL_MS = Date.UTC(2026, 0, 2)

function plan(
  voters: readonly PeerId[] | undefined,
  isReconfigEnabled: boolean,
  situation: Partial<RecoverySituation> = {},
) {
  const heard = [diskOf('1b:9', { ensembleId: 0xcdn, lastWriteMs: WALL_MS + 5 })]
  const members = new MembershipTracker(CONFIG, CONFIG, isReconfigEnabled)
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
  assert.equal(
    recoveryRefusal(1, undefined, new MembershipTracker(CONFIG, CONFIG, true)),
    undefined,
  )
  assert.match(
    recoveryRefusal(4, undefined, new MembershipTracker(CONFIG, CONFIG, true)) ?? '',
    /must be one of the voters/,
  )
  assert.match(
    recoveryRefusal(1, [1, 7], new MembershipTracker(CONFIG, CONFIG, true)) ?? '',
    /no server line for 7/,
  )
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
    return replacesByRecovery(
      parseDiskReport(printDiskReport(chosen))!,
      diskOf('1a:20', { lastWriteMs }),
    )
  }
  assert.ok(replacesWriteAt(WALL_MS, true))
  assert.ok(replacesWriteAt(WALL_MS + 100, false))
  assert.ok(!replacesWriteAt(WALL_MS + 100, true))
})

test('a recovery does not replace a later one with a lower epoch', () => {
  const { recovery } = plan(undefined, false)
  const later = { ...recovery, epoch: recovery.epoch - 1, timeMs: recovery.timeMs + 1 }
  assert.ok(!replacesByRecovery(diskOf('1a:9', { recovery }), diskOf('1a:20', { recovery: later })))
})

test('a member writes a recovery between two roles, and reports it once that is durable', () => {
  const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(1), membership(3, 0))
  peer.step({ on: 'start' })
  peer.step({ on: 'recover', order: { voters: [1], wallMs: 0, sessions: 0, id: 6n } })
  const settled = (generation: number) =>
    peer.step({ on: 'settled', generation, state: emptyState(1) }).flatMap((effect): string[] => {
      if (effect.do === 'persist') return effect.steps.map(({ step }) => step)
      return ['activate', 'settle', 'recovered'].filter(name => name === effect.do)
    })
  assert.deepEqual(settled(1), [
    'activate',
    'acceptedEpoch',
    'lineage',
    'currentEpoch',
    'ensembleId',
    'settle',
  ])
  assert.deepEqual([settled(1), settled(2)[0]], [[], 'recovered'])
  assert.partialDeepStrictEqual(peer.describe(), { role: 'leading', ensembleId: 7n })
})

test('the voters of a recovery count after a restart, and on the listed members that hear of it', () => {
  const recovery = { epoch: 20, timeMs: 9, replaced: [], voters: [2], observers: [1, 3] }
  for (const [from, voters] of [
    [undefined, 1],
    [2, 1],
    [9, 3],
  ] as const) {
    const lineage = from === undefined ? { terms: [], recovery } : undefined
    const peer = new Peer(
      { ...DEFAULT_ZAB_OPTIONS, me: 1 },
      { ...emptyState(1), lineage },
      membership(3, 0),
    )
    peer.step({ on: 'start' })
    if (from !== undefined)
      peer.step({
        on: 'vote',
        from,
        notification: voteFor(2, 'looking', { disk: diskOf('1a:2', { recovery }) }),
      })
    assert.equal(votersOf(peer.describe().committedConfig).length, voters)
  }
})

test('a recovery is refused while the Apache members are a quorum', () => {
  const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 1 }, emptyState(1), membership(3, 0))
  peer.step({ on: 'start' })
  for (const from of [2, 3]) peer.step({ on: 'vote', from, notification: voteFor(from) })
  assert.match(peer.recoveryRefusal([1]) ?? '', /stop members 2, 3 first/)
  peer.step({ on: 'peerDown', peer: 3 })
  assert.equal(peer.recoveryRefusal([1]), undefined)
})

test('the token of a decision changes with the data that was shown, but not with served writes', () => {
  const recovery = { epoch: 20, timeMs: 9, replaced: [], voters: [], observers: [] }
  const shown = diskOf('1a:2')
  for (const [own, other, isServing, isSame] of [
    [diskOf('1a:3'), shown, true, true],
    [diskOf('1a:3'), shown, false, false],
    [{ ...shown, ensembleId: 7n }, shown, true, false],
    [shown, { ...shown, recovery }, true, false],
  ] as const) {
    const token = (...disks: DiskReport[]) => stateToken(new Map(disks.entries()), isServing)
    assert.equal(token(own, other) === token(shown, shown), isSame)
  }
})

test('groups and weights end when a recovery changes a role', () => {
  const config = membership(3, 0, 'group.1=1:2:3\nweight.1=0')
  const after = (voters: number[], observers: number[]) =>
    configWithChosenRoles(config, { voters, observers })
  const { groups, weights } = after([1], [2, 3])
  assert.deepEqual([groups, weights.size], [[], 0])
  assert.equal(after([1, 2, 3], []), config)
  assert.equal(after([9], [1, 2, 3]), config)
  const members = new MembershipTracker(config, config, true)
  assert.match(recoveryRefusal(1, undefined, members) ?? '', /weight 0.*--voters 1`/)
  assert.match(recoveryRefusal(1, [1, 2, 3], members) ?? '', /weight 0/)
  assert.equal(recoveryRefusal(1, [1], members), undefined)
  assert.equal(recoveryRefusal(2, [1, 2, 3], members), undefined)
})

test('a recovery records what it has heard, and inherits what the previous one replaced', () => {
  const recovery = { epoch: 5, timeMs: 900_000, replaced: [2n], voters: [], observers: [] }
  const heard = [
    diskOf('1a:7', { ensembleId: 5n, acceptedEpoch: 99 }),
    diskOf('1a:3', { ensembleId: 0n, acceptedEpoch: EPOCH_MAX }),
  ]
  const order = {
    heard,
    isCutOff: true,
    isLeading: false,
    sessions: 0,
    voters: undefined,
    wallMs: 0,
    id: 1n,
  }
  const planned = planRecovery(order, diskOf('1a:2', { recovery }), coreOf().members).recovery
  assert.deepEqual(
    [planned.timeMs, planned.replaced, planned.scope],
    [900_000, [0xaan, 4n, 2n], { cutOffAt: makeZxid(1, 7), closings: 1, heard: 2 }],
  )
  assert.ok(planned.epoch > 99 && planned.epoch < EPOCH_MAX)
})
