import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { printMembership } from '../../lib/wire/config-string.ts'
import type { Config } from './config.ts'
import { keptMembersPaths } from './kept-members.ts'
import { ConfigError } from './problems.ts'
import { parseZooCfg } from './zoo-cfg.ts'

const ONE = 'server.1=a:2888:3888:participant;0.0.0.0:2181'
const TWO = 'server.2=b:2888:3888:observer;0.0.0.0:2181'
const THREE = 'server.3=c:2888:3888:observer;0.0.0.0:2181'
const VERSION = '100000005'
const ALL_VOTE = [ONE, TWO, THREE, `version=${VERSION}`]
  .join('\n')
  .replaceAll('observer', 'participant')

/** Starts a member whose zoo.cfg still has one voter and two observers. */
function start(
  files: Readonly<Record<string, string>>,
  { me = '1', servers = [ONE, TWO, THREE], more = [] as readonly string[] } = {},
): Config {
  const settings = ['dataDir=/data/', 'initLimit=5', 'syncLimit=2', 'standaloneEnabled=false']
  const all: Record<string, string> = { '/data/myid': me, ...files }
  return parseZooCfg({
    text: [...settings, 'reconfigEnabled=true', ...servers, ...more].join('\n'),
    path: '/conf/zoo.cfg',
    systemProperties: new Map(),
    readFile: path => all[path],
  })
}

test('the members after a reconfig count, not those of an older zoo.cfg', () => {
  const { quorum, warnings } = start({ '/data/membership': ALL_VOTE })
  equal(printMembership(quorum!.membership), ALL_VOTE)
  equal(quorum!.lastSeen, undefined)
  match(warnings.join('\n'), /ignoring the server list in zoo.cfg: \/data\/membership has a newer/)
})

test('a list that was updated by hand causes no warning', () => {
  const servers = [ONE, TWO, THREE].map(line => line.replace('observer', 'participant'))
  const { quorum, warnings } = start({ '/data/membership': ALL_VOTE }, { servers })
  equal(quorum!.membership.version, BigInt(`0x${VERSION}`))
  deepEqual(warnings, [])
})

test('a proposal is also read from beside the data, and an outdated one is ignored', () => {
  const { quorum } = start({ '/data/membership.next': ALL_VOTE })
  equal(quorum!.membership.version, 0n)
  equal(printMembership(quorum!.lastSeen!), ALL_VOTE)
  const old = ALL_VOTE.replace(VERSION, '100000004')
  const later = start({ '/data/membership': ALL_VOTE, '/conf/zoo.cfg.dynamic.next': old })
  equal(later.quorum!.lastSeen, undefined)
})

test('a member list of zoo.cfg counts if it is at least as new as the kept one', () => {
  for (const version of [VERSION, '200000001']) {
    const { quorum } = start(
      { '/data/membership': ALL_VOTE },
      { servers: [ONE], more: [`version=${version}`] },
    )
    deepEqual(
      quorum!.membership.members.map(({ id }) => id),
      [1],
    )
  }
})

test('with reconfig disabled zoo.cfg alone counts', () => {
  const { quorum } = start(
    { '/data/membership': ALL_VOTE, '/data/membership.next': ALL_VOTE },
    { more: ['reconfigEnabled=false'] },
  )
  deepEqual([quorum!.membership.version, quorum!.lastSeen], [0n, undefined])
})

test('a removed member does not vote, whatever its zoo.cfg says', () => {
  const rest = [TWO, THREE, `version=${VERSION}`].join('\n').replaceAll('observer', 'participant')
  const { quorum } = start({ '/data/membership': rest })
  equal(quorum!.role, 'observer')
  const roles = quorum!.membership.members.map(({ id, role }) => `${id} ${role}`)
  deepEqual(roles, ['1 observer', '2 participant', '3 participant'])
  ok(quorum!.membership.version < BigInt(`0x${VERSION}`), 'that of the others is newer')
})

test('a client port that a reconfig has changed causes no error', () => {
  const moved = ALL_VOTE.replace(':2181', ':2182')
  const { client } = start(
    { '/data/membership': moved },
    { servers: [ONE.replace(';0.0.0.0:2181', ''), TWO], more: ['clientPort=2181'] },
  )
  equal(client.plain?.port, 2182)
})

test('a copied data directory does not join the ensemble of its origin', () => {
  const servers = [ONE, TWO, THREE].map(line => line.replace('=', '=staging-'))
  throws(
    () => start({ '/data/membership': ALL_VOTE }, { servers }),
    (error: unknown) => {
      ok(error instanceof ConfigError)
      match(error.message, /\/data\/membership .*names none of those.*version=100000005.*or delete/)
      return true
    },
  )
})

test('an unreadable member list prevents the start', () => {
  throws(() => start({ '/data/membership': 'server.1=a' }), /server\.1=a/)
})

test('one common address is enough, but a common host or 0.0.0.0 is not', () => {
  const own = ONE.replace('=a:', '=0.0.0.0:')
  const files = { '/data/membership': ALL_VOTE.replace(ONE, own) }
  for (const servers of [[own], [ONE, TWO]])
    equal(start(files, { servers }).quorum?.membership.members.length, 3)
  throws(() => start(files, { servers: [own, TWO.replace('2888', '2889')] }), /names none/)
})

test('the newer of two proposals counts, unless it is committed', () => {
  const newer = ALL_VOTE.replace(VERSION, '100000006')
  for (const [one, other] of [
    [ALL_VOTE, newer],
    [newer, ALL_VOTE],
  ] as const) {
    const files = { '/data/membership.next': one, '/conf/zoo.cfg.dynamic.next': other }
    equal(start(files).quorum?.lastSeen?.version, 0x100000006n)
    equal(start({ ...files, '/data/membership': newer }).quorum?.lastSeen, undefined)
  }
})

test('the members are kept beside the data unless zoo.cfg is there too', () => {
  equal(keptMembersPaths('/data/conf/zoo.cfg', '/data/'), undefined)
  equal(keptMembersPaths('/data-conf/zoo.cfg', '/data')?.committed, '/data/membership')
})
