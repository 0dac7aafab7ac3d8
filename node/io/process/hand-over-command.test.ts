import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { healthyChecks } from '../../../lib/verdicts/ok-to-stop/testing/checks.ts'
import { type SelfCheck, selfCheckFields } from '../../../lib/wire/status/self-check.ts'
import { handOver } from './hand-over-command.ts'

/** Each row of fields is one AdminServer. Member 2 leads until it gets a login. */
async function run(servers: readonly object[], to?: string, text = '{}') {
  const gotLogin: string[] = []
  const admins = servers.map((fields, i): AdminServer => {
    const address = `zk${i + 1}`
    const usual = { server_id: i + 1, instance: address, membership: 'server.1=zk1:2888:3888' }
    return {
      address,
      ask: async () => ({ ...usual, leader_id: gotLogin.length === 0 ? 2 : 1, ...fields }),
      send: async () => ({ status: gotLogin.push(address) && 200, text }),
    }
  })
  let said = ''
  const exitCode = await handOver({ admins, to, auth: 'digest a:b', print: line => (said += line) })
  return { said, gotLogin, exitCode }
}

const data = (id: string) => ({ is_serving: true, disks: [{ member: 1, ensemble_id: id }] })

test('only the leader gets the login', async () => {
  deepEqual(await run([data('0xa'), data('0xa'), data('0x0')]), {
    said: 'member 1 is the leader now, instead of 2',
    gotLogin: ['zk2'],
    exitCode: 0,
  })
})

for (const [label, other, reason] of [
  ['other ports', { membership: 'server.1=zk1:2889:3889' }, /zk1 and zk2 belong to different/],
  ['the same ports, but other data', data('0xb'), /zk1 and zk2 belong to different/],
  ['the same id', { server_id: 1 }, /both say that they are member 1/],
  ['no id', { server_id: undefined }, /its AdminServer was not reached/],
] as const) {
  test(`no login is sent if a server has ${label}`, async () => {
    const { said, gotLogin } = await run([data('0xa'), other])
    match(said, reason)
    deepEqual(gotLogin, [])
  })
}

test('it fails if another member than the chosen one takes over', async () => {
  const { said, exitCode } = await run([{}, {}, {}], '3')
  deepEqual(
    [said, exitCode],
    ['member 3 did not take over: member 1 is the leader now, instead of 2', 1],
  )
})

test("Apache's answer is an error, although its status is 200", async () => {
  const { said, exitCode } = await run(
    [{}, {}],
    undefined,
    '{"error":"Unknown command: hand_over"}',
  )
  match(said, /still the leader: Unknown command: hand_over/)
  deepEqual(exitCode, 1)
})

test('a successor is refused only for faults that keep it from leading all voters', async () => {
  const now = { election: true, quorum: 'timed out' } as const
  const closed =
    (from: number, to: number) =>
    (check: SelfCheck): SelfCheck => ({
      ...check,
      peers: check.peers.map(peer =>
        check.id === from && peer.id === to ? { ...peer, now, afterRestart: now } : peer,
      ),
    })
  const full = (id: number) => (check: SelfCheck) =>
    check.id === id ? { ...check, logProblem: 'full' } : check
  const mute = { isLinked: false, now: { election: null, quorum: null } }
  const frozen = (id: number) => (check: SelfCheck) => ({
    ...check,
    peers: check.peers.map(peer => (peer.id === id ? { ...peer, ...mute } : peer)),
  })
  const membership = [1, 2, 3].map(id => `server.${id}=zk${id}:2888:3888`).join('\n')
  for (const [change, expected, logins] of [
    [closed(3, 1), /not fit to lead.*Member 3 cannot open .* of member 1/, 0],
    [full(1), /not fit to lead.*Member 1 cannot write/, 0],
    [frozen(1), /not fit to lead.*Member 1 does not answer/, 0],
    [closed(1, 3), /^member 1 is the leader now/, 1],
    [full(3), /^member 1 is the leader now/, 1],
  ] as const) {
    const fields = {
      membership,
      checks: healthyChecks([1, 2, 3], 2).map(change).map(selfCheckFields),
    }
    const { said, gotLogin, exitCode } = await run([fields, fields, fields], '1')
    match(said, expected)
    deepEqual([gotLogin.length, exitCode], [logins, 1 - logins], said)
  }
})
