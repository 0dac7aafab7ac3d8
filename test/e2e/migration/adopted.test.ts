/** A ZkCluster takes over the volumes of a StatefulSet, as docs/migrate/volumes.md describes. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { poll } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, IMAGES, isReady, kubectl, pods } from '../harness/kube.ts'
import { awaitCondition, removeEnsemble, STEP_MS } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  NAME,
  READY_MS,
  VOTERS,
} from '../harness/scenario-setup.ts'
import { Terminal } from '../harness/terminal.ts'

const POD = `${NAME}-0`
const VOLUMES = [
  ['data', '/data'],
  ['log', '/datalog'],
] as const
const CLAIMS: readonly string[] = VOLUMES.map(([volume]) => `${volume}-${POD}`)
const LABELS = { app: 'legacy' }

/** A server with the variables and directories of the official image. */
const LEGACY = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: NAME, namespace: 'default' },
  spec: {
    serviceName: 'legacy',
    selector: { matchLabels: LABELS },
    template: {
      metadata: { labels: LABELS },
      spec: {
        securityContext: { fsGroup: 1000 },
        containers: [
          {
            name: 'zookeeper',
            image: IMAGES.node,
            imagePullPolicy: 'IfNotPresent',
            readinessProbe: { tcpSocket: { port: 2181 }, periodSeconds: 1 },
            volumeMounts: VOLUMES.map(([name, mountPath]) => ({ name, mountPath })),
          },
        ],
      },
    },
    volumeClaimTemplates: VOLUMES.map(([name]) => ({
      metadata: { name },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    })),
  },
}

const PAGE = 'migrate/volumes.md'

/** The first block, for the ensemble of this test. */
function adapted([block = '']: readonly string[]): string {
  return block.replaceAll(/\bzk\b/g, NAME)
}

async function zk(...command: readonly string[]): Promise<string> {
  return kubectl('exec', POD, '-c', 'zookeeper', '--', 'node', '/app/bin/zk', ...command)
}

void describe('the volumes of a StatefulSet', () => {
  before(async () => {
    await installOperator()
    await apply(LEGACY)
    const isServing = async (): Promise<true | undefined> =>
      (await pods('app=legacy')).some(isReady) ? true : undefined
    await poll('the server is ready', isServing, READY_MS, 500)
    await zk('create', '/kept', 'value')
  })

  after(removeEnsemble)

  void test('without storage.log, no member starts on the data volume alone', async () => {
    using terminal = new Terminal()
    await terminal.type(`sed 's/name: zk/name: ${NAME}/; s/{}/{voters: 1}/' \
      manifests/examples/three-voters.yaml > ${NAME}.yaml`)
    await terminal.type(
      adapted(commandBlocks(PAGE, 'From another StatefulSet')).replace(
        /data-.*-2/,
        CLAIMS.join(' '),
      ),
    )
    await awaitCondition('Degraded', 'True', /^claim log-demo-0 .*storage\.log/)
    assert.deepEqual(await pods(VOTERS), [])
    await kubectl('delete', 'zk', NAME, `--timeout=${STEP_MS}ms`)
  })

  void test('a claim keeps its volume when it is renamed', async () => {
    using terminal = new Terminal()
    const claim = `data-${POD}`
    const volume = (): Promise<string> =>
      kubectl('get', 'pvc', claim, '-o=jsonpath={.spec.volumeName}')
    const first = await volume()
    const rename = adapted(commandBlocks(PAGE, 'Claims with other names'))
    const names = new RegExp(`\\bold\\b|${claim}`, 'g')
    await terminal.type(rename.replace(names, name => (name === claim ? 'old' : claim)))
    await terminal.type(rename)
    assert.equal(await volume(), first)
    await kubectl('label', 'pvc', claim, `zkcluster.dev/cluster=${NAME}`)
  })

  void test('with both volumes, the member serves what the server has stored', async () => {
    await createEnsemble({ voters: 1, storage: { data: { size: '1Gi' }, log: { size: '1Gi' } } })
    await awaitSettled(NAME, 1, READY_MS)
    assert.match(await zk('get', '/kept'), /^value$/m)
  })
})
