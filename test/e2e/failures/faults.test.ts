/** Refusals, drains, restarts and crashes on a healthy Kubernetes, while clients write. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { pause, poll } from '../../interop/harness/wait.ts'
import { awaitSettled, command, IMAGES, kubectl, type Pod, read } from '../harness/kube.ts'
import {
  awaitCondition,
  gone,
  kept,
  leaderOtherThan,
  outputOf,
  readyVoters,
  removeEnsemble,
  replaced,
  restartAll,
  STEP_MS,
  uids,
} from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  killOperator,
  leader,
  member,
  members,
  NAME,
  patch,
  READY_MS,
  ready,
  underLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'
import { follow } from '../harness/terminal.ts'

const SPEC = { voters: 3, update: { progressDeadlineSeconds: 20 } }
/** Long, because the operator is killed about a dozen times during this step. */
const KILLED_MS = 600_000

void describe('faults', () => {
  before(async () => {
    await installOperator()
    await createEnsemble(SPEC)
    await awaitSettled(NAME, 3, READY_MS)
  })

  after(removeEnsemble)

  void test('kubectl rollout restart restarts every voter once, and clients do not notice', async () => {
    const old = await uids()
    const report = await underLoad('rollout', async () => {
      await follow('troubleshooting/lost-disk.md', 'The claim of a running voter was deleted', 1)
      await replaced(old)
      await ready(3)
    })
    assertUnnoticed(report)
    const fresh = await uids()
    await ready(3)
    assert.deepEqual(await uids(), fresh)
  })

  void test('a value that only members can refuse stops one pod, and a condition quotes the error', async () => {
    const report = await underLoad('refused', async () => {
      // The operator checks spec.config itself, but not the flags.
      await patch({ pod: { env: [{ name: 'JVMFLAGS', value: '-Dzookeeper.snapCount=many' }] } })
      const { message } = await awaitCondition('Degraded', 'True', /snapCount/)
      assert.match(message, /^demo-\d does not become ready: .*snapCount=many/s)
      assert.equal((await readyVoters()).length, 2)
      await awaitCondition('QuorumAvailable', 'True', /leads/)
      await patch({ pod: { env: null } })
      await ready(3)
    })
    assertUnnoticed(report)
  })

  void test('a condition quotes why the API server refuses a pod, and no second pod is deleted', async () => {
    const report = await underLoad('priority', async () => {
      await patch({ placement: { priorityClassName: 'nosuch' } })
      const { message, reason } = await awaitCondition('Degraded', 'True', /cannot be created/)
      assert.equal(reason, 'MemberRefused')
      assert.match(message, /no PriorityClass with name nosuch was found/)
      assert.equal((await readyVoters()).length, 2)
      const warned = ['--field-selector', `involvedObject.name=${NAME},reason=MemberRefused`]
      assert.match(await kubectl('get', 'events', '--no-headers', ...warned), /Warning/)
      await patch({ placement: { priorityClassName: null } })
      await ready(3)
    })
    assertUnnoticed(report)
  })

  void test('of two simultaneous drains, the second waits until the first voter is back', async () => {
    const nodes = [0, 1].map(async ordinal => (await member(ordinal)).spec.nodeName ?? '')
    const [first = '', second = ''] = await Promise.all(nodes)
    assert.notEqual(first, second, 'voters run on different nodes if possible')
    let least = 3
    const report = await underLoad('drains', async () => {
      const drains = [first, second].map(drain)
      const watching = new AbortController()
      const watch = lowest(watching.signal)
      const outputs = await Promise.all(drains).finally(() => watching.abort())
      least = await watch
      assert.match(outputs.join('\n'), /violate the pod's disruption budget/)
      for (const node of [first, second]) await kubectl('uncordon', node)
      await ready(3)
    })
    assertUnnoticed(report)
    assert.ok(least >= 2, `${least} voters were ready`)
  })

  void test('a restart and a drain at the same time stop one voter at a time', async () => {
    // All voters now share the third node, or two of them share one.
    const shared = await awaitCondition('FaultTolerant', 'False', /run on node node-\d, whose loss/)
    assert.equal(shared.reason, 'SharedNode')
    const [old, lead] = [await uids(), await leader()]
    const node = (await members()).findLast(pod => pod.metadata.name !== lead)?.spec.nodeName ?? ''
    const watching = new AbortController()
    const watch = lowest(watching.signal)
    try {
      await restartAll()
      await drain(node)
      await kubectl('uncordon', node)
      await replaced(old)
      await ready(3)
    } finally {
      watching.abort()
    }
    const least = await watch
    assert.ok(least >= 2, `${least} voters were ready`)
  })

  void test('a budget that allows no eviction holds a restart back', async () => {
    const old = await uids()
    await patch({ disruptionBudget: false })
    await kubectl('wait', '--for=delete', `pdb/${NAME}`, '--timeout=60s')
    await kubectl('create', 'pdb', 'strict', `--selector=${VOTERS}`, '--max-unavailable=0')
    try {
      await restartAll()
      const { reason } = await awaitCondition('Ready', 'False', /disruption budget strict needs 3/)
      assert.equal(reason, 'DisruptionBudget')
      assert.equal(await kept(old), 3)
      // The API server evicts no pod that has two budgets, so the operator deletes them.
      await patch({ disruptionBudget: true })
      await replaced(old)
    } finally {
      await kubectl('delete', 'pdb', 'strict')
    }
    await ready(3)
  })

  for (const taint of ['karpenter.sh/disrupted', 'ToBeDeletedByClusterAutoscaler']) {
    void test(`the leader hands over before its node is emptied: ${taint}`, async () => {
      const [old, all] = [await leader(), await uids()]
      const node = (await read<Pod>('pod', old)).spec.nodeName ?? ''
      await kubectl('taint', 'node', node, `${taint}:NoSchedule`)
      try {
        await leaderOtherThan(old)
      } finally {
        await kubectl('taint', 'node', node, `${taint}-`)
      }
      await ready(3)
      assert.equal(await kept(all), 3)
    })
  }

  void test('an operator that is reinstalled with other settings restarts no member', async () => {
    const old = await uids()
    const report = await underLoad('upgrade', async () => {
      await installOperator('logLevel=debug')
      await patch({ logLevel: 'debug' })
      await ready(3)
      await awaitCondition('ConfigurationApplied', 'True', /all members/, 3 * STEP_MS)
    })
    assertUnnoticed(report)
    assert.equal(await kept(old), 3)
  })

  void test('an operator that is killed after each step completes all of them', async () => {
    const old = await uids()
    let kills = 0
    const report = await underLoad('killed', async () => {
      const killing = new AbortController()
      const killer = killAfterEachStep(killing.signal)
      try {
        await patch({ config: { snapCount: '40000' }, voters: 5 })
        await awaitSettled(NAME, 5, KILLED_MS)
        await replaced(old, KILLED_MS)
        await patch({ voters: 3 })
        await awaitSettled(NAME, 3, KILLED_MS)
      } finally {
        killing.abort()
        kills = await killer
      }
    })
    assertUnnoticed(report)
    assert.ok(kills >= 8, `${kills} kills`)
    await poll('two pods are gone', async () => ((await members()).length === 3 ? true : undefined))
  })

  void test('clients outside can reach each member at the address in the status', async () => {
    await patch({ memberServices: { type: 'NodePort' } })
    const endpoint = await poll(
      'addresses',
      async () => {
        const { status } = await read<{
          readonly status: { readonly externalEndpoint?: string }
        }>('zk', NAME)
        const found = status.externalEndpoint?.split(',') ?? []
        return found.length === 3 ? found : undefined
      },
      STEP_MS,
      500,
    )
    // The status contains a port as soon as it is assigned. Nodes open it a moment later.
    const modes = await Promise.all(
      endpoint.map(async address =>
        poll(`${address} answers`, async () => modeAt(address), STEP_MS, 500),
      ),
    )
    assert.deepEqual(modes.toSorted(), ['follower', 'follower', 'leader'])
    await patch({ memberServices: null })
    await poll(
      'the Services are gone',
      async () => {
        const services = await kubectl('get', 'services', '-l', VOTERS, '-o', 'name')
        return services.includes('-external') ? undefined : true
      },
      STEP_MS,
      500,
    )
  })

  void test('an ensemble with observers is deleted and created again on the same volumes', async () => {
    await patch({ observers: { replicas: 1 } })
    await observersReady(1)
    // The clients of the deleted ensemble continue, and check that their acknowledged writes exist.
    const report = await underLoad('again', async () => {
      await kubectl('delete', 'zk', NAME, '--timeout=120s')
      await gone()
      await createEnsemble({ ...SPEC, observers: { replicas: 1 } })
      await ready(3)
      await observersReady(1)
    })
    assert.ok(report.writes > 0)
    assert.deepEqual(report.errors, [])
  })

  void test('helm test succeeds for the operator and for an ensemble', async () => {
    const own = ['--namespace', 'zk-operator', '--timeout', '2m']
    assert.match(await command('helm', 'test', 'zk-operator', ...own), /Phase:\s+Succeeded/)
    const [repository = '', tag = ''] = IMAGES.node.split(/:(?=[^/:]+$)/)
    const values = `image.repository=${repository},image.tag=${tag},replicaCount=1`
    const where = ['--namespace', 'default']
    await command('helm', 'install', 'shop', 'charts/zk-cluster', ...where, '--set', values)
    const tested = await command('helm', 'test', 'shop', ...where, '--timeout', '4m')
    assert.match(tested, /Phase:\s+Succeeded/)
    await command('helm', 'uninstall', 'shop', ...where)
    await kubectl('delete', 'pvc', '-l', 'zkcluster.dev/cluster=shop-zookeeper')
  })
})

async function drain(node: string): Promise<string> {
  const how = ['--ignore-daemonsets', '--delete-emptydir-data', '--force', '--timeout=180s']
  return outputOf('kubectl', 'drain', node, ...how, '--pod-selector', VOTERS)
}

/**
 * The mode of the member at this address, or undefined if it does not answer. The request comes
 * from a pod, because the machine of the tests may be unable to reach the address.
 */
async function modeAt(address: string): Promise<string | undefined> {
  const [host = '', port = ''] = address.split(/:(?=\d+$)/)
  const script = `
    const socket = require('node:net').connect(${port}, '${host}', () => socket.write('srvr'))
    let text = ''
    socket.on('data', chunk => { text += chunk })
    socket.on('error', error => { text = error.message })
    socket.on('close', () => console.log(text))`
  const from = [`${NAME}-0`, '-c', 'zookeeper', '--', 'node', '-e', script]
  return /Mode: (\w+)/.exec(await kubectl('exec', ...from))?.[1]
}

/** The lowest number of voters that were ready at the same time, until the signal. */
async function lowest(signal: AbortSignal): Promise<number> {
  let least = Number.POSITIVE_INFINITY
  while (!signal.aborted) {
    least = Math.min(least, (await readyVoters()).length)
    await pause(200)
  }
  return least
}

/**
 * Kills the operator after each of its steps, which it reports as events and in the status. Returns
 * the number of kills.
 */
async function killAfterEachStep(signal: AbortSignal): Promise<number> {
  let kills = 0
  let last = await footprint()
  while (!signal.aborted) {
    const now = await footprint()
    if (now !== last) {
      await killOperator()
      kills++
    }
    last = now
    await pause(300)
  }
  return kills
}

async function footprint(): Promise<string> {
  const about = ['--field-selector', `involvedObject.kind=ZkCluster,involvedObject.name=${NAME}`]
  const { items } = await read<{ readonly items: readonly object[] }>('events', ...about)
  const { status } = await read<{ readonly status: { readonly configVersion?: string } }>(
    'zk',
    NAME,
  )
  return `${items.length} ${status.configVersion}`
}

async function observersReady(count: number): Promise<void> {
  await poll(
    `${count} observers`,
    async () => {
      const { items } = await read<{
        readonly items: readonly { readonly status?: { readonly readyReplicas?: number } }[]
      }>('zkobservers')
      return items[0]?.status?.readyReplicas === count ? true : undefined
    },
    2 * STEP_MS,
    500,
  )
}
