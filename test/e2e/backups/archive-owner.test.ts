/**
 * Ordinary mistakes with one archive in SeaweedFS: a copied manifest, an empty start,
 * and a typing error. After each, the unchanged manifest must bring the data of production back.
 *
 * Add-ons: nodes.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { ZkClusterStatus } from '../../../operator/api/types.ts'
import { zkJson } from '../../interop/backups/commands.ts'
import { BUCKET, KEYS, type S3Server } from '../../interop/backups/s3-server.ts'
import { poll } from '../../interop/harness/wait.ts'
import { clustersIn, has, isArchiving, startStore } from '../harness/backups.ts'
import { apply, kubectl } from '../harness/kube.ts'
import { zkIn } from '../harness/members.ts'
import { installOperator } from '../harness/scenario-setup.ts'

const [PRODUCTION, STAGING] = ['production', 'staging'] as const
const URL = `s3://${BUCKET}/zk`
const TYPO = `s3://${BUCKET}/kz`

const production = clustersIn(PRODUCTION)

async function valueIn(namespace: string): Promise<string> {
  return (await zkIn(namespace, 'zk-0', 'get', '/app')).trim()
}

function deleteNamespace(name: string): Promise<string> {
  return kubectl('delete', 'namespace', name, '--timeout=180s')
}

/** Returns the timeline that the refusal names. */
async function awaitRefusal(namespace: string): Promise<string> {
  const isRefused = (status: ZkClusterStatus): boolean =>
    has(status, 'Ready', 'Settled') && has(status, 'BackupHealthy', 'NotOwner')
  const text = JSON.stringify(await clustersIn(namespace).awaitStatus('zk', isRefused))
  const [, timeline] = /belongs to production\/zk.*?--take-over (\S+)/.exec(text) ?? []
  assert.ok(timeline !== undefined, text)
  return timeline
}

async function awaitEmptyStart(): Promise<void> {
  await production.awaitStatus('zk', isArchiving)
  const selector = '--field-selector=reason=StartedEmpty,type=Warning'
  const find = async (): Promise<string | undefined> =>
    (await kubectl('-n', PRODUCTION, 'get', 'events', selector, '-o', 'name')) || undefined
  await poll('the warning StartedEmpty', find, 30_000, 1000)
}

void describe('the owner of an archive', () => {
  let s3: S3Server

  const placeAt = (url: string): object => ({ url, endpoint: s3.endpoint, secretName: 'keys' })

  async function applyAll(
    namespace: string,
    backup: object = {},
    spec: object = {},
  ): Promise<void> {
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } })
    const metadata = { name: 'keys', namespace }
    await apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: KEYS })
    await clustersIn(namespace).create('zk', {
      voters: 1,
      update: { minReadySeconds: 1 },
      backup: { destination: placeAt(URL), intervalSeconds: 1, ...backup },
      restore: {},
      ...spec,
    })
  }

  /** The owner of each timeline. It fails if the archive is not healthy. */
  async function owners(): Promise<readonly string[]> {
    const { timelines } = await zkJson<{ timelines: { owner: string }[] }>(s3.env, 'backups', URL)
    return timelines.map(({ owner }) => owner)
  }

  async function assertProductionReturns(): Promise<void> {
    const earlier = await owners()
    await deleteNamespace(PRODUCTION)
    await applyAll(PRODUCTION)
    await production.awaitStatus('zk', isArchiving)
    assert.equal(await valueIn(PRODUCTION), 'of-production')
    assert.deepEqual(await owners(), [...earlier, 'production/zk'])
  }

  before(async () => {
    s3 = await startStore()
    await installOperator()
  })

  after(async () => {
    await kubectl('delete', 'namespace', PRODUCTION, STAGING, '--wait=false', '--ignore-not-found')
    await s3.stop()
  })

  void test('is the first ensemble, whose empty start is a warning', async () => {
    await applyAll(PRODUCTION)
    await awaitEmptyStart()
    await zkIn(PRODUCTION, 'zk-0', 'create', '/app', 'of-production')
    await production.takeCopy('first')
  })

  void test('stays when the manifest is applied in a second namespace', async () => {
    await applyAll(STAGING, { retention: '1m' })
    await awaitRefusal(STAGING)
    await zkIn(STAGING, 'zk-0', 'set', '/app', 'of-staging')
    assert.deepEqual(await owners(), ['production/zk'])
    await assertProductionReturns()
  })

  void test('stays when all disks are lost, and the manifest has no restore', async () => {
    await deleteNamespace(PRODUCTION)
    await applyAll(PRODUCTION, { retention: '1m' }, { restore: undefined })
    await production.awaitStatus('zk', each => has(each, 'Degraded', 'BackupExists'))
    assert.equal((await owners()).length, 2)
  })

  void test('stays after a typing error in source and destination', async () => {
    await deleteNamespace(PRODUCTION)
    await applyAll(
      PRODUCTION,
      { destination: placeAt(TYPO) },
      { restore: { source: placeAt(TYPO) } },
    )
    const failed = await production.awaitStatus('zk', each =>
      has(each, 'Degraded', 'RestoreFailed'),
    )
    assert.match(JSON.stringify(failed.conditions), /kz holds no backup/)
    await applyAll(PRODUCTION, {}, { restore: { source: placeAt(URL) } })
    await production.awaitStatus('zk', isArchiving)
    assert.equal(await valueIn(PRODUCTION), 'of-production')
  })

  void test('stays after a typing error in the destination alone', async () => {
    await deleteNamespace(PRODUCTION)
    await applyAll(PRODUCTION, { destination: placeAt(TYPO) })
    await awaitEmptyStart()
    await applyAll(PRODUCTION)
    await awaitRefusal(PRODUCTION)
    await assertProductionReturns()
  })

  void test('changes with backup.takeOver', async () => {
    const { backup } = await production.awaitStatus('zk', isArchiving)
    const isNamed = async (): Promise<true | undefined> =>
      (await awaitRefusal(STAGING)) === backup?.timeline || undefined
    await poll('the refusal names the newest timeline', isNamed, 180_000, 1000)
    const earlier = await owners()
    await applyAll(STAGING, { takeOver: backup?.timeline })
    await clustersIn(STAGING).awaitStatus('zk', isArchiving)
    await production.awaitStatus('zk', status => has(status, 'BackupHealthy', 'NotOwner'))
    assert.deepEqual(await owners(), [...earlier, 'staging/zk'])
  })
})
