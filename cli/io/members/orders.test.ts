/** What `recover`, `rebalance` and `status` make of the answers of members, and what they order. */
import { deepEqual, equal, match, partialDeepStrictEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { after, beforeEach, test } from 'node:test'
import { parseAddresses } from '../../../client/addresses.ts'
import { connect } from '../../../client/io/index.ts'
import { printReport } from '../../../lib/wire/disk-report.ts'
import { startEnsemble } from '../../../node/io/dev/testing.ts'
import { diskOf } from '../../../node/zab/testing/disks.ts'
import { until } from '../../../test/interop/harness/wait.ts'
import { commandsAt, DECLINES, meanwhile, typed } from '../testing/run.ts'
import { locate } from './locate.ts'

const SUPER = { options: { auth: [{ scheme: 'digest', auth: 'super:secret' }] } }
let orders: { id: number; url: string; auth: string | undefined; body: string }[] = []
/** Fields that a member adds to all its answers, by its id. */
let changes: Record<number, object> = {}

const disksOf = (member: number, history: string) => [
  { member, report: printReport(diskOf(history, { ensembleId: 0xabn })) },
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
        voters: [1, 2],
        token: `token${id}`,
        disks: disksOf(id, `1a:${id}`),
        is_serving: orders.length > 0,
        server_state: 'follower',
        zabstate: 'broadcast',
        num_alive_connections: id === 1 ? 300 : 0,
        load_ephemeral_owners: id === 1 ? 100 : 0,
      }
      response.end(JSON.stringify({ ...answer, ...changes[id] }))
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
})
after(() => ensemble.stop())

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
  const found = await locate(
    guessed,
    { server: ensemble.connectString, options: {} },
    i => ports[i]!,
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
