import { deepEqual, equal, ok, partialDeepStrictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { Config } from './config.ts'
import { PROMETHEUS_PROVIDER } from './keys/admin.ts'
import { CONFIG_KEYS } from './keys.ts'
import { memoryLimitForData, memoryShares } from './memory.ts'
import { ConfigError } from './problems.ts'
import { parseStartArguments, parseZooCfg } from './zoo-cfg.ts'

interface World {
  readonly properties?: Record<string, string>
  readonly files?: Record<string, string>
}

function parse(text: string, world: World = {}): Config {
  // A Map, because random settings name files, and an object would contain `__proto__`.
  const files = new Map(Object.entries({ '/data/myid': '1\n', ...world.files }))
  return parseZooCfg({
    text,
    path: '/conf/zoo.cfg',
    systemProperties: new Map(Object.entries(world.properties ?? {})),
    readFile: path => files.get(path),
  })
}

function problemsOf(text: string, world: World = {}): readonly string[] {
  try {
    parse(text, world)
  } catch (error) {
    ok(error instanceof ConfigError)
    return error.problems
  }
  return []
}

const BASE = 'dataDir=/data\nclientPort=2181\n'
const QUORUM = `dataDir=/data
tickTime=2000
initLimit=10
syncLimit=5
server.1=zk-0:2888:3888;2181
server.2=zk-1:2888:3888;2181
server.3=zk-2:2888:3888;2181
`

test('the smallest valid configuration is a standalone member', () => {
  const config = parse(BASE)
  equal(config.quorum, undefined)
  equal(config.tickTimeMs, 3000)
  equal(config.dataLogDir, '/data')
  deepEqual(config.client.plain, { host: '0.0.0.0', port: 2181 })
  equal(config.sessions.minTimeoutMs, 6000)
  equal(config.sessions.maxTimeoutMs, 60000)
  deepEqual(config.client.fourLetterWords, ['srvr'])
  equal(config.limits.maxBufferBytes, 0xfffff)
  equal(config.limits.maxBufferExtraBytes, 0xfffff)
  equal(config.storage.preAllocSizeBytes, 64 * 1024 * 1024)
  deepEqual(config.warnings, [])
})

test('server lines configure an ensemble', () => {
  const config = parse(QUORUM)
  const quorum = config.quorum
  ok(quorum !== undefined)
  equal(quorum.serverId, 1)
  equal(quorum.role, 'participant')
  equal(quorum.membership.members.length, 3)
  equal(quorum.membershipIsStatic, true)
  equal(quorum.connectLimitTicks, 10)
  equal(quorum.election.handshakeTimeoutMs, 10000)
  equal(quorum.leader.maxTimeToWaitForEpochMs, -1)
  deepEqual(config.client.plain, { host: '0.0.0.0', port: 2181 })
  deepEqual(config.warnings, [])
})

test('the number of voters and standaloneEnabled decide the mode', () => {
  const one = `${BASE}initLimit=1\nsyncLimit=1\nserver.1=h:1:2\n`
  equal(parse(one).quorum, undefined)
  equal(parse(`${one}standaloneEnabled=false`).quorum?.serverId, 1)
  equal(problemsOf(`${one}server.2=g:1:2:observer`).length, 1)
  equal(parse(`${one}server.2=g:1:2:observer\nstandaloneEnabled=false`).quorum?.serverId, 1)
  equal(problemsOf(`${BASE}standaloneEnabled=false`).length, 1)
  equal(problemsOf(`${BASE}server.2=g:1:2:observer`).length, 1)
})

test('standalone with one server line takes the client address of the line that myid names', () => {
  const text = 'dataDir=/data\nserver.1=localhost:2888:3888;127.0.0.1:2182'
  deepEqual(parse(text).client.plain, { host: '127.0.0.1', port: 2182 })
  const without = parse(text, { files: { '/data/myid': '2' } })
  equal(without.client.plain, undefined)
  ok(without.warnings.some(warning => /^no client can connect.* server\.2$/.test(warning)))
})

test('zoo.cfg overrides system properties, which set only properties', () => {
  const config = parse(`${BASE}snapCount=7\nmultiAddress.enabled=false`, {
    properties: {
      'zookeeper.snapCount': '9',
      'zookeeper.maxCnxns': '5',
      'zookeeper.tickTime': '1',
      'zookeeper.multiAddress.enabled': 'true',
      'zookeeper.multiAddress.reachabilityCheckTimeoutMs': '77',
      'java.net.preferIPv4Stack': 'true',
    },
  })
  equal(config.storage.snapCount, 7)
  equal(config.limits.maxConnections, 5)
  equal(config.tickTimeMs, 3000)
  deepEqual(config.warnings, [
    '-Dzookeeper.tickTime has no effect; tickTime belongs in zoo.cfg',
    'snapCount: the value in zoo.cfg overrides -Dzookeeper.snapCount',
    'multiAddress.enabled: the value in zoo.cfg overrides -Dzookeeper.multiAddress.enabled',
  ])
  equal(config.properties.get('zookeeper.snapCount'), '7')
  equal(config.properties.get('java.net.preferIPv4Stack'), 'true')
})

test('properties without the prefix come from -D only', () => {
  const config = parse(`${BASE}readonlymode.enabled=true\njute.maxbuffer=1`, {
    properties: { 'jute.maxbuffer': '0x400000', snapCount: '5' },
  })
  equal(config.features.readOnlyMode, false)
  equal(config.limits.maxBufferBytes, 0x400000)
  equal(config.storage.snapCount, 100000)
  deepEqual(config.warnings, [
    '-DsnapCount has no effect; write it as -Dzookeeper.snapCount',
    'readonlymode.enabled in zoo.cfg has no effect; ' +
      'it is a JVM system property, so set -Dreadonlymode.enabled in SERVER_JVMFLAGS',
    'jute.maxbuffer in zoo.cfg has no effect; ' +
      'it is a JVM system property, so set -Djute.maxbuffer in SERVER_JVMFLAGS',
  ])
  const wrong = parse(BASE, {
    properties: {
      'jute.maxbufer': '1',
      'zookeeper.jute.maxbuffer': '1',
      'javax.net.ssl.trustStore': '/t.jks',
    },
  })
  deepEqual(wrong.warnings, [
    '-Djute.maxbufer has no effect; the nearest key is -Djute.maxbuffer',
    '-Dzookeeper.jute.maxbuffer has no effect; write it as -Djute.maxbuffer',
    '-Djavax.net.ssl.trustStore has no effect; stores are named by ssl.* and ssl.quorum.*',
  ])
})

test('unknown keys become properties, with the nearest key in a warning', () => {
  const config = parse(
    `${BASE}zookeeper.snapCount=5\nsnapCont=6\nmyOwn.key=7\nthrottledOpWaitTime=1`,
  )
  equal(config.storage.snapCount, 100000)
  equal(config.properties.get('zookeeper.zookeeper.snapCount'), '5')
  equal(config.properties.get('zookeeper.snapCont'), '6')
  deepEqual(config.warnings, [
    'zookeeper.snapCount in zoo.cfg has no effect; in zoo.cfg, write it as snapCount',
    'snapCont in zoo.cfg has no effect; the nearest key is snapCount',
    `line ${BASE.split('\n').length + 2} of zoo.cfg has no effect; it begins with no known key`,
    'throttledOpWaitTime in zoo.cfg has no effect; the nearest key is throttled_op_wait_time',
  ])
})

test('a password that has slipped onto its own line is shown nowhere', () => {
  for (const password of ['hunter2', 'hunter2=hunter3', 'hunter2 hunter3', 'hunter2\nhunter2']) {
    const { warnings, properties, configText } = parse(`${BASE}ssl.keyStore.password=\n${password}`)
    const shown = [...warnings, ...properties, configText].join()
    ok(!shown.includes('hunter') && /line \d+ of zoo.cfg/.test(shown), shown)
  }
})

test('keys without effect and duplicates cause warnings, and values below the minimum are raised', () => {
  const config = parse(
    `${BASE}clientPort=2182\nnio.numWorkerThreads=4\n` +
      'autopurge.snapRetainCount=1\ncommitLogCount=20',
  )
  equal(config.client.plain?.port, 2182)
  equal(config.storage.purge.retainCount, 3)
  equal(config.storage.commitLogCount, 500)
  deepEqual(config.warnings, [
    'clientPort occurs more than once; the last value is used',
    'nio.numWorkerThreads=4 has no effect in zkcluster. ' +
      'A single thread serves all connections, so there are no thread pools.',
    'commitLogCount=20 is raised to 500, the smallest supported value',
    'autopurge.snapRetainCount=1 is raised to 3, the smallest supported value',
  ])
})

test('an invalid boolean is an error for a key, and means false with a warning for a property', () => {
  equal(problemsOf(`${BASE}reconfigEnabled=yes`)[0], 'reconfigEnabled=yes: expected true or false')
  equal(parse(`${BASE}reconfigEnabled=TRUE`).features.reconfigEnabled, true)
  const config = parse(`${BASE}digest.enabled=1`)
  equal(config.storage.digestEnabled, false)
  equal(parse(`${BASE}admin.enableServer=yes`).admin.enabled, true)
  equal(config.warnings.length, 1)
})

test('a value that is neither yes nor no means the default', () => {
  const config = parse(`${BASE}forceSync=false\nleaderServes=true\nskipACL=true`)
  equal(config.storage.forceSync, true)
  equal(config.client.leaderServes, true)
  equal(config.auth.skipAcl, false)
  deepEqual(config.warnings, [
    'leaderServes=true is treated as yes; expected yes or no',
    'forceSync=false is treated as yes; expected yes or no',
    'skipACL=true is treated as no; expected yes or no',
  ])
})

test('an empty value is treated as a missing one', () => {
  const empty = ['ssl.clientAuth', 'authProvider.1', 'superUser.1', 'ssl.crl', 'serverCnxnFactory']
  const { auth, tls } = parse(BASE + empty.map(key => `${key}=\n`).join(''))
  equal(tls.client.clientAuth, 'need')
  deepEqual([auth.providers, auth.sasl.superUsers], [[], []])
})

test('a time-out that looks like seconds is raised to the time of a name look-up and a handshake', () => {
  const config = parse(`${QUORUM}cnxTimeout=10`)
  equal(config.quorum?.election.connectTimeoutMs, 1000)
  deepEqual(config.warnings, ['cnxTimeout=10 is raised to 1000, the smallest supported value'])
})

test('valid and invalid numbers', () => {
  equal(problemsOf(`${BASE}maxClientCnxns=0x10`).length, 1)
  equal(parse(`${BASE}maxCnxns=0x10`).limits.maxConnections, 16)
  equal(parse(`${BASE}maxCnxns=010`).limits.maxConnections, 8)
  equal(parse(`${BASE}maxCnxns=#f`).limits.maxConnections, 15)
  equal(parse(`${BASE}maxClientCnxns=+5`).limits.maxClientConnections, 5)
  equal(parse(`${BASE}maxClientCnxns=-1`).limits.maxClientConnections, -1)
  equal(parse(`${BASE}autopurge.purgeInterval=-1`).storage.purge.intervalMs, -1)
  equal(parse(`${BASE}snapSizeLimitInKb=-1`).storage.snapSizeLimitBytes, 0)
  equal(parse(`${BASE}snapSizeLimitInKb=4`).storage.snapSizeLimitBytes, 4096)
  equal(parse(`${BASE}autopurge.purgeInterval=24`).storage.purge.intervalMs, 86_400_000)
  equal(parse(`${BASE}snapshotSizeFactor=-1`).storage.snapshotSizeFactor, -1)
  equal(parse(`${BASE}snapCount=`).storage.snapCount, 100_000)
  equal(problemsOf(`${BASE}maxClientCnxns=`).length, 1)
  for (const wrong of ['x', '1.5', '3000000000', '-1', '1 2', '1_000']) {
    deepEqual(problemsOf(`${BASE}maxCnxns=${wrong}`), [
      `maxCnxns=${wrong}: expected a whole number from 0 to 2147483647`,
    ])
  }
})

test('all problems are reported together', () => {
  const problems = problemsOf(
    'tickTime=0\nclientPortAddress=10.0.0.1\nelectionAlg=2\nssl.crl=true\nserver.1=a:1:1\n' +
      'admin.commandURL=x',
  )
  deepEqual(problems, [
    'ssl.crl=true: Certificate revocation is not supported, and it would be unsafe to ignore this setting. ' +
      'Expected false',
    'tickTime=0: expected a whole number from 1 to 2147483647',
    'electionAlg=2: expected 3',
    'server.1=a:1:1: quorum port and election port must differ; expected ' +
      'host:quorumPort:electionPort[:participant|observer]' +
      '[|host:quorumPort:electionPort...][;[clientHost:]clientPort][;[clientHost:]secureClientPort]',
    'clientPortAddress=10.0.0.1: expected clientPort',
    'dataDir is missing: expected a directory',
    'admin.commandURL=x: expected a path that starts with /',
  ])
})

test('the dynamic configuration file', () => {
  const path = '/conf/zoo.cfg.dynamic.10000000a'
  const text = `dataDir=/data\ninitLimit=10\nsyncLimit=5\ndynamicConfigFile=${path}\n`
  const lines = 'server.1=a:1:2:participant;0.0.0.0:2181\nserver.2=b:1:2\nserver.3=c:1:2'
  const next = `${lines}\nserver.4=d:1:2\nversion=10000000b`
  const files = { [path]: lines, '/conf/zoo.cfg.dynamic.next': next }
  const config = parse(text, { files })
  equal(config.quorum?.membership.version, 0x10000000an)
  equal(config.quorum?.membershipIsStatic, false)
  equal(config.quorum?.dynamicConfigPath, path)
  equal(config.quorum?.lastSeen?.version, 0x10000000bn)
  equal(config.quorum?.lastSeen?.members.length, 4)
  deepEqual(config.client.plain, { host: '0.0.0.0', port: 2181 })
  deepEqual(problemsOf(text), [`dynamicConfigFile=${path}: expected a file that exists`])
  equal(problemsOf(`${text}server.1=a:1:2`, { files }).length, 1)
  equal(problemsOf(text, { files: { [path]: `${lines}\nversion=1` } }).length, 1)
  equal(problemsOf(text, { files: { [path]: `${lines}\nclientPort=1` } }).length, 1)
})

test('a dynamic file without a version in its name has version 0', () => {
  const path = '/conf/zoo.cfg.dynamic'
  const text = `dataDir=/data\ninitLimit=1\nsyncLimit=1\ndynamicConfigFile=${path}`
  const lines = 'server.1=a:1:2;2181\nserver.2=b:1:2\nserver.3=c:1:2'
  equal(parse(text, { files: { [path]: lines } }).quorum?.membership.version, 0n)
})

const SECRETS = ['hush-hush', 'super:c2VjcmV0']
const SECRET_LINES = `
ssl.keyStore.location=/k.jks
ssl.keyStore.password=hush-hush
ssl.quorum.trustStore.password=hush-hush
DigestAuthenticationProvider.superDigest=super:c2VjcmV0
SASLAuthenticationProvider.superPassword=hush-hush
ssl.keyStore.pasword=hush-hush
`

test('secrets appear in the Config and nowhere else', () => {
  const config = parse(`${BASE}${SECRET_LINES}`, {
    properties: { 'zookeeper.ssl.trustStore.password': 'hush-hush', 'my.password': 'hush-hush' },
  })
  equal(config.tls.client.keyStore?.password?.reveal(), 'hush-hush')
  equal(config.auth.digest.superDigest?.reveal(), 'super:c2VjcmV0')
  const shown = [
    JSON.stringify(config),
    JSON.stringify([...config.properties]),
    String(config.tls.client.keyStore?.password),
    config.warnings.join('\n'),
  ].join('\n')
  ok(shown.includes('(hidden)'))
  for (const secret of SECRETS) ok(!shown.includes(secret), secret)
  const problems = problemsOf(`${SECRET_LINES}tickTime=x\nfips-mode=\\u00zz`, {
    properties: { 'zookeeper.ssl.trustStore.password': 'hush-hush' },
  }).join('\n')
  ok(problems.length > 0)
  for (const secret of SECRETS) ok(!problems.includes(secret), secret)
})

test('the whitelist of four-letter words', () => {
  const { client } = parse(`${BASE}4lw.commands.whitelist=ruok , *`)
  deepEqual(client.fourLetterWords, ['ruok', '*'])
})

test('the standalone form of the arguments', () => {
  const world = { systemProperties: new Map<string, string>(), readFile: () => undefined }
  const config = parseStartArguments(['2181', '/data', '500', '7'], world)
  deepEqual(config.client.plain, { host: '0.0.0.0', port: 2181 })
  equal(config.dataDir, '/data')
  equal(config.tickTimeMs, 500)
  equal(config.limits.maxClientConnections, 7)
  equal(config.configPath, undefined)
  throws(() => parseStartArguments(['2181'], world), ConfigError)
  throws(() => parseStartArguments(['x', '/data'], world), ConfigError)
})

test('any text gives a configuration or a ConfigError', () => {
  const key = fc.oneof(
    fc.constantFrom(...CONFIG_KEYS.map(one => one.name.replace(/N$/, '1'))),
    fc.string(),
  )
  const value = fc.oneof(
    fc.string(),
    fc.constantFrom('true', '1', '-1', 'yes', 'a:1:2', 'a:1:2:observer;3', '/data', '1:2'),
  )
  const lines = fc.array(fc.tuple(key, value), { maxLength: 20 })
  let refused = 0
  let accepted = 0
  fc.assert(
    fc.property(lines, fc.array(fc.tuple(key, value)), fc.string(), (all, properties, file) => {
      const text = all.map(([name, value]) => `${name}=${value}`).join('\n')
      try {
        parse(`dataDir=/data\n${text}`, {
          properties: Object.fromEntries(properties),
          files: { '/data': file, '/conf/zoo.cfg.dynamic.next': file },
        })
        accepted++
      } catch (error) {
        ok(error instanceof ConfigError, String(error))
        ok(error.problems.length > 0)
        refused++
      }
    }),
    { numRuns: 500 },
  )
  ok(refused > 0 && accepted > 0)
})

const PROVIDER = 'authProvider.1=org.apache.zookeeper.server.auth'
const HTTPS = [`className=${PROMETHEUS_PROVIDER}`, 'httpsPort=7443', 'ssl.keyStore.location=/k.pem']
  .map(line => `metricsProvider.${line}`)
  .join(' ')
const SCRAPERS = 'metricsProvider.ssl.trustStore.location=/t.pem'
const OPTIONAL = 'metricsProvider.ssl.need.client.auth=false'

test('each setting reaches the part of the configuration that is derived from it', () => {
  for (const [lines, expected] of [
    ['minSessionTimeout=7 maxSessionTimeout=7', { sessions: { minTimeoutMs: 7, maxTimeoutMs: 7 } }],
    ['txnLogSizeLimitInKb=2', { storage: { txnLogSizeLimitBytes: 2048 } }],
    ['jute.maxbuffer.extrasize=2000', { limits: { maxFieldBytes: 0xfffff + 2000 } }],
    [
      'connectToLearnerMasterLimit=3 quorumCnxnTimeoutMs=70',
      { quorum: { connectLimitTicks: 3, election: { handshakeTimeoutMs: 70 } } },
    ],
    ['observer.pinned=true', { quorum: { observer: { isPinned: false } } }],
    ['observer.pinned=true peerType=observer', { quorum: { observer: { isPinned: true } } }],
    ['server.2=b:1:2:observer server.3=c:1:2:observer version=5', { quorum: { serverId: 1 } }],
    [
      'superUser=a superUser.2=b superUser.x=c',
      { auth: { sasl: { superUsers: ['a', 'b', 'c'] } } },
    ],
    [
      '',
      {
        auth: { hasEnsembleScheme: false, x509: { isServed: false }, sasl: { isInAcls: false } },
        admin: { dashboard: undefined },
      },
    ],
    ['ensembleAuthName=a', { auth: { hasEnsembleScheme: true } }],
    [`${PROVIDER}.EnsembleAuthenticationProvider`, { auth: { hasEnsembleScheme: true } }],
    [`${PROVIDER}.X509AuthenticationProvider`, { auth: { x509: { isServed: true } } }],
    [
      'client.portUnification=true client.tlsRequired=true ssl.keyStore.location=/a.b.PFX',
      { auth: { x509: { isServed: true } }, tls: { client: { keyStore: { type: 'PKCS12' } } } },
    ],
    [
      'ssl.trustStore.location=/t.pem ssl.trustStore.type=jks',
      { tls: { client: { trustStore: { path: '/t.pem', type: 'JKS' } } } },
    ],
    [
      'secureClientPort=9 secureClientPortAddress=h ssl.keyStore.location=/k.pem',
      { client: { secure: { host: 'h', port: 9 } } },
    ],
    [
      'admin.portUnification=true portUnification=true ssl.quorum.keyStore.location=/k.pem',
      { admin: { hasTls: true }, quorum: { tls: { portUnification: true } } },
    ],
    [
      'dashboard.enabled=true dashboard.port=0 dashboard.links=2=https://b',
      { admin: { dashboard: { port: undefined, linkUrls: ['2=https://b'] } } },
    ],
    [
      'admin.enableServer=false dashboard.enabled=true dashboard.port=9 dashboard.credentials=/c',
      { admin: { dashboard: { port: 9 } } },
    ],
    [
      'enforce.auth.enabled=true enforce.auth.schemes=super',
      { auth: { enforce: { schemes: ['super'] } } },
    ],
    [
      `${HTTPS} ${SCRAPERS}`,
      {
        metrics: {
          tls: { clientAuth: 'need', trustsPublicAuthorities: false, reloadCertFiles: true },
        },
      },
    ],
    [`${HTTPS} ${SCRAPERS} ${OPTIONAL}`, { metrics: { tls: { clientAuth: 'want' } } }],
    [`${HTTPS} ${OPTIONAL}`, { metrics: { tls: { clientAuth: 'none' } } }],
  ] as const) {
    partialDeepStrictEqual(parse(QUORUM + lines.replaceAll(' ', '\n')), expected, lines)
  }
})

test('an empty dynamic file does not make the member standalone', () => {
  throws(() => parse(`${BASE}dynamicConfigFile=/d`, { files: { '/d': '' } }), /\/d is empty/)
})

test('a memory limit in zoo.cfg can only lower that of the machine', () => {
  const sharesAt = (mb: number) => memoryShares(parse(`${BASE}memoryLimitInMb=${mb}`), 2 ** 30)
  deepEqual(
    [0, 512, 4096].map(mb => sharesAt(mb).limitBytes),
    [2 ** 30, 2 ** 29, 2 ** 30],
  )
  equal(memoryLimitForData(sharesAt(512).dataBytes), 2 ** 29)
})

test('a value is hidden if its name sounds secret, or if there are too many unknown names to tell', () => {
  const many = Array.from({ length: 100 }, (_, i) => `user.${i}=shown\n`).join('')
  for (const start of [
    'my.pwd',
    'my.Token',
    'my.secret',
    'my.credential',
    'my.digest',
    `${many}last`,
  ]) {
    ok(!parse(`${BASE}${start}=hush`).configText.includes('hush'), start)
  }
})
