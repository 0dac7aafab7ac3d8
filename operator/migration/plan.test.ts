/** Single decisions of a migration. migration.test.ts has the long histories. */

import { deepEqual, equal, match, ok, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { type Zxid } from '../../lib/wire/ids.ts'
import { type JsonObject } from '../api/crd.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import type { Labels } from '../api/manifest.ts'
import { parseQuantity } from '../api/quantity.ts'
import { listAt } from '../api/read.ts'
import { type ObstacleStatus } from '../api/types.ts'
import { SEED, voters } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { Annotation, voterSelector } from '../desired/labels.ts'
import { networkPolicy } from '../desired/network-policy.ts'
import { testCluster } from '../desired/testing/input.ts'
import { serverLine } from '../desired/zoo-cfg.ts'
import { SETTLED_STEP } from '../plan/steps.ts'
import {
  APPLIED,
  all,
  answer,
  assertCases,
  brief,
  down,
  type Edit,
  edited,
  HEALTHY,
  inputOf,
  object,
  planOf,
  pod,
  pool,
  seen,
  spec,
  status,
} from '../plan/testing/cases.ts'
import { observedIn } from '../plan/testing/observed.ts'
import type { ShadowAnswer } from '../ports/ensemble-api.ts'
import type { ObservedMigration, ObservedState, OldMember } from '../ports/observed.ts'
import { nextStep } from './next-step.ts'
import { withFirstId } from './observe.ts'
import type { OldWorkload } from './old-ensemble.ts'
import { goneMembers, unacceptedObstacles } from './progress.ts'
import { oldMembersRemedy } from './split-remedy.ts'
import { migrationStatus } from './status.ts'
import { TestOldWorkload } from './testing/old-workload.ts'
import { observeWorkload } from './workload.ts'

const SOURCE = { servers: 'zk-0.zk-headless.old.svc.cluster.local:2181', superUserSecret: 'super' }
const world = new TestWorld(SEED, { migrateFrom: { ...SOURCE, stage: 'Check' } })
world.old.create([1, 2, 3], [4])
const chart = new TestOldWorkload(world)
world.kube.create({
  ...KINDS.secret,
  metadata: { name: 'super', namespace: 'apps' },
  data: { username: 'c3VwZXI=', password: 'b2xk' },
})

/** Skips the minutes in which the operator only waits. */
async function reach(stage: string, isEnough = () => false): Promise<ObservedState> {
  world.edit({ migrateFrom: { stage } })
  for (let pass = 0; !(await world.settle(1)) && !isEnough(); pass++) {
    ok(pass < 100, world.plan.step.message)
    world.tick(20_000)
  }
  deepEqual(world.ensemble.violations, [])
  world.tick(61_000)
  return await observedIn(world)
}

const CHECK = seen(await reach('Check'))
const SHADOW = seen(await reach('Shadow'))
chart.variables = { ...chart.variables, ZOO_RECONFIG_ENABLED: 'yes' }
const NEW_TEMPLATE = seen(await observedIn(world))
const LAST_OLD_VOTER = seen(await reach('Switch', () => voters(world).join() === '3,11,12,13'))
const SWITCH = seen(await reach('Switch'))

test('both ways add all votes before they take any, and an old observer gets none', async () => {
  await reach('Shadow')
  const changes = world.plans.flatMap(({ step }) => (step.step === 'reconfig' ? brief(step) : []))
  const thrice = (change: string) => `(${change};){3}`
  const order = [
    '1\\d becomes participant',
    '[123] becomes observer',
    '[123] becomes participant',
    '1\\d leaves',
  ]
  match(`${[...new Set(changes)].join(';')};`, new RegExp(`^${order.map(thrice).join('')}$`))
  ok((await observedIn(world)).claims.every(each => each.initialized === undefined))
})

test('a migration stays with its ensemble, and guardPods keeps unlabelled Secrets from it', async () => {
  world.edit({ migrateFrom: { servers: 'elsewhere:2181' } })
  world.kube.delete(world.kube.find('ConfigMap', 'zk-ensemble')!)
  world.kube.guardsPods = true
  world.old.asked.clear()
  const { record, old } = (await observedIn(world)).migration!
  deepEqual([record.source.servers, record.firstId, world.old.asked.size], [SOURCE.servers, 11, 0])
  match(old.secretProblem ?? '', /lacks the label/)
})

const ask = (stage: string, ...accept: string[]) => spec({ migrateFrom: { stage, accept } })
const migration =
  (change: (before: ObservedMigration) => Partial<ObservedMigration>): Edit =>
  observed => ({
    ...observed,
    migration: { ...observed.migration!, ...change(observed.migration!) },
  })
const oldMember = (id: number, change: (before: OldMember) => Partial<OldMember>) =>
  migration(({ members }) => ({
    members: edited(
      members,
      members.findIndex(each => each.id === id),
      change,
    ),
  }))
const oldDown = (id: number) => oldMember(id, () => ({ isReady: false, answer: undefined }))
const workload = (change: Partial<OldWorkload>) =>
  migration(before => ({ workload: { ...(before.workload as OldWorkload), ...change } }))
const listing = (ids: readonly number[], more: Labels = {}) =>
  workload({
    variables: new Map(
      Object.entries({ ZOO_SERVERS: ids.map(id => `host:2888:3888::${id}`).join(' '), ...more }),
    ),
  })
const shadow = (change: Partial<ShadowAnswer>) =>
  answer(0, {
    shadow: {
      calledBy: [1, 2, 3, 4],
      hasComparedDigests: true,
      digestMismatches: 0,
      treeBytes: 1,
      ...change,
    },
  })
const CLIENT_LEFT = oldMember(2, before => ({ answer: { ...before.answer!, connections: 1 } }))
const readyFor =
  (seconds: number): Edit =>
  observed =>
    pod(1, { changedMs: observed.nowMs - seconds * 1000 })(observed)
const BLOCKED = 'refused MigrationBlocked'

test('votes move only when the stage asks for it and nothing is in the way', () => {
  assertCases(observed => brief(planOf(APPLIED(observed)).step), [], {
    Check: ['settled', CHECK],
    'a start with Switch': [BLOCKED, CHECK, ask('Switch')],
    'a start with Finish': [BLOCKED, CHECK, ask('Finish')],
    'an ensemble that exists': [BLOCKED, ask('Shadow')],
    Shadow: ['settled', SHADOW],
    Switch: ['markInitialized data-zk-0', SHADOW, ask('Switch')],
    'a successor with a new address': ['wait NotSettled', LAST_OLD_VOTER, readyFor(59)],
    'a minute later': ['3 becomes observer', LAST_OLD_VOTER, readyFor(60)],
    'an obstacle': [BLOCKED, SHADOW, ask('Switch'), shadow({ digestMismatches: 1 })],
    'an old member is down': ['wait MemberSyncing', SHADOW, ask('Switch'), oldDown(4)],
    'no migrateFrom': ['refused MigrationHeld', SHADOW, spec({ migrateFrom: null })],
    'a stop': ['wait Stopping', SWITCH, spec({ stopped: true })],
    'after Switch': ['settled', SWITCH],
    Finish: ['1 leaves, 2 leaves, 3 leaves, 4 leaves', SWITCH, ask('Finish')],
    'Finish with a client left': [BLOCKED, SWITCH, ask('Finish'), CLIENT_LEFT],
    'back to a member that is down': ['wait MemberSyncing', SWITCH, ask('Shadow'), oldDown(1)],
    'back without it': ['2 becomes participant', SWITCH, ask('Shadow', 'MemberDown'), oldDown(1)],
    'back without any': [
      BLOCKED,
      SWITCH,
      ask('Shadow', 'MemberDown'),
      ...[1, 2, 3, 4].map(oldDown),
    ],
  })
})

test('an acceptance covers only the member that was meant', () => {
  assertCases(observed => [...goneMembers(observed, observed.migration!)], [SWITCH, oldDown(2)], {
    none: [[]],
    'the only one': [[2], ask('Switch', 'MemberDown')],
    'one of two': [[], ask('Switch', 'MemberDown'), oldDown(3)],
    'by id': [[3], ask('Switch', 'MemberDown:3', 'MemberDown:1'), oldDown(3)],
  })
})

test('obstacles to Switch', () => {
  assertCases(
    observed =>
      unacceptedObstacles(observed, observed.migration!)
        .filter(each => each.blocks === 'Switch')
        .map(each => each.name)
        .join(),
    [SHADOW],
    {
      none: [''],
      'another tree': ['DigestsDiffered', shadow({ digestMismatches: 1 })],
      'before a restart': [
        'DigestsDiffered',
        status({ migration: { stage: 'Shadow', digests: 'Differed' } }),
      ],
      accepted: ['', shadow({ digestMismatches: 1 }), ask('Switch', 'DigestsDiffered')],
      'an old member has not called': ['PodsUnreachable', shadow({ calledBy: [1, 2, 4] })],
      'a pod tests no route': ['PodsUnreachable', answer(1, { shadow: undefined })],
      'a pod does not follow': ['NotFollowing', answer(1, { isServing: false })],
      'little memory': ['Memory', answer(1, { memoryTrouble: 'full' })],
      'old members are a quorum of their list': ['StaticServers', listing([1, 2, 3, 11, 12])],
      'no list': ['StaticServers', listing([])],
      'rolling updates': ['StaticServers', workload({ isOnDelete: false })],
      'an unknown chart': ['StaticServers', workload({ layout: 'other' })],
      machines: ['', migration(() => ({ workload: 'machines' }))],
      'a missing SASL user': [
        'ClientSasl',
        listing([1, 2, 3, 11, 12, 13], { ZOO_SERVER_USERS: 'app,solr' }),
        seen({ logins: { isForeign: false, applied: '', problem: undefined, userNames: ['app'] } }),
      ],
    },
  )
})

test('the status offers the command for the next safe step', () => {
  const service = (goesWithRelease: boolean) =>
    workload({ services: [{ entry: { name: 'former', port: 2182 }, goesWithRelease }] })
  const now = (...edits: Edit[]) => {
    const observed = all(...edits)(HEALTHY)
    return migrationStatus(observed, inputOf(observed), SETTLED_STEP)
  }
  const next = (...edits: Edit[]) => now(...edits)?.next?.command ?? ''
  match(next(CHECK), /^kubectl -n apps wait .* && kubectl -n apps patch zkcluster zk .*"Shadow"/)
  match(
    next(CHECK, workload({ isIsolated: true })),
    / && kubectl -n old apply .*"apps".*2888.*3888.*zk-system.*2181/,
  )
  match(next(SHADOW), /"Switch"/)
  equal(next(SHADOW, shadow({ digestMismatches: 1 })), '')
  match(
    next(SHADOW, listing([1, 2, 3])),
    /helm upgrade -n old 'it'\\''s' .*--version 13.8.8 --reuse-values .*OnDelete.*3888::3 \S+:observer::4 zk-0\S+::11 /,
  )
  const follower = NEW_TEMPLATE(HEALTHY).migration!.members.find(
    each => each.answer?.role === 'follower',
  )!
  match(
    next(
      NEW_TEMPLATE,
      migration(({ members }) => ({ members: members.slice(0, 3) })),
    ),
    new RegExp(`delete pod zk-${follower.id - 1}$`),
  )
  equal(next(NEW_TEMPLATE), '', 'the fourth old member has no ready pod')
  match(next(SWITCH, service(true)), /resource-policy":"keep"/)
  match(next(SWITCH, service(false)), /"name":"former","port":2182.*patch service former/)
  match(next(SWITCH), /"Finish"/)
  equal(next(SWITCH, ask('Check')), '', 'the new members still have the votes')
  match(next(SHADOW, ask('Check')), /delete zkcluster.zk pvc.data-zk-0/)
  equal(next(SHADOW, ask('Check'), ...[1, 2, 3].map(oldDown)), '', 'they may have the only copy')
  match(now(SWITCH)?.afterFinish?.command ?? '', /'CHART: zookeeper' && helm uninstall -n old/)
  match(
    now(SWITCH, workload({ layout: 'pravega' }))?.afterFinish?.command ?? '',
    /"Retain".* && .*delete zookeepercluster/,
  )
  equal(now(SWITCH, service(false))?.afterFinish?.command, undefined)
})

test('the NetworkPolicy admits exactly the old members and migrateFrom.peers', () => {
  const input = inputOf(SHADOW(HEALTHY))
  const record = input.facts.migration!
  const hosts = [
    '10.1.2.3',
    '[fd00::1]',
    'zk-0.zk-headless.old.svc.local',
    'zk-0.zk-headless.apps.svc.local',
  ]
  const startList = hosts.map((host, i) => serverLine(i + 1, host, 'participant')).join('\n')
  const block = (cidr: string) => ({ ipBlock: { cidr } })
  const source = { ...record.source, peers: [block('10.9.0.0/16')] }
  const facts = { ...input.facts, startList, migration: { ...record, source } }
  const [rule] = listAt(networkPolicy({ ...input, facts }), 'spec', 'ingress')
  deepEqual(listAt(rule, 'from').slice(1), [
    block('10.1.2.3/32'),
    block('fd00::1/128'),
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'old' } },
      podSelector: { matchLabels: { 'statefulset.kubernetes.io/pod-name': 'zk-0' } },
    },
    block('10.9.0.0/16'),
  ])
})

const SAFE = [1, 2, 3, 11, 12, 13]
const NEAR = workload({ namespace: 'apps', selector: { app: 'old' } })
const THREE = migration(({ members }) => ({ members: members.slice(0, 3) }))
const FORMER = all(
  ask('Check'),
  spec({ extraServices: [{ name: 'former', port: 2182 }] }),
  observed => object('Service/former', { controllerUid: observed.cluster.meta.uid })(observed),
)

/** The command of the next step, or else its description, with exactly these obstacles. */
function advice(found: readonly ObstacleStatus['name'][], ...edits: readonly Edit[]): string {
  const observed = all(SHADOW, ...edits)(HEALTHY)
  const obstacles = found.map(name => ({
    name,
    blocks: 'Switch' as const,
    message: name,
    remedy: '',
  }))
  const next = nextStep({
    observed,
    migration: observed.migration!,
    input: inputOf(observed),
    obstacles,
    step: SETTLED_STEP,
  })
  return next?.command ?? next?.description ?? ''
}

test("Bitnami's settings are added without a restart, and replace none of the user's", () => {
  match(
    advice(['ReconfigOff'], workload({ isOnDelete: false })),
    /helm upgrade .*"OnDelete","rollingUpdate":null/,
  )
  match(
    advice(['ReconfigOff', 'SettingsUnknown']),
    /^kubectl -n old set env statefulset.zk -c zookeeper ZOO_RECONFIG_ENABLED=yes ZOO_ENABLE_ADMIN_SERVER=yes ZOO_ADMIN_SERVER_ADDRESS=0.0.0.0 JDK_JAVA_OPTIONS=/,
  )
  match(advice(['ReconfigOff'], listing(SAFE, { JDK_JAVA_OPTIONS: 'x' })), /ENABLED=yes$/)
  match(
    advice(['NoPermission', 'ReconfigOff']),
    /-n apps create secret .* label secret .*ENABLED=yes SERVER_JVMFLAGS=".*superDigest=super:\$digest .*"superUserSecret":"zk-old-super-user"/,
  )
  match(
    advice(['NoPermission'], listing(SAFE, { SERVER_JVMFLAGS: '-Xmx1g' })),
    / JDK_JAVA_OPTIONS=".*superDigest/,
  )
  match(advice(['NoPermission'], listing(SAFE, { SERVER_JVMFLAGS: '' })), /^NoPermission/)
  match(advice(['NoPermission'], listing(SAFE, { JVMFLAGS: 'superDigest=x' })), /^NoPermission/)
})

test("pravega's probe is replaced, and then confirmed beside earlier acceptances", () => {
  const pravega = (hasScriptProbe: boolean) => workload({ layout: 'pravega', hasScriptProbe })
  match(
    advice(['PravegaProbe'], pravega(true)),
    /-n old patch statefulset zk .*OnDelete.*"exec":null,"tcpSocket":\{"port":2181/,
  )
  match(
    advice(['PravegaProbe'], pravega(false), ask('Shadow', 'Memory')),
    /"accept":\["Memory","PravegaProbe"\]/,
  )
})

test('no command is offered while it could cost the quorum', () => {
  match(advice([], pod(2, { isReady: false })), /^Wait until the new members/)
  match(advice([], listing([1, 2, 3]), spec({ voters: 1 })), /Set voters to at least 3/)
  match(advice([], NEW_TEMPLATE, THREE, oldDown(1), ask('Shadow', 'MemberDown')), /are no quorum/)
  match(advice(['ClientsLeft'], SWITCH, THREE, CLIENT_LEFT), /-n old delete pod zk-1$/)
  const restarted: Edit = observed =>
    workload({
      pods: [
        {
          name: 'zk-1',
          changedMs: observed.nowMs - 59_000,
          readySinceMs: undefined,
          needsRestart: false,
          hasScriptProbe: false,
        },
      ],
    })(observed)
  match(advice(['MemberDown'], restarted), /^Wait until zk-1 has restarted/)
})

test('giving up returns the Services, and then restores the old list of servers', () => {
  const named = listing([], {
    ZOO_SERVERS: 'zk-0.zk-headless.apps.svc.cluster.local:2888:3888::11',
  })
  match(
    advice([], FORMER, named, NEAR),
    /patch service former .*cluster":null.*"ownerReferences":null.*"\$patch":"replace","app":"old".*"port":2182/,
  )
  match(advice([], FORMER), /Service former would be deleted/)
  match(advice([], ask('Check'), named), /helm upgrade .*"zooServers":""/)
})

test('a takeover keeps the entries that extraServices has', () => {
  const services = [{ entry: { name: 'second' }, goesWithRelease: false }]
  match(
    advice([], SWITCH, FORMER, ask('Switch'), workload({ services })),
    /"second".*"former".*patch service second --type/,
  )
})

test('the remedy for a split depends on who votes', () => {
  const led = (...leaders: string[]) =>
    seen({ split: leaders.map(name => ({ name, voters: [], isStray: name === 'zk-2' })) })
  const remedy = (...edits: Edit[]) => oldMembersRemedy(all(...edits)(HEALTHY)) ?? ''
  match(remedy(SHADOW, led('old')), /^No new member votes/)
  match(remedy(LAST_OLD_VOTER, led('old')), /spec.recover/)
  match(remedy(SWITCH, led('old', 'zk-0')), /stop all old members.*migrateFrom.accept\. /)
  equal(remedy(SWITCH, led('zk-0', 'zk-1')), '')
  equal(remedy(SWITCH, led('zk-2')), '')
})

test('a migration takes no step that belongs to a cluster of its own', () => {
  const noSecret = migration(({ old }) => ({ old: { ...old, secretProblem: 'gone' } }))
  assertCases(observed => brief(planOf(APPLIED(observed)).step), [], {
    'more voters start together': ['run 5 of zk', SHADOW, spec({ voters: 5 })],
    'fewer voters': ['settled', SWITCH, spec({ voters: 1 })],
    observers: ['settled', SWITCH, pool(0, { replicas: 3, autoscaling: { maxReplicas: 2 } })],
    'managed TLS': [
      'settled',
      SHADOW,
      spec({ tls: { members: {} } }),
      seen({ certificates: { authority: undefined, members: undefined } }),
    ],
    'a foreign Service': [
      'settled',
      SHADOW,
      spec({ extraServices: [{ name: 'former' }] }),
      object('Service/former', { controllerUid: undefined, isManaged: false }),
    ],
    'no old configuration': [
      'wait NotSettled',
      CHECK,
      ask('Shadow'),
      seen({ committed: undefined }),
    ],
    'a lost Secret': [BLOCKED, SHADOW, noSecret],
    'the same without old voters': ['settled', SWITCH, noSecret],
    'a new member is stopping': [
      'wait MemberStopping',
      SHADOW,
      ask('Switch'),
      pod(2, { isTerminating: true }),
    ],
    'an old member was not asked': ['wait NotSettled', SWITCH, ask('Finish'), THREE],
    'no route is proven yet': [
      'wait MemberSyncing',
      SHADOW,
      ask('Switch'),
      shadow({ calledBy: [1] }),
      observed => pod(0, { changedMs: observed.nowMs - 50_000 })(observed),
    ],
    'the way back needs a quorum of the next voters': [
      '11 leaves',
      SWITCH,
      ask('Shadow'),
      answer('all', { role: 'follower', zxid: 0n as Zxid }),
      answer(1, { role: 'leader', leader: HEALTHY.pods[0]!.answer!.leader }),
      down(0),
    ],
    'a finished migration': ['settled', ask('Finish')],
  })
})

test('the status keeps the last step until migrateFrom is removed', () => {
  const next = { description: 'last' }
  const finished = { stage: 'Finish', next } as const
  const { record } = SWITCH(HEALTHY).migration!
  assertCases(observed => migrationStatus(observed, inputOf(observed), SETTLED_STEP), [], {
    'just finished': [
      finished,
      ask('Finish'),
      status({ migration: { stage: 'Switch', record, afterFinish: next } }),
    ],
    later: [finished, ask('Finish'), status({ migration: finished })],
    removed: [{ stage: 'Finish' }, status({ migration: finished })],
  })
})

test('the status reports the slowest new member, and the largest tree', () => {
  const at = (place: number | 'all', zxid: bigint) => answer(place, { zxid: zxid as Zxid })
  const observed = all(
    SWITCH,
    at('all', 0x900000009n),
    answer('all', { role: 'follower' }),
    answer(0, { role: 'leader' }),
    at(2, 0x900000002n),
    shadow({ treeBytes: 2 ** 30 }),
  )(HEALTHY)
  const found = migrationStatus(observed, inputOf(observed), SETTLED_STEP)
  equal(found?.lag, 7)
  ok(parseQuantity(found.memoryNeeded)! > 2 ** 30)
})

test('only Services that lead clients to the old pods are taken over', async () => {
  const { kube } = new TestWorld(SEED)
  const labels = { app: 'old', kind: 'ZookeeperMember' }
  const add = (kind: Kind, name: string, body: JsonObject) =>
    kube.create({
      ...kind,
      metadata: { name, namespace: 'apps', annotations: { 'meta.helm.sh/release-name': 'old' } },
      spec: body,
    })
  add(KINDS.statefulSet, 'old', { template: { metadata: { labels } } })
  add(KINDS.networkPolicy, 'old', {})
  for (const [name, change] of Object.entries<JsonObject>({
    old: {},
    secure: { ports: [{ port: 2, targetPort: 2281 }] },
    headless: { clusterIP: 'None' },
    metrics: { ports: [{ port: 2181, targetPort: 'metrics' }] },
    other: { selector: { ...labels, app: 'other' } },
    manual: { selector: {} },
  }))
    add(KINDS.service, name, {
      selector: labels,
      ports: [{ port: 1, targetPort: 'client' }],
      ...change,
    })
  const [server] = SHADOW(HEALTHY).migration!.old.servers
  const at = (...hosts: string[]) => {
    const { members } = parseMembership(
      hosts.map((host, i) => serverLine(i + 1, host, 'participant')).join('\n'),
      true,
    )
    return observeWorkload(
      kube,
      HEALTHY.cluster.meta,
      members.map(member => ({ ...server!, member })),
    )
  }
  const found = (await at('old-0.h.apps.svc', 'old-1.h.apps.svc')) as OldWorkload
  deepEqual(found.services, [
    { entry: { name: 'old', port: 1 }, goesWithRelease: true },
    { entry: { name: 'secure', securePort: 2 }, goesWithRelease: false },
  ])
  deepEqual([found.layout, found.isIsolated, found.isOnDelete], ['pravega', true, false])
  add(KINDS.networkPolicy, 'old-from-zk', {})
  partialDeepStrictEqual(await at('old-0.h.apps.svc'), { isIsolated: false })
  equal(await at('old-0.h.apps.svc', 'zk.example'), 'unknown')
  equal(await at('zk.example'), 'machines')
})

test('a recreated cluster finds the ids of its migration on the claims that hold data', () => {
  const firstIdWith = (annotations: Labels) => {
    const metadata = {
      name: 'data-zk-2',
      namespace: 'apps',
      uid: 'u',
      resourceVersion: '1',
      labels: voterSelector('zk'),
      annotations: { [Annotation.id]: '13', ...annotations },
    }
    return withFirstId(testCluster(), {
      sets: [],
      pods: [],
      claims: [{ ...KINDS.claim, metadata }],
      ensembleMap: undefined,
    }).firstId
  }
  deepEqual(
    [firstIdWith({ [Annotation.initialized]: 'earlier' }), firstIdWith({})],
    [11, undefined],
  )
})

test('security between members must match the old ensemble, except for managed TLS', () => {
  assertCases(
    observed =>
      unacceptedObstacles(observed, observed.migration!).some(({ name }) => /Tls|Sasl/.test(name)),
    [CHECK],
    {
      'managed TLS, which begins afterwards': [false, spec({ tls: { members: {} } })],
      'a given certificate': [true, spec({ tls: { members: { secretName: 'peers' } } })],
      passwords: [true, spec({ auth: { members: {} } })],
      Kerberos: [true, spec({ kerberos: { members: {} } })],
    },
  )
})
