/**
 * An administrator does only what the status or the manual says, while clients write.
 *
 * Add-ons: apache.
 */

import assert from 'node:assert/strict'
import { afterEach, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/connect.ts'
import type { ZkClusterStatus } from '../../../operator/api/types.ts'
import { poll } from '../../interop/harness/wait.ts'
import { apacheMode, inApache, removeApache, startApache } from '../harness/apache.ts'
import { apply, command, kubectl, type Pod, pods, read } from '../harness/kube.ts'
import { awaitCondition, removeEnsemble } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  member,
  NAME,
  patch,
  ready,
  startLoad,
  stopAllLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

const LOAD = { LOAD_EPHEMERALS: 1, LOAD_WRITERS: 3, LOAD_WRITE_PAUSE_MS: 50 }
const STEP_MS = 180_000
const POLICY = 'team-label'

interface Cluster {
  readonly metadata: { readonly generation: number }
  readonly spec: { readonly migrateFrom?: { readonly accept?: readonly string[] } }
  readonly status?: ZkClusterStatus
}

const say = (text: string): void =>
  void process.stdout.write(`# ${new Date().toISOString()} ${text}\n`)

/** Runs a command of the status. Returns false if the command finds that it is out of date. */
async function paste(line: string): Promise<boolean> {
  try {
    await command('bash', '-ec', line)
    return true
  } catch (error) {
    if (!/condition not met/.test(String(error))) throw error
    return false
  }
}

/**
 * Follows `status.migration.next` until a command matches `last`, and accepts each obstacle for
 * which the status suggests that. Returns the commands that it has run.
 */
async function followUntil(last: RegExp): Promise<readonly string[]> {
  const done: string[] = []
  let seen: Cluster | undefined
  const takeStep = async (): Promise<string | undefined> => {
    seen = await read<Cluster>('zk', NAME)
    const { metadata, spec, status } = seen
    const next = status?.migration?.next
    if (next === undefined || status?.observedGeneration !== metadata.generation) return undefined
    assert.ok(!status.migration?.obstacles?.some(({ name }) => name === 'TwoEnsembles'))
    const risk = /add (\w+) to migrateFrom\.accept/.exec(next.description)?.[1]
    if (risk !== undefined) {
      await patch({ migrateFrom: { accept: [...(spec.migrateFrom?.accept ?? []), risk] } })
    } else if (next.command !== undefined && (await paste(next.command))) done.push(next.command)
    else return undefined
    return next.description
  }
  while (!last.test(done.at(-1) ?? '')) {
    const step = await poll('the status has a next step', takeStep, STEP_MS, 1000).catch(
      (cause: unknown) => {
        throw new Error(JSON.stringify(seen?.status, null, 1), { cause })
      },
    )
    say(step)
  }
  return done
}

/** Refuses objects and pod templates without the label `team`, when they are created or updated. */
async function demandLabel(): Promise<void> {
  const group = 'admissionregistration.k8s.io/v1'
  const metadata = { name: POLICY }
  const resources = [
    'pods',
    'services',
    'configmaps',
    'secrets',
    'serviceaccounts',
    'persistentvolumeclaims',
    'statefulsets',
    'controllerrevisions',
    'poddisruptionbudgets',
    'networkpolicies',
  ]
  const operations = ['CREATE', 'UPDATE']
  const has = (of: string): string => `has(${of}.labels) && 'team' in ${of}.labels`
  const spec = {
    matchConstraints: {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'default' } },
      resourceRules: [{ apiGroups: ['*'], apiVersions: ['*'], operations, resources }],
    },
    validations: [
      has('object.metadata'),
      `object.kind != 'StatefulSet' || (${has('object.spec.template.metadata')})`,
    ].map(expression => ({ expression, message: 'the label team is required' })),
  }
  await apply({ apiVersion: group, kind: 'ValidatingAdmissionPolicy', metadata, spec })
  const binding = { policyName: POLICY, validationActions: ['Deny'] }
  await apply({
    apiVersion: group,
    kind: 'ValidatingAdmissionPolicyBinding',
    metadata,
    spec: binding,
  })
  const isEnforced = (): Promise<true | undefined> =>
    kubectl('create', 'configmap', 'unlabelled', '--dry-run=server').then(
      () => undefined,
      (error: unknown) => /label team is required/.test(String(error)) || undefined,
    )
  await poll('the policy is enforced', isEnforced, STEP_MS, 500)
}

void describe('following the advice', () => {
  before(() => installOperator())
  afterEach(async () => {
    const objects = ['validatingadmissionpolicybinding', 'validatingadmissionpolicy']
    await kubectl('delete', objects.join(), POLICY, '--ignore-not-found')
    await stopAllLoad()
    await removeEnsemble()
  })

  void test("pravega's pods without PVCs are migrated with their settings", async t => {
    const flags = '-Djute.maxbuffer=10485760'
    const config = { maxClientCnxns: '300' }
    const old = await startApache({
      layout: 'pravega',
      name: 'old',
      isEphemeral: true,
      flags,
      config,
    })
    t.after(() => removeApache(old))
    const modes = async (): Promise<string> =>
      (await Promise.all(old.pods.map(pod => apacheMode(old, pod)))).map(String).toSorted().join()
    const awaitModes = (wanted: string): Promise<unknown> =>
      poll(wanted, async () => (await modes()) === wanted || undefined, STEP_MS, 1000)
    await awaitModes('follower,follower,leader')
    const uids = async (): Promise<string> =>
      (await pods(old.selector)).map(({ metadata }) => metadata.uid).join()
    const first = await uids()
    const synonyms = 'x'.repeat(3 << 20)
    const session = async (pod: string): ReturnType<typeof connect> =>
      await connect(`${(await read<Pod>('pod', pod)).status.podIP}:2181`, {
        requestMaxBytes: 4 << 20,
      })
    {
      await using zk = await session('old-0')
      await zk.create('/zookeeper-operator')
      await zk.create('/synonyms', synonyms)
    }
    say('the old ensemble serves')
    const servers = `${old.clientHost}:2181`
    await startLoad('ephemeral', { servers, env: LOAD })
    await createEnsemble({ migrateFrom: { servers }, update: { minReadySeconds: 1 } })

    const earlier = await followUntil(/extraServices/)
    const isRefused = async (): Promise<true | undefined> => {
      const logs = await Promise.all(
        ['old-1', 'old-2'].map(pod => inApache(old, pod, 'cat', '/data/probe.log')),
      )
      return logs.every(log => /Insufficient permission/.test(log)) || undefined
    }
    await poll('the probes have tried to get their votes back', isRefused, STEP_MS, 2000)
    await awaitModes('observer,observer,observer')
    assert.equal(await uids(), first, 'no old pod has restarted')
    for (const line of earlier.slice(0, -1)) assert.equal(await paste(line), false, line)

    await followUntil(/delete zookeepercluster/)
    await ready(3)
    await using zk = await session(`${NAME}-0`)
    await zk.setData('/synonyms', `${synonyms}y`)
    assert.equal((await zk.exists('/synonyms'))?.dataLength, synonyms.length + 1)
    const limit = await kubectl(
      'get',
      'zkcluster',
      NAME,
      '-o=jsonpath={.spec.config.maxClientCnxns}',
    )
    assert.equal(limit, '300')
    assertUnnoticed(await stopLoad('ephemeral'))
  })

  void test('spec.labels is enough for a policy that arrives after the ensemble', async () => {
    const labels = { team: 'search' }
    await createEnsemble({ observers: { replicas: 1 }, update: { minReadySeconds: 1 } })
    await ready(3)
    await startLoad('policy', { labels, env: LOAD })
    await demandLabel()
    await kubectl('delete', 'pod', `${NAME}-1`)
    await awaitCondition('Degraded', 'True', /label team is required/)
    say('the evicted voter is reported')

    await patch({ labels })
    await ready(3)
    say('the ensemble has the label')
    const { uid } = (await member(2)).metadata
    await kubectl('delete', 'pvc', `data-${NAME}-2`, '--wait=false')
    await kubectl('delete', 'pod', `${NAME}-2`)
    await ready(3)
    assert.notEqual((await member(2)).metadata.uid, uid)
    const kinds = 'statefulsets,pods,pvc,services,secrets'
    const selector = `zkcluster.dev/cluster=${NAME},team!=search`
    assert.equal(await kubectl('get', kinds, '-l', selector, '-o=name'), '')
    await awaitCondition('Degraded', 'False', /synchronised/)
    assertUnnoticed(await stopLoad('policy'))
  })
})
