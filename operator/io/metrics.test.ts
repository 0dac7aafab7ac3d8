import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OperatorMetrics } from './metrics.ts'

const POOL = 'namespace="apps",cluster="zk",pool="readers"'

test('a pool has metrics as long as it and its cluster exist', async () => {
  const metrics = new OperatorMetrics(() => 0)
  const text = async (): Promise<string> => metrics.registry.metrics()
  metrics.setPools('apps', 'zk', [{ pool: 'readers', ready: 1, minimum: 2 }])
  assert.ok((await text()).includes(`zkcluster_observers_ready{${POOL}} 1\n`))
  assert.ok((await text()).includes(`zkcluster_observers_minimum{${POOL}} 2\n`))
  metrics.setPools('apps', 'zk', [])
  assert.ok(!(await text()).includes(POOL))
  metrics.setPools('apps', 'zk', [{ pool: 'readers', ready: 1, minimum: 2 }])
  await metrics.forget('apps', 'zk')
  assert.ok(!(await text()).includes(POOL))
})

test('the metrics of a backup exist as long as its condition does', async () => {
  const metrics = new OperatorMetrics(() => 0)
  const lines = async (): Promise<readonly string[]> =>
    (await metrics.registry.metrics()).match(/^zkcluster_backup.*/gm) ?? []
  const condition = {
    type: 'BackupHealthy',
    status: 'Unknown',
    reason: 'ArchiverUnheard',
    message: '',
    lastTransitionTime: '',
    observedGeneration: 1,
  } as const
  metrics.setBackup('apps', 'zk', {
    conditions: [condition],
    backup: { restorableUntil: '1970-01-01T00:01:00Z' },
  })
  assert.deepEqual(await lines(), [
    'zkcluster_backup_healthy{namespace="apps",cluster="zk"} 0',
    'zkcluster_backup_restorable_until_timestamp_seconds{namespace="apps",cluster="zk"} 60',
  ])
  await metrics.forget('apps', 'zk')
  assert.deepEqual(await lines(), [])
  metrics.setBackup('apps', 'zk', { conditions: [{ ...condition, reason: 'Migrating' }] })
  assert.deepEqual(await lines(), [])
})
