import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { counterOf, makeZxid, NO_ZXID, zxid } from '../../../lib/wire/ids.ts'
import { quorumRule } from '../../../lib/wire/quorum-rule.ts'
import { membership } from '../testing/configs.ts'
import { diskOf } from '../testing/disks.ts'
import { acknowledgedZxidOf, judgeDisks, judgeRecovery, replacesByRecovery } from './verdict.ts'

const OTHER = { ensembleId: 0xcdn }
const SESSIONS = { znodes: 0, lastWrite: NO_ZXID }
const UPTO_9 = { committed: makeZxid(1, 9) }
/** After the first transaction `m` of a term, and before `n`. */
const RECOVERY = { epoch: 500, timeMs: 109_500, replaced: [0xaan], voters: [], observers: [] }
const RECOVERED = { ...OTHER, recovery: RECOVERY }

/** The disks of members 1, 2, 3 of three voters, and the members that may lead, as 1 sees it. */
const ROWS: readonly (readonly [string, readonly DiskReport[], fit: string])[] = [
  ['equal disks', [diskOf('1a:9'), diskOf('1a:9')], '1 2'],
  [
    'equal disks whose record of commits is of a history that a snapshot has replaced',
    [1, 2].map(() => diskOf('1a:9 2b:3', { committed: makeZxid(1, 20) })),
    '1 2',
  ],
  ['a prefix', [diskOf('1a:5'), diskOf('1a:9 2b:3')], '2'],
  ['a prefix with another identity', [diskOf('1a:5', OTHER), diskOf('1a:9 2b:3')], '2'],
  ['an uncommitted end', [diskOf('1a:12', UPTO_9), diskOf('1a:9 2b:3')], '2'],
  [
    'an uncommitted end and a later epoch without changes',
    [diskOf('1a:12', UPTO_9), diskOf('1a:9')],
    '1 2',
  ],
  ['two futures of one past', [diskOf('1a:9 2b:3'), diskOf('1a:9 3c:1'), diskOf('1a:9')], ''],
  ['an epoch that is used again', [diskOf('1a:9 2b:3'), diskOf('1a:9 2c:7')], ''],
  ['two ensembles', [diskOf('1a:9'), diskOf('1b:9', OTHER), diskOf('1b:9', OTHER)], ''],
  [
    'the end of a log is on a quorum, and a member went on alone',
    [diskOf('1a:9 2b:99'), diskOf('1a:10', UPTO_9), diskOf('1a:11', UPTO_9)],
    '',
  ],
  [
    'the end of a log, and a member that went on standalone',
    [diskOf('1a:9 2b:99', OTHER), diskOf('1a:10', UPTO_9)],
    '',
  ],
  ['sessions of a longer history', [diskOf('0a:3'), diskOf('0b:40 7c:2', SESSIONS)], '1'],
  ['sessions of unknown origin', [diskOf('0?:3'), diskOf('0?:40', SESSIONS)], '1'],
  [
    'only sessions anywhere',
    [diskOf('1a:3', SESSIONS), diskOf('1b:9', { ...OTHER, ...SESSIONS })],
    '1 2',
  ],
  [
    'a later epoch with sessions only',
    [diskOf('1a:20'), diskOf('1a:9 5b:2', { lastWrite: makeZxid(1, 9) })],
    '1',
  ],
  ['terms that do not reach back', [diskOf('1a:9'), diskOf('70?:3')], '2'],
  [
    'a synchronisation found a difference',
    [diskOf('1a:9', { differsFrom: [2] }), diskOf('1a:20')],
    '',
  ],
  [
    'a member that a quorum left out',
    [diskOf('1a:9'), diskOf('1b:9', { ...OTHER, staysOut: true })],
    '1',
  ],
  ['a recovery', [diskOf('1a:9 2m:3'), diskOf('1a:5', RECOVERED)], '2'],
  [
    'a term that began after the recovery',
    [diskOf('1a:9 2n:3'), diskOf('1a:5 501z:1', RECOVERED)],
    '',
  ],
  [
    'a write long after the recovery',
    [diskOf('1a:9', { lastWriteMs: 120_000 }), diskOf('1a:5 501z:1', RECOVERED)],
    '',
  ],
  [
    'a recovery and a branch of unknown identity',
    [diskOf('1a:9 2m:3', { ensembleId: 0xefn }), diskOf('1a:5', RECOVERED)],
    '2',
  ],
  [
    'the recovery of another ensemble',
    [diskOf('1b:9', { ensembleId: 0xefn }), diskOf('1a:5', RECOVERED)],
    '',
  ],
]

for (const [name, reports, fit] of ROWS) {
  test(`verdict: ${name}`, () => {
    const disks = new Map(reports.map((report, at) => [at + 1, report]))
    const { unfit, inConflict } = judgeDisks(disks, 1, [quorumRule(membership(3, 0))])
    assert.equal([...disks.keys()].filter(id => !unfit.has(id)).join(' '), fit)
    assert.equal(inConflict.has(1), fit === '')
  })
}

const SERVED = { isStarting: false }
const CUT_OFF = { scope: { cutOffAt: makeZxid(1, 5), closings: 0 } }
const heard = (count: number) => ({ scope: { cutOffAt: zxid(-1n), closings: 0, heard: count } })

/** The chosen disk is `1a:5`. Each row has the other disk, and the scope of the decision. */
const RECOVERIES = [
  ['no newer recovery', false, diskOf('1a:9', RECOVERED), {}],
  ['disk has no znodes', true, diskOf('1z:9', SESSIONS), {}],
  [
    'disk has a later decision',
    false,
    diskOf('1a:9', { recovery: { ...RECOVERY, epoch: 499, timeMs: 109_501 } }),
    {},
  ],
  ['served writes while the chosen member was cut off', false, diskOf('1a:6', SERVED), CUT_OFF],
  ['covered by the decision', true, diskOf('1a:5', SERVED), CUT_OFF],
  ['covered by the decision', true, diskOf('1a:6'), CUT_OFF],
  [
    'served writes that the chosen member has not heard of',
    false,
    diskOf('1a:9', SERVED),
    heard(0),
  ],
  ['covered by the decision', true, diskOf('1a:9', SERVED), heard(1)],
  ['covered by the decision', true, diskOf('1a:5', SERVED), heard(0)],
  ['unrelated ensemble', false, diskOf('1b:9', { ensembleId: 0xefn }), {}],
  ['covered by the decision', true, diskOf('1b:9', { ensembleId: 0n }), {}],
  ['term began after the decision', false, diskOf('1a:9 2n:1'), {}],
  ['covered by the decision', true, diskOf('1a:9', { lastWriteMs: 119_500 }), {}],
  ['written after the decision', false, diskOf('1a:9', { lastWriteMs: 119_501 }), {}],
  ['written after the decision', false, diskOf('1a:9', { lastWriteMs: 109_501 }), CUT_OFF],
] as const

for (const [row, [finding, isReplaced, disk, scope]] of RECOVERIES.entries()) {
  test(`recovery ${row}: ${finding}`, () => {
    const chosen = diskOf('1a:5', { ...OTHER, recovery: { ...RECOVERY, ...scope } })
    assert.deepEqual(
      [judgeRecovery(chosen, disk), replacesByRecovery(chosen, disk)],
      [finding, isReplaced],
    )
  })
}

test('towards another history or identity, even the uncommitted end of a log counts', () => {
  const own = diskOf('1a:9', { committed: makeZxid(1, 5) })
  const others = [diskOf('1a:5'), diskOf('1b:5'), diskOf('1a:5', { ensembleId: 7n })]
  assert.deepEqual(
    others.map(other => counterOf(acknowledgedZxidOf(own, other))),
    [5, 9, 9],
  )
})
