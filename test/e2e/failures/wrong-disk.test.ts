/**
 * A voter's volume holds a write that the ensemble lacks. The voter stays out and the others
 * continue, until an administrator decides.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { awaitSettled, IMAGES, kubectl } from '../harness/kube.ts'
import { assertCured, awaitCondition, decideFor, removeEnsemble, zkIn } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  leader,
  NAME,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'

const ORDER = '/data/write-alone'

/** If the file ORDER names a znode, a standalone member creates it on the volume. */
const WRITE_ALONE = `
  if (!fs.existsSync('${ORDER}')) process.exit()
  process.env.SERVER_JVMFLAGS = '-Dzookeeper.allowSingleServer=true'
  const member = child_process.spawn('node', ['/app/dist/node/main.js', '2199', '/data'], { stdio: 'inherit' })
  const create = ['/app/bin/zk', '-server', '127.0.0.1:2199', 'create', fs.readFileSync('${ORDER}', 'utf8'), 'x']
  while (child_process.spawnSync('node', create, { stdio: 'inherit' }).status !== 0);
  fs.rmSync('${ORDER}')
  member.kill()`

const INIT = {
  name: 'write-alone',
  image: IMAGES.node,
  imagePullPolicy: 'IfNotPresent',
  command: ['node', '-e', WRITE_ALONE],
  volumeMounts: [{ name: 'data', mountPath: '/data' }],
}

function inPod(pod: string, script: string): Promise<string> {
  return kubectl('exec', pod, '-c', 'zookeeper', '--', 'node', '-e', script)
}

/** A follower restarts with this znode on its disk only. Returns its name once it stays out. */
async function diverge(path: string): Promise<string> {
  const pod = (await leader()) === `${NAME}-1` ? `${NAME}-2` : `${NAME}-1`
  await inPod(pod, `fs.writeFileSync('${ORDER}', '${path}')`)
  await kubectl('delete', 'pod', pod, '--wait=false')
  const choice = new RegExp(`^the ensemble lacks data of ${pod};.*\\(serves, .*kubectl -n default`)
  assert.equal((await awaitCondition('Degraded', 'True', choice)).reason, 'WrongDisk')
  const { message } = await awaitCondition('DataAtRisk', 'True', new RegExp(`^${pod} stays out`))
  assert.doesNotMatch(message, /zk recover/)
  return pod
}

async function assertRoots(expected: readonly string[]): Promise<void> {
  for (const ordinal of [0, 1, 2]) {
    const roots = await zkIn('default', `${NAME}-${ordinal}`, 'ls', '/')
    assert.deepEqual(roots.match(/only-\w+/g) ?? [], expected)
  }
}

void describe('a disk with another history', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, pod: { initContainers: [INIT] } })
    await awaitSettled(NAME, 3, READY_MS)
  })

  after(removeEnsemble)

  void test('after a decision for the ensemble it is set aside, and reported until it is removed', async () => {
    let pod = ''
    const report = await underLoad('served', async () => {
      pod = await diverge('/only-lost')
      await decideFor(await leader())
      await ready(3)
    })
    assertUnnoticed(report)
    await assertCured()
    await assertRoots([])
    const { message } = await awaitCondition('DataSetAside', 'True', new RegExp(`^${pod} keeps`))
    const [, folder] = / in (\/data\/[^;\s]+);/.exec(message) ?? []
    await inPod(pod, `fs.rmSync('${folder}', { recursive: true })`)
    await awaitCondition('DataSetAside', 'False', /./)
  })

  void test('after a decision for it, the serving members follow it', async () => {
    await decideFor(await diverge('/only-kept'))
    await ready(3)
    await assertCured()
    await assertRoots(['only-kept'])
  })
})
