import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { type PodStart, planPodStart } from './pod.ts'
import { ownDomain } from './pod-domain.ts'
import type { PodDisk, PodEnvironment } from './pod-facts.ts'

const MEMBERS = [1, 2, 3]
  .map(id => `server.${id}=zk-${id - 1}.d:2888:3888:participant;0.0.0.0:2181`)
  .join('\n')

const WORLD: PodEnvironment = {
  podName: 'zk-1',
  firstId: 1,
  isVoter: true,
  isPinned: false,
  isEphemeral: false,
  domain: 'd',
  zooCfg: 'tickTime=2000\n',
  members: MEMBERS,
  firstStartUntil: undefined,
  firstStartOf: undefined,
  wipe: '',
  restored: '',
  inherited: '',
  createdAt: undefined,
  nowSeconds: 1000,
}

const EMPTY: PodDisk = {
  myid: undefined,
  zooCfg: undefined,
  hasData: false,
  isLogLost: false,
  wipedAt: undefined,
  restored: undefined,
  firstStartOf: undefined,
}

const USED: PodDisk = { ...EMPTY, myid: '2\n', hasData: true }

function started(
  world: Partial<PodEnvironment>,
  disk: PodDisk,
): Extract<PodStart, { do: 'start' }> {
  const start = planPodStart({ ...WORLD, ...world }, disk)
  ok(start.do === 'start', JSON.stringify(start))
  return start
}

test('while the ensemble is created, an empty disk may vote', () => {
  const start = started({ firstStartUntil: 1001 }, EMPTY)
  deepEqual([start.id, start.initialize, start.wipe], [2, true, undefined])
  equal(start.zooCfg, `tickTime=2000\n${MEMBERS}\n`)
})

test('later, a voter with an empty disk waits without a time limit', () => {
  for (const firstStartUntil of [undefined, 1000, 999]) {
    const start = planPodStart({ ...WORLD, firstStartUntil }, EMPTY)
    equal(start.do, 'wait')
  }
})

test('an unlisted member joins as an observer', () => {
  const start = started({ podName: 'zk-3' }, EMPTY)
  equal(start.initialize, false)
  equal(start.zooCfg, `tickTime=2000\n${MEMBERS}\nserver.4=zk-3.d:2888:3888:observer;2181\n`)
})

test('a member keeps its known configuration, with the settings of the operator', () => {
  const zooCfg = 'tickTime=9\ndynamicConfigFile=/data/conf/zoo.cfg.dynamic.100000001\n'
  const start = started({}, { ...USED, zooCfg })
  equal(start.initialize, false)
  equal(start.zooCfg, 'tickTime=2000\ndynamicConfigFile=/data/conf/zoo.cfg.dynamic.100000001\n')
})

test('after an abandoned creation, only the data and its record stay', () => {
  const members = MEMBERS.split('\n')[1]!
  const world = { members, firstStartUntil: 1001, firstStartOf: 'us' }
  const zooCfg = 'dynamicConfigFile=/data/conf/zoo.cfg.dynamic.100000001\n'
  const start = started(world, { ...USED, zooCfg, firstStartOf: 'earlier' })
  deepEqual([start.isCopy, start.initialize, start.firstStartOf], [true, false, 'us'])
  equal(start.zooCfg, `tickTime=2000\n${members}\n`)
  // A member that never served may vote with its empty disk.
  const list = `${MEMBERS}\n`
  const restarted = started(world, { ...EMPTY, myid: '2', zooCfg: list, firstStartOf: 'earlier' })
  deepEqual([restarted.initialize, restarted.zooCfg], [true, `tickTime=2000\n${members}\n`])
  // The ensemble has grown since, and the mounted files are a minute old.
  const again = started(world, { ...USED, zooCfg, firstStartOf: 'us' })
  equal(again.isCopy, false)
  match(again.zooCfg, /dynamicConfigFile/)
  // The marker of the earlier wipe would be lost with the old configuration, so the disk is
  // wiped.
  const wiped = { ...USED, zooCfg, wipedAt: '0x5', firstStartOf: 'earlier' }
  deepEqual(started({ ...world, wipe: '2=0x5\n' }, wiped).wipe, { version: '0x5' })
  // The creation is over, so it does not matter which one the disk belongs to.
  const later = started({ members, firstStartOf: 'us' }, { ...USED, zooCfg })
  deepEqual([later.isCopy, later.firstStartOf], [false, undefined])
})

test('a member that has not joined yet asks the operator again', () => {
  const zooCfg = 'server.1=old:1:2;3\nserver.4=zk-3.d:2888:3888:observer;2181\n'
  const start = started({ podName: 'zk-3' }, { ...USED, myid: '4', zooCfg })
  match(start.zooCfg, /server\.1=zk-0\.d/)
})

test('a disk from before the removal of its member is wiped once', () => {
  const world = { podName: 'zk-3', wipe: '4=0x100000007\n5=0x100000009\n' }
  const disk = { ...USED, myid: '4', zooCfg: 'dynamicConfigFile=/old\n' }
  const start = started(world, disk)
  deepEqual(start.wipe, { version: '0x100000007' })
  ok(!start.zooCfg.includes('/old'))
  const again = started(world, { ...disk, wipedAt: '0x100000007' })
  equal(again.wipe, undefined)
})

test('the disk of another voter is refused, and that of another observer is wiped', () => {
  const start = planPodStart(WORLD, { ...USED, myid: '3' })
  ok(start.do === 'refuse')
  match(start.reason, /disk is that of member 3, and this is member 2/)
  const observer = started({ isVoter: false, firstId: 20 }, { ...USED, myid: '3' })
  deepEqual(observer.wipe, { version: 'foreign' })
})

test('the disk of the only voter of another cluster is refused', () => {
  const lineOf = (pod: string): string =>
    `server.2=${pod}-1.${pod}-headless.apps.svc.cluster.local:2888:3888:participant;2181`
  const start = (disk: Partial<PodDisk>): string => planPodStart(WORLD, { ...USED, ...disk }).do
  const zooCfg = 'dynamicConfigFile=/data/conf/zoo.cfg.dynamic.100000001'
  equal(start({ zooCfg: lineOf('other') }), 'refuse')
  equal(start({ zooCfg, dynamicCfg: lineOf('other') }), 'refuse')
  equal(start({ zooCfg: lineOf('zk') }), 'start')
  equal(start({ zooCfg, dynamicCfg: lineOf('zk') }), 'start')
  equal(start({ zooCfg }), 'start')
})

test('a disk whose transaction log is missing or new is refused and kept', () => {
  const [own, apart] = ['tickTime=2000\n', 'dataLogDir=/datalog\n']
  const refusal = (
    zooCfg: string,
    disk: Partial<PodDisk>,
    world: Partial<PodEnvironment> = {},
  ): string => {
    return planPodStart({ ...WORLD, ...world, zooCfg }, { ...USED, ...disk }).do
  }
  equal(refusal(own, { zooCfg: apart }), 'refuse')
  equal(refusal(apart, { zooCfg: own, isLogLost: true }), 'refuse')
  equal(refusal(apart, { zooCfg: apart }), 'start')
  equal(refusal(own, { zooCfg: apart }, { wipe: '2=0x100000001\n' }), 'wait', 'it holds the past')
  const creation = { firstStartUntil: 1001, firstStartOf: 'new' }
  equal(refusal(own, { zooCfg: apart, firstStartOf: 'given up' }, creation), 'start')
})

test('a lost log volume makes the disk count as empty', () => {
  const lost = { ...USED, isLogLost: true }
  equal(planPodStart(WORLD, lost).do, 'wait')
  const joiner = started({ podName: 'zk-3' }, { ...lost, myid: '4' })
  deepEqual(joiner.wipe, { version: 'log lost' })
})

test('observers are marked as observers, and pinned ones stay observers', () => {
  const start = started(
    { isVoter: false, isPinned: true, firstId: 20, podName: 'zk-observers-0' },
    EMPTY,
  )
  match(start.zooCfg, /^peerType=observer$/m)
  match(start.zooCfg, /^observer\.pinned=true$/m)
  match(start.zooCfg, /^server\.20=zk-observers-0\.d:2888:3888:observer;2181$/m)
})

test('a restarted voter without a volume does not start anew, unless it is the only voter', () => {
  equal(started({ isEphemeral: true }, EMPTY).initialize, false)
  const members = 'server.2=zk-1.d:2888:3888:participant;2181\nserver.20=o:1:2:observer;2181\n'
  equal(started({ isEphemeral: true, members }, EMPTY).initialize, true)
  equal(planPodStart({ ...WORLD, members }, EMPTY).do, 'wait')
})

const COPIED: PodDisk = {
  ...USED,
  myid: '3\n',
  zooCfg: 'dynamicConfigFile=/data/conf/zoo.cfg.dynamic.100000001\n',
}

test('a restored disk keeps only its data, once', () => {
  const world = { podName: 'zk-0', members: MEMBERS.split('\n')[0]!, restored: '1=us\n' }
  for (const restored of [undefined, 'an earlier ensemble']) {
    const start = started(world, { ...COPIED, restored })
    deepEqual([start.id, start.isCopy, start.restored], [1, true, 'us'])
    deepEqual([start.initialize, start.wipe], [false, undefined])
    equal(start.zooCfg, `tickTime=2000\n${world.members}\nversion=271000000000\n`)
  }
  const again = started(world, { ...COPIED, myid: '1\n', restored: 'us' })
  equal(again.isCopy, false)
  match(again.zooCfg, /dynamicConfigFile/)
})

test('a lost restored disk counts as empty', () => {
  equal(planPodStart({ ...WORLD, restored: '2=us\n' }, EMPTY).do, 'wait')
})

test('a restore needs both volumes of a member', () => {
  const world = { ...WORLD, restored: '2=us\n' }
  const withLog = { ...world, zooCfg: 'dataLogDir=/datalog\n' }
  for (const [given, disk] of [
    [world, { ...COPIED, myid: undefined }],
    [world, { ...COPIED, zooCfg: 'dataLogDir=/datalog\n' }],
    [withLog, COPIED],
    [withLog, { ...COPIED, zooCfg: 'dataLogDir=/datalog\n', isLogLost: true }],
  ] as const) {
    const start = planPodStart(given, disk)
    ok(start.do === 'refuse', JSON.stringify(start))
    match(start.reason, /^the snapshot/)
  }
})

test('a member waits while the mounted list names no voter', () => {
  const world = { ...WORLD, podName: 'red-0', firstId: 20, isVoter: false, members: '' }
  equal(planPodStart(world, EMPTY).do, 'wait')
  equal(planPodStart({ ...world, members: MEMBERS }, EMPTY).do, 'start')
})

const YEAR_2027 = Date.UTC(2027, 0, 1) / 1000

test('each restore of one backup begins above the earlier ones', () => {
  const epochAt = (nowSeconds: number): number | undefined =>
    started({ restored: '2=us\n', nowSeconds }, { ...COPIED, epoch: 7 }).epoch
  deepEqual([YEAR_2027, YEAR_2027 + 60].map(epochAt), [31_536_000, 31_536_060])
})

const domainIn = (namespace: string): string => `zk-headless.${namespace}.svc.cluster.local`
const membersIn = (namespace: string): string =>
  MEMBERS.replaceAll('.d:', `.${domainIn(namespace)}:`)

const IN_COPY: Partial<PodEnvironment> = {
  domain: domainIn('copy'),
  members: membersIn('copy'),
  inherited: '1=a\n2=b\n3=c\n',
  createdAt: YEAR_2027,
}
const OF_ORIGINAL: PodDisk = { ...COPIED, myid: '2', dynamicCfg: membersIn('apps'), epoch: 7 }

test('a copy in another namespace names only its own members, and all begin in one epoch', () => {
  for (const nowSeconds of [YEAR_2027, YEAR_2027 + 3600]) {
    const start = started({ ...IN_COPY, nowSeconds }, OF_ORIGINAL)
    deepEqual([start.isCopy, start.epoch, start.wipe], [true, 31_536_000, undefined])
    equal(start.zooCfg, `tickTime=2000\n${membersIn('copy')}\nversion=1e1338000000000\n`)
    const again = started(IN_COPY, { ...USED, zooCfg: start.zooCfg })
    equal(again.isCopy, false)
    match(again.zooCfg, /^version=1e1338000000000$/m)
  }
})

test('no member starts with a copied list of members', () => {
  const world = { ...WORLD, ...IN_COPY, members: membersIn('apps') }
  const observer = { ...world, isVoter: false, isEphemeral: true, firstId: 20 }
  for (const start of [planPodStart(world, OF_ORIGINAL), planPodStart(observer, EMPTY)]) {
    ok(start.do === 'wait')
    match(start.reason, /a copy from namespace apps/)
  }
})

test('a single disk from another namespace is refused, unless it is ephemeral', () => {
  const start = planPodStart({ ...WORLD, ...IN_COPY, inherited: '1=a\n' }, OF_ORIGINAL)
  ok(start.do === 'refuse')
  match(start.reason, /^the disk is that of zk-1 in namespace apps/)
  const ephemeral = started({ ...IN_COPY, inherited: '', isEphemeral: true }, OF_ORIGINAL)
  deepEqual(ephemeral.wipe, { version: 'foreign' })
})

test('disks in the same namespace go on as they are, unless their DNS domain is gone', () => {
  const same = { ...IN_COPY, domain: domainIn('apps'), members: membersIn('apps') }
  equal(started(same, OF_ORIGINAL).isCopy, false)
  // The operator was given a second domain of the same Kubernetes.
  const domain = 'zk-headless.apps.svc.example'
  equal(started({ ...same, domain }, OF_ORIGINAL).isCopy, false)
  const members = MEMBERS.replaceAll('.d:', `.${domain}:`)
  equal(started({ ...same, domain, members }, OF_ORIGINAL).isCopy, true)
})

test('a copied pod takes its namespace from the kubelet', () => {
  const hosts = `127.0.0.1\tlocalhost\n10.1.0.7\tzk-1.${domainIn('copy')}\tzk-1\n`
  equal(ownDomain(domainIn('apps'), 'zk-1', hosts), domainIn('copy'))
  equal(ownDomain(domainIn('apps'), 'zk-1', '127.0.0.1\tlocalhost\n'), domainIn('apps'))
})

const DOMAIN = 'zk-headless.apps.svc.cluster.local'
const OLD = MEMBERS.replaceAll('.d:', '.zk-headless.old.svc.cluster.local:')
const MIGRATING = { firstId: 11, domain: DOMAIN, migrating: DOMAIN, members: OLD }
const FOLLOWED = { ...USED, myid: '12\n', zooCfg: 'dynamicConfigFile=/data/conf/a\n' }

test('a member shadows old members of its name as an observer, until its own disk gives it a vote', () => {
  for (const disk of [EMPTY, { ...FOLLOWED, dynamicCfg: OLD }]) {
    const start = started(MIGRATING, disk)
    match(start.zooCfg, /observer.pinned=true\nserver.1=.*server.12=[^\n]*:observer;/s)
    deepEqual([start.initialize, start.isCopy, start.wipe], [false, false, undefined])
  }
  const dynamicCfg = `${OLD}\nserver.12=zk-1.${DOMAIN}:2888:3888:participant`
  match(started(MIGRATING, { ...FOLLOWED, dynamicCfg }).zooCfg, /dynamicConfigFile=/)
})

test('a copy of a migrating pod waits in its namespace, and contacts no old member', () => {
  const copy = { ...WORLD, ...MIGRATING, members: MEMBERS, domain: DOMAIN.replace('apps', 'copy') }
  equal(planPodStart(copy, EMPTY).do, 'wait')
})

test('each sign alone decides whether a disk is kept, wiped or refused', () => {
  const foreign = {
    data: { hasSnapshots: true, hasLogs: false },
    hasLogsApart: undefined,
    elsewhere: undefined,
  }
  const removed = { podName: 'zk-3', wipe: '14=0x9\n4=0x5\n' }
  const wiped = { myid: '4', wipedAt: '0x5' }
  const pravega = (line?: string) => ({ zooCfg: 'skipACL=yes\n', dynamicCfg: line })
  const table: readonly [Partial<PodEnvironment>, Partial<PodDisk>, RegExp][] = [
    [{ podName: 'zk' }, {}, /ends in -<ordinal>/],
    [{ podName: 'zk-3-10' }, { myid: '11' }, /^kept$/],
    [{ wipe: '20=0x5\n' }, {}, /^kept$/],
    [{}, { foreign }, /snapshots without their transaction log/],
    [{ isEphemeral: true }, { foreign }, /^kept$/],
    [{}, { foreign: { ...foreign, isFromBackup: true }, myid: '1' }, /with firstId: 0$/],
    [{}, { foreign: { ...foreign, elsewhere: '/x', fitsWith: 'Bitnami' } }, /with adoptFrom/],
    [removed, { foreign }, /^0x5$/],
    [removed, wiped, /^kept$/],
    [removed, { ...wiped, wipedAt: '0x3' }, /^0x5$/],
    [removed, { ...wiped, myid: '7' }, /^foreign$/],
    [removed, { ...wiped, isLogLost: true }, /^log lost$/],
    [{ ...IN_COPY, ...removed }, { ...OF_ORIGINAL, ...wiped }, /^0x5$/],
    [{}, pravega(), /list of servers .* is missing/],
    [{}, pravega('server.20=h:2888:3888;2181'), /server 2 was removed/],
    [{}, pravega('server.2=h:2888:3888;12181'), /expected the ports/],
    [{}, pravega(MEMBERS), /^kept$/],
    [{}, { zooCfg: 'skipACL=yes\ndb.autocreate=false\n' }, /^kept$/],
  ]
  for (const [world, disk, expected] of table) {
    const start = planPodStart({ ...WORLD, ...world }, { ...USED, ...disk })
    match(start.do === 'start' ? (start.wipe?.version ?? 'kept') : start.reason, expected)
  }
})

test('an empty member that is listed as an observer starts, but never as a new ensemble', () => {
  const members = `server.20=o:1:2\nserver.2=zk-1.d:2888:3888:observer;2181`
  for (const firstStartUntil of [undefined, 1001]) {
    const start = started({ members, firstStartUntil }, EMPTY)
    deepEqual([start.initialize, start.zooCfg], [false, `tickTime=2000\n${members}\n`])
  }
})

test("an observer takes the operator's list of members, and a voter needs none if it has its own", () => {
  const disk = { ...USED, zooCfg: 'dynamicConfigFile=/own\n' }
  const observer = started({ isVoter: false, firstStartUntil: 1001, firstStartOf: 'us' }, disk)
  deepEqual([observer.zooCfg.includes('/own'), observer.isCopy], [false, false])
  match(started({ members: '' }, disk).zooCfg, /\/own/)
})

test('a member shadows a single old voter as a follower', () => {
  ok(!started({ ...MIGRATING, members: OLD.split('\n')[0]! }, EMPTY).zooCfg.includes('pinned'))
})

test('a restore begins above the epoch of its disk, even if the clock is behind', () => {
  ok(started({ restored: '2=us\n' }, { ...COPIED, epoch: 40_000_000 }).epoch! > 40_000_000)
})

test('a list with members of this namespace, or of another Service, is no copy', () => {
  const mixed = `server.9=zk-0.${domainIn('old')}:2888:3888\n${membersIn('copy')}`
  for (const dynamicCfg of [mixed, 'server.1=a-0.other.old.svc:2888:3888']) {
    equal(started(IN_COPY, { ...OF_ORIGINAL, dynamicCfg }).isCopy, false)
  }
})
