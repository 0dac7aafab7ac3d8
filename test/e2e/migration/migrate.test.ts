/**
 * Live migrations from real Apache ensembles, in the layouts of Bitnami and pravega. Clients with
 * ephemeral znodes write throughout, while old members, new members and the operator are killed.
 *
 * Add-ons: apache, netpol.
 */

import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/connect.ts'
import type { MigrationStatus, ZkClusterStatus } from '../../../operator/api/types.ts'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { pause, poll } from '../../interop/harness/wait.ts'
import {
  type ApacheEnsemble,
  type ApacheOptions,
  apacheMode,
  awaitApache,
  createNonAsciiZnode,
  forgetReconfig,
  removeApache,
  startApache,
  withChart,
} from '../harness/apache.ts'
import { apply, command, kubectl, type Pod, read, whileCordoned } from '../harness/kube.ts'
import {
  awaitCondition,
  eventMessages,
  removeEnsemble,
  tlsStages,
  zkIn,
} from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  killOperator,
  NAME,
  OPERATOR_NAMESPACE,
  patch,
  ready,
  startLoad,
  stopAllLoad,
  stopLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'

const WAIT_MS = 300_000
const PASSWORD = 'sesame'
const LOAD = { LOAD_EPHEMERALS: 1, LOAD_WRITERS: 3, LOAD_WRITE_PAUSE_MS: 50 }
const SERVICE = `${NAME}.default.svc.cluster.local:2181`

type Status = ZkClusterStatus & { readonly migration?: MigrationStatus }

/** Waits for a status of the present spec. Rejects with what the members and the operator say. */
async function until(what: string, isSo: (status: Status) => boolean): Promise<Status> {
  let last: Status = {}
  const check = async (): Promise<Status | undefined> => {
    const found = await read<{ metadata: { generation: number }; status?: Status }>('zk', NAME)
    last = found.status ?? {}
    return last.observedGeneration === found.metadata.generation && isSo(last) ? last : undefined
  }
  return await poll(what, check, WAIT_MS, 1000).catch(async (cause: unknown) => {
    const logs = await Promise.all([
      kubectl('-n', OPERATOR_NAMESPACE, 'logs', 'deploy/zk-operator', '--tail=20'),
      kubectl('logs', '-l', `zkcluster.dev/cluster=${NAME}`, '--prefix', '--tail=20'),
    ]).catch((error: unknown) => [String(error)])
    throw new Error([what, JSON.stringify(last, null, 1), ...logs].join('\n'), { cause })
  })
}

function isReady({ conditions = [] }: Status): boolean {
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True')
}

function namesOf({ migration }: Status): string {
  return (migration?.obstacles ?? []).map(({ name }) => name).join(' ')
}

const obstacles = (names: string): Promise<Status> =>
  until(`the obstacles are "${names}"`, status => namesOf(status) === names)

const ask = (stage: string, more: object = {}): Promise<void> =>
  patch({ migrateFrom: { stage, ...more } })

function reached(stage: string): Promise<Status> {
  return until(`${stage} is reached`, status => {
    const { stage: now, oldMembers = [] } = status.migration ?? {}
    return (
      now === stage && isReady(status) && oldMembers.every(({ role }) => role !== 'unreachable')
    )
  })
}

/**
 * Java remembers the former address of a pod for 30 s, and the DNS of this cluster for 2 s. If that
 * pod is elected meanwhile, Apache's members call in vain for 20 s, also without any of ours.
 */
const addressesAreKnown = (): Promise<void> => pause(33_000)

/**
 * Deletes a pod without time to hand over, and waits until its successor serves. An old member
 * serves no more once Finish has removed it.
 */
async function kill(old: ApacheEnsemble | undefined, pod: string): Promise<void> {
  const where = ['-n', old?.namespace ?? 'default']
  await kubectl(...where, 'delete', 'pod', pod, '--now')
  const serves = async (): Promise<string | undefined> => {
    if (old !== undefined) {
      const stage = await kubectl('get', 'zk', NAME, '-o=jsonpath={.status.migration.stage}')
      return stage === 'Finish' ? stage : await apacheMode(old, pod)
    }
    const isSo = ['wait', '--for=condition=Ready', `pod/${pod}`, '--timeout=20s']
    return await kubectl(...isSo).catch(() => undefined)
  }
  await poll(`${pod} serves again`, serves, WAIT_MS, 1000)
}

async function oldLeader(old: ApacheEnsemble): Promise<string> {
  const modes = await Promise.all(old.pods.map(pod => apacheMode(old, pod)))
  const leader = old.pods[modes.indexOf('leader')]
  assert.ok(leader !== undefined, `an old member leads: ${modes.join()}`)
  return leader
}

/**
 * Restarts Bitnami's pods one at a time, the leader last. They are ready without a quorum, so a
 * rolling update may stop the next one during an election.
 */
async function restartWith(old: ApacheEnsemble, changes: Partial<ApacheOptions>): Promise<void> {
  const options = { ...old.options, ...changes }
  const onDelete = '--set=updateStrategy.type=OnDelete,updateStrategy.rollingUpdate=null'
  await withChart({ ...old, options }, chart =>
    command('helm', 'upgrade', options.name, chart, onDelete),
  )
  const leader = await oldLeader(old)
  const followers = old.pods.filter(pod => pod !== leader)
  for (const pod of followers) await kill(old, pod)
  await addressesAreKnown()
  await kubectl('delete', 'pod', leader)
  await poll(`${leader} serves again`, () => apacheMode(old, leader), WAIT_MS, 1000)
}

/** Shows whether a pause came from an unreachable leader or from an election that was restarted. */
async function printElections({ pods }: ApacheEnsemble): Promise<void> {
  const telling = /Peer state changed|connecting to|restarting leader election|Received version/
  for (const pod of pods) {
    const lines = (await kubectl('logs', pod, '--limit-bytes=900000')).split('\n')
    for (const line of lines.filter(each => telling.test(each))) {
      process.stdout.write(`# ${pod}: ${line}\n`)
    }
  }
}

async function session(namespace: string, pod: string): ReturnType<typeof connect> {
  const { status } = await read<Pod>('-n', namespace, 'pod', pod)
  return await connect(`${status.podIP}:2181`)
}

/** `1:participant 2:observer`, as this member has it. */
async function roles(namespace: string, pod: string): Promise<string> {
  await using zk = await session(namespace, pod)
  await zk.sync()
  const lines = (await zk.getConfig()).text.matchAll(/^server\.(\d+)=.*:(participant|observer)/gm)
  const sorted = [...lines].sort((a, b) => Number(a[1]) - Number(b[1]))
  return sorted.map(([, id, role]) => `${id}:${role}`).join(' ')
}

const OLD_VOTERS = '1:participant 2:participant 3:participant'
const NEW_VOTERS = '11:participant 12:participant 13:participant'

/** Parts of a scenario, each with the longest time in which a client got no write through. */
class Phases {
  readonly #ends: (readonly [string, number])[] = []

  async run(name: string, work: () => Promise<unknown>): Promise<void> {
    await work()
    this.#ends.push([name, Date.now()])
    process.stdout.write(`# done: ${name}\n`)
  }

  async report(load: string): Promise<void> {
    const report = await stopLoad(load)
    let fromMs = 0
    for (const [name, endMs] of this.#ends) {
      const own = report.gaps.filter(([atMs, ms]) => atMs - ms > fromMs && atMs - ms <= endMs)
      const longestMs = Math.max(...own.map(([, ms]) => ms))
      process.stdout.write(`# ${name}: ${own.length === 0 ? 'at most 500' : longestMs} ms\n`)
      fromMs = endMs
    }
    assertUnnoticed(report)
  }
}

function policy(name: string, podSelector: object, spec: object): Promise<void> {
  const metadata = { name, namespace: 'default' }
  const kind = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }
  return apply({ ...kind, metadata, spec: { podSelector, ...spec } })
}

function storeSuperUser(): Promise<void> {
  const metadata = { name: 'old-super', namespace: 'default' }
  const stringData = { username: 'super', password: `${PASSWORD}\n` }
  return apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData })
}

/** Restarts the members with TLS and passwords between them, a TLS port and a SASL super user. */
async function secure(old: ApacheEnsemble): Promise<void> {
  const authority = new Authority('ensemble')
  const hosts = ['old', NAME].map(name => `*.${name}-headless.default.svc.cluster.local`)
  const { key, certificate } = authority.issue({ name: 'member', hosts })
  const section = (name: string, options: string): string =>
    `${name} { org.apache.zookeeper.server.auth.DigestLoginModule required ${options}; };\n`
  const stringData = {
    'tls.key': key,
    'tls.crt': certificate,
    'ca.crt': authority.certificate,
    'store.pem': `${key}${certificate}`,
    username: 'admin',
    password: PASSWORD,
    'jaas.conf':
      section('Server', `user_admin="${PASSWORD}"`) +
      section('QuorumServer', `user_member="${PASSWORD}"`) +
      section('QuorumLearner', `username="member" password="${PASSWORD}"`),
  }
  const metadata = { name: 'old-security', namespace: 'default' }
  await apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData })
  const settings = [
    ...['ssl', 'ssl.quorum'].flatMap(of => [
      `${of}.keyStore.location=/security/store.pem`,
      `${of}.trustStore.location=/security/ca.crt`,
      `${of}.trustStore.type=PEM`,
      `${of}.hostnameVerification=false`,
    ]),
    ...['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'].map(
      of => `quorum.auth.${of}=true`,
    ),
    'sslQuorum=true',
    'secureClientPort=3181',
    'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
    'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    'superUser=admin',
    'fips-mode=false',
    'admin.enableServer=true',
  ]
  const path = '{.spec.template.spec.containers[0].env[?(@.name=="SETTINGS")].value}'
  const before = await kubectl('get', 'statefulset', 'old', `-o=jsonpath=${path}`)
  const env = [
    { name: 'SETTINGS', value: [before, ...settings].join('\n') },
    { name: 'JAVA_TOOL_OPTIONS', value: '-Djava.security.auth.login.config=/security/jaas.conf' },
  ]
  const volumeMounts = [{ name: 'security', mountPath: '/security' }]
  const spec = {
    containers: [{ name: 'zookeeper', env, volumeMounts }],
    volumes: [{ name: 'security', secret: { secretName: metadata.name } }],
  }
  await kubectl(
    'patch',
    'statefulset',
    'old',
    '-p',
    JSON.stringify({ spec: { template: { spec } } }),
  )
  await kubectl('delete', 'networkpolicy', 'old')
  await kubectl('delete', 'pods', '-l', old.selector, '--now')
  await awaitApache(old)
}

void describe('live migration', () => {
  let running: ApacheEnsemble | undefined
  const start = async (options: ApacheOptions): Promise<ApacheEnsemble> => {
    running = await startApache(options)
    await createNonAsciiZnode(running)
    return running
  }
  const cleanUp = async (): Promise<void> => {
    await stopAllLoad()
    await removeEnsemble()
    await kubectl(
      'delete',
      'networkpolicy',
      'old-in',
      'old-out',
      `old-from-${NAME}`,
      '--ignore-not-found',
    )
    await kubectl('delete', 'service/clients', 'zkuser/admin', '--ignore-not-found')
    await kubectl('delete', 'secret', `${NAME}-old-super-user`, '--ignore-not-found')
    if (running !== undefined) await removeApache(running)
    running = undefined
  }

  before(() => installOperator())
  after(cleanUp)

  void test("from Bitnami's layout with 3.9, with kills at each stage", async () => {
    const old = await start({ layout: 'bitnami', name: 'old' })
    const oldPods = { matchLabels: { 'app.kubernetes.io/instance': 'old' } }
    const newPods = { matchLabels: { 'zkcluster.dev/cluster': NAME } }
    const leadClientsTo = ({ matchLabels: selector }: { matchLabels: object }): Promise<void> => {
      const metadata = { name: 'clients', namespace: 'default' }
      const spec = { selector, ports: [{ port: 2181 }] }
      return apply({ apiVersion: 'v1', kind: 'Service', metadata, spec })
    }
    await leadClientsTo(oldPods)
    await startLoad('bitnami', { servers: 'clients.default.svc.cluster.local:2181', env: LOAD })
    const phases = new Phases()

    await phases.run('Check', async () => {
      const objects = async (): Promise<readonly string[]> =>
        (await kubectl('get', 'sts,svc,cm,secret', '-l', VOTERS, '-o=name')).split('\n')
      const left = await objects()
      await createEnsemble({ migrateFrom: { servers: `${old.clientHost}:2181` } })
      await obstacles('ReconfigOff NoPermission SettingsUnknown')
      await killOperator()
      assert.deepEqual(
        (await objects()).filter(name => !left.includes(name)),
        [],
      )
    })
    await phases.run('Shadow, without reconfig', async () => {
      const ports = [{ port: 2888 }, { port: 3888 }]
      await policy('old-in', oldPods, { ingress: [{ from: [{ podSelector: newPods }], ports }] })
      const egress = [
        { to: [{ podSelector: oldPods }] },
        { ports: [{ port: 53, protocol: 'UDP' }] },
      ]
      await policy('old-out', oldPods, { policyTypes: ['Egress'], egress })
      await ask('Shadow')
      const { migration } = await reached('Shadow')
      assert.deepEqual([migration?.digests, migration?.memoryNeeded], ['Equal', '256Mi'])
      assert.equal(await roles('default', 'old-0'), OLD_VOTERS)
      const check = ['-server', `${old.clientHost}:2181`, 'migrate', '--check']
      await assert.rejects(
        zkIn('default', `${NAME}-0`, ...check),
        ({ stdout }: { stdout: string }) => {
          assert.deepEqual(stdout.match(/^\w+(?=, before)/gm), [
            'ReconfigOff',
            'NoPermission',
            'SettingsUnknown',
          ])
          return true
        },
      )
    })
    await phases.run('Shadow: a new member and the operator are killed', async () => {
      await killOperator()
      await kill(undefined, `${NAME}-1`)
    })
    await phases.run('Shadow: all old members restart with reconfig', async () => {
      await restartWith(old, { reconfig: true, superPassword: PASSWORD })
      await storeSuperUser()
      await ask('Switch', {
        superUserSecret: 'old-super',
        accept: ['SettingsUnknown', 'StaticServers'],
      })
      await obstacles('PodsUnreachable')
      assert.equal(await roles('default', 'old-0'), OLD_VOTERS)
    })
    await phases.run('Switch', async () => {
      await kubectl('delete', 'networkpolicy', 'old-out')
      await reached('Switch')
      assert.equal(
        await roles('default', 'old-0'),
        `1:observer 2:observer 3:observer ${NEW_VOTERS}`,
      )
    })
    await phases.run(
      'Switch: the new leader, an old member and the operator are killed',
      async () => {
        const { leader = '' } = await reached('Switch')
        await killOperator()
        await kill(undefined, leader)
        await kill(old, 'old-1')
        await reached('Switch')
      },
    )
    await phases.run('the way back', async () => {
      await ask('Shadow')
      await reached('Shadow')
      assert.equal(await roles('default', `${NAME}-0`), OLD_VOTERS)
    })
    await phases.run(
      'Switch again, and the old members restart to move their clients',
      async () => {
        await ask('Finish')
        await obstacles('ClientsLeft')
        await leadClientsTo(newPods)
        await killOperator()
        for (const pod of old.pods) await kill(old, pod)
      },
    )
    await phases.run('Finish, and the old ensemble is deleted', async () => {
      const status = await reached('Finish')
      assert.equal(status.voters, 3)
      assert.equal(await roles('default', `${NAME}-0`), NEW_VOTERS)
      await removeApache(old)
    })
    await phases.run('five voters, a lost disk, three voters', async () => {
      await patch({ migrateFrom: null, voters: 5 })
      await ready(5)
      await kubectl('delete', 'pvc', `data-${NAME}-1`, '--wait=false')
      await kill(undefined, `${NAME}-1`)
      await patch({ voters: 3 })
      await ready(3)
      assert.equal(await roles('default', `${NAME}-1`), NEW_VOTERS)
    })
    await phases.report('bitnami')
  })

  // Apache's voters may elect a pod whose former address they have cached, and the rollout does not
  // wait for a quorum. So sessions may expire here, but no acknowledged write may be lost.
  void test('a rolling update of the old voters during Shadow loses no write', async () => {
    await cleanUp()
    const options = { layout: 'bitnami', name: 'old' } as const
    const old = await start(options)
    await kubectl('patch', 'statefulset', 'old', '-p', '{"spec":{"minReadySeconds":20}}')
    const oldPods = { matchLabels: { 'app.kubernetes.io/instance': 'old' } }
    const from = [{ podSelector: { matchLabels: { 'zkcluster.dev/cluster': NAME } } }]
    await policy('old-in', oldPods, {
      ingress: [{ from, ports: [{ port: 2888 }, { port: 3888 }] }],
    })
    const servers = `${old.clientHost}:2181`
    await createEnsemble({ migrateFrom: { servers } })
    await obstacles('ReconfigOff NoPermission SettingsUnknown')
    await ask('Shadow')
    await reached('Shadow')

    await startLoad('rolling', { servers, env: LOAD })
    await startApache({ ...options, reconfig: true, superPassword: PASSWORD })
    await reached('Shadow')
    await printElections(old)
    const { errors, expiredSessions } = await stopLoad('rolling')
    const lostEphemerals = new Set(errors.filter(error => error.endsWith('-alive is gone')))
    assert.ok(lostEphemerals.size <= expiredSessions, 'only expired sessions lose ephemerals')
    assert.deepEqual(
      errors.filter(error => !lostEphemerals.has(error)),
      [],
    )

    await addressesAreKnown()
    await startLoad('rolled', { servers, env: LOAD })
    await storeSuperUser()
    await ask('Switch', {
      superUserSecret: 'old-super',
      accept: ['SettingsUnknown', 'StaticServers'],
    })
    await reached('Switch')
    await until('the digests are equal', ({ migration }) => migration?.digests === 'Equal')
    assertUnnoticed(await stopLoad('rolled'))
  })

  void test("the commands of the status lead from Bitnami's layout back, and to the end", async () => {
    await cleanUp()
    const old = await start({ layout: 'bitnami', name: 'old' })
    const servers = `${old.clientHost}:2181`
    const address = (): Promise<string> =>
      kubectl('get', 'service', 'old', '-o=jsonpath={.spec.clusterIP}')
    const first = await address()
    await startLoad('typed', { servers, env: LOAD })
    await createEnsemble({ migrateFrom: { servers } })
    const phases = new Phases()
    let typed: string | undefined
    const typeUntil = async (last: RegExp): Promise<void> => {
      while (!last.test(typed ?? '')) {
        const { migration } = await until(
          'there is another command',
          status => (status.migration?.next?.command ?? typed) !== typed,
        )
        typed = migration?.next?.command
        await phases.run(migration?.next?.description.split('. ')[0] ?? '', () =>
          withChart(old, chart => command('bash', '-ec', `CHART=${chart}; ${typed}`)).catch(
            (error: unknown) => {
              // The status has changed meanwhile, so the command has done nothing.
              if (!/condition not met/.test(String(error))) throw error
              typed = undefined
            },
          ),
        )
      }
    }
    await typeUntil(/extraServices/)
    await reached('Switch')
    const log = await kubectl('logs', 'old-0', '--limit-bytes=200000')
    assert.match(log, /Learner - leaderConnectDelayDuringRetryMs: 1000$/m)
    await phases.run('all old pods restart together, and elect no leader', async () => {
      await kubectl('delete', 'pod', ...old.pods, '--now')
      for (const pod of old.pods) {
        const mode = await poll(`${pod} serves`, () => apacheMode(old, pod), WAIT_MS, 1000)
        assert.equal(mode, 'observer')
      }
    })
    await ask('Check')
    await typeUntil(/delete zkcluster/)
    assert.equal(await roles('default', 'old-0'), OLD_VOTERS)
    assert.doesNotMatch(await kubectl('get', 'statefulset/old', 'service/old', '-o=yaml'), /demo-/)
    await createEnsemble({
      migrateFrom: { servers, superUserSecret: `${NAME}-old-super-user` },
      tls: { members: {} },
      update: { minReadySeconds: 1 },
    })
    await typeUntil(/helm uninstall/)
    await phases.run('managed TLS begins after the migration', async () => {
      await ready(3)
      assert.deepEqual(await tlsStages(), Array(3).fill('required'))
    })
    assert.equal(await address(), first)
    assert.doesNotMatch(await kubectl('get', 'secrets,networkpolicies'), /-old-super-user|old-from/)
    assert.match(await zkIn('default', `${NAME}-0`, '-server', servers, 'ls', '/'), /zookeeper/)
    await phases.report('typed')
    await cleanUp()
    await kubectl('delete', 'service', 'old', '--ignore-not-found')
  })

  void test('two old pods forget Switch: the split is reported, and no write is lost', async () => {
    await cleanUp()
    const old = await start({
      layout: 'bitnami',
      name: 'old',
      reconfig: true,
      superPassword: PASSWORD,
    })
    await kubectl('delete', 'networkpolicy', 'old')
    await storeSuperUser()
    const source = { servers: `${old.clientHost}:2181`, superUserSecret: 'old-super' }
    await createEnsemble({ migrateFrom: { ...source, stage: 'Shadow' } })
    await reached('Shadow')
    await ask('Switch', { accept: ['SettingsUnknown', 'StaticServers'] })
    await reached('Switch')
    const pods = [0, 1, 2].map(ordinal => `${NAME}-${ordinal}`)
    const list = (): Promise<string> =>
      kubectl('get', 'configmap', `${NAME}-ensemble`, '-o=jsonpath={.data.members}')
    const switched = await list()
    let written = 0
    const write = async (): Promise<void> => {
      await using zk = await session('default', `${NAME}-0`)
      for (let i = 0; i < 250; i++) await zk.create(`/kept-${written++}`)
    }
    const assertKept = async (): Promise<void> => {
      for (const pod of pods) {
        await using zk = await session('default', pod)
        await zk.sync()
        const { children: names } = await zk.getChildren('/')
        assert.equal(names.filter(name => name.startsWith('kept-')).length, written, pod)
        assert.ok(!names.includes('stray'), pod)
      }
    }
    const assertSplit = async (quorum: string, message: RegExp): Promise<void> => {
      await awaitCondition('QuorumAvailable', quorum, message)
      const split = /old member \d leads voters 1,2,3, which .* stop all old members/
      assert.equal((await awaitCondition('Degraded', 'True', split)).reason, 'TwoEnsembles')
      await awaitCondition('Ready', 'False', split)
      assert.equal(await list(), switched)
    }

    await write()
    await forgetReconfig(old)
    await assertSplit('True', /^demo-\d leads/)
    await write()
    {
      await using zk = await session('default', await oldLeader(old))
      await zk.create('/stray')
    }
    assert.notDeepEqual(await eventMessages('TwoEnsembles'), [])

    for (const pod of pods) await kill(undefined, pod)
    await assertKept()

    // The nodes start only the operator, which then finds no leader but the stray one.
    const anywhere = { spec: { template: { spec: { tolerations: [{ operator: 'Exists' }] } } } }
    const operator = ['-n', OPERATOR_NAMESPACE, 'deploy/zk-operator']
    await whileCordoned(async () => {
      await kubectl('delete', 'pod', ...pods, '--now')
      await kubectl('patch', ...operator, '-p', JSON.stringify(anywhere))
      await kubectl('rollout', 'status', ...operator, '--timeout=120s')
      await patch({ update: { progressDeadlineSeconds: 900 } })
      await until('the new operator reports', status => status.leader === undefined)
      await assertSplit('False', /is split/)
    })
    await kubectl('rollout', 'undo', ...operator)
    await kubectl('wait', '--for=condition=Ready', 'pod', ...pods, '--timeout=120s')
    await assertSplit('True', /^demo-\d leads/)
    await assertKept()

    await kubectl('scale', 'statefulset', 'old', '--replicas=0')
    await ask('Finish', { accept: ['MemberDown'] })
    await reached('Finish')
    assert.equal(await roles('default', `${NAME}-0`), NEW_VOTERS)
    await write()
    await assertKept()
    await awaitCondition('DataSetAside', 'False', /no member/)
  })

  void test("from pravega's layout with 3.8 and the same name, with kills in the middle", async () => {
    await cleanUp()
    const old = await start({ layout: 'pravega', name: NAME, namespace: 'pravega', version: '3.8' })
    {
      await using zk = await session(old.namespace, `${NAME}-0`)
      await zk.create('/zookeeper-operator')
    }
    await startLoad('pravega', { servers: `${old.clientHost}:2181,${SERVICE}`, env: LOAD })
    const phases = new Phases()
    const source = { servers: `${old.clientHost}:2181`, accept: ['SkipAcl', 'PravegaProbe'] }

    await phases.run('Check and Shadow', async () => {
      await createEnsemble({ migrateFrom: { servers: source.servers } })
      await obstacles('SkipAcl PravegaProbe Settings')
      await patch({ config: { '4lw.commands.whitelist': 'cons,envi,crst' } })
      await ask('Check', source)
      await reached('Check')
      await ask('Shadow')
      await reached('Shadow')
    })
    await phases.run('Shadow: the old leader and a new member are killed', async () => {
      await kill(old, await oldLeader(old))
      await kill(undefined, `${NAME}-0`)
      await reached('Shadow')
    })
    await phases.run('half of Switch, and migrateFrom is deleted', async () => {
      await ask('Switch')
      await using zk = await session(old.namespace, await oldLeader(old))
      const hasVote = async (): Promise<true | undefined> =>
        (await zk.getConfig()).text.includes('server.11=') || undefined
      await poll('a new member votes', hasVote, WAIT_MS, 50)
      await patch({ migrateFrom: null })
      const status = await until('it is held', ({ summary }) => /no vote moves/.test(summary ?? ''))
      assert.equal(status.migration?.stage, 'Switching')
    })
    await phases.run(
      'both kinds vote: the old leader, a new voter and the operator are killed',
      async () => {
        const before = await roles('default', `${NAME}-0`)
        await killOperator()
        await addressesAreKnown()
        await kill(old, await oldLeader(old))
        await addressesAreKnown()
        await kill(undefined, `${NAME}-0`)
        assert.equal(await roles('default', `${NAME}-0`), before)
      },
    )
    await phases.run('the rest of Switch, with other servers in the spec', async () => {
      await ask('Switch', { ...source, servers: 'elsewhere.invalid:2181' })
      const { migration } = await reached('Switch')
      assert.equal(migration?.digests, 'Equal')
    })
    await phases.run('Finish, and the old ensemble is deleted', async () => {
      const nowhere = JSON.stringify({ spec: { selector: { app: 'none' } } })
      await kubectl('-n', old.namespace, 'patch', 'service', `${NAME}-client`, '-p', nowhere)
      for (const pod of old.pods) await kill(old, pod)
      await ask('Finish')
      const { migration } = await reached('Finish')
      await command('timeout', '90', 'bash', '-ec', `${migration?.next?.command}`)
      await removeApache(old)
      assert.equal(await roles('default', `${NAME}-0`), NEW_VOTERS)
    })
    await phases.run('a backup', async () => {
      const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
      const metadata = { name: 'archive', namespace: 'default' }
      await apply({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec })
      await patch({ backup: { destination: { claimName: 'archive' } } })
      await until('it is archived', ({ conditions = [] }) =>
        conditions.some(({ reason }) => reason === 'Archiving'),
      )
      await kubectl('delete', 'pvc', 'archive', '--wait=false')
    })
    await phases.report('pravega')
  })

  void test('with TLS and SASL, between members and for the operator', async () => {
    await cleanUp()
    const old = await start({ layout: 'bitnami', name: 'old', reconfig: true })
    await secure(old)
    await startLoad('secure', { servers: `${old.clientHost}:2181`, env: LOAD })
    const phases = new Phases()

    await phases.run('Check', async () => {
      const logins = { tlsSecret: 'old-security', saslSecret: 'old-security' }
      await createEnsemble({ migrateFrom: { servers: `${old.hosts[0]}:3181`, ...logins } })
      await obstacles('MemberTls MemberSasl ClientTls ClientSasl')
    })
    await phases.run('Shadow', async () => {
      const secretName = 'old-security'
      await patch({
        tls: { members: { secretName }, clients: { secretName, clientAuth: 'none' } },
        auth: { members: { username: 'member', password: { secretName } } },
        config: { enforceQuota: 'false' },
        migrateFrom: { stage: 'Shadow', accept: ['StaticServers'] },
      })
      await reached('Shadow')
      await obstacles('ClientSasl')
      await apply({
        apiVersion: 'zkcluster.dev/v1alpha1',
        kind: 'ZkUser',
        metadata: { name: 'admin', namespace: 'default' },
        spec: { cluster: NAME, password: { secretName } },
      })
      await obstacles('')
    })
    await phases.run('Switch', async () => {
      await ask('Switch')
      await reached('Switch')
    })
    await phases.run('the way back', async () => {
      await ask('Shadow')
      await reached('Shadow')
    })
    await phases.run('the ZkCluster is deleted', async () => {
      await removeEnsemble()
      assert.equal(await roles('default', 'old-0'), OLD_VOTERS)
    })
    await phases.report('secure')
  })
})
