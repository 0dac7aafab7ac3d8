import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { encodeDelayFrame, readDelayFrame } from '../../lib/wire/frames/delay-frame.ts'
import { readNotification } from '../../lib/wire/frames/notification.ts'
import { type DelayReports, writeMsUnderLeader } from './estimate.ts'
import { findSlowMembersAndLinks } from './findings.ts'
import { isQuorum, reportsOf, VOTERS } from './testing/reports.ts'

function estimates(reports: DelayReports): readonly number[] {
  return VOTERS.map(id => writeMsUnderLeader(id, reports, isQuorum))
}

function named(reports: DelayReports): readonly string[] {
  return findSlowMembersAndLinks(reports, VOTERS, 1).map(
    ({ kind, member, others }) => `${kind} ${member} ${others.join()}`,
  )
}

test('a write takes as long as the fastest quorum of its leader', () => {
  deepEqual(estimates(reportsOf({})), [3, 3, 3])
  deepEqual(estimates(reportsOf({ 13: [100, 100], 23: [100, 100] })), [3, 3, 102])
  deepEqual(estimates(reportsOf({}, { 3: { diskMs: 500 } })), [3, 3, 3])
  deepEqual(estimates(reportsOf({}, { 3: { cpuMs: 900 } })), [3, 3, 903])
})

test('a busy leader is no slower than another one would be, and is not named', () => {
  const busy = reportsOf({ 13: [1, 150], 23: [1, 150] }, { 3: { cpuMs: 90 } })
  deepEqual([estimates(busy), named(busy)], [[2, 2, 3], []])
})

test('a leader that fills its uplink is not blamed, but a lossy follower beside it is', () => {
  const heavy = { hasHeavyTraffic: true }
  const snapshot = reportsOf({ 13: [1, 400], 23: [1, 400] }, { 1: heavy, 3: heavy })
  deepEqual([estimates(snapshot), named(snapshot)], [[3, 3, 3], []])
  deepEqual(named(reportsOf({ 12: [1, 400], 23: [1, 400] }, { 1: heavy, 3: heavy })), [
    'network 2 1,3',
  ])
})

test('a finding names the member if all its links are slow, and otherwise the link', () => {
  deepEqual(named(reportsOf({ 13: [1, 700], 23: [1, 400] })), ['network 3 1,2'])
  deepEqual(named(reportsOf({ 13: [1, 700] })), ['link 1 3'])
  deepEqual(named(reportsOf({ 13: [1, 2500], 23: [1, 2500] }, { 3: { cpuMs: 900 } })), ['cpu 3 '])
  deepEqual(named(reportsOf({ 13: [280, 290], 23: [280, 290] })), [])
})

test('a delay frame is read back, and an earlier version skips it', () => {
  const frame = { isAnswer: true, sequence: 7, report: reportsOf({ 12: [0.25, 3] }).get(1)! }
  const bytes = encodeDelayFrame(frame)
  deepEqual(readDelayFrame(bytes), frame)
  equal(readNotification(bytes), undefined)
  equal(readDelayFrame(bytes.subarray(0, -2)), undefined)
})
