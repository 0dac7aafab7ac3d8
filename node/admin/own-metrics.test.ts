import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readStateGauges, STATE_GAUGES } from './own-metrics.ts'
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
      'zkcluster_lost_files',
      'zkcluster_log_write_stalled_seconds',
      'zkcluster_utilization',
      'zkcluster_max_buffer_bytes',
      'zkcluster_largest_value_bytes',
      'zkcluster_largest_child_list_bytes',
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

test('each figure of the memory has its own gauge', () => {
  const memory = { ...fakeView().memory(), disconnections: 1, refusedWrites: 2, refusedWatches: 3 }
  assert.partialDeepStrictEqual(
    Object.fromEntries(readStateGauges(fakeView({ memory: () => memory }))),
    {
      zkcluster_tree_bytes: 100,
      zkcluster_tree_max_bytes: 600,
      zkcluster_watches_bytes: 10,
      zkcluster_watches_max_bytes: 500,
      zkcluster_clients_bytes: 0,
      zkcluster_clients_max_bytes: 1 << 27,
      zkcluster_memory_disconnections: 1,
      zkcluster_memory_refused_writes: 2,
      zkcluster_memory_refused_watches: 3,
      zkcluster_utilization: 0.42,
    },
  )
})
