import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { CONFIG_KEYS, DOCUMENTED_NAMES, findKey } from './keys.ts'
import { ConfigError } from './problems.ts'
import { PROTECTIVE_NAMES, protectiveKeyLike } from './protective-keys.ts'
import { parseZooCfg } from './zoo-cfg.ts'

/** Returns the problems of these lines of zoo.cfg and `-D` flags. */
function problemsOf(...settings: readonly string[]): readonly string[] {
  const flags = settings.flatMap((each): [string, string][] => {
    const [, name, value = ''] = /^-D([^=]*)=?(.*)/.exec(each) ?? []
    return name === undefined ? [] : [[name, value]]
  })
  const lines = settings.filter(each => !each.startsWith('-D'))
  try {
    parseZooCfg({
      text: ['dataDir=/data', 'clientPort=2181', ...lines].join('\n'),
      path: '/conf/zoo.cfg',
      systemProperties: new Map(flags),
      readFile: () => undefined,
    })
    return []
  } catch (error) {
    ok(error instanceof ConfigError)
    return error.problems
  }
}

const TYPOS: readonly (readonly [setting: string, remedy: string])[] = [
  ['sessionRequireClientSASLAuth=yes', 'expected true or false'],
  ['sessionRequireClientSASLAuth="true"', 'expected true or false'],
  ['sessionRequireClientSASLAuth=', 'expected true or false'],
  ['client.tlsRequired=true # since March', 'expected true or false'],
  ['enforce.auth.enabled=1', 'expected true or false'],
  ['admin.enableServer=no', 'expected true or false'],
  ['ssl.quorum.hostnameVerification=ture', 'expected true or false'],
  ['-Dzookeeper.audit.enable', 'expected true or false'],
  ['client.tlsrequired=true', 'write it as client.tlsRequired,'],
  ['client_tls_required=true', 'write it as client.tlsRequired,'],
  ['sessionRequireClientSASL=true', 'write it as sessionRequireClientSASLAuth,'],
  ['zookeeper.sessionRequireClientSASLAuth=true', 'write it as sessionRequireClientSASLAuth,'],
  [' -Dzookeeper.enforce.auth.enabled=true', 'write it as enforce.auth.enabled,'],
  ['sslQuroum=true', 'write it as sslQuorum,'],
  ['quorum.auth.serverRequiresSASL=true', 'write it as quorum.auth.serverRequireSasl,'],
  ['session.password=secret', 'write it as session.passwords,'],
  ['audit.enabled=true', 'write it as audit.enable,'],
  ['admin.serverAdress=127.0.0.1', 'write it as admin.serverAddress,'],
  ['-DsessionRequireClientSASLAuth=true', 'as -Dzookeeper.sessionRequireClientSASLAuth,'],
  ['-Dzookeper.client.tlsRequired=true', 'write it as -Dzookeeper.client.tlsRequired,'],
  ['-Dzookeeper.sslQuorum=true', 'write it as sslQuorum in zoo.cfg,'],
  ['4lw.commands.whitelist=srvr,ruokenforce.auth.enabled=true', 'put a line break before it'],
  ['-Dzookeeper.superUser=ann-Dzookeeper.client.tlsRequired=true', 'put a blank before it'],
]

test('a typo that would turn a protection off stops the start, and the error has the remedy', () => {
  for (const [setting, remedy] of TYPOS) {
    const problems = problemsOf(setting)
    equal(problems.length, 1, `${setting}: ${problems.join('\n')}`)
    ok(problems[0]!.includes(remedy), `${setting}: ${problems[0]}`)
  }
})

/** Settings from the guides of Kafka, HBase, Solr and Apache itself, and harmless mistakes. */
const HARMLESS: readonly string[] = [
  'requireClientAuthScheme=sasl',
  '-Dzookeeper.requireClientAuthScheme=sasl',
  'jaasLoginRenew=3600000',
  'zookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  'quorum.auth.learner.loginContext=QuorumLearner',
  'quorum.auth.server.loginContext=QuorumServer',
  'zookeeper.set.acl=true',
  'zookeeper.sasl.client=true',
  'authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer',
  'ssl.keystore.location=/k.jks',
  'ssl.client.enable=true',
  '-Dzookeeper.client.secure=true',
  '-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
  '-Dzookeeper.sasl.clientconfig=Client',
  '-Dzookeeper.jmx.log4j.disable=true',
  '-Dcom.sun.management.jmxremote.ssl.need.client.auth=true',
  '-Djdk.tls.client.protocols=TLSv1.2',
  '-Dhttps.protocols=TLSv1.2',
  'metricsProvider.httpPorts=7000',
  'admin.serverport=8081',
  'skipACL=true',
  'allowSaslFailedClients=yes',
  'sslquorum=false',
  'ssl.client.auth=none',
  'secureclientport=',
  'sessionRequireClientSASLAuth=no',
  'admin.enableServer=yes',
  ...[...DOCUMENTED_NAMES.keys()].map(name => `${name}=1`),
]

test('inert keys from common guides, and typos that lose no protection, stop nothing', () => {
  for (const setting of HARMLESS) deepEqual(problemsOf(setting), [], setting)
})

test('a misplaced setting only warns if the right one has the same value', () => {
  const misplaced = 'zookeeper.audit.enable=true'
  deepEqual(problemsOf(misplaced, '-Dzookeeper.audit.enable=true'), [])
  equal(problemsOf(misplaced, 'audit.enable=false').length, 1)
})

test('the error about a typo never shows its value', () => {
  const [problem = ''] = problemsOf('dashboard.credential=admin:hush')
  match(problem, /write it as dashboard.credentials/)
  ok(!problem.includes('hush'))
})

test('each protective key exists, and no other key is taken for one', () => {
  for (const name of PROTECTIVE_NAMES) ok(findKey(name), name)
  for (const { name } of CONFIG_KEYS) {
    const expected = PROTECTIVE_NAMES.includes(name) ? name : undefined
    equal(protectiveKeyLike(name.toUpperCase())?.name, expected, name)
  }
})

test('a setting that only seems to require a login gets a warning with the real one', () => {
  for (const [line, expected] of [
    ['requireClientAuthScheme=sasl', /no effect.*sessionRequireClientSASLAuth=true/],
    ['enforce.auth.schemes=digest', /no effect without enforce.auth.enabled=true/],
    ['enforce.auth.schemes=digest\nenforce.auth.enabled=true', /^(?!.*no effect)/s],
  ] as const) {
    const text = `dataDir=/data\nclientPort=2181\n${line}`
    const sources = {
      text,
      path: '/zoo.cfg',
      systemProperties: new Map(),
      readFile: () => undefined,
    }
    match(parseZooCfg(sources).warnings.join('\n'), expected)
  }
})
