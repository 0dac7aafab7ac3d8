import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { Config } from './config.ts'
import { ConfigError } from './problems.ts'
import { parseZooCfg } from './zoo-cfg.ts'

const BASE = 'dataDir=/data\nclientPort=2181\n'
const LIMITS = 'dataDir=/data\ninitLimit=10\nsyncLimit=5\n'
const THREE = 'server.1=a:2888:3888;2181\nserver.2=b:2888:3888;2181\nserver.3=c:2888:3888;2181\n'
const SASL_PROVIDER = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
const DASHBOARD_ALONE = 'admin.enableServer=false\ndashboard.enabled=true\n'

type Outcome = { readonly problems: readonly string[]; readonly warnings: readonly string[] }

function judge(text: string, myId: string | null = '1'): Outcome & { config?: Config } {
  try {
    const config = parseZooCfg({
      text,
      path: '/conf/zoo.cfg',
      systemProperties: new Map(),
      readFile: path => (path === '/data/myid' ? (myId ?? undefined) : undefined),
    })
    return { problems: [], warnings: config.warnings, config }
  } catch (error) {
    ok(error instanceof ConfigError)
    return { problems: error.problems, warnings: [] }
  }
}

/** A text and the only problem that it must cause. */
const REFUSED: readonly (readonly [string, RegExp])[] = [
  ['clientPort=2181', /^dataDir is missing/],
  [`${BASE}dashboard.enabled=true\ndashboard.port=9`, /needs dashboard.credentials/],
  [
    `${BASE}clientPortAddress=h\ndashboard.enabled=true\ndashboard.credentials=/c\ndashboard.port=2181`,
    /^dashboard.port .* also the address/,
  ],
  [`${BASE}sasl.rootUsers=a`, /^sasl.rootUsers: expected an authProvider/],
  [`${BASE}connection_throttle_drop_increase=1.5`, /expected a number from 0 to 1$/],
  [
    `${BASE}quorum.auth.enableSasl=true\nquorum.auth.serverRequireSasl=true`,
    /expected quorum.auth.learnerRequireSasl/,
  ],
  [
    `${BASE}enforce.auth.enabled=true\nenforce.auth.schemes=super,digest\nDigestAuthenticationProvider.enabled=false`,
    /names digest, which no/,
  ],
  [`${BASE}minSessionTimeout=9000\nmaxSessionTimeout=8000`, /^minSessionTimeout=9000 with max/],
  [`${BASE}secureClientPortAddress=h`, /^secureClientPortAddress=h: expected secureClientPort$/],
  [`dataDir=/data\nsyncLimit=5\n${THREE}`, /^initLimit is missing/],
  [`dataDir=/data\ninitLimit=5\n${THREE}`, /^syncLimit is missing/],
  [`${LIMITS}${THREE}clientPort=2182`, /^clientPort and clientPortAddress say 0.0.0.0:2182/],
  [`${LIMITS}${THREE}clientPort=2181\nclientPortAddress=h`, /say h:2181, server.1 says/],
  [`${BASE}quorum.auth.serverRequireSasl=true`, /expected quorum.auth.learnerRequireSasl/],
  [`${BASE}quorum.auth.learnerRequireSasl=true`, /expected quorum.auth.enableSasl/],
  [
    `${LIMITS}${THREE}sslQuorum=true\nssl.quorum.trustStore.location=/t.pem`,
    /^sslQuorum=true: expected ssl.quorum.keyStore/,
  ],
  [
    `${LIMITS}${THREE}sslQuorum=true\nssl.quorum.keyStore.location=/k.pem`,
    /^sslQuorum=true: expected ssl.quorum.trustStore/,
  ],
  [`${BASE}quorum.auth.kerberos.memberPrincipals=zk/_HOST@R,hbase`, /=hbase: expected principals/],
  [`${BASE}client.portUnification=true`, /^client.portUnification=true: expected ssl.key/],
  [`${BASE}client.tlsRequired=true`, /^client.tlsRequired=true: expected secureClientPort/],
  [`${BASE}ssl.keyStore.location=/k.txt`, /^ssl.keyStore.location=\/k.txt: the file name/],
  [
    `${BASE}secureClientPort=2181\nssl.keyStore.location=/k.pem`,
    /is also the address of the client/,
  ],
  [`${LIMITS}${THREE}clientPort=2181\nsecureClientPort=3888\nssl.keyStore.location=/k.pem`, /^sec/],
  [`${BASE}enforce.auth.enabled=true`, /^enforce.auth.enabled=true: expected enforce/],
  [
    `${BASE}enforce.auth.enabled=true\nenforce.auth.schemes=x509`,
    /names x509, which no authentication provider/,
  ],
  [
    `${BASE}enforce.auth.enabled=true\nenforce.auth.schemes=sasl`,
    /^enforce.auth.schemes names sasl/,
  ],
  [`${BASE}authProvider.1=com.example.Own`, /^authProvider.1=com.example.Own: expected org/],
  [`${LIMITS}${THREE}group.1=1:2:3\noraclePath=/o`, /^oraclePath=\/o with group lines/],
  [`${BASE}audit.impl.class=com.example.Own`, /Expected org.apache.zookeeper.audit.Slf4j/],
  [`${BASE}metricsProvider.className=com.example.Own`, /^metricsProvider.className=com/],
  [`${BASE}snapshot.compression.method=zstd`, /expected gz, snappy$/],
  [`${BASE}server.x=h:1:2`, /^server.x: "x" is not an id/],
  [`${LIMITS}${THREE}weight.1=2`, /^server.1 is in no group.N line/],
]

/** A text with which the member starts, its warning, and what the member makes of it. */
const TOLERATED: readonly (readonly [string, RegExp, (config: Config) => boolean])[] = [
  [
    `${BASE}sessionRequireClientSASLAuth=true`,
    /^clients that need SASL are refused/,
    ({ auth }) => auth.enforce.enabled,
  ],
  [
    `${BASE}enforce.auth.enabled=true\nenforce.auth.schemes=sasl\nauthProvider.1=${SASL_PROVIDER}`,
    /^clients that need SASL are refused/,
    ({ auth }) => auth.enforce.enabled,
  ],
  [`${BASE}minSessionTimeout=-3`, /is treated as 0/, ({ sessions }) => sessions.minTimeoutMs === 0],
  [
    `${BASE}secureClientPort=2281`,
    /^secureClientPort stays closed/,
    ({ client }) => !client.secure,
  ],
  [
    `${LIMITS}${THREE}portUnification=true`,
    /^portUnification=true accepts no TLS/,
    ({ quorum }) => quorum?.tls.portUnification === false,
  ],
  [`${BASE}admin.forceHttps=true`, /stay closed: .*keyStore/, ({ admin }) => !admin.enabled],
  [
    `${BASE}admin.forceHttps=true\nadmin.needClientAuth=true\nssl.quorum.keyStore.location=/k.pem`,
    /stay closed: .*trustStore/,
    ({ admin }) => !admin.enabled,
  ],
  [
    `${BASE}${DASHBOARD_ALONE}dashboard.port=8090\ndashboard.credentials=/login\nadmin.forceHttps=true`,
    /stay closed: .*keyStore/,
    ({ admin }) => admin.dashboard === undefined,
  ],
  [
    `${LIMITS}${THREE}fastleader.maxNotificationInterval=100`,
    /^fastleader.maxNotificationInterval=100 is treated as 200/,
    ({ quorum }) => quorum?.election.maxNotificationIntervalMs === 200,
  ],
  [
    'dataDir=/data\nsecureClientPort=2281\nssl.keyStore.location=/k.pem\nssl.trustStore.location=/t.pem\ndashboard.enabled=true',
    /^the dashboard admits nobody, because clients need a certificate/,
    ({ admin }) => admin.dashboard !== undefined,
  ],
  [
    `${BASE}dashboard.enabled=true\ndashboard.members=1=http://a:8080,b`,
    /^dashboard.members=b is ignored/,
    ({ admin }) => admin.dashboard?.memberUrls.join() === '1=http://a:8080',
  ],
]

test('each of these configurations starts with exactly one warning', () => {
  for (const [text, expected, isAsExpected] of TOLERATED) {
    const { config, problems, warnings } = judge(text)
    deepEqual([problems, warnings.length], [[], 1], `${text}\n${warnings.join('\n')}`)
    match(warnings[0]!, expected)
    ok(isAsExpected(config!), text)
  }
})

test('an AdminServer that asks for no certificates needs no trust store', () => {
  const https = 'admin.forceHttps=true\nssl.quorum.keyStore.location=/k.pem'
  deepEqual(judge(`${BASE}${https}`).warnings, [])
})

test('each of these configurations has exactly one problem', () => {
  ok(REFUSED.length > 0)
  for (const [text, expected] of REFUSED) {
    const { problems } = judge(text)
    equal(problems.length, 1, `${text}\n${problems.join('\n')}`)
    match(problems[0]!, expected)
  }
})

test('myid must name a server line', () => {
  deepEqual(judge(LIMITS + THREE, null).problems.length, 1)
  equal(
    judge(LIMITS + THREE, '').problems[0],
    '/data/myid=: expected one line with a number from 0 to 2147483647',
  )
  equal(
    judge(LIMITS + THREE, '7\n').problems[0],
    '/data/myid says 7: expected an id of a server line: 1, 2, 3',
  )
  equal(judge(LIMITS + THREE, '2 \r\nx').config?.quorum?.serverId, 2)
  deepEqual(judge(BASE, null).problems, [])
})

/**
 * Keys that Apache's members read in an ensemble only (`test/interop/behaviours/lone-member.test.ts`).
 */
const OF_ENSEMBLES: readonly string[] = [
  'localSessionsEnabled=true',
  'localSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true',
  'sslQuorum=true',
  'portUnification=true',
  'quorum.auth.enableSasl=true',
  'quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true',
  'fastleader.maxNotificationInterval=100',
]

test('settings for ensembles neither stop nor affect a standalone member', () => {
  const plain = judge(BASE, '-1').config!
  for (const text of OF_ENSEMBLES) {
    for (const line of ['', '\nserver.1=a:2888:3888']) {
      const { config, problems, warnings } = judge(`${BASE}${text}${line}`, '-1')
      deepEqual(problems, [], text)
      deepEqual(config!.sessions, plain.sessions, text)
      equal(config!.quorum, undefined)
      const named = text.split('\n').map(each => each.split('=')[0]!)
      if (!text.startsWith('fastleader')) match(warnings.join(), new RegExp(named[0]!))
    }
  }
  match(judge(BASE, 'one').problems[0]!, /^\/data\/myid=one: expected one line with a number/)
  match(judge(LIMITS + THREE, '-1').problems[0]!, /^\/data\/myid=-1: expected one line/)
  equal(judge(`${LIMITS}${THREE}localSessionsEnabled=true`).config?.sessions.localEnabled, true)
})

/** A text and the only warning that it must cause. */
const WARNED: readonly (readonly [string, RegExp])[] = [
  [`${BASE}${DASHBOARD_ALONE}`, /^dashboard.enabled=true has no effect without the AdminServer or/],
  [
    `${LIMITS}${THREE}peerType=observer`,
    /^peerType=observer is overridden by the role participant/,
  ],
  [`${LIMITS}server.1=a:1:2;3\nserver.2=b:1:2;3`, /^2 participants/],
  [`${LIMITS}server.1=a:1:2;3\nserver.2=b:1:2;3\noraclePath=/o`, /^oraclePath=\/o: one of exactly/],
  [`${LIMITS}${THREE}server.4=d:1:2;3`, /^4 participants tolerate no more failures than 3/],
  [
    `${LIMITS}clientPort=3\nclientPortAddress=h\nstandaloneEnabled=false\nserver.1=a:1:2;10.0.0.1:3`,
    /^clientPort and clientPortAddress say h:3, server.1 says 10.0.0.1:3; the server line takes precedence/,
  ],
  [
    `${LIMITS}server.1=a:1:2;3\nserver.2=a:1:2;3\nserver.3=c:1:2;3`,
    /^a:1 of server.2 is an address of server.1 too$/,
  ],
  [
    `${LIMITS}reconfigEnabled=true\n${THREE.replace('=a:', '=0.0.0.0:')}`,
    /^server.1=0.0.0.0 with reconfigEnabled=true: all members take over/,
  ],
  [
    `${LIMITS}${THREE}localSessionsUpgradingEnabled=true`,
    /^localSessionsUpgradingEnabled=true has no/,
  ],
  ['dataDir=/data', /^no client can connect/],
  ['dataDir="/data"\nclientPort=2181', /is relative to .* quotation marks .* dataDir=\/data$/],
  [`${BASE}dataLogDir=logs`, /^dataLogDir=logs is relative to .* or \.\/logs$/],
  [`${BASE}forceSync=no`, /^forceSync=no: acknowledged writes are lost/],
  [`${BASE}skipACL=yes`, /^skipACL=yes/],
  [`${BASE}snapshot.trust.empty=true`, /^snapshot.trust.empty=true/],
  [`${BASE}enforce.auth.enabled=true\nenforce.auth.schemes=ip`, /names ip, which every/],
  [
    `${BASE}secureClientPort=1\nssl.keyStore.location=/k.pem`,
    /without ssl.trustStore.location: every certificate is refused/,
  ],
]

test('a superDigest that no password matches causes a warning without its value', () => {
  const digests: Readonly<Record<string, string>> = {
    SHA1: 'lK75jTNcaWp0OKZEYdUuJEKk7yY=',
    'SHA-512/256': 'KBy0TI8qU8g4bnHyM1d0g9BlqwSPAvqJ4Cwhn1cE3fU=',
    'SHA3-384': 'w6pHgY+s4CB1dcyUKvKsZ2nJ0mY1p7oGq3v9bL0hXw5e8rTz4uN6kQ1fD2aS3cVb',
    MD5: 'a0jjl2hSkQ8uI6mYQ3pX2g==',
  }
  const key = 'DigestAuthenticationProvider'
  for (const [algorithm, digest] of Object.entries(digests)) {
    const warn = (value: string): string =>
      judge(`${BASE}${key}.digestAlg=${algorithm}\n${key}.superDigest=${value}`).warnings.join()
    equal(warn(`super:${digest}`), '', algorithm)
    const hexadecimal = 'da39a3ee5e6b4b0d3255bfef95601890afd80709'
    for (const wrong of [
      'hush',
      'super:hush',
      digest,
      `super:${hexadecimal}`,
      `super:=${digest}`,
    ]) {
      match(warn(wrong), /superDigest is not a digest.* there is no super user; expected/)
      ok(!warn(wrong).includes(wrong))
    }
  }
})

test('the message about an invalid value also mentions a comment behind it', () => {
  const input = { path: undefined, systemProperties: new Map(), readFile: () => undefined }
  const said = (text: string): string => judge(text).warnings.join('\n')
  throws(() => parseZooCfg({ ...input, text: `${BASE}tickTime=2000  # checked` }), {
    message:
      'tickTime=2000  # checked: expected a whole number from 1 to 2147483647\n' +
      'Also: tickTime: what follows # belongs to the value; comments need a line of their own',
  })
  throws(
    () => parseZooCfg({ ...input, text: `${BASE}syncLimit=5;ticks` }),
    /what follows ; belongs/,
  )
  match(said(`${BASE}dataLogDir=/logs // fast`), /^dataLogDir: what follows \/\/ belongs to/)
  equal(said(`${BASE}ssl.keyStore.password=a # b`), '')
})

test('messages about a file that is no configuration are short', () => {
  const input = { path: undefined, systemProperties: new Map(), readFile: () => undefined }
  const { warnings } = parseZooCfg({ ...input, text: `${BASE}zookeeper.${'k'.repeat(100_000)}=1` })
  match(warnings.join('\n'), /^zookeeper\.k{990}\.\.\.$/)
})

test('the message about a missing key names a similar unknown key', () => {
  const input = { path: undefined, systemProperties: new Map(), readFile: () => undefined }
  throws(() => parseZooCfg({ ...input, text: 'DataDir=/data\nclientPort=2181' }), {
    message:
      'dataDir is missing: expected a directory\n' +
      'Also: DataDir in zoo.cfg has no effect; the nearest key is dataDir',
  })
})

test('each of these works with exactly one warning', () => {
  ok(WARNED.length > 0)
  for (const [text, expected] of WARNED) {
    const { problems, warnings } = judge(text)
    deepEqual(problems, [], text)
    equal(warnings.length, 1, `${text}\n${warnings.join('\n')}`)
    match(warnings[0]!, expected)
  }
})

test('each of these configurations is valid', () => {
  const fine = [
    `${LIMITS}${THREE}clientPort=2181`,
    `${LIMITS}${THREE}peerType=participant`,
    `${LIMITS}${THREE}server.4=d:2888:3888:observer;2181`,
    `${LIMITS}${THREE}group.1=1\ngroup.2=2:3\nweight.3=2`,
    `${BASE}secureClientPort=2281\nssl.keyStore.location=/k.p12\nssl.clientAuth=None`,
    `${BASE}enforce.auth.enabled=true\nenforce.auth.schemes=digest`,
    `${BASE}authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider`,
    `${BASE}serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory`,
    `${BASE}admin.enableServer=false\nadmin.forceHttps=true`,
    `${BASE}clientPortAddress=[::1]`,
    'dataDir=./data\nclientPort=2181',
    `${BASE}ssl.crl=FALSE`,
  ]
  for (const text of fine) {
    const { problems, warnings } = judge(text)
    deepEqual([problems, warnings], [[], []], text)
  }
})

test('several addresses need multiAddress.enabled', () => {
  const lines = 'server.1=a:1:2|b:1:2;3\nserver.2=c:1:2;3\nserver.3=d:1:2;3\n'
  equal(judge(LIMITS + lines).problems.length, 1)
  const { config } = judge(`${LIMITS}${lines}multiAddress.enabled=true`)
  equal(config?.quorum?.membership.members[0]?.addresses.length, 2)
})

test('extended types limit the server id', () => {
  const lines = 'server.255=a:1:2;3\nserver.2=b:1:2;3\nserver.3=c:1:2;3\n'
  deepEqual(judge(LIMITS + lines, '255').problems, [])
  equal(judge(`${LIMITS}${lines}extendedTypesEnabled=true`, '255').problems.length, 1)
  const old = `${LIMITS}extendedTypesEnabled=true\nemulate353TTLNodes=true\n`
  for (const [id, isWrong] of [
    [127, false],
    [128, true],
  ] as const) {
    const { warnings } = judge(`${old}server.${id}=a:1:2;3\nserver.2=b:1:2;3\n`, String(id))
    equal(
      warnings.some(text => text.includes('taken for TTL znodes')),
      isWrong,
      `id ${id}`,
    )
  }
  deepEqual(judge(`${LIMITS}${lines}extendedTypesEnabled=true`, '2').problems, [])
})

test('a value that cannot be read causes no further complaints', () => {
  const told = (text: string, myId?: string | null): readonly string[] => {
    try {
      parseZooCfg({
        text,
        path: '/conf/zoo.cfg',
        systemProperties: new Map(),
        readFile: path => (path === '/data/myid' && myId !== null ? '1' : undefined),
      })
    } catch (error) {
      return (error as Error).message.split('\n')
    }
    return []
  }
  const rest = 'dataDir=/data\nsyncLimit=5\n'
  deepEqual(told('dataDir=/data\nclientPort=21810000'), [
    'clientPort=21810000: expected a whole number from 0 to 65535',
  ])
  deepEqual(told(`${rest}${THREE}initLimit=10s`), [
    'initLimit=10s: expected a whole number from 0 to 2147483647',
  ])
  deepEqual(told(`${rest}${THREE}initLimit=0`), [
    'initLimit=0: expected a number of ticks, 1 or more',
  ])
  // The server lines have client ports; only the line of this member is not known.
  deepEqual(told(`${rest}${THREE}initLimit=10`, null), [
    '/data/myid is missing: expected a file with one of the ids 1, 2, 3',
  ])
})

test('host name verification of clients needs that of servers', () => {
  const both = (lines: string): readonly unknown[] => {
    const tls = judge(`${BASE}${lines}`).config?.tls.quorum
    return [tls?.hostnameVerification, tls?.clientHostnameVerification]
  }
  deepEqual(both('ssl.quorum.hostnameVerification=false'), [false, false])
  deepEqual(both('ssl.quorum.hostnameVerification=true'), [true, true])
  deepEqual(both('fips-mode=false'), [true, true])
  // As with Apache, which does not use its trust manager in this mode.
  deepEqual(both('fips-mode=true'), [false, false])
})

test('an IPv6 client address', () => {
  deepEqual(judge(`${BASE}clientPortAddress=[::1]`).config?.client.plain, {
    host: '::1',
    port: 2181,
  })
})

test('an empty address is the local machine, as in Java', () => {
  const { config } = judge(
    `${BASE}clientPortAddress=\nadmin.serverAddress=\nmetricsProvider.httpHost=\n`,
  )
  const addresses = [config?.client.plain, config?.admin.address, config?.metrics.address]
  for (const address of addresses) equal(address?.host, '127.0.0.1')
  match(config?.warnings.join('\n') ?? '', /^clientPortAddress is empty/m)
})

test('a password on the line of another setting stays out of the error', () => {
  const { problems } = judge(`${BASE}tickTime=2000 ssl.keyStore.password=hush`)
  match(problems.join(), /^tickTime=2000 ssl.keyStore.password=\(hidden\)/)
  ok(!problems.join().includes('hush'))
})
