import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { checkMemberPorts } from './member-ports.ts'
import { ConfigError } from './problems.ts'
import { JAAS_KEY } from './sasl-users.ts'
import { parseZooCfg } from './zoo-cfg.ts'

const JAAS = `Server { m required user_a="a"; }; QuorumServer { m required user_m="m"; };
  QuorumLearner { m required username="m" password="m"; };`
const serversAt = (...hosts: readonly string[]): string =>
  hosts.map((host, i) => `server.${i + 1}=${host}:288${i}:388${i}`).join(' ')
const REMOTE = serversAt('a', 'b', 'c')
const LOCAL = serversAt('127.0.0.1', 'localhost', '[::1]')
const PLAIN = 'clientPort=2181'
const TLS = 'secureClientPort=2281 ssl.keyStore.location=/k.pem ssl.trustStore.location=/t.pem'
const LOGIN = `${PLAIN} sessionRequireClientSASLAuth=true`
const STORES = 'ssl.quorum.keyStore.location=/k.pem ssl.quorum.trustStore.location=/t.pem'

/** Says what becomes of a member with these lines of zoo.cfg, which are separated by blanks. */
function outcomeOf(lines: string, variables: Readonly<Record<string, string>> = {}): string {
  const config = parseZooCfg({
    text: `dataDir=/data initLimit=5 syncLimit=5 ${lines}`.replaceAll(' ', '\n'),
    path: '/conf/zoo.cfg',
    systemProperties: new Map([[JAAS_KEY, '/jaas']]),
    readFile: path => ({ '/data/myid': '1', '/jaas': JAAS })[path],
  })
  try {
    const { warnings } = checkMemberPorts(config, new Map(Object.entries(variables)))
    const added = warnings.slice(config.warnings.length)
    return added.length === 0 ? 'starts' : `warns: ${added.join()}`
  } catch (error) {
    ok(error instanceof ConfigError)
    return `refuses: ${error.problems.join()}`
  }
}

const PROTECTED_CLIENTS: readonly string[] = [
  LOGIN,
  `${PLAIN} enforce.auth.enabled=true enforce.auth.schemes=sasl,super`,
  `${PLAIN} ${TLS} enforce.auth.enabled=true enforce.auth.schemes=x509`,
  `${PLAIN} ${TLS} client.tlsRequired=true`,
  TLS,
]

test('a member refuses to start if clients must prove who they are, and members need not', () => {
  for (const clients of PROTECTED_CLIENTS) {
    const remedy = /^refuses: Clients need a .* Turn on SASL .* or set quorum.firewalled=true/
    match(outcomeOf(`${REMOTE} ${clients}`), remedy, clients)
    equal(outcomeOf(`${REMOTE} ${clients} quorum.firewalled=true`), 'starts', clients)
  }
})

test('TLS between members protects nothing unless it needs a certificate', () => {
  for (const clientAuth of ['none', 'want']) {
    const members = `sslQuorum=true ${STORES} ssl.quorum.clientAuth=${clientAuth}`
    match(outcomeOf(`${REMOTE} ${LOGIN} ${members}`), /^refuses: .* Set ssl.quorum.clientAuth=need/)
  }
  match(outcomeOf(`${REMOTE} ${LOGIN} portUnification=true`), /^refuses/, 'no key store')
})

test('an ensemble that any client may use starts as before', () => {
  for (const clients of [
    PLAIN,
    `${PLAIN} ${TLS}`,
    `${TLS} ssl.clientAuth=none`,
    `${PLAIN} enforce.auth.enabled=true enforce.auth.schemes=sasl,digest`,
  ]) {
    equal(outcomeOf(`${REMOTE} ${clients}`), 'starts', clients)
  }
})

test('ports that no other machine can reach need no protection', () => {
  equal(outcomeOf(LOGIN), 'starts')
  equal(outcomeOf(`${LOCAL} ${LOGIN}`), 'starts')
  match(outcomeOf(`${LOCAL} ${LOGIN} quorumListenOnAllIPs=true`), /^refuses/)
  match(outcomeOf(`${serversAt('0.0.0.0', 'b', 'c')} ${LOGIN}`), /^refuses/)
})

test("every step of the manual's ways to SASL and TLS starts, and warns until the last", () => {
  const sasl = ['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'].map(
    key => `quorum.auth.${key}=true`,
  )
  for (const steps of [
    [1, 2, 3].map(count => sasl.slice(0, count).join(' ')),
    ['portUnification=true', 'portUnification=true sslQuorum=true', 'sslQuorum=true'],
  ]) {
    const outcomes = steps.map(step => outcomeOf(`${REMOTE} ${LOGIN} ${STORES} ${step}`))
    deepEqual(
      outcomes.map(outcome => outcome.split(':')[0]),
      ['warns', 'warns', 'starts'],
    )
    match(outcomes[0]!, /Finish turning on (SASL|TLS) between members/)
  }
})

test("the operator's pods start, and the stand-in images start with a warning", () => {
  for (const clients of PROTECTED_CLIENTS) {
    const lines = `${REMOTE} ${clients} quorumListenOnAllIPs=true`
    equal(outcomeOf(lines, { ZK_POD_DOMAIN: 'zk-headless.apps.svc' }), 'starts')
    for (const image of ['bitnami', 'official']) {
      match(outcomeOf(lines, { ZK_STANDS_IN_FOR: image }), /^warns: .*quorum.firewalled=true/)
    }
  }
})
