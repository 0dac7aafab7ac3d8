/**
 * The upgrade from the previous release and its rollback, under client writes. Neither sets an
 * image tag: as in docs/kubernetes/upgrade.md, each chart brings its own.
 *
 * Add-ons: previous.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { packageVersion } from '../../../tools/release/version.ts'
import { buildId } from '../../../tools/source-digest.ts'
import { poll } from '../../interop/harness/wait.ts'
import { clustersIn, has, isArchiving } from '../harness/backups.ts'
import { apply, awaitSettled, kubectl, read } from '../harness/kube.ts'
import {
  awaitCondition,
  removeEnsemble,
  replaced,
  STEP_MS,
  tlsStages,
  uids,
  valuesOf,
  zkIn,
} from '../harness/members.ts'
import { removeOperator } from '../harness/no-operator.ts'
import {
  follow,
  installPreviousOperator,
  PREVIOUS,
  REPOSITORY,
} from '../harness/previous-release.ts'
import {
  assertUnnoticed,
  createEnsemble,
  leader,
  NAME,
  OPERATOR_NAMESPACE,
  patch,
  ready,
  underLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'

const CURRENT = packageVersion()
const ARCHIVER = `deployment/${NAME}-archiver`
const SECURED = 'secured'
const CLAIM = 'upgrade-archive'
const { awaitStatus } = clustersIn('default')

function imageOf(...deployment: string[]): Promise<string> {
  return kubectl('get', ...deployment, '-o=jsonpath={.spec.template.spec.containers[0].image}')
}

async function zk(...args: readonly string[]): Promise<string> {
  return (await zkIn('default', await leader(), ...args)).trim()
}

/** Checks what the processes report, and that the archiver stores a new write. */
async function assertRuns(version: string): Promise<void> {
  await ready(3)
  const build = version === CURRENT ? `-${buildId()}` : '(-[0-9a-f]{12})?'
  const expected = new RegExp(`-zkcluster-${version}${build}$`)
  await awaitStatus(
    NAME,
    status => status.members?.filter(each => expected.test(each.version ?? '')).length === 3,
  )
  const printed = (await follow('3. Check the running builds')).trim().split('\n')
  assert.equal(printed.filter(line => expected.test(line)).length, 3, printed.join('\n'))
  const operator = await imageOf('-n', OPERATOR_NAMESPACE, 'deployment/zk-operator')
  assert.equal(operator, `localhost/zkcluster-operator:${version}`)
  const isUpdated = async () =>
    (await imageOf(ARCHIVER)) === `${REPOSITORY}:${version}` || undefined
  await poll(`the archiver has version ${version}`, isUpdated, STEP_MS, 500)
  await kubectl('rollout', 'status', ARCHIVER, '--timeout=2m')
  const zxid = /^mZxid = (\w+)/m.exec(await zk('set', '-s', '/', version))?.[1]
  assert.ok(zxid !== undefined)
  await awaitStatus(
    NAME,
    status => isArchiving(status) && BigInt(status.backup?.lastZxid ?? 0) >= BigInt(zxid),
  )
}

/** Returns the names of all voter pods that have been scheduled so far, by their uid. */
async function scheduledVoters(): Promise<ReadonlyMap<string, string>> {
  type Events = { items: readonly { involvedObject: { uid: string; name: string } }[] }
  const { items } = await read<Events>('events', '--field-selector', 'reason=Scheduled')
  const all = items.map(({ involvedObject: { uid, name } }) => [uid, name] as const)
  return new Map(all.filter(([, name]) => new RegExp(`^${NAME}-\\d$`).test(name)))
}

/** Waits under load until `change` has replaced all voters with this version. */
async function moveTo(version: string, clients: string, change: () => Promise<unknown>) {
  const old = await uids()
  const report = await underLoad(clients, async () => {
    await change()
    await replaced(old)
    await assertRuns(version)
  })
  assertUnnoticed(report)
  assert.equal(await zk('get', '/before'), 'from the previous release')
  assert.ok((await valuesOf(clients, NAME)) >= report.writes, 'no acknowledged write is lost')
}

void describe('the previous release', () => {
  before(removeOperator)

  after(async () => {
    await kubectl('delete', 'zk', SECURED, '--ignore-not-found')
    await removeEnsemble()
    await kubectl('delete', 'pvc', CLAIM, '--ignore-not-found', '--timeout=2m')
    await removeOperator()
  })

  void test('runs an ensemble with backups', async () => {
    assert.notEqual(CURRENT, PREVIOUS, 'with the same image tag, an upgrade would change nothing')
    await installPreviousOperator()
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    const metadata = { name: CLAIM, namespace: 'default' }
    await apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec })
    await createEnsemble({ voters: 3, backup: { destination: { claimName: CLAIM } } })
    await assertRuns(PREVIOUS)
    await zk('create', '/before', 'from the previous release')
  })

  void test('is upgraded with helm and one restart; clients notice nothing', async () => {
    const earlier = await scheduledVoters()
    await moveTo(CURRENT, 'upgrade', () => follow('2. Upgrade the operator'))
    const started = [...(await scheduledVoters())].filter(([uid]) => !earlier.has(uid))
    assert.deepEqual(
      started.map(([, name]) => name).sort(),
      [0, 1, 2].map(i => `${NAME}-${i}`),
    )
    const restarts = '-o=jsonpath={.items[*].status.containerStatuses[0].restartCount}'
    assert.equal(
      await kubectl('get', 'pods', '-l', `${VOTERS},zkcluster.dev/role=voter`, restarts),
      '0 0 0',
    )
    assert.deepEqual(await tlsStages(), [], 'an existing ensemble keeps its plaintext')
    await zk('create', '/between', 'from this release')
    // From now on, the members tell callers without a login less about themselves.
    await zk('create', '/protected', 'x', 'digest:ann:hash:cdrwa')
  })

  void test('a typo in spec.image does not reach the archiver', async () => {
    await patch({ image: `${REPOSITORY}:typo` })
    try {
      await awaitCondition('Degraded', 'False', /ErrImagePull|ImagePullBackOff/)
      assert.equal(await imageOf(ARCHIVER), `${REPOSITORY}:${CURRENT}`)
    } finally {
      await patch({ image: null })
    }
    await assertRuns(CURRENT)
  })

  void test('adds voters to a new ensemble that runs the previous image', async t => {
    t.after(() => kubectl('delete', 'zk', 'pinned'))
    const spec = { image: `${REPOSITORY}:${PREVIOUS}`, storage: { whenDeleted: 'Delete' } }
    for (const voters of [1, 3]) {
      await createEnsemble({ ...spec, voters, update: { minReadySeconds: 1 } }, 'pinned')
      await awaitSettled('pinned', voters, 2 * STEP_MS)
    }
  })

  void test('creates an ensemble with the defaults of this release', async () => {
    const update = { allowDowngrade: true, minReadySeconds: 1 }
    await createEnsemble({ storage: { whenDeleted: 'Delete' }, update }, SECURED)
    await awaitSettled(SECURED, 3, 2 * STEP_MS)
  })

  void test('returns with a rollback, and reads the data and backups of this release', async () => {
    await moveTo(PREVIOUS, 'rollback', async () => {
      await follow('Roll back')
      const held = await awaitStatus(NAME, status => has(status, 'Degraded', 'DowngradeRefused'))
      assert.ok(held.version?.endsWith(buildId()), `members keep their build: ${held.version}`)
      await awaitCondition('FaultTolerant', 'True', /3 of 3 voters are synced/)
      await follow('Roll back', 1)
    })
    assert.equal(await zk('get', '/between'), 'from this release')
    await kubectl('exec', ARCHIVER, '--', 'node', '/app/bin/zk', 'backups', '--verify')
    await awaitStatus(SECURED, status => has(status, 'Degraded', 'FieldsUnknown'))
    const named = JSON.stringify({ spec: { tls: { members: {} } } })
    await kubectl('patch', 'zk', SECURED, '--type=merge', '-p', named)
    await awaitStatus(
      SECURED,
      status =>
        has(status, 'Ready', 'Settled') &&
        status.version?.includes(`-zkcluster-${PREVIOUS}`) === true,
    )
  })
})
