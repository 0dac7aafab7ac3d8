import { deepEqual, equal, ok, partialDeepStrictEqual } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { ProtocolFeature } from '../../lib/wire/records/quorum.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { parseZooCfg } from '../config/zoo-cfg.ts'
import { systemHash } from '../io/hash.ts'
import { JAAS_PATH, type Keys, testConfig } from '../pipeline/testing/member.ts'
import { MemoryDisk } from '../storage/memory-disk.ts'
import type { RecoveryOptions } from '../storage/recovery/recovery.ts'
import { recoveryOptions as testOptions } from '../storage/testing/fixtures.ts'
import type { ZabOptions } from '../zab/options.ts'
import { buildAuthSchemes, recoveryOptions, zabOptions } from './options.ts'

const SERVERS = 'server.1=a:1:2;3\nserver.2=b:1:2;3\nserver.3=c:1:2;3'

function configOf(...lines: readonly string[]) {
  return parseZooCfg({
    text: ['dataDir=/data', 'initLimit=10', 'syncLimit=5', SERVERS, ...lines].join('\n'),
    path: undefined,
    systemProperties: new Map(),
    readFile: () => '1',
  })
}

test('a member with compression off neither requests nor uses it', () => {
  const featuresWith = (compression: string): number => {
    const config = configOf(`quorum.compression=${compression}`)
    ok(config.quorum !== undefined)
    return zabOptions(config, config.quorum, false, new TestRandom(1)).features
  }
  const compressed = ProtocolFeature.compressedSnap | ProtocolFeature.compressedDiff
  equal(featuresWith('auto') & compressed, compressed)
  equal(featuresWith('always'), featuresWith('auto'))
  equal(featuresWith('never'), featuresWith('auto') & ~compressed)
})

function zabWith(...lines: readonly string[]): ZabOptions {
  const config = configOf(...lines)
  return zabOptions(config, config.quorum!, false, new TestRandom(1))
}

const CONSENSUS: Record<string, Partial<ZabOptions>> = {
  'tickTime=701': { tickTimeMs: 701, leaderTimeoutMs: 1402 },
  'tickTime=100': { tickTimeMs: 100, leaderTimeoutMs: 1000 },
  'leader.timeoutMs=1500': { leaderTimeoutMs: 1500 },
  'leader.timeoutMs=4': { leaderTimeoutMs: 1000 },
  'leader.timeoutMs=0': { leaderTimeoutMs: 0 },
  'initLimit=17': { initLimitTicks: 17, connectLimitTicks: 17 },
  'syncLimit=7': { syncLimitTicks: 7 },
  'connectToLearnerMasterLimit=3': { connectLimitTicks: 3 },
  'leader.maxTimeToWaitForEpoch=0': { epochWaitMs: 0 },
  'fastleader.minNotificationInterval=31': { minNotificationMs: 31 },
  'fastleader.minNotificationInterval=9000': { minNotificationMs: 9000, maxNotificationMs: 9000 },
  'fastleader.maxNotificationInterval=901': { maxNotificationMs: 901 },
  'reconfigEnabled=true': { isReconfigEnabled: true },
  'commitLogCount=777': { historyCount: 777 },
  'snapshotSizeFactor=0': {},
  'snapshotSizeFactor=-1': { isLogSynced: false },
  'leader.sparesFollowers=false': { deferAfterCommits: 0 },
  'leader.ackLoggingFrequency=13': { ackTimedEvery: 13 },
  'forceSnapshotSync=true': { isSnapshotForced: true },
  'leader.maxConcurrentSnapSyncs=4': { snapSyncsMax: 4 },
  'leader.maxConcurrentDiffSyncs=6': { diffSyncsMax: 6 },
  'observer.pinned=true': {},
  'observer.pinned=true peerType=observer': { isPinnedObserver: true },
  'observer.election.DelayMs=41': { observerElectionDelayMs: 41 },
  'observer.reconnectDelayMs=43': { observerReconnectDelayMs: 43 },
  'observerMasterPort=2191': { hasObserverMasters: true },
  'oraclePath=/oracle': { hasOracle: true },
}

test('each key changes its own options of consensus, and no others', () => {
  const usual = new Map(Object.entries(zabWith()))
  for (const [lines, expected] of Object.entries(CONSENSUS)) {
    const options = Object.entries(zabWith(...lines.split(' ')))
    const changed = options.filter(([name, value]) => usual.get(name) !== value)
    deepEqual(Object.fromEntries(changed), expected, lines)
  }
})

test('an empty member that knows of data elsewhere waits for it without a limit', () => {
  const config = configOf()
  const quorum = { ...config.quorum!, awaitsAllVoters: true }
  equal(zabOptions(config, quorum, false, new TestRandom(1)).emptyWaitMs, 2 ** 31 - 1)
  ok(zabWith().emptyWaitMs < 3_600_000)
  equal(zabWith().isEmptyTrusted, false)
})

function recoveryWith(keys: Keys, serverId?: number): RecoveryOptions {
  const ports = { ...testOptions(new MemoryDisk()), random: new TestRandom(1) }
  return recoveryOptions(testConfig(keys, serverId), ports, ports.dirs)
}

test('each key changes its own option of recovery', () => {
  const usual = { createDirs: true, autocreate: true, hasOthers: true, trustEmptySnapshot: false }
  const table: readonly [Keys, Partial<RecoveryOptions>][] = [
    [{}, { snapshotMethod: 'plain' }],
    [{ 'datadir.autocreate': false }, { createDirs: false }],
    [{ 'db.autocreate': false }, { autocreate: false }],
    [{ 'snapshot.trust.empty': true }, { trustEmptySnapshot: true }],
    [{ 'snapshot.compression.method': 'gz' }, { snapshotMethod: 'gz' }],
  ]
  for (const [keys, changed] of table) {
    partialDeepStrictEqual(recoveryWith(keys, 1), { ...usual, ...changed })
  }
  partialDeepStrictEqual(recoveryWith({ 'db.autocreate': false }), { ...usual, hasOthers: false })
})

test('the only voter does not count on observers to replace damaged data', () => {
  const observers = ['server.2=b:1:2:observer;3', 'server.3=c:1:2:observer;3']
  const config = configOf('standaloneEnabled=false', ...observers)
  const ports = { ...testOptions(new MemoryDisk()), random: new TestRandom(1) }
  equal(recoveryOptions(config, ports, ports.dirs).hasOthers, false)
})

test('each key changes its own option of the tree', () => {
  const usual = { extendedTypes: true, emulate353: false, digestEnabled: true }
  const table: readonly [Keys, object][] = [
    [{ extendedTypesEnabled: false }, { extendedTypes: false }],
    [{ emulate353TTLNodes: true }, { emulate353: true }],
    [{ 'digest.enabled': false }, { digestEnabled: false }],
  ]
  for (const [keys, changed] of table) {
    partialDeepStrictEqual(recoveryWith(keys).newDatabase().tree.options, { ...usual, ...changed })
  }
})

const schemesWith = (keys: Keys) => buildAuthSchemes(testConfig(keys), { hash: systemHash })
const provider = (name: string): Keys => ({
  'authProvider.1': `org.apache.zookeeper.server.auth.${name}AuthenticationProvider`,
})
const JAAS = { 'java.security.auth.login.config': JAAS_PATH }

test('a member has only the configured schemes', () => {
  const table: readonly [Keys, string][] = [
    [{}, 'ip digest'],
    [{ 'DigestAuthenticationProvider.enabled': false }, 'ip'],
    [provider('SASL'), 'ip digest sasl'],
    [provider('X509'), 'ip digest x509'],
    [provider('Ensemble'), 'ip digest ensemble'],
    [{ ensembleAuthName: 'blue' }, 'ip digest ensemble'],
  ]
  for (const [keys, expected] of table) {
    const schemes = schemesWith(keys)
    const names = ['ip', 'digest', 'sasl', 'x509', 'ensemble'].filter(name => schemes.get(name))
    deepEqual([names.join(' '), schemes.skipAcl], [expected, false])
  }
  ok(schemesWith({ skipACL: 'yes' }).skipAcl)
})

test('each scheme has its own super user', () => {
  const digest = createHash('sha256').update('super:right').digest('base64')
  const schemes = schemesWith({
    ...JAAS,
    ...provider('X509'),
    'DigestAuthenticationProvider.digestAlg': 'SHA-256',
    'DigestAuthenticationProvider.superDigest': `super:${digest}`,
    'X509AuthenticationProvider.superUser': 'CN=root',
    superUser: 'ann',
    'superUser.2': 'eve',
  })
  const supersOf = (name: string) =>
    ['super:right', 'super:wrong', 'CN=root', 'CN=root2', 'ann', 'eve', 'bob'].filter(subject => {
      const result = schemes.get(name)?.authenticate(utf8Bytes(subject), { address: '', subject })
      const ids = result?.outcome === 'ok' ? result.ids : schemes.sasl!.idsOf(subject)
      return ids.some(({ scheme }) => scheme === 'super')
    })
  deepEqual(['digest', 'x509', 'sasl'].map(supersOf), [
    ['super:right'],
    ['CN=root'],
    ['ann', 'eve'],
  ])
})

test('an ACL for the name in letAnySaslUserDoX admits every SASL user', () => {
  const sasl = schemesWith({ ...provider('SASL'), letAnySaslUserDoX: 'all' }).get('sasl')!
  deepEqual([sasl.matches('bob', 'all'), sasl.matches('all', 'bob')], [true, false])
})

test('passwords are refused only if fips-mode is set explicitly', () => {
  const fails = (keys: Keys) => {
    const exchange = schemesWith({ ...JAAS, ...keys }).sasl!.begin(new TestRandom(1))
    return exchange.answer(new Uint8Array()).outcome === 'failed'
  }
  deepEqual(
    [fails({}), fails({ 'fips-mode': false }), fails({ 'fips-mode': true })],
    [false, false, true],
  )
})

test('the present users and subtrees replace those of the start', () => {
  const { sasl } = buildAuthSchemes(testConfig(JAAS), {
    hash: systemHash,
    passwordOf: user => (user === 'ann' ? 'new' : undefined),
    subtreesOf: user => [`/${user}`],
  })
  ok(schemesWith(JAAS).sasl?.hasUser('bob'))
  deepEqual(
    [sasl?.hasUser('bob'), sasl?.hasUser('ann'), sasl?.subtreesOf('ann')],
    [false, true, ['/ann']],
  )
})
