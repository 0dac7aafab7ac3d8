import { deepEqual, equal, match } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parseMembership } from '../../lib/wire/config-string.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import {
  ACCEPTABLE_OBSTACLES,
  findObstacles,
  freeFirstId,
  type TargetCluster,
} from './obstacles.ts'
import type { OldMemberState, OldSettings } from './old-ensemble.ts'
import { clientAddressOf, parseServerAddresses, surveyOldEnsemble } from './survey.ts'

const lines = (...ids: readonly number[]): string =>
  ids.map(id => `server.${id}=zk${id}:2888:3888;2181\n`).join('')

interface Case {
  readonly config?: string
  readonly state?: Partial<OldMemberState>
  readonly down?: string
  readonly longestMs?: number
  readonly settings?: OldSettings
  readonly keys?: Readonly<Record<string, string>>
  readonly target?: Partial<TargetCluster>
}

async function namesOf(given: Case): Promise<readonly string[]> {
  const { config = `${lines(1, 2, 3)}version=100000000`, longestMs = 40_000 } = given
  const keys = new Map(Object.entries({ reconfigEnabled: 'true', ...given.keys }))
  const stateOf = (host: string): OldMemberState => {
    const mode = host === 'zk2' ? 'leader' : 'follower'
    return { mode, version: '3.9.6', zxid: 1n as Zxid, connections: 0, ...given.state }
  }
  const old = await surveyOldEnsemble(
    {
      state: ({ host }) =>
        Promise.resolve(host === given.down ? { failure: 'refused' } : stateOf(host)),
      session: () => Promise.resolve({ config, maxSessionTimeoutMs: longestMs }),
      settings: () =>
        Promise.resolve({
          mayReconfig: true,
          skipsAcl: false,
          keys,
          hasAllKeys: true,
          ...given.settings,
        }),
    },
    { named: parseServerAddresses('zk1:2181'), hasTls: false, adminPort: 8080 },
  )
  const plain = {
    hasMemberTls: false,
    hasMemberSasl: false,
    hasClientTls: false,
    hasClientSasl: false,
  }
  const target = { voters: 3, firstId: 11, keys: new Map(), ...plain, ...given.target }
  return findObstacles(old, target).map(({ name }) => name)
}

const SASL = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
const AS_PROPERTIES = {
  'ssl.quorum.keyStore.location': 'a',
  'java.security.auth.login.config': 'a',
}

const CASES: readonly (readonly [string, Case])[] = [
  ['', {}],
  ['NoAnswer', { down: 'zk1' }],
  ['MemberDown', { down: 'zk3' }],
  ['Standalone', { state: { mode: 'standalone' } }],
  ['OldVersion', { config: '', state: { version: '3.4.14' } }],
  ['ReconfigOff', { config: `${lines(1, 2, 3)}version=0` }],
  ['ReconfigOff', { keys: { reconfigEnabled: 'false' } }],
  ['Addresses MemberDown', { config: `server.1=0.0.0.0:2888:3888\n${lines(2, 3)}version=1` }],
  ['Ids', { config: `${lines(1, 2, 19)}version=1` }],
  ['NoMajority', { config: `${lines(1, 2, 3)}group.1=1:2:3\nversion=1` }],
  ['OneVoter', { target: { voters: 1 } }],
  ['NoPermission', { settings: { mayReconfig: false } }],
  ['Ticks', { settings: { tickTimeMs: 500 } }],
  ['Ticks', { longestMs: 10_000 }],
  ['', { longestMs: 10_000, settings: { tickTimeMs: 2000 } }],
  ['', { longestMs: 10_000, target: { keys: new Map([['tickTime', '500']]) } }],
  ['SessionTimeouts', { longestMs: 60_000 }],
  ['SkipAcl PravegaProbe', { settings: { skipsAcl: true, isOfPravega: true } }],
  ['SettingsUnknown', { settings: { keys: undefined, hasAllKeys: undefined } }],
  ['SettingsUnknown', { settings: { skipsAcl: undefined } }],
  ['MemberTls', { keys: { sslQuorum: 'true' } }],
  ['MemberTls', { target: { hasMemberTls: true } }],
  ['MemberSasl', { keys: { 'quorum.auth.learnerRequireSasl': 'true' } }],
  ['ClientTls ClientSasl', { keys: { 'ssl.keyStore.location': 'a', 'authProvider.1': SASL } }],
  ['', { keys: { reconfigEnabled: '' }, settings: { hasAllKeys: false } }],
  ['MemberTls MemberSasl', { keys: AS_PROPERTIES, settings: { hasAllKeys: false } }],
  ['PlugIns', { keys: { 'authProvider.1': 'com.example.Tokens' } }],
  ['Settings', { keys: { 'jute.maxbuffer': '4194304' } }],
  ['', { keys: { 'jute.maxbuffer': '0xfffff' } }],
  ['', { keys: { 'jute.maxbuffer': '4M' } }],
  ...Object.entries({
    maxClientCnxns: ['0', '20'],
    minSessionTimeout: ['10000', '-1'],
    '4lw.commands.whitelist': ['srvr, cons', 'srvr, mntr, ruok'],
    'znode.container.maxNeverUsedIntervalMs': ['1000', '0'],
    emulate353TTLNodes: ['true', 'FALSE'],
  }).flatMap(([key, [lost = '', harmless = '']]) => [
    ['Settings', { keys: { [key]: lost } }] as const,
    ['', { keys: { [key]: harmless } }] as const,
    ['', { keys: { [key]: lost }, target: { keys: new Map([[key, lost]]) } }] as const,
  ]),
  ['Settings', { target: { keys: new Map([['maxCnxns', '100']]) } }],
  [
    'SettingsUnknown Settings',
    {
      settings: {
        keys: undefined,
        hasAllKeys: undefined,
        moreKeys: new Map([['maxClientCnxns', '99']]),
      },
    },
  ],
  ['NoAnswer', { state: { mode: 'read-only' } }],
  ['NoAnswer', { config: '', state: { version: '3.5.0' } }],
  ['', { down: 'zk3', target: { gone: new Set([3]) } }],
  ['MemberDown', { down: 'zk3', target: { gone: new Set([1]) } }],
  ['Addresses', { config: `server.1=localhost:2888:3888\n${lines(2, 3)}version=1` }],
  ['Ids', { config: `${lines(1, 2, 11)}version=1` }],
  ['', { config: `${lines(2, 10, 20)}version=1`, target: { voters: 2 } }],
  ['NoMajority', { keys: { oraclePath: '/oracle' } }],
  ['Ticks', { settings: { tickTimeMs: 3000 } }],
  ['', { longestMs: 60_000, target: { keys: new Map([['maxSessionTimeout', '60000']]) } }],
  ['', { target: { keys: new Map([['maxSessionTimeout', '-1']]) } }],
  ['SettingsUnknown', { settings: { mayReconfig: undefined } }],
  ['MemberSasl', { target: { hasMemberSasl: true } }],
  ['', { keys: AS_PROPERTIES }],
  ['', { keys: { 'ssl.keyStore.location': 'a' }, target: { hasClientTls: true } }],
  ['', { keys: { 'authProvider.2': SASL }, target: { hasClientSasl: true } }],
  ['PlugIns', { keys: { 'authProvider.1': SASL.replace('SASL', 'Key') } }],
  ...['metricsProvider.className', 'audit.impl.class', 'ssl.quorum.context.supplier.class'].map(
    key => ['PlugIns', { keys: { [key]: 'com.example.Own' } }] as const,
  ),
  ...[
    'extendedTypesEnabled',
    'localSessionsEnabled',
    'localSessionsUpgradingEnabled',
    'enforceQuota',
    'multiAddress.enabled',
  ].map(key => ['Settings', { keys: { [key]: 'true' } }] as const),
  ['Settings', { keys: { 'DigestAuthenticationProvider.digestAlg': 'SHA-256' } }],
  ['', { keys: { enforceQuota: 'TRUE' }, target: { keys: new Map([['enforceQuota', 'true']]) } }],
  [
    '',
    {
      settings: { hasAllKeys: false },
      target: { keys: new Map([['localSessionsEnabled', 'true']]) },
    },
  ],
]

test('each cause gives its obstacle, and no other', async () => {
  for (const [expected, given] of CASES) {
    equal((await namesOf(given)).join(' '), expected, JSON.stringify(given))
  }
})

test('the new voters get a block of ids that no old member uses', () => {
  const firstIds = [
    [1, 2, 3],
    [11, 12, 13],
    [1, 11, 21],
  ].map(ids => freeFirstId(parseMembership(lines(...ids), true).members))
  deepEqual(firstIds, [11, 1, 241])
})

test('the manual explains every obstacle', () => {
  const page = readFileSync(new URL('../../docs/reference/migration.md', import.meta.url), 'utf8')
  const names = [...ACCEPTABLE_OBSTACLES, ...CASES.flatMap(([each]) => each.match(/\w+/g) ?? [])]
  for (const name of names) match(page, new RegExp(`\`${name}\``))
})

test('a member is asked at its client address, but with TLS at the port that the user named', () => {
  const { members } = parseMembership('server.1=a:1:2;public:3\nserver.2=b:1:2;0.0.0.0:4', true)
  const places = (hasTls: boolean) =>
    members.map(member =>
      clientAddressOf(member, { named: parseServerAddresses('x:5,b:6'), hasTls }),
    )
  deepEqual(places(false), parseServerAddresses('public:3,b:4'))
  deepEqual(places(true), parseServerAddresses('public:5,b:6'))
})

test('a survey asks only old members, followers again after the leader, and the leader for settings', async () => {
  const asked: string[] = []
  const { servers } = await surveyOldEnsemble(
    {
      state: async ({ host }) => ({
        mode: host === 'zk2' ? 'leader' : 'follower',
        version: '',
        zxid: BigInt(asked.push(host)) as Zxid,
        connections: 0,
      }),
      session: async ({ host }) =>
        host === 'zk3' ? { failure: 'refused' } : { config: '', maxSessionTimeoutMs: 1 },
      settings: async ({ host }, port) => {
        asked.push(`${host}:${port}`)
        return {}
      },
    },
    {
      named: parseServerAddresses('x:1'),
      hasTls: false,
      known: parseMembership(lines(1, 2, 3, 11), true),
      isOld: ({ id }) => id < 11,
      adminPort: 9,
    },
  )
  deepEqual(asked, ['zk1', 'zk2', 'zk3', 'zk1', 'zk2:9'])
  deepEqual(
    servers.map(({ state, failure }) => failure ?? state?.zxid),
    [4n, 2n, 'refused'],
  )
})
