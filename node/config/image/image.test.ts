import {
  deepEqual,
  doesNotMatch,
  equal,
  match,
  partialDeepStrictEqual,
  throws,
} from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import type { Config } from '../config.ts'
import { checkContainerStart, configFromEnvironment } from '../env.ts'

type Texts = Record<string, string>

const CONF = '/opt/bitnami/zookeeper/conf'
const DATA = '/bitnami/zookeeper/data'
const BITNAMI = { ZK_STANDS_IN_FOR: 'bitnami', ALLOW_ANONYMOUS_LOGIN: 'yes' }
const THREE = { ...BITNAMI, ZOO_SERVERS: 'a:2888:3888,b:2888:3888;c:2888:3888 ' }
const AUTH = { ZOO_ENABLE_AUTH: 'yes', ZOO_SERVER_USERS: 'ann,bob', ZOO_SERVER_PASSWORDS: 'hush,x' }
const QUORUM_AUTH = {
  ZOO_ENABLE_QUORUM_AUTH: 'true',
  ZOO_QUORUM_SERVER_USERS: 'peer',
  ZOO_QUORUM_SERVER_PASSWORDS: 'hush',
  ZOO_QUORUM_LEARNER_USER: 'peer',
  ZOO_QUORUM_LEARNER_PASSWORD: 'hush',
}

/** Adds the files that the start writes to `files`. */
function start(variables: Texts, files: Texts = {}): Config {
  const environment = new Map(Object.entries(variables))
  const readFile = (path: string): string | undefined => files[path]
  const list = (folder: string): string[] =>
    Object.keys(files).flatMap(path =>
      path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : [],
    )
  const setup = configFromEnvironment({ environment, javaProperties: new Map(), readFile })
  const config = checkContainerStart(setup.config, environment, readFile, list)
  for (const { path, text } of setup.files) files[path] = text
  return config
}

test("Bitnami's defaults and folders apply, and one server is standalone", () => {
  const chart = { ZOO_SERVERS: 'a:2888:3888::1 ', ZOO_DATA_LOG_DIR: '', ZOO_HEAP_SIZE: '1024' }
  const { dataDir, dataLogDir, quorum, admin, client, warnings } = start({ ...BITNAMI, ...chart })
  deepEqual([dataDir, dataLogDir, quorum, warnings], [DATA, DATA, undefined, []])
  deepEqual([admin.enabled, admin.address.host], [true, '127.0.0.1'])
  deepEqual(client.fourLetterWords, ['srvr', 'mntr'])
})

test('servers have their ids, their roles and the client port', () => {
  const ZOO_SERVERS = 'a:1:2::0 [fd00::1]:1:2::7 c:1:2:observer::9'
  const { quorum } = start({ ...BITNAMI, ZOO_SERVERS, ZOO_SERVER_ID: '0', ZOO_PORT_NUMBER: '2000' })
  deepEqual(
    quorum?.membership.members.map(each => `${each.id} ${each.role} ${each.clientAddress?.port}`),
    ['0 participant 2000', '7 participant 2000', '9 observer 2000'],
  )
  deepEqual([quorum?.serverId, quorum?.initLimitTicks, quorum?.syncLimitTicks], [0, 10, 5])
})

test('passwords come from files, and a restart finds the same settings', () => {
  const files = { '/secret': 'a"b\\c,d\r\n' }
  const tls = {
    ZOO_TLS_CLIENT_ENABLE: 'true',
    ZOO_TLS_CLIENT_KEYSTORE_FILE: '/k.jks',
    ZOO_TLS_CLIENT_KEYSTORE_PASSWORD: 'hush',
  }
  const variables = {
    ...THREE,
    ...AUTH,
    ...QUORUM_AUTH,
    ...tls,
    ZOO_SERVER_PASSWORDS_FILE: '/secret',
  }
  const config = start(variables, files)
  const { sasl, fipsMode } = config.auth
  deepEqual(
    [...(sasl.users?.values() ?? [])].map(each => each.reveal()),
    ['a"b\\c', 'd'],
  )
  deepEqual(
    [sasl.rootUsers, fipsMode, config.quorum?.sasl.serverRequired],
    [['ann', 'bob'], false, true],
  )
  equal(config.client.secure?.port, 3181)
  doesNotMatch([config.configText, ...config.warnings, ...config.properties].join(), /hush/)
  deepEqual(start(variables, files), config)
})

test('a mounted zoo.cfg wins over variables, but turns no protection off', () => {
  const text = `dataDir=${DATA}\nclientPort=2\ninitLimit=5\nsyncLimit=2\nserver.1=a:3:4\nserver.2=b:3:4`
  const mounted = (more: Texts, line = ''): Config =>
    start({ ...BITNAMI, ...more }, { [`${CONF}/zoo.cfg`]: `${text}\n${line}` })
  const { client, auth, warnings } = mounted({ ...AUTH, ZOO_PORT_NUMBER: '5' })
  deepEqual([client.plain?.port, auth.sasl.users?.size, auth.sasl.isInAcls], [2, 2, true])
  match(warnings.join('\n'), /are ignored: ZOO_PORT_NUMBER$/m)
  throws(() => mounted(QUORUM_AUTH), /ZOO_ENABLE_QUORUM_AUTH would have no effect/)
  throws(() => mounted(QUORUM_AUTH, 'quorum.auth.enableSasl=true'), /serverRequireSasl=true/)
  const key = 'sessionRequireClientSASLAuth'
  throws(() => mounted({ ...AUTH, [`ZOO_CFG_${key}`]: 'true' }, `${key}=false`), /SASLAuth=true/)
  throws(() => mounted({ ZOO_TLS_QUORUM_ENABLE: '1' }), /expected sslQuorum=true/)
})

test('variables that the newest image accepts admit no client that it refuses', () => {
  const tls = { ZOO_TLS_CLIENT_ENABLE: 'true', ZOO_TLS_CLIENT_KEYSTORE_FILE: '/k.jks' }
  const closed = (variables: Texts): string => {
    const all = { ...BITNAMI, ...tls, ZOO_ENABLE_ADMIN_SERVER: 'yes', ...variables }
    const { auth, client, admin } = start(all)
    const parts = [
      auth.enforce.enabled && 'anonymous',
      client.tlsRequired && 'plain',
      admin.address.host === '127.0.0.1' && 'admin',
    ]
    return parts.filter(Boolean).join()
  }
  const newest = { ...AUTH, ZOO_FIPS_MODE: 'no' }
  const open = { ALLOW_EMPTY_PASSWORD: 'yes' }
  equal(closed(newest), 'anonymous,plain,admin')
  equal(closed({ ...newest, ...THREE }), 'anonymous,admin')
  equal(closed({ ...newest, ZOO_CFG_sessionRequireClientSASLAuth: 'false' }), 'plain,admin')
  equal(closed(open), 'plain,admin')
  equal(closed({ ...open, ZOO_CFG_clientPort: '2181' }), 'admin')
  equal(start({ ...BITNAMI, ...open }).admin.enabled, false)
  for (const older of [{}, AUTH, { ...AUTH, ...open }]) equal(closed(older), '')
})

for (const [variables, reason] of [
  [{ ...BITNAMI, ZOO_ENABLE_AUTH: 'yse' }, /expected yes or no/],
  [{ ...BITNAMI, ...AUTH, ZOO_SERVER_PASSWORDS: 'one' }, /one password for each/],
  [{ ...BITNAMI, ...AUTH, ZOO_FIPS_MODE: 'yes' }, /expected ZOO_FIPS_MODE=no/],
  [{ ...BITNAMI, ZOO_SERVERS_FILE: '/gone' }, /expected a file that exists/],
  [{ ...BITNAMI, ZOO_SERVERS: 'server.1=a:1:2 server.2=b:1:2' }, /expected host:port:port/],
  [{ ...BITNAMI, ZOO_SERVERS: 'a:1:2::1 b:1:2::1' }, /two servers with the id 1/],
  [{ ...BITNAMI, ZOO_TLS_CLIENT_ENABLE: 'yes' }, /secureClientPort with a key store/],
  [
    { ...BITNAMI, ZOO_CFG_EXTRA: 'a=1 sessionRequireClientSASLAuth=true' },
    /EXTRA would have no effect/,
  ],
  [
    {
      ...BITNAMI,
      ZOO_TLS_QUORUM_ENABLE: 'yes',
      ZOO_TLS_QUORUM_CLIENT_AUTH: 'need',
      ZOO_CFG_ssl_quorum_clientAuth: 'none',
    },
    /CLIENT_AUTH would have no effect/,
  ],
  [AUTH, /ZOO_ENABLE_AUTH would have no effect.*as-bitnami/],
  [{ ZOO_CFG_enforce_auth_enabled: 'true' }, /expected enforce.auth.enabled in zoo.cfg/],
] as const) {
  test(`the start stops: ${reason.source}`, () => throws(() => start(variables), reason))
}

test('a mounted JAAS file at the usual path needs no users in variables', () => {
  const jaas = `${CONF}/zoo_jaas.conf`
  const files = {
    [`${CONF}/zoo.cfg`]: `dataDir=${DATA}\nclientPort=2`,
    [jaas]: 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };',
  }
  const JVMFLAGS = `-Djava.security.auth.login.config=${jaas}`
  equal(start({ ...BITNAMI, ZOO_ENABLE_AUTH: 'yes', JVMFLAGS }, files).auth.sasl.users?.size, 1)
})

test('the member drops a single entry of ZOO_SERVERS, also an invalid one', () => {
  equal(start({ ...BITNAMI, ZOO_SERVERS: 'server.1=a:1:2' }).quorum, start(BITNAMI).quorum)
})

test('a member starts neither empty nor without its log beside known data', () => {
  const file = (folder: string, name: string): Texts => ({ [`${folder}/version-2/${name}`]: '' })
  const unused = file('/data', 'snapshot.0')
  throws(() => start({}, { ...unused, ...file(DATA, 'log.1') }), /would start empty in \/data/)
  throws(() => start({}, file('/data/data', 'log.1')), /would start empty/)
  throws(() => start(BITNAMI, file('/datalog', 'log.1')), /would start empty in \/bitnami/)
  for (const folder of ['/bitnami/data', '/bitnami/dataLog', '/bitnami/zookeeper/zookeeper/data']) {
    throws(() => start(BITNAMI, file(folder, 'log.1')), /would start empty/)
  }
  const logs = '/bitnami/zookeeper/dataLog'
  const apart = { ...file(DATA, 'snapshot.5'), ...file(logs, 'log.1') }
  throws(() => start(BITNAMI, apart), /without a transaction log/)
  equal(start({ ...BITNAMI, ZOO_DATA_LOG_DIR: logs }, apart).dataLogDir, logs)
  equal(start(BITNAMI, unused).dataDir, DATA)
  equal(start({}, { ...apart, ...file('/datalog', 'log.1') }).dataDir, '/data')
})

test("Bitnami's drop-in warns if no variable allows anonymous clients", () => {
  match(start({ ZK_STANDS_IN_FOR: 'bitnami' }).warnings.join(), /ALLOW_ANONYMOUS_LOGIN=yes/)
})

const WITHOUT_PORTS = 'server.1=a:2888:3888 server.2=b:2888:3888'

test('the variables of zookeeper:3.4 open a client port, but never beside a configured one', () => {
  const old = { ZOO_SERVERS: WITHOUT_PORTS }
  const portOf = (variables: Texts) => start(variables).client.plain?.port
  equal(portOf(old), 2181)
  equal(portOf({ ...old, ZOO_PORT: '2182' }), 2182)
  equal(portOf({ ZOO_PORT: '2182' }), 2182)
  equal(portOf({ ZOO_PORT: 'tcp://10.0.0.1:2182' }), 2181)
  equal(portOf({ ZOO_PORT: '2182', ZOO_SERVERS: 'server.1=a:2888:3888;2183' }), 2183)
  equal(portOf({ ...old, ZOO_CFG_EXTRA: 'clientPort=2184' }), 2184)
  const ZOO_CFG_EXTRA = 'secureClientPort=2281 ssl.keyStore.location=/k.jks'
  equal(portOf({ ...old, ZOO_PORT: '2182', ZOO_CFG_EXTRA }), undefined)
})

/** Expects a refusal, and returns the settings that it prints. */
function equivalentsOf(variables: Texts, files: Texts = {}): Texts {
  let lines: string[] = []
  throws(
    () => start(variables, files),
    ({ message }: Error) => {
      lines = message.split('\n').slice(1)
      return message.startsWith('Refusing to start')
    },
  )
  return parse(lines.join('\n')) as Texts
}

test("a file for Confluent's image is refused with settings that give the same ensemble", () => {
  const confluent = {
    ZOOKEEPER_SERVER_ID: '2',
    ZOOKEEPER_SERVERS: 'a:2888:3888;b:2888:3888',
    ZOOKEEPER_CLIENT_PORT: '22181',
    ZOOKEEPER_TICK_TIME: '3000',
  }
  const volume = { '/var/lib/zookeeper/data': '' }
  const settings = equivalentsOf(confluent, volume)
  equal(settings['ZOO_SERVERS'], WITHOUT_PORTS)
  const { quorum, client, tickTimeMs, dataDir } = start({ ...confluent, ...settings }, volume)
  deepEqual(
    [quorum?.serverId, client.plain?.port, tickTimeMs, dataDir],
    [2, 22181, 3000, '/var/lib/zookeeper/data'],
  )
})

test("Confluent's TLS settings are translated without a password or a plaintext port", () => {
  const confluent = {
    ZOOKEEPER_SECURE_CLIENT_PORT: '2182',
    ZOOKEEPER_SSL_KEYSTORE_LOCATION: '/k.jks',
    ZOOKEEPER_SSL_KEYSTORE_PASSWORD: 'hush',
  }
  const settings = JSON.stringify(equivalentsOf(confluent))
  doesNotMatch(settings, /hush/)
  const { client } = start({
    ...confluent,
    ...(JSON.parse(settings.replace(/<.*>/, 'hush')) as Texts),
  })
  deepEqual([client.plain, client.secure?.port], [undefined, 2182])
})

test('each variable that would change the ensemble, port, folder or security stops the start', () => {
  for (const [variables, equivalent] of [
    [{ ZOOKEEPER_SERVERS: 'a:1:2;b:1:2' }, 'ZOO_SERVERS'],
    [{ ZOO_SERVERS: WITHOUT_PORTS, ZOOKEEPER_SERVER_ID: '2' }, 'ZOO_MY_ID'],
    [{ ...THREE, ZOO_MY_ID: '2' }, 'ZOO_MY_ID'],
    [{ ZOOKEEPER_CLIENT_PORT: '32181' }, 'ZOO_PORT'],
    [{ ZOO_PORT_NUMBER: '2182' }, 'ZOO_PORT'],
    [{ ZOOKEEPER_DATA_DIR: '/mnt' }, 'ZOO_DATA_DIR'],
    [{ KAFKA_OPTS: '-Djava.security.auth.login.config=/jaas.conf' }, 'SERVER_JVMFLAGS'],
    [{ ZOOKEEPER_SSL_QUORUM: 'true' }, 'ZOO_CFG_EXTRA'],
  ] as const) {
    deepEqual(Object.keys(equivalentsOf(variables)), [equivalent])
  }
})

test('foreign variables that change nothing essential do not stop the start', () => {
  for (const variables of [
    { ZOOKEEPER_CLIENT_PORT: '2181', ZOOKEEPER_TICK_TIME: '3000', ZOOKEEPER_SERVER_ID: '7' },
    { ZOOKEEPER_SERVERS: 'a:2888:3888', ZOOKEEPER_SSL_QUORUM: 'false' },
    { ZOOKEEPER_SERVERS: 'a:2181,b:2181' },
    { ZOOKEEPER_CLIENT_PORT: 'tcp://10.0.0.1:2181', ZOOKEEPER_CLIENT_SERVICE_PORT: '2181' },
    { KAFKA_OPTS: '-Dzookeeper.4lw.commands.whitelist=ruok' },
  ] as Texts[]) {
    for (const image of [{}, BITNAMI])
      equal(start({ ...image, ...variables }).client.plain?.port, 2181)
  }
})

test("each of Bitnami's variables reaches its setting", () => {
  for (const [variables, expected] of [
    [{}, { client: { failsRuokInConflict: true }, quorum: { election: { portBindRetries: 0 } } }],
    [
      { JVMFLAGS: '-Dzookeeper.ruok.failsInConflict=false -Dzookeeper.electionPortBindRetry=4' },
      { client: { failsRuokInConflict: false }, quorum: { election: { portBindRetries: 4 } } },
    ],
    [
      { BITNAMI_VOLUME_DIR: '/v', BITNAMI_ROOT_DIR: '/r' },
      { dataDir: '/v/zookeeper/data', configPath: '/r/zookeeper/conf/zoo.cfg' },
    ],
    [
      { ZOO_SERVER_ID: '3', ZOO_RECONFIG_ENABLED: 'yes' },
      { quorum: { serverId: 3, listenOnAllIps: false }, features: { reconfigEnabled: true } },
    ],
    [{ ZOO_LISTEN_ALLIPS_ENABLED: 'yes' }, { quorum: { listenOnAllIps: true } }],
    [
      { ZOO_MAX_CNXNS: '7', ZOO_MAX_CLIENT_CNXNS: '8' },
      { limits: { maxConnections: 7, maxClientConnections: 8 } },
    ],
    [
      { ZOO_AUTOPURGE_INTERVAL: '1', ZOO_AUTOPURGE_RETAIN_COUNT: '9' },
      { storage: { purge: { intervalMs: 3_600_000, retainCount: 9 } } },
    ],
    [
      { ZOO_ENABLE_PROMETHEUS_METRICS: 'yes', ZOO_PROMETHEUS_METRICS_PORT_NUMBER: '9' },
      { metrics: { ports: [{ port: 9 }] } },
    ],
    [{ ZOO_ENABLE_ADMIN_SERVER: 'no' }, { admin: { enabled: false } }],
    [
      QUORUM_AUTH,
      {
        quorum: { sasl: { login: { user: 'peer' } } },
        tls: { quorum: { hostnameVerification: true } },
      },
    ],
    [
      {
        ZOO_TLS_QUORUM_ENABLE: 'yes',
        ZOO_TLS_QUORUM_KEYSTORE_FILE: '/k.jks',
        ZOO_TLS_QUORUM_TRUSTSTORE_FILE: '/t.jks',
      },
      {
        quorum: { tls: { enabled: true } },
        tls: { quorum: { clientAuth: 'need', trustStore: { path: '/t.jks' } } },
      },
    ],
  ] as const) {
    partialDeepStrictEqual(start({ ...THREE, ...variables }), expected, JSON.stringify(variables))
  }
})

test('files with passwords are secret, and zkCli.sh finds its login', () => {
  const environment = new Map(
    Object.entries({ ...BITNAMI, ...AUTH, ZOO_CLIENT_USER: 'ann', ZOO_CLIENT_PASSWORD: 'hush' }),
  )
  const { files } = configFromEnvironment({
    environment,
    javaProperties: new Map(),
    readFile: () => undefined,
  })
  deepEqual(
    files.filter(file => file.isSecret).map(file => file.path),
    [`${CONF}/zoo_jaas.conf`, `${CONF}/zoo.cfg`],
  )
  match(files[0]!.text, /Client \{[^}]*username="ann"\s+password="hush"/)
})

test("Confluent's groups, providers and log volume are translated, but a used folder stays", () => {
  deepEqual(equivalentsOf({ ZOOKEEPER_GROUPS: '1:2;3' }), {
    ZOO_CFG_EXTRA: 'group.1=1:2 group.2=3',
  })
  deepEqual(equivalentsOf({ ZOOKEEPER_AUTH_PROVIDER_SASL: 'x' }), {
    ZOO_CFG_EXTRA: 'authProvider.sasl=x',
  })
  throws(
    () => start({ KAFKA_OPTS: '-Da=b -Dzookeeper.sessionRequireClientSASLAuth=true' }),
    /would ignore KAFKA_OPTS/,
  )
  const moved = { ZOOKEEPER_DATA_LOG_DIR: '/data/' }
  deepEqual(equivalentsOf(moved), { ZOO_DATA_LOG_DIR: '/data' })
  equal(start(moved, { '/datalog/version-2/log.1': '' }).dataLogDir, '/datalog')
})

test('port unification counts as TLS, and a standalone server needs no protection between members', () => {
  const tls = { ZOO_TLS_QUORUM_ENABLE: 'yes', ZOO_TLS_QUORUM_KEYSTORE_FILE: '/k.jks' }
  const step = { ZOO_CFG_sslQuorum: 'false', ZOO_CFG_portUnification: 'true' }
  equal(start({ ...THREE, ...tls, ...step }).quorum?.tls.portUnification, true)
  equal(start({ ...BITNAMI, ...tls, ...QUORUM_AUTH }).quorum, undefined)
  const ZOO_CFG_EXTRA = 'client.portUnification=true ssl.keyStore.location=/k.jks'
  equal(start({ ZOO_TLS_CLIENT_ENABLE: 'yes', ZOO_CFG_EXTRA }).client.portUnification, true)
  for (const key of [
    'audit_enable',
    'client_tlsRequired',
    'admin_forceHttps',
    'admin_needClientAuth',
    'ssl_clientAuth',
  ]) {
    throws(() => start({ [`ZOO_CFG_${key}`]: 'true' }), /would have no effect/, key)
  }
})

test('a restored snapshot starts beside other complete data, and variables name further places', () => {
  const other = { '/mnt/version-2/snapshot.1': '', '/mnt/version-2/log.1': '' }
  const variables = { ...BITNAMI, ZOO_DATA_DIR: '/mnt' }
  throws(() => start(variables, other), /would start empty/)
  equal(start(variables, { ...other, [`${DATA}/version-2/snapshot.5`]: '' }).dataDir, DATA)
})
