import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readStateGauges, STATE_GAUGES } from './state-gauges.ts'
import { FAKE_QUORUM, fakeView } from './testing/view.ts'

test('a member of an ensemble has all state gauges', () => {
  const gauges = new Map(readStateGauges(fakeView({ quorum: () => FAKE_QUORUM })))
  assert.deepEqual([...gauges.keys()], Object.keys(STATE_GAUGES))
  assert.equal(gauges.get('zkcluster_last_zxid'), 0x6_0000_001a)
  assert.equal(gauges.get('zkcluster_config_version'), 0x6_0000_0010)
  assert.equal(gauges.get('zkcluster_snapshot_timestamp_seconds'), 1_795_612_543.999)
  assert.equal(gauges.get('zkcluster_transactions_since_snapshot'), 7)
  assert.equal(gauges.get('zkcluster_certificate_not_before_timestamp_seconds'), 1_790_000_000)
  assert.equal(gauges.get('zkcluster_certificate_not_after_timestamp_seconds'), 1_800_000_000)
})

test('a gauge without a value is left out', () => {
  const nothing = (): undefined => undefined
  const alone = fakeView({ quorum: nothing, lastSnapshot: nothing, certificate: nothing })
  assert.deepEqual(
    readStateGauges(alone)
      .map(([name]) => name)
      .filter(name => !/_(clients|tree|watches|memory)_/.test(name)),
    [
      'zkcluster_last_zxid',
      'zkcluster_has_leader',
      'zkcluster_set_aside_folders',
      'zkcluster_log_write_stalled_seconds',
      'zkcluster_utilization',
    ],
  )
})

test('a member has no leader during an election, or while it is read-only', () => {
  const views = [
    fakeView({}),
    fakeView({ isServing: () => false }),
    fakeView({ mode: () => 'read-only' }),
  ]
  const values = views.map(view => new Map(readStateGauges(view)).get('zkcluster_has_leader'))
  assert.deepEqual(values, [1, 0, 0])
})
