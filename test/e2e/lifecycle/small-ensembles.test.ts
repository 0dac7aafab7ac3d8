/** A single voter whose PVC is deleted by mistake, and `helm rollback` after a broken image. */
import assert from 'node:assert/strict'
import { afterEach, before, describe, test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { clustersIn, has } from '../harness/backups.ts'
import { awaitSettled, command, IMAGES, kubectl } from '../harness/kube.ts'
import {
  assertCured,
  awaitCondition,
  removeEnsemble,
  replaced,
  uidOf,
  zkIn,
} from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  NAME,
  OPERATOR_NAMESPACE,
  patch,
  READY_MS,
  ready,
} from '../harness/scenario-setup.ts'

const PARKED = 'parked'
const POD = `${NAME}-0`
const QUICK = { storage: { whenDeleted: 'Delete' }, update: { minReadySeconds: 1 } }
/** The operator needs about a second to restart a pod. */
const UNTOUCHED_MS = 10_000
const { awaitStatus } = clustersIn('default')

/** Waits until the condition Degraded offers a command that matches, and runs it. */
async function followStatus(wanted: RegExp): Promise<void> {
  const { message } = await awaitCondition('Degraded', 'True', wanted, 2 * READY_MS)
  const [line = ''] = /kubectl -n (?:'[^']*'|[^'"])+/.exec(message) ?? []
  assert.match(line, wanted)
  await command('bash', '-ec', line)
}

async function assertHasData(cluster: string): Promise<void> {
  assert.equal((await zkIn('default', `${cluster}-0`, 'get', '/before')).trim(), cluster)
}

async function createWithData(cluster: string, voters: number): Promise<void> {
  await createEnsemble({ ...QUICK, voters }, cluster)
  await awaitSettled(cluster, voters, READY_MS)
  await zkIn('default', `${cluster}-0`, 'create', '/before', cluster)
}

/**
 * Only tags with a version can be a downgrade. By default, a stopped ensemble would keep its image,
 * so the limit on upgrades is turned off.
 */
function installVersion(image: string): Promise<void> {
  const colon = image.lastIndexOf(':')
  const [repository, tag] = [image.slice(0, colon), image.slice(colon + 1)]
  const nodeImage = [`nodeImage.repository=${repository}`, `nodeImage.tag=${tag}`]
  return installOperator(...nodeImage, 'maxConcurrentUpgrades=0')
}

void describe('small ensembles', () => {
  before(() => installVersion(IMAGES.versioned))

  afterEach(async () => {
    await kubectl(
      'delete',
      'zk',
      PARKED,
      '--ignore-not-found',
      '--cascade=foreground',
      '--timeout=2m',
    )
    await removeEnsemble()
  })

  void test("following the status saves the data on a single voter's deleted PVC", async () => {
    await createWithData(NAME, 1)
    const uid = await uidOf(POD)
    await kubectl('delete', 'pvc', `data-${POD}`, '--wait=false')
    await awaitCondition('DataAtRisk', 'True', /don't delete, restart or evict/)
    await patch({ image: IMAGES.next })
    await awaitCondition('UpgradeInProgress', 'True', /still have to restart/)
    await pause(UNTOUCHED_MS)
    assert.equal(await uidOf(POD), uid, 'the upgrade waits')
    // Cancel the upgrade, which would otherwise replace the pod as soon as that is safe.
    await patch({ image: null })
    await awaitCondition('UpgradeInProgress', 'False', /latest template/)

    await followStatus(/"voters":3/)
    await followStatus(/rollout restart/)
    await replaced(new Set([uid]))
    await ready(3)
    await awaitCondition('DataAtRisk', 'False', /no voter has lost/)
    await assertCured()
    await assertHasData(NAME)
  })

  void test('helm rollback brings back a single voter and a stopped ensemble', async () => {
    const setStopped = (stopped: boolean): Promise<string> =>
      kubectl('patch', 'zk', PARKED, '--type=merge', '-p', JSON.stringify({ spec: { stopped } }))
    await Promise.all([createWithData(NAME, 1), createWithData(PARKED, 3)])
    await setStopped(true)
    await awaitStatus(PARKED, status => has(status, 'Stopped', 'Stopped'))

    const broken = IMAGES.versioned.replace(/[^:]+$/, '999.0.0')
    await installVersion(broken)
    const image = `--for=jsonpath={.spec.template.spec.containers[0].image}=${broken}`
    await kubectl('wait', image, `statefulset/${PARKED}`, '--timeout=2m')
    await setStopped(false)
    for (const cluster of [NAME, PARKED]) {
      await awaitStatus(cluster, status =>
        /ErrImagePull|ImagePullBackOff/.test(JSON.stringify(status)),
      )
    }

    await command('helm', 'rollback', 'zk-operator', '--namespace', OPERATOR_NAMESPACE, '--wait')
    await awaitSettled(NAME, 1, 2 * READY_MS)
    await awaitSettled(PARKED, 3, 2 * READY_MS)
    for (const cluster of [NAME, PARKED]) await assertHasData(cluster)
  })
})
