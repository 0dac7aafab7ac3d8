import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminAnswer } from './admin-answers.ts'
import { liveMemberOf, requestCountsOf, silentMember } from './live-member.ts'
import { readMemberReport } from './member-report.ts'

const KNOWN = { id: 2, isVoter: true, address: 'b:2181', admin: 'http://b:8080' }
const ZAB: AdminAnswer = { myid: 2, last_zxid: '0x500000007', zab_epoch: 5 }
const DISK: AdminAnswer = { server_id: 2, free_bytes: 38e9, size_bytes: 50e9 }

/** The same figures in the names of both providers of metrics. */
const DEFAULT: AdminAnswer = {
  server_state: 'follower',
  peer_state: 'following - broadcast',
  znode_count: 9,
  avg_latency: 1.5,
  cnt_readlatency: 300,
  cnt_updatelatency: 40,
  p99_readlatency: 2,
  p99_updatelatency: 8,
}
const PROMETHEUS: AdminAnswer = {
  server_state: 'follower',
  peer_state: 'following - broadcast',
  znode_count: 9,
  avg_latency: 1.5,
  readlatency_count: 300,
  updatelatency_count: 40,
  'readlatency{quantile="0.99"}': 2,
  'updatelatency{quantile="0.99"}': 8,
}

test('both formats of monitor give the same state, with rates since the previous counts', () => {
  const before = { atMs: 1000, reads: 100, writes: 60, flushes: 0, flushesMs: 0 }
  for (const monitor of [DEFAULT, PROMETHEUS]) {
    const report = readMemberReport(ZAB, monitor)
    const state = liveMemberOf(KNOWN, report, before, requestCountsOf(report, 3000), DISK)
    equal(state.role, 'following')
    deepEqual([state.zxid, state.epoch, state.znodes], ['0x500000007', 5, 9])
    deepEqual(state.latencyMs, { average: 1.5, p99: 8 })
    // The writes were set back in between.
    deepEqual([state.readsPerSecond, state.writesPerSecond], [100, 0])
    deepEqual(state.disk, { freeBytes: 38e9, sizeBytes: 50e9 })
    equal(
      liveMemberOf(KNOWN, report, undefined, requestCountsOf(report, 3000)).readsPerSecond,
      null,
    )
  }
})

test('an Apache member counts from zero, and does not tell its free disk space', () => {
  const monitor = { server_state: 'leader' }
  const report = readMemberReport({}, monitor)
  const disk = { command: 'disk', error: 'Unknown command: disk' }
  const [before, now] = [
    requestCountsOf(report, 0),
    requestCountsOf(readMemberReport({}, { ...monitor, cnt_readlatency: 8 }), 2000),
  ]
  const state = liveMemberOf(KNOWN, report, before, now, disk)
  deepEqual([state.role, state.readsPerSecond, state.writesPerSecond], ['leading', 4, 0])
  equal(state.disk.freeBytes, null)
})

test('a member without a leader is shown as looking, with the reason and its disk', () => {
  const monitor = { error: 'This ZooKeeper instance is not currently serving requests' }
  const report = readMemberReport({ refusal: 'its data is newer' }, monitor)
  equal(requestCountsOf(report, 0), undefined)
  deepEqual(liveMemberOf(KNOWN, report, undefined, undefined, DISK), {
    ...silentMember(KNOWN, 'looking', 'its data is newer'),
    disk: { freeBytes: 38e9, sizeBytes: 50e9 },
  })
})

test('folders that are set aside are kept, whether or not the member serves', () => {
  const zabState = { set_aside: ['/data/aside'], last_zxid: '0x1d905c000000021' }
  for (const monitor of [DEFAULT, {}]) {
    const { setAside } = liveMemberOf(
      KNOWN,
      readMemberReport(zabState, monitor),
      undefined,
      undefined,
    )
    deepEqual(setAside, ['/data/aside'])
  }
  const { zxid } = liveMemberOf(KNOWN, readMemberReport(zabState, DEFAULT), undefined, undefined)
  equal(zxid, '0x1d905c000000021')
})
