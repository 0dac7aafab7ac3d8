/**
 * With maxConcurrentUpgrades=1, a broken image reaches one of three ensembles. Each has a single
 * voter, which keeps the scenario short. upgrade.test.ts covers the rolling restart itself.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import type { ZkClusterStatus } from '../../../operator/api/types.ts'
import { PROVEN_MS } from '../../../operator/upgrades/take-turn.ts'
import { poll } from '../../interop/harness/wait.ts'
import { clustersIn, has } from '../harness/backups.ts'
import { awaitSettled, IMAGES, kubectl, pods, read } from '../harness/kube.ts'
import { zkIn } from '../harness/members.ts'
import { removeOperator } from '../harness/no-operator.ts'
import {
  createEnsemble,
  installOperator,
  killOperator,
  READY_MS,
} from '../harness/scenario-setup.ts'

const NAMES: readonly string[] = ['fleet-a', 'fleet-b', 'fleet-c']
const BROKEN = 'localhost/zkcluster-node:broken'
const ALL_UPGRADES_MS = 420_000
const { awaitStatus } = clustersIn('default')

/**
 * Also changes the members' DNS domain to upper case. That names the same hosts, but changes the
 * pod templates, as a new release may.
 */
function upgradeOperator(image: string): Promise<void> {
  const colon = image.lastIndexOf(':')
  return installOperator(
    'maxConcurrentUpgrades=1',
    `nodeImage.repository=${image.slice(0, colon)}`,
    `nodeImage.tag=${image.slice(colon + 1)}`,
    ...(image === BROKEN ? ['clusterDomain=CLUSTER.LOCAL'] : []),
  )
}

/** Reads all statuses with one request, so that they are from the same moment. */
async function statuses(): Promise<readonly (ZkClusterStatus & { readonly name: string })[]> {
  const { items } = await read<{
    items: readonly { metadata: { name: string }; status?: ZkClusterStatus }[]
  }>('zk')
  const all = items.map(({ metadata: { name }, status }) => ({ name, ...status }))
  return all.filter(({ name }) => NAMES.includes(name))
}

/** What changes if an ensemble restarts, or gets another pod template. */
async function identityOf(name: string): Promise<readonly string[]> {
  const found = await pods(`zkcluster.dev/cluster=${name}`)
  const revision = await kubectl('get', 'statefulset', name, '-o=jsonpath={.status.updateRevision}')
  return [revision, ...found.map(pod => pod.metadata.uid)]
}

void describe('an upgrade of three ensembles', () => {
  const identities = new Map<string, readonly string[]>()
  let first = ''
  const others = (): readonly string[] => NAMES.filter(name => name !== first)

  async function assertOthersWait(): Promise<void> {
    for (const name of others()) {
      const { upgrade } = await awaitStatus(
        name,
        status =>
          has(status, 'Ready', 'Settled') &&
          status.summary?.includes(`waits for default/${first}`) === true,
      )
      assert.equal(upgrade?.keptTemplates?.length, 1, 'the new operator builds another template')
      assert.deepEqual(await identityOf(name), identities.get(name), `${name} is untouched`)
    }
  }

  before(async () => {
    // An ensemble that another scenario has left could take the first turn.
    await removeOperator()
    await installOperator()
    const spec = { voters: 1, storage: { whenDeleted: 'Delete' }, update: { minReadySeconds: 1 } }
    for (const name of NAMES) await createEnsemble(spec, name)
    for (const name of NAMES) {
      await awaitSettled(name, 1, READY_MS)
      await zkIn('default', `${name}-0`, 'create', '/before', name)
      identities.set(name, await identityOf(name))
    }
  })

  after(async () => {
    await kubectl(
      'delete',
      'zk',
      ...NAMES,
      '--ignore-not-found',
      '--cascade=foreground',
      '--timeout=2m',
    )
    await installOperator()
  })

  void test('a broken image reaches only one', async () => {
    await upgradeOperator(BROKEN)
    const failing = async () =>
      (await statuses()).find(each => /ErrImagePull|ImagePullBackOff/.test(JSON.stringify(each)))
    first = (await poll('an ensemble cannot pull the image', failing, READY_MS, 1000)).name
    await assertOthersWait()
  })

  void test('a restarted operator keeps the others waiting, and applies their specs', async () => {
    await killOperator()
    // Nothing must happen, even after the time that a successful upgrade would have needed.
    await pause(PROVEN_MS)
    for (const name of others()) {
      const change = JSON.stringify({ spec: { update: { minReadySeconds: 2 } } })
      await kubectl('patch', 'zk', name, '--type=merge', '-p', change)
      await awaitSettled(name, 1, READY_MS)
      const applied = await kubectl(
        'get',
        'statefulset',
        name,
        '-o=jsonpath={.spec.minReadySeconds}',
      )
      assert.equal(applied, '2')
    }
    await assertOthersWait()
  })

  void test('a good image repairs that one, and then reaches the others in turn', async () => {
    await upgradeOperator(IMAGES.next)
    const order = new Set<string>()
    let mostAtOnce = 0
    const isOver = async (): Promise<true | undefined> => {
      const begun = (await statuses()).filter(
        ({ upgrade }) => upgrade?.image === IMAGES.next && upgrade.state !== 'Waiting',
      )
      const busy = begun.filter(
        each => each.upgrade?.state === 'Upgrading' && !has(each, 'Ready', 'Settled'),
      )
      for (const { name } of begun) order.add(name)
      mostAtOnce = Math.max(mostAtOnce, busy.length)
      return (begun.length === NAMES.length && busy.length === 0) || undefined
    }
    await poll('all ensembles are upgraded', isOver, ALL_UPGRADES_MS, 500)
    assert.equal(mostAtOnce, 1)
    assert.equal([...order][0], first)
    for (const name of NAMES) {
      const pod = `${name}-0`
      assert.equal(
        await kubectl('get', 'pod', pod, '-o=jsonpath={.spec.containers[0].image}'),
        IMAGES.next,
      )
      assert.equal((await zkIn('default', pod, 'get', '/before')).trim(), name)
    }
  })
})
