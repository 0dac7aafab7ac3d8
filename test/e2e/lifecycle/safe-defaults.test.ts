/** What the smallest ZkCluster does without being asked, and client TLS in one line. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/connect.ts'
import { until } from '../../interop/harness/wait.ts'
import { apply, kubectl } from '../harness/kube.ts'
import { removeEnsemble, STEP_MS } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  member,
  members,
  NAME,
  ready,
  VOTERS,
} from '../harness/scenario-setup.ts'

const nodesOfVoters = async (): Promise<readonly string[]> => [
  ...new Set((await members()).flatMap(pod => pod.spec.nodeName ?? [])),
]

void describe('the safe defaults', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({
      voters: 3,
      tls: { clients: {} },
      auth: {},
      networkPolicy: { enabled: false },
    })
    await ready(3)
  })

  after(async () => {
    await kubectl('delete', 'zkuser', 'orders', '--ignore-not-found')
    await removeEnsemble()
  })

  void test("a ZkUser's certificate logs a client in, until the user is deleted", async () => {
    const metadata = { name: 'orders', namespace: 'default' }
    const spec = { cluster: NAME, certificate: true }
    await apply({ apiVersion: 'zkcluster.dev/v1alpha1', kind: 'ZkUser', metadata, spec })
    await kubectl('wait', '--for=condition=Ready', 'zkuser/orders', '--timeout=4m')
    const file = async (name: string): Promise<string> =>
      atob(
        await kubectl('get', 'secret', 'orders', `-o=jsonpath={.data.${name.replace('.', '\\.')}}`),
      )
    const tls = {
      servername: `${NAME}.default.svc`,
      ca: await file('ca.crt'),
      key: await file('tls.key'),
      cert: await file('tls.crt'),
    }
    await using zk = await connect(`${(await member(0)).status.podIP}:2281`, { tls })
    assert.ok(
      (await zk.whoAmI()).some(({ scheme, user }) => scheme === 'sasl' && user === 'orders'),
    )
    await kubectl('delete', 'zkuser', 'orders')
    await until('the client is locked out', () => zk.state !== 'connected', STEP_MS)
  })

  void test('after all nodes were drained in turn, the voters run on three nodes again', async () => {
    for (const node of await nodesOfVoters()) {
      const how = ['--ignore-daemonsets', '--delete-emptydir-data', '--timeout=5m']
      await kubectl('drain', node, ...how, '--pod-selector', VOTERS)
      await ready(3)
      await kubectl('uncordon', node)
    }
    const areApart = async (): Promise<boolean> => (await nodesOfVoters()).length === 3
    await until('each voter has its own node', areApart, 2 * STEP_MS, 2000)
    await ready(3)
    await kubectl('wait', '--for=condition=FaultTolerant', `zk/${NAME}`, '--timeout=1m')
  })
})
