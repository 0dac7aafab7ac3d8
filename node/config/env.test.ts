import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { configFromEnvironment, type EnvironmentSetup } from './env.ts'
import { splitWords, systemPropertiesOf } from './jvm-flags.ts'
import { ConfigError, ConfigFindings } from './problems.ts'

function setup(
  environment: Record<string, string>,
  files: Record<string, string> = {},
): EnvironmentSetup {
  return configFromEnvironment({
    environment: new Map(Object.entries(environment)),
    javaProperties: new Map(),
    readFile: path => files[path],
  })
}

function problemsOf(
  environment: Record<string, string>,
  files: Record<string, string> = {},
): readonly string[] {
  try {
    setup(environment, files)
  } catch (error) {
    ok(error instanceof ConfigError)
    return error.problems
  }
  return []
}

test('an empty environment gives the standalone member of the image', () => {
  const { config, files, directories } = setup({})
  deepEqual(files, [
    {
      path: '/conf/zoo.cfg',
      text: `dataDir=/data
dataLogDir=/datalog
tickTime=2000
initLimit=5
syncLimit=2
autopurge.snapRetainCount=3
autopurge.purgeInterval=0
maxClientCnxns=60
standaloneEnabled=true
admin.enableServer=true
server.1=localhost:2888:3888;2181
`,
    },
    { path: '/data/myid', text: '1\n' },
  ])
  deepEqual(directories, ['/conf', '/data', '/datalog', '/logs'])
  equal(config.quorum, undefined)
  equal(config.configPath, '/conf/zoo.cfg')
  deepEqual(config.client.plain, { host: '0.0.0.0', port: 2181 })
  deepEqual(config.warnings, [])
})

const THREE = 'server.1=zk1:2888:3888;2181 server.2=zk2:2888:3888;2181 server.3=zk3:2888:3888;2181'

test('variables of the official image give an ensemble', () => {
  const { config, files } = setup({
    ZOO_MY_ID: '2',
    ZOO_SERVERS: THREE,
    ZOO_CONF_DIR: '/c',
    ZOO_DATA_DIR: '/d',
    ZOO_4LW_COMMANDS_WHITELIST: 'mntr, ruok',
    ZOO_CFG_EXTRA: 'metricsProvider.httpPort=7001 snapCount=7',
    ZOO_TICK_TIME: '',
  })
  equal(config.quorum?.serverId, 2)
  equal(config.tickTimeMs, 2000)
  equal(config.metrics.address.port, 7001)
  equal(config.storage.snapCount, 7)
  deepEqual(config.client.fourLetterWords, ['mntr', 'ruok'])
  deepEqual(
    files.map(({ path }) => path),
    ['/c/zoo.cfg', '/d/myid'],
  )
})

test('the server list of the Bitnami image is understood', () => {
  const { config, files } = setup({
    ZOO_SERVER_ID: '3',
    ZOO_SERVERS: 'zk1:2888:3888::1,zk2:2888:3888::2 zk3:2888:3888::3',
  })
  equal(config.quorum?.serverId, 3)
  ok(files[0]?.text.includes('\nserver.3=zk3:2888:3888;2181\n'))
})

test('variables of other images cause a warning, those of Kubernetes Services do not', () => {
  const { config } = setup({
    ZOOKEEPER_SERVERS: 'a:2888:3888;b:2888:3888',
    ZOO_HEAP_SIZE: '1024',
    ZOO_TICK_TIME: '2000',
    ZOOKEEPER_SERVICE_HOST: '10.0.0.1',
    ZOOKEEPER_SERVICE_PORT: '2181',
    ZOOKEEPER_PORT: 'tcp://10.0.0.1:2181',
    ZOOKEEPER_PORT_2181_TCP_ADDR: '10.0.0.1',
  })
  deepEqual(config.warnings, [
    'without effect: ZOOKEEPER_SERVERS, ZOO_HEAP_SIZE; ' +
      'the variables are those of the official image',
  ])
})

test('a mounted zoo.cfg overrides the variables, with a warning', () => {
  const text = 'dataDir=/data\nclientPort=2183\n'
  const { config, files } = setup(
    { ZOO_TICK_TIME: '1', ZOO_SERVERS: THREE },
    { '/conf/zoo.cfg': text },
  )
  equal(config.client.plain?.port, 2183)
  deepEqual(
    files.map(({ path }) => path),
    ['/data/myid'],
  )
  deepEqual(config.warnings, [
    '/conf/zoo.cfg exists, so these variables are ignored: ZOO_TICK_TIME, ZOO_SERVERS',
  ])
})

test('files written from the same variables by an earlier start cause no warning', () => {
  const variables = { ZOO_TICK_TIME: '1000', ZOO_SERVERS: THREE }
  const written = setup(variables).files.map(({ path, text }) => [path, text] as const)
  deepEqual(setup(variables, Object.fromEntries(written)).config.warnings, [])
})

test('an existing myid stays, and a contradicting variable is an error', () => {
  const { config, files } = setup({ ZOO_SERVERS: THREE }, { '/data/myid': '3\n' })
  equal(config.quorum?.serverId, 3)
  equal(files.length, 1)
  deepEqual(problemsOf({ ZOO_SERVERS: THREE, ZOO_MY_ID: '2' }, { '/data/myid': '3\n' }), [
    'ZOO_MY_ID=2: /data/myid says 3; expected that number',
  ])
})

test('a myid that a power loss left empty is written again', () => {
  const { config, files } = setup({ ZOO_SERVERS: THREE, ZOO_MY_ID: '2' }, { '/data/myid': '' })
  equal(config.quorum?.serverId, 2)
  deepEqual(files.at(-1), { path: '/data/myid', text: '2\n' })
})

test('errors about variables name the keys that they set', () => {
  deepEqual(problemsOf({ ZOO_TICK_TIME: 'x', ZOO_ADMINSERVER_ENABLED: '1' }), [
    'tickTime=x: expected a whole number from 1 to 2147483647',
  ])
})

test('-D flags in JVMFLAGS and SERVER_JVMFLAGS are read', () => {
  const findings = new ConfigFindings()
  const properties = systemPropertiesOf(
    new Map([
      ['SERVER_JVMFLAGS', '-Dzookeeper.snapCount=1 -Dzookeeper.a="b c" -Dflag'],
      ['JVMFLAGS', "  -Dzookeeper.snapCount=2 '-Dzookeeper.d=e f' -Xmx512m -Dx=y=z -Dq="],
      ['ZK_SERVER_HEAP', '1000'],
      ['ZOO_DATADIR_AUTOCREATE_DISABLE', '1'],
    ]),
    findings,
  )
  deepEqual(
    [...properties],
    [
      ['zookeeper.datadir.autocreate', 'false'],
      ['zookeeper.snapCount', '2'],
      ['zookeeper.a', 'b c'],
      ['flag', ''],
      ['zookeeper.d', 'e f'],
      ['x', 'y=z'],
      ['q', ''],
    ],
  )
  deepEqual(findings.warnings, [
    'JVMFLAGS: -Xmx512m is meant for Java and ignored',
    'ZK_SERVER_HEAP is ignored: it sizes a Java heap; ' +
      'limit the memory of the process or its container',
  ])
})

test('variables that a JVM reads are read in its order, and others cause a warning', () => {
  const order = [
    'JAVA_TOOL_OPTIONS',
    'JDK_JAVA_OPTIONS',
    'SERVER_JVMFLAGS',
    'JVMFLAGS',
    '_JAVA_OPTIONS',
  ]
  const environment = new Map<string, string>()
  for (const variable of order) {
    environment.set(variable, `-Dzookeeper.x="${variable}" -D${variable}`)
    const properties = systemPropertiesOf(new Map([...environment].reverse()), new ConfigFindings())
    deepEqual(properties.get('zookeeper.x'), variable)
    equal(properties.size, environment.size + 1)
  }
  const findings = new ConfigFindings()
  const others = {
    JAVA_OPTS: '-Xmx1g -Dzookeeper.skipACL=yes',
    KAFKA_OPTS: '-Djava.security.auth.login.config=/jaas',
    CLIENT_JVMFLAGS: '-Dzookeeper.client.secure=true',
    MAVEN_OPTS: '-Xmx1g',
    JDK_JAVA_OPTIONS: '@/etc/flags',
  }
  equal(systemPropertiesOf(new Map(Object.entries(others)), findings).size, 0)
  deepEqual(findings.warnings, [
    'JDK_JAVA_OPTIONS: the file @/etc/flags is not read',
    'JAVA_OPTS has no effect; -D flags belong in SERVER_JVMFLAGS',
    'KAFKA_OPTS has no effect; -D flags belong in SERVER_JVMFLAGS',
  ])
})

test('properties of the environment reach the configuration', () => {
  const { config } = setup({
    SERVER_JVMFLAGS: '-Djute.maxbuffer=4194304 -Dreadonlymode.enabled=true',
  })
  equal(config.limits.maxBufferBytes, 4194304)
  equal(config.features.readOnlyMode, true)
})

test('an unclosed quotation mark is an error that does not show the text', () => {
  deepEqual(problemsOf({ JVMFLAGS: '-Dzookeeper.x="hush' }), [
    'JVMFLAGS: a quotation mark is not closed; expected words and "quoted words"',
  ])
  equal(splitWords('a "b'), undefined)
  deepEqual(splitWords(` a "" b'c d'e `), ['a', '', 'bc de'])
})

test('flags that another variable has contributed to SERVER_JVMFLAGS cause no warning', () => {
  const findings = new ConfigFindings()
  const part = '-Dzookeeper.skipACL=yes'
  const variables = { PART: part, SERVER_JVMFLAGS: `-Dzookeeper.snapCount=9 ${part}` }
  equal(systemPropertiesOf(new Map(Object.entries(variables)), findings).size, 2)
  deepEqual(findings.warnings, [])
})

test("the warning about a flag for Java omits the flag's value, which may be a password", () => {
  deepEqual(setup({ JVMFLAGS: '-javaagent:a.jar=hush' }).config.warnings, [
    'JVMFLAGS: -javaagent is meant for Java and ignored',
  ])
})

test('a blank before or inside a password puts no part of the password into a warning', () => {
  for (const password of [' hush', ' -hush', ' @hush', 'very hush']) {
    deepEqual(
      setup({ JVMFLAGS: `-Dzookeeper.ssl.keyStore.password=${password}` }).config.warnings,
      ['JVMFLAGS: word 2 is ignored; is there a blank in a value?'],
    )
  }
})

test('a server keeps its given id and client port, and otherwise gets its position and ZOO_PORT', () => {
  const { files } = setup({ ZOO_SERVERS: 'a:1:2,b:1:2;5::7', ZOO_PORT: '4' })
  ok(files[0]?.text.endsWith('\nserver.1=a:1:2;4\nserver.7=b:1:2;5\n'))
})
