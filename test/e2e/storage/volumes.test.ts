/**
 * Volumes grow while members run and clients write.
 *
 * Add-ons: csi.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { awaitSettled, type Cluster, condition, kubectl, pods, read } from '../harness/kube.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  READY_MS,
  underLoad,
} from '../harness/scenario-setup.ts'

const CLUSTER = 'grows'
const STUCK = 'stuck'
const TYPO = 'typo'
const CLASS: string = process.env['E2E_EXPANDABLE_CLASS'] ?? 'expandable'
const FIXED_CLASS: string = process.env['E2E_FIXED_CLASS'] ?? 'standard'
const GROW_MS = 240_000
const MEMBERS: string = `zkcluster.dev/cluster=${CLUSTER}`
const GIBIBYTE = 2 ** 30

interface Claim {
  readonly metadata: { readonly name: string }
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } }
  readonly status: { readonly capacity?: { readonly storage: string } }
}

interface Running {
  readonly metadata: { readonly uid: string }
  readonly status: { readonly containerStatuses: readonly { readonly restartCount: number }[] }
}

function volume(storageClassName: string): object {
  return { size: '1Gi', storageClassName }
}

async function change(cluster: string, spec: object): Promise<void> {
  await kubectl('patch', 'zk', cluster, '--type', 'merge', '-p', JSON.stringify({ spec }))
}

async function claims(cluster: string): Promise<readonly Claim[]> {
  const selector = `zkcluster.dev/cluster=${cluster}`
  return (await read<{ readonly items: readonly Claim[] }>('pvc', '-l', selector)).items
}

/** The sizes that the claims request. */
async function requested(cluster: string): Promise<readonly string[]> {
  return (await claims(cluster)).map(claim => claim.spec.resources.requests.storage)
}

/** All pods, with their numbers of restarts. */
async function lives(): Promise<readonly string[]> {
  const { items } = await read<{ readonly items: readonly Running[] }>('pods', '-l', MEMBERS)
  return items
    .map(({ metadata, status }) => `${metadata.uid} ${status.containerStatuses[0]?.restartCount}`)
    .sort()
}

/** Size in bytes of a member's file system, as the member sees it. */
async function sizeInside(pod: string, folder: string): Promise<number> {
  const script = `const s=fs.statfsSync("${folder}");console.log(s.blocks*s.bsize)`
  return Number(await kubectl('exec', pod, '-c', 'zookeeper', '--', 'node', '-e', script))
}

/**
 * The volume sizes in the StatefulSet's templates. Empty while the StatefulSet is being recreated.
 */
async function templateSizes(): Promise<readonly string[]> {
  const { items } = await read<{
    readonly items: readonly {
      readonly spec: { readonly volumeClaimTemplates: readonly Pick<Claim, 'spec'>[] }
    }[]
  }>('statefulset', '-l', MEMBERS)
  return (items[0]?.spec.volumeClaimTemplates ?? []).map(
    each => each.spec.resources.requests.storage,
  )
}

async function claimsAre(count: number): Promise<void> {
  await poll(
    `${count} claims are left`,
    async () => ((await claims(CLUSTER)).length === count ? true : undefined),
    GROW_MS,
    500,
  )
}

void describe('volumes', () => {
  before(async () => {
    await installOperator()
    const storage = { data: volume(CLASS), log: volume(CLASS), whenDeleted: 'Delete' }
    await createEnsemble({ voters: 3, storage }, CLUSTER)
    await awaitSettled(CLUSTER, 3, READY_MS)
  })

  after(async () => {
    await kubectl('delete', 'zk', CLUSTER, STUCK, TYPO, '--ignore-not-found', '--timeout=120s')
  })

  void test('a larger size in the spec reaches every volume, and no member restarts', async () => {
    const before = await lives()
    const report = await underLoad(
      'growth',
      async () => {
        const beginMs = performance.now()
        await change(CLUSTER, { storage: { data: { size: '2Gi' }, log: { size: '2Gi' } } })
        await poll(
          'all claims have grown',
          async () => {
            const sizes = (await claims(CLUSTER)).map(claim => claim.status.capacity?.storage)
            return sizes.length === 6 && sizes.every(size => size === '2Gi') ? true : undefined
          },
          GROW_MS,
          500,
        )
        const grownS = Math.round((performance.now() - beginMs) / 100) / 10
        await poll(
          'later members get the new size',
          async () => ((await templateSizes()).join() === '2Gi,2Gi' ? true : undefined),
          GROW_MS,
          500,
        )
        await awaitSettled(CLUSTER, 3, GROW_MS)
        const settledS = Math.round((performance.now() - beginMs) / 100) / 10
        process.stdout.write(`# growth: ${JSON.stringify({ grownS, settledS })}\n`)
      },
      { cluster: CLUSTER },
    )
    assertUnnoticed(report)
    assert.deepEqual(await lives(), before)
    const members = await pods(MEMBERS)
    assert.equal(members.length, 3)
    for (const { metadata } of members) {
      for (const folder of ['/data', '/datalog']) {
        const size = await sizeInside(metadata.name, folder)
        assert.ok(size > 1.9 * GIBIBYTE, `${metadata.name} sees ${size} bytes in ${folder}`)
      }
    }
  })

  void test('a manifest without sizes changes no volume', async () => {
    const [data, log] = [{ storageClassName: CLASS }, { storageClassName: CLASS }]
    await createEnsemble({ voters: 3, storage: { data, log, whenDeleted: 'Delete' } }, CLUSTER)
    await awaitSettled(CLUSTER, 3, GROW_MS)
    assert.deepEqual(await requested(CLUSTER), Array(6).fill('2Gi'))
  })

  void test('more voters and larger volumes in one change', async () => {
    await change(CLUSTER, { voters: 5, storage: { data: { size: '3Gi' }, log: { size: '3Gi' } } })
    const failures = new Set<string>()
    await poll(
      'all claims have grown',
      async () => {
        const { status } = await read<Cluster>('zk', CLUSTER)
        const degraded = status?.conditions?.find(each => each.type === 'Degraded')
        if (degraded?.status === 'True') failures.add(degraded.message)
        const sizes = (await claims(CLUSTER)).map(claim => claim.status.capacity?.storage)
        return sizes.length === 10 && sizes.every(size => size === '3Gi') ? true : undefined
      },
      2 * GROW_MS,
      500,
    )
    await awaitSettled(CLUSTER, 5, GROW_MS)
    assert.deepEqual([...failures], [])
  })

  void test('claims of a removed voter stay or are deleted, and the cluster deletes them with itself', async () => {
    await change(CLUSTER, { voters: 1 })
    await awaitSettled(CLUSTER, 1, GROW_MS)
    await claimsAre(10)
    await change(CLUSTER, { storage: { whenScaled: 'Delete' } })
    await claimsAre(2)
    await awaitSettled(CLUSTER, 1, GROW_MS)
    await kubectl('delete', 'zk', CLUSTER, '--timeout=120s')
    await claimsAre(0)
  })

  void test("a storage class without growth is reported with the API server's message, and can be reverted", async () => {
    const storage = { data: volume(FIXED_CLASS), whenDeleted: 'Delete' }
    await createEnsemble({ voters: 1, storage }, STUCK)
    await awaitSettled(STUCK, 1, READY_MS)
    await change(STUCK, { storage: { data: { size: '2Gi' } } })
    const message = await poll(
      'the condition Degraded',
      async () => {
        const cluster = await read<Cluster>('zk', STUCK)
        if (condition(cluster, 'Degraded') !== 'True') return undefined
        return cluster.status?.conditions?.find(each => each.type === 'Degraded')?.message
      },
      READY_MS,
      500,
    )
    assert.match(message, /only dynamically provisioned pvc can be resized|must support resize/)
    assert.deepEqual(await requested(STUCK), ['1Gi'])
    assert.equal(condition(await read<Cluster>('zk', STUCK), 'QuorumAvailable'), 'True')
    await change(STUCK, { storage: { data: { size: '1Gi' } } })
    await awaitSettled(STUCK, 1, READY_MS)
  })

  void test('a cluster with a misspelt storage class can be created again with the right one', async () => {
    await createEnsemble({ voters: 1, storage: { data: volume('nosuch') } }, TYPO)
    await poll(
      'the condition names the class',
      async () => {
        const { status } = await read<Cluster>('zk', TYPO)
        const message = status?.conditions?.find(each => each.type === 'Ready')?.message ?? ''
        return /claim data-typo-0: .*"nosuch" not found/.test(message) ? true : undefined
      },
      READY_MS,
      500,
    )
    await kubectl('delete', 'zk', TYPO, '--timeout=120s')
    assert.equal((await claims(TYPO)).length, 1, 'claims stay by default')
    const storage = { data: volume(FIXED_CLASS), whenDeleted: 'Delete' }
    await createEnsemble({ voters: 1, storage }, TYPO)
    await awaitSettled(TYPO, 1, READY_MS)
  })
})
