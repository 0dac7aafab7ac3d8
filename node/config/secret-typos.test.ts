/**
 * No typo around a secret may bring it into a message, or into a setting that is shown or used.
 * test/interop/secrets repeats a sample of these typos with real members.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  jaasLines,
  leakIn,
  MARK,
  mixed,
  pickTypos,
  SECRETS,
  type Typo,
  typosIn,
  variablesOf,
} from '../../tools/test-helpers/secret-typos.ts'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { configFromEnvironment } from './env.ts'
import { CONFIG_KEYS } from './keys.ts'
import { ConfigError } from './problems.ts'
import { shownSettings } from './shown-settings.ts'

const SECRET_KEYS = CONFIG_KEYS.filter(({ type }) => type.kind === 'secret').map(({ name }) => name)
const BASE = ['dataDir=/data', 'clientPort=2181', 'initLimit=5', 'syncLimit=2']
/** One setting of each kind of value, to stand before a secret. */
const NEIGHBOURS = [
  'ssl.keyStore.location=/keys/own.pem',
  'dataLogDir=/log',
  'tickTime=2000',
  'audit.enable=true',
  'admin.serverAddress=127.0.0.1',
  '4lw.commands.whitelist=srvr,ruok',
  'server.1=localhost:2888:3888',
  'ssl.clientAuth=need',
  'superUser=ann',
  'audit.file=/log/audit',
  'nio.numWorkerThreads=4',
  'tickTim=2000',
  'my.own.key=1',
]
const JAAS_FLAG = '-Djava.security.auth.login.config=/conf/jaas'

interface Setup {
  readonly zooCfg?: string
  readonly jaas?: string
  readonly variables?: Readonly<Record<string, string>>
}

/** Everything that a member with this setup would say or use, apart from its secrets. */
function shownBy({ zooCfg, jaas, variables = {} }: Setup): string {
  const files: Record<string, string | undefined> = { '/conf/zoo.cfg': zooCfg, '/conf/jaas': jaas }
  try {
    const { config } = configFromEnvironment({
      environment: new Map(Object.entries(variables)),
      javaProperties: new Map(),
      readFile: path => files[path],
    })
    // The readers of these files are tested with real members.
    const isOpened = (name: string): boolean => /^(passwordPath|credentials|path)$/.test(name)
    return JSON.stringify([config, shownSettings(config)], (name, value: unknown) => {
      if (isOpened(name) && !/password|digest/i.test(String(value))) return undefined
      if (typeof value === 'bigint') return String(value)
      return value instanceof Map ? [...value] : value
    })
  } catch (error) {
    if (error instanceof ConfigError) return error.message
    throw error
  }
}

function secretLines(secret: string): readonly string[] {
  return SECRET_KEYS.map(key => `${key}=${key.endsWith('Digest') ? 'super:' : ''}${secret}`)
}

type Source = (secret: string, shift: number) => readonly [readonly Typo[], (text: string) => Setup]

const SOURCES: Record<string, Source> = {
  'zoo.cfg': (secret, shift) => [
    typosIn([...BASE, ...mixed(secretLines(secret), NEIGHBOURS, shift)], '\n'),
    zooCfg => ({ zooCfg }),
  ],
  SERVER_JVMFLAGS: (secret, shift) => {
    const own = mixed(secretLines(secret), NEIGHBOURS, shift).map(line => `-Dzookeeper.${line}`)
    const foreign = ['-Xmx1g', `-Djavax.net.ssl.keyStorePassword=${secret}`]
    return [
      typosIn([...own, ...foreign], ' '),
      SERVER_JVMFLAGS => ({ zooCfg: BASE.join('\n'), variables: { SERVER_JVMFLAGS } }),
    ]
  },
  ZOO_CFG_EXTRA: (secret, shift) => [
    typosIn(mixed(secretLines(secret), NEIGHBOURS, shift), ' '),
    ZOO_CFG_EXTRA => ({ variables: { ZOO_CFG_EXTRA } }),
  ],
  'the JAAS file': secret => {
    const servers = ['server.1=a:2888:3888', 'server.2=b:2888:3888', 'quorum.auth.enableSasl=true']
    const variables = { SERVER_JVMFLAGS: `${JAAS_FLAG} -Dlogin.of.bob=${MARK}` }
    const zooCfg = [...BASE, ...servers].join('\n')
    return [typosIn(jaasLines(secret), '\n'), jaas => ({ zooCfg, jaas, variables })]
  },
  "the variables of Bitnami's image": (secret, shift) => {
    const others = [
      'ZOO_SERVERS=a:2888:3888::1,b:2888:3888::2',
      'ZOO_TLS_CLIENT_KEYSTORE_FILE=/keys/own.pem',
      'ZOO_SERVER_ID=1',
      'ZOO_DATA_LOG_DIR=/log',
      'ZOO_4LW_COMMANDS_WHITELIST=srvr',
      'ZOO_CLIENT_USER=ann',
      'ZOO_ENABLE_PROMETHEUS_METRICS=yes',
    ]
    const secrets = [
      `ZOO_SERVER_PASSWORDS=${secret},${secret}`,
      `ZOO_CLIENT_PASSWORD=${secret}`,
      `ZOO_TLS_CLIENT_KEYSTORE_PASSWORD=${secret}`,
      `ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD=${secret}`,
      `ZOO_CFG_DigestAuthenticationProvider_superDigest=super:${secret}`,
      `JVMFLAGS=-Dzookeeper.SASLAuthenticationProvider.superPassword=${secret}`,
    ]
    const first = ['ZOO_ENABLE_AUTH=yes', 'ZOO_TLS_CLIENT_ENABLE=yes', 'ZOO_SERVER_USERS=ann,bob']
    return [
      typosIn([...first, ...mixed(secrets, others, shift)], '\n'),
      text => ({ variables: { ZK_STANDS_IN_FOR: 'bitnami', ...variablesOf(text) } }),
    ]
  },
}

for (const [name, source] of Object.entries(SOURCES)) {
  test(`no typo in ${name} shows a secret`, () => {
    const leaks: string[] = []
    let refused = 0
    let count = 0
    for (const seed of seeds(SECRETS.length)) {
      const [typos, setupOf] = source(SECRETS[seed % SECRETS.length]!, seed)
      for (const typo of pickTypos(typos, 40, seed)) {
        const shown = shownBy(setupOf(typo.text))
        const leak = leakIn(shown)
        if (leak !== undefined) leaks.push(`seed ${seed}: ${typo.name} shows ${leak}`)
        refused += Number(!shown.startsWith('[{'))
        count++
      }
    }
    assert.deepEqual([...new Set(leaks)], [])
    assert.ok(refused < count, 'every setup was refused, so its settings were never searched')
  })
}

test('a missing line break is named by its key and line', () => {
  const joined = (line: string): string =>
    shownBy({ zooCfg: `${BASE.join('\n')}\n${line}ssl.keyStore.password=${MARK}` })
  assert.match(
    joined('superUser=ann'),
    /"warnings":\["superUser on line 5 of zoo.cfg contains a second/,
  )
  // With a shortened value, the member would start on another folder.
  assert.match(joined('dataLogDir=/log'), /^dataLogDir on line 5 of zoo.cfg contains a second/)
})

test('ordinary values that mention secrets stay as they are', () => {
  const lines = [
    'dataLogDir=/mnt/secret/password',
    'ssl.keyStore.location=/run/secrets/keystore.password.pem',
    'X509AuthenticationProvider.superUser=CN=token,OU=secret',
    'admin.serverAddress=password',
    '# a note',
  ]
  const shown = shownBy({ zooCfg: [...BASE, ...lines].join('\n') })
  for (const line of lines) assert.ok(shown.includes(line), `${line}: ${shown}`)
  assert.match(shown, /"warnings":\[\]/)
})

test('a password that looks like a property is not quoted', () => {
  const jaas = jaasLines(`\${${MARK}}`).join('\n')
  const variables = { SERVER_JVMFLAGS: JAAS_FLAG }
  const shown = shownBy({ zooCfg: BASE.join('\n'), jaas, variables })
  assert.match(shown, /user_ann contains \$\{name\}, which is not a system property/)
  assert.equal(leakIn(shown), undefined)
})
