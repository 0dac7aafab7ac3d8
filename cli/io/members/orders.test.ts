/** What `recover`, `rebalance` and `status` make of the answers of members, and what they order. */

import {
  deepEqual,
  doesNotMatch,
  equal,
  match,
  partialDeepStrictEqual,
  rejects,
} from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createServer as createTcp } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { after, beforeEach, test } from 'node:test'
import { parseAddresses } from '../../../client/addresses.ts'
import { connect } from '../../../client/io/index.ts'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { printDiskReport } from '../../../lib/wire/disk-report.ts'
import { startEnsemble } from '../../../node/io/dev/testing.ts'
import { diskOf } from '../../../node/zab/testing/disks.ts'
import { poll, until } from '../../../test/interop/harness/wait.ts'
import { judgeEnsembleStatus } from '../../status/status.ts'
import { Terminal } from '../terminal.ts'
import { commandsAt, DECLINES, meanwhile, typed } from '../testing/run.ts'
import { adminAuth } from './admin-login.ts'
import { findClientAddresses } from './locate.ts'
import { collectProblemReports } from './member-reports.ts'
import { findEnsemble, withOwnHost } from './members.ts'
import { serverStatus } from './server-status.ts'
import { serverSource } from './top-sources.ts'
import { withUnlistedObservers } from './unlisted-observers.ts'

const SUPER = { options: { auth: [{ scheme: 'digest', auth: 'super:secret' }] } }
let orders: { id: number; url: string; auth: string | undefined; body: string }[] = []
/** Fields that a member adds to all its answers, by its id. */
let changes: Record<number, object> = {}

/** The client ports of the members whom the AdminServers claim to belong to. */
let clientPorts: readonly (number | undefined)[] = []

const disksOf = (member: number, history: string, ensembleId = 0xabn) => [
  { member, report: printDiskReport(diskOf(history, { ensembleId })) },
]

/** One answer has the fields of all commands. Member 1 has all clients, and refuses to shed. */
async function adminServer(id: number): Promise<number> {
  const server = createServer((request, response) => {
    const { url = '', headers } = request
    void text(request).then(body => {
      if (/recover|shed/.test(url)) orders.push({ id, url, auth: headers.authorization, body })
      const answer = {
        error: url.includes('shed') ? 'Not authorized' : null,
        myid: id,
        server_id: id,
        client_port: clientPorts[id - 1],
        voters: [1, 2],
        token: `token${id}`,
        disks: disksOf(id, `1a:${id}`),
        is_serving: orders.length > 0,
        server_state: 'follower',
        zabstate: 'broadcast',
        num_alive_connections: id === 1 ? 300 : 0,
        load_ephemeral_owners: id === 1 ? 100 : 0,
      }
      const whole = { status: 200, ...answer, ...changes[id] }
      response.writeHead(url.includes('recover') ? whole.status : 200).end(JSON.stringify(whole))
    })
  })
  await once(server.unref().listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

const ports = await Promise.all([1, 2, 3].map(adminServer))
const ensemble = await startEnsemble({ voters: 2, observers: 1 })
const { run, refused } = commandsAt(ensemble.connectString)
const recover = `recover ${ports.map(port => `127.0.0.1:${port}`).join()}`
const rebalance = `rebalance --admin-port ${ports.join()}`
const status = `status --admin-port ${ports.join()}`

beforeEach(() => {
  orders = []
  changes = {}
  clientPorts = parseAddresses(ensemble.connectString).servers.map(({ port }) => port)
})
after(() => ensemble.stop())

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-orders-'))
const settings = { server: ensemble.connectString, options: {} }
const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests\n'
after(() => rmSync(folder, { recursive: true }))

function fileOf(name: string, ...lines: string[]): string {
  writeFileSync(join(folder, name), lines.join('\n'))
  return join(folder, name)
}

/** A client port that gives this answer to every four-letter word. */
async function answering(answer: string): Promise<number> {
  const server = createTcp(socket =>
    socket.on('error', () => {}).once('data', () => socket.end(answer)),
  )
  await once(server.unref().listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

test('recover gives its order to the chosen member, with voters, token and credentials', async () => {
  await run(`${recover} --member 2 --voters 2,3 --yes`, { ...SUPER, ...DECLINES })
  const url = '/commands/recover?voters=2%2C3&token=token2'
  deepEqual(orders, [{ id: 2, url, auth: 'digest super:secret', body: '' }])
})

test('recover shows who loses data, and orders nothing without consent to that plan', async () => {
  await run(`${recover} --yes`)
  const plan = await run(`${recover} --member 2 --yes --dry-run`)
  deepEqual(plan.match(/\d(?= loses nothing)/g), ['1'])
  await refused(`${recover} --member 2`, /Nothing was changed/, DECLINES)
  await refused(`${recover} --member 2`, /no terminal.*--yes/s)
  await refused(`${recover} --member 3 --yes`, /needs a vote/)
  await refused(`${recover} --member 2 --voters 1 --yes`, /needs a vote/)
  await refused(`${recover} --member 4 --yes`, /disk of member 4/)
  await refused(`${recover} --voters 1`, /needs --member/)
  const writes = meanwhile(() => (changes[1] = { disks: disksOf(1, '1a:9') }))
  await refused(`${recover} --member 2`, /no longer as they were shown/, writes)
  changes[2] = { why_no_recovery: 'it objects' }
  await refused(`${recover} --member 2 --yes`, /it objects/)
  deepEqual(orders, [])
})

test('a split fails each command', async () => {
  changes[2] = { split: 'there are two ensembles' }
  changes[3] = { disk_trouble: 'no space', memory_trouble: 'no memory' }
  for (const line of [recover, `${rebalance} --members 1,2`]) await refused(line, /two ensembles/)
  // `status` doesn't wait long for an AdminServer, so a busy machine may need another attempt.
  await until('status reports it', async () => {
    const { out, exitCode } = await typed(ensemble.connectString, [status])
    return (
      exitCode === 1 && ['two ensembles', 'no space', 'no memory'].every(each => out.includes(each))
    )
  })
  deepEqual(orders, [])
})

test('rebalance counts the chosen members, and closes nothing without consent', async () => {
  const cases = {
    '--yes': 100,
    '--members 1,3': 150,
    '--members 1,2 --exempt-ephemeral-owners': 100,
  }
  for (const [options, mean] of Object.entries(cases))
    match(await run(`${rebalance} --dry-run ${options}`), new RegExp(`mean is ${mean},`))
  await refused(rebalance, /Nothing was changed/, DECLINES)
  await refused(`${rebalance} --members 1,4`, /no member 4/)
  deepEqual(orders, [])
})

test('rebalance closes nothing while a member is unfit', async () => {
  const cases: [object, RegExp][] = [
    [{ disk_trouble: 'full' }, /2 cannot take clients: full/],
    [{ peer_state: 'following - synchronization' }, /2 cannot take clients/],
    [
      { slow: [{ kind: 'cpu', member: 2 }] },
      /2 should not get more clients. Member 2 keeps pausing/,
    ],
    [{ myid: 9 }, /member 2 does not answer/],
    [{ load_ephemeral_owners: undefined }, /2 does not support/],
  ]
  for (const [change, reason] of cases) {
    changes[2] = change
    await refused(`${rebalance} --exempt-ephemeral-owners`, reason)
  }
  deepEqual(orders, [])
})

test('rebalance asks the fullest member, and passes the exemption on', async () => {
  for (const flag of ['', '--exempt-ephemeral-owners']) {
    await refused(`${rebalance} --yes ${flag}`, /ZK_ADMIN_AUTH/, { ...SUPER, ...DECLINES })
    const { id, auth, body } = orders.pop()!
    deepEqual([id, auth, orders], [1, 'digest super:secret', []])
    partialDeepStrictEqual(JSON.parse(body), { exempt_ephemeral_owners: flag !== '' })
  }
})

test('members whose client ports were guessed are told apart by their sessions', async () => {
  const { servers } = parseAddresses(ensemble.connectString)
  const guessed = [1, 2, 3].map(id => ({ id, place: servers[0]!, isVoter: true, isGuessed: true }))
  const found = await findClientAddresses(
    guessed,
    { server: ensemble.connectString, options: {} },
    ports,
  )
  deepEqual(
    found.map(({ place }) => place),
    servers,
  )
})

test('a client follows the configuration to the observer that it prefers', async () => {
  const [voter, , observer] = ensemble.members
  const options = { strategy: 'observers-first', followConfig: true, rebalanceMs: 50 } as const
  await using zk = await connect(voter!.connectString, options)
  const id = zk.session?.id
  await until(
    'it has moved',
    () => zk.state === 'connected' && zk.server === observer!.connectString,
  )
  equal(zk.session?.id, id)
})

test('a zoo.cfg gives the addresses and roles of the members, also through its dynamic file', async () => {
  const dynamic = fileOf(
    'dynamic',
    'server.1=a:1:2;3',
    'server.2=b:1:2;c:4',
    'server.3=d:1:2:observer',
    'group.1=1:2',
  )
  const found = await findEnsemble(
    settings,
    fileOf('zoo.cfg', `dynamicConfigFile=${dynamic}`, 'secureClientPort=5', 'admin.serverPort=6'),
  )
  deepEqual(
    found.members.map(({ place, isVoter, isGuessed }) => [place.port, isVoter, isGuessed]),
    [
      [3, true, false],
      [4, true, false],
      [5, false, true],
    ],
  )
  deepEqual([found.hasGroups, found.adminPort], [true, 6])
})

test('status adds the members that an old zoo.cfg lacks, and corrects its roles', async () => {
  const [first, second] = ensemble.members.map(each => each.connectString)
  const file = fileOf(
    'zoo.cfg',
    `server.1=127.0.0.1:1:2;${first}`,
    `server.2=127.0.0.1:3:4:observer;${second}`,
  )
  partialDeepStrictEqual(JSON.parse(await run(`${status} --json ${file}`)), {
    members: [1, 2, 3].map(id => ({ id, isVoter: id < 3, isServing: true })),
  })
})

test('ZK_ADMIN_AUTH comes before the credentials of the session', t => {
  t.after(() => delete process.env['ZK_ADMIN_AUTH'])
  process.env['ZK_ADMIN_AUTH'] = 'digest admin:x'
  equal(adminAuth({ ...settings, ...SUPER }), 'digest admin:x')
})

test("doctor asks each member's own AdminServer, and fails only for a problem", async () => {
  const doctor = `doctor --admin-port ${ports.join()}`
  changes = {
    1: { server_id: 1, purging: true },
    2: { server_id: 2, purging: false },
    3: { server_id: 1 },
  }
  match(
    await run(`${doctor} --quick`),
    /Purging is off on member 2\..*may change \/.*Member 3 runs no AdminServer.*--quick/s,
  )
  changes[2] = { server_id: 2, 'jute.maxbuffer': '50' }
  await refused(doctor, /^Problem: .*of jute\.maxbuffer/)
  await commandsAt(`127.0.0.1:${await answering(NOT_SERVING)}`).refused(
    doctor,
    /No quorum.*because no member serves/s,
  )
})

test('status, top and rebalance find an observer without a server line', async () => {
  const all = [...ports, await adminServer(7)]
  changes[2] = { observers: [3, 7, 8].map(sid => ({ sid, remote_socket_address: '127.0.0.1:1' })) }
  changes[7] = {
    server_state: 'observer',
    last_zxid: '0x5',
    num_alive_connections: 100,
    memory_trouble: 'full',
  }
  const listed = judgeEnsembleStatus(
    ['leader', 'follower', 'observer'].map((mode, i) => ({
      id: i + 1,
      server: ensemble.members[i]!.connectString,
      isVoter: true,
      srvr: `Mode: ${mode}\nZxid: 0x9\n`,
      admin: new AdminClient(`127.0.0.1:${ports[i]}`),
    })),
  )
  // These searches don't wait long, so a busy machine may need another attempt.
  const found = await poll('status finds it', async () => {
    const { members } = await withUnlistedObservers(listed, {}, all)
    return members[3]?.unlisted?.admin ? members : undefined
  })
  partialDeepStrictEqual(found, [
    { id: 7, isVoter: false, isServing: true, behind: 4, memory: { reason: 'full' } },
    { id: 8, unlisted: { admin: null } },
  ])
  await until('rebalance counts it', async () =>
    /^7 +100 /m.test(await run(`rebalance --dry-run --admin-port ${all.join()}`)),
  )
  changes[3] = { server_id: 1 }
  const source = await serverSource(settings, undefined, all)
  await until(
    'top has rates from the AdminServers with the right ids',
    async () =>
      (await source.loads())
        .filter(each => each.readsPerSecond !== null)
        .map(({ id }) => id)
        .join() === '1,2,7',
  )
})

test('a member reports through the port that still answers', async () => {
  const place = {
    host: '127.0.0.1',
    port: await answering('zk_memory_used_bytes\t9\nzk_memory_refusal_bytes\t9\n'),
  }
  changes[2] = { decision: 'choose', set_aside: ['/x'], memory_trouble: 'full' }
  const cases: [srvr: string, adminPort: number, string][] = [
    [NOT_SERVING, ports[1]!, 'memoryShortages,memoryTrouble,refusal,setAside'],
    ['', ports[1]!, 'memoryShortages,memoryTrouble'],
    ['Zookeeper version: 3-zkcluster\n', place.port, 'memoryShortages,memoryTrouble,unchecked'],
    ['Zookeeper version: 3\n', place.port, ''],
  ]
  for (const [srvr, port, expected] of cases)
    await until(`it reports ${expected}`, async () => {
      const { troubles, refusal, unchecked } = await collectProblemReports(
        place,
        { admin: new AdminClient(`127.0.0.1:${port}`) },
        { srvr },
        undefined,
      )
      const all = omitUndefined({ ...troubles, refusal, unchecked })
      return Object.keys(all).sort().join() === expected
    })
})

test('recover shows what each member says about itself, not what others have heard', async () => {
  changes = {
    1: { is_serving: true, is_leader: true },
    2: { is_conflict: true, is_chosen: true },
    3: { is_chosen: true, disks: [3, 1, 4].flatMap(id => disksOf(id, '1a:9')) },
  }
  match(
    await run(recover),
    /1 +leads +5 +0x100000001 .*\n2 +waits for you.*\n3 +chosen.*\n4 +not reached[^]*--dry-run/,
  )
  changes = { 1: { is_serving: true }, 2: { disks: [] }, 3: { is_serving: true } }
  doesNotMatch(await run(recover), /nothing to decide/)
})

test('recover refuses unknown voters, and a decision against a quorum of Apache members', async () => {
  const answers = [NOT_SERVING, 'Mode: leader\n', 'Mode: follower\n']
  clientPorts = await Promise.all(answers.map(answering))
  const lines = clientPorts.map((port, i) => `server.${i + 1}=127.0.0.1:1${i}:2${i};${port}`)
  const line = `recover ${fileOf('zoo.cfg', ...lines)} --admin-port ${ports[0]} --member 1 --dry-run`
  doesNotMatch(await run(line), /Too few voters/)
  await refused(`${line} --voters 1,9`, /names 9/)
  changes[1] = { voters: [1, 2, 3] }
  await refused(line, /Nothing was changed: .*Apache/)
  changes[1] = { voters: [1, 2, 3], is_serving: true }
  await run(line)
})

test('recover fails if the member refuses, or comes to serve other data', async () => {
  changes[2] = { status: 403, error: 'no' }
  await refused(`${recover} --member 2 --yes`, /refuses: no\n.*ZK_ADMIN_AUTH/)
  equal(orders.pop()?.url, '/commands/recover?token=token2')
  let answers = 0
  changes[2] = {
    // The first answer after the order is to the order itself, and the second has the chosen data.
    get is_serving() {
      return orders.length > 0 && ++answers > 2
    },
    get disks() {
      return disksOf(2, '1a:2', answers > 2 ? 0xcdn : 0xabn)
    },
  }
  await refused(`${recover} --member 2 --yes`, /serves other data/)
})

test('a client port is found through the AdminServer, by elimination, or not at all', async () => {
  const [first, second] = parseAddresses(ensemble.connectString).servers
  const down = await answering(NOT_SERVING)
  const find = async (port: number) =>
    (
      await findClientAddresses(
        [1, 2].map(id => ({ id, place: first!, isVoter: true, electionPorts: [3880 + id] })),
        { ...settings, server: `127.0.0.1:${port}` },
        ports,
      )
    )[1]!
  changes[2] = { server_id: 9, client_port: down }
  equal((await find(first!.port)).isUnlocated, true)
  partialDeepStrictEqual(await find(down), { place: { port: down }, isUnlocated: false })
  const stating = (port: number) => ({ election_address: { all_ports: [port] } })
  changes[2] = stating(4882)
  equal((await find(first!.port)).isUnlocated, true, 'it belongs to another ensemble')
  changes[2] = stating(3882)
  await until('it is found', async () => (await find(down)).place.port === second!.port)
})

test('zkServer.sh status prints the role, and fails for a member that does not serve', async () => {
  let out = ''
  const stream = { write: (text: string) => (out += text) }
  const ask = async (answer: string) =>
    await serverStatus(
      [
        'status',
        fileOf(
          'zoo.cfg',
          `dataDir=${folder}`,
          'clientPortAddress=127.0.0.1',
          `clientPort=${await answering(answer)}`,
        ),
      ],
      new Terminal(stream, stream),
    )
  equal(await ask('Mode: follower\n'), 0)
  match(out, /SSL: false\.\nMode: follower\n$/)
  await rejects(ask(NOT_SERVING), /probably not running/)
})

test('status finds all members through one, and fails only without a quorum', async () => {
  const [first, second, observer] = ensemble.members
  const one = commandsAt(first!.connectString)
  const members = [1, 2, 3].map(id => ({ id, isVoter: id < 3, isServing: true }))
  partialDeepStrictEqual(JSON.parse(await one.run(`${status} --json`)), { members })
  await observer!.stop()
  await one.run(`${status} --wait 0`)
  await second!.stop()
  await one.refused(status, /quorum/i)
  await one.refused(`${status} --wait 0`, /Gave up waiting/)
})

test('0.0.0.0 in a server line stands for the member that has answered, not for this machine', () => {
  const stated = parseMembership('server.1=0.0.0.0:1:2;3\nserver.2=zk2:1:2;3', true)
  const hosts = withOwnHost(stated, 'zk1').members.map(({ addresses }) => addresses[0]?.host)
  deepEqual(hosts, ['zk1', 'zk2'])
})
