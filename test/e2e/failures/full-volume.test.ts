/**
 * A follower's full volume holds a rollout and a drain, and enlarging it lets both finish.
 *
 * Add-ons: csi.
 */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { pause, poll } from '../../interop/harness/wait.ts'
import { kubectl } from '../harness/kube.ts'
import {
  assertCured,
  awaitCondition,
  kept,
  outputOf,
  removeEnsemble,
  replaced,
  restartAll,
  STEP_MS,
  uids,
  zkIn,
} from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  leader,
  members,
  NAME,
  OPERATOR_NAMESPACE,
  patch,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'
import { follow, Terminal } from '../harness/terminal.ts'
import { EXPANDABLE_CLASS as CLASS, fillVolume } from '../harness/volumes.ts'

const PAGE = 'kubernetes/maintenance.md'
const INSTALL = 'kubernetes/install.md'

/** Leaves no byte, so that a voter can't even store the epoch of a new leader. */
const FILL_UP = `let count = 0
for (const size of [2 ** 22, 2 ** 16, 1]) {
  try { for (;;) fs.writeFileSync('/data/filler' + count++, Buffer.alloc(size), { flush: true }) } catch {}
}`

function drain(node: string, pod: string, seconds: number, ...more: string[]): Promise<string> {
  const only = `--pod-selector=statefulset.kubernetes.io/pod-name=${pod}`
  const how = ['--ignore-daemonsets', '--delete-emptydir-data', `--timeout=${seconds}s`]
  return outputOf('kubectl', 'drain', node, only, ...how, ...more)
}

async function assertReports(): Promise<void> {
  // The tiny image has no `env`, so it can only start `zk` through `node`.
  const zk = (process.env['E2E_BASE'] ?? 'tiny') === 'tiny' ? 'node /app/bin/zk' : 'zk'
  using terminal = new Terminal()
  const printed = await terminal.type(`kubectl exec ${NAME}-0 -- ${zk} report`)
  assert.match(printed, /Wrote \/dev\/shm\/zk-report-/)
  const [, inPod] = commandBlocks('troubleshooting/stuck-member.md', '1. Save the evidence')
  await terminal.type(inPod?.replace('zk-0 -- zk', `${NAME}-0 -- ${zk}`))
  assert.match(await terminal.type('tar -tzf report.tar.gz'), /members\/3\/settings\.json/)
}

after(removeEnsemble)

void test('a full volume holds a rollout and a drain until it is enlarged', async () => {
  await installOperator()
  await createEnsemble({ voters: 3, storage: { data: { size: '1Gi', storageClassName: CLASS } } })
  await ready(3)
  const [old, leading] = [await uids(), await leader()]
  const [sick, healthy] = (await members()).filter(pod => pod.metadata.name !== leading)
  assert.ok(sick !== undefined && healthy?.spec.nodeName !== undefined)
  const { name, uid } = sick.metadata
  const node = healthy.spec.nodeName
  await fillVolume(name, 45)
  const cause = new RegExp(`${name} cannot write.* annotate zkcluster `)
  const { reason } = await awaitCondition('Degraded', 'True', cause, 4 * STEP_MS)
  assert.equal(reason, 'UnsafeToStop')
  assert.match(await follow(PAGE, 'When a restart or drain is held'), cause)

  const tryDrain = (): Promise<string> => drain(node, healthy.metadata.name, 12, '--dry-run=server')
  const isHeld = (): Promise<true | undefined> =>
    tryDrain().then(
      () => undefined,
      (error: Error) => /disruption budget/.test(error.message) || undefined,
    )
  await poll('the drain is held', isHeld, STEP_MS, 1000)
  await patch({ paused: true })
  await awaitCondition('Paused', 'True', /spec.paused is true/)
  await follow(PAGE, 'When a restart or drain is held', 1)
  await tryDrain()
  await patch({ paused: false })
  await poll('the operator holds the drain again', isHeld, STEP_MS, 1000)

  using terminal = new Terminal()
  const [uninstall] = commandBlocks(INSTALL, 'Uninstall')
  await terminal.type(uninstall?.replace('zk-system', OPERATOR_NAMESPACE))
  assert.ok(await isHeld(), 'the drain stays held without the operator')
  await follow(INSTALL, 'Uninstall', 1)
  await tryDrain()
  await installOperator()
  await poll('the new operator holds the drain again', isHeld, STEP_MS, 1000)

  const report = await underLoad('full-volume', async () => {
    await restartAll()
    const hasRestarted = async (): Promise<true | undefined> =>
      (await members()).some(
        ({ metadata, status }) =>
          metadata.name === name && metadata.uid !== uid && status.phase === 'Running',
      ) || undefined
    await poll('the sick voter has restarted first', hasRestarted, 2 * STEP_MS, 500)
    try {
      await assert.rejects(drain(node, healthy.metadata.name, 45), /disruption budget/)
      assert.equal(await kept(old), 2)
      await patch({ storage: { data: { size: '2Gi' } } })
      await drain(node, healthy.metadata.name, 300)
    } finally {
      await kubectl('uncordon', node)
    }
    await replaced(old)
    await ready(3)
  })
  assertUnnoticed(report)
  await awaitCondition('Degraded', 'False', /all members are synchronised/)
  await assertCured()
})

void test('a rollout waits while all volumes are completely full', async () => {
  await installOperator()
  await removeEnsemble()
  await createEnsemble({ voters: 3, storage: { data: { size: '320Mi', storageClassName: CLASS } } })
  await ready(3)
  const [old, leading] = [await uids(), await leader()]
  const fillUp = (pod: string): Promise<string> =>
    kubectl('exec', pod, '-c', 'zookeeper', '--', 'node', '-e', FILL_UP)
  // After the first write, the log has room for new sessions.
  await zkIn('default', leading, 'create', '/first')
  // A member looks at its disk twice a second. If the leader noticed first, it would hand over to a
  // voter that can't store its epoch, and there would be no quorum for a rollout to endanger.
  const followers = (await members()).map(pod => pod.metadata.name).filter(pod => pod !== leading)
  await Promise.all(followers.map(fillUp))
  await awaitCondition(
    'StorageHealthy',
    'False',
    / and demo-\d cannot write|cannot write.* cannot write/,
  )
  await fillUp(leading)
  await awaitCondition('Degraded', 'True', /cannot write.* may not stop/, 4 * STEP_MS)
  await assertReports()
  await restartAll()
  await pause(STEP_MS)
  assert.deepEqual([await kept(old), await leader()], [3, leading])
  assert.match(await zkIn('default', leading, 'ls', '/'), /first/)
  await patch({ storage: { data: { size: '1Gi' } } })
  await replaced(old)
  await ready(3)
  await assertCured()
  assert.match(await zkIn('default', leading, 'ls', '/'), /first/)
})
