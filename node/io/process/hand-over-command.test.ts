import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { handOver } from './hand-over-command.ts'

/** Each row of fields is one AdminServer. Member 2 leads until it gets a login. */
async function run(...servers: readonly object[]) {
  const gotLogin: string[] = []
  const admins = servers.map((fields, i): AdminServer => {
    const address = `zk${i + 1}`
    const usual = { server_id: i + 1, instance: address, membership: 'server.1=zk1:2888:3888' }
    return {
      address,
      ask: async () => ({ ...usual, leader_id: gotLogin.length === 0 ? 2 : 1, ...fields }),
      send: async () => ({ status: gotLogin.push(address) && 200, text: '{}' }),
    }
  })
  let said = ''
  await handOver({ admins, to: undefined, auth: 'digest a:b', print: line => (said += line) })
  return { said, gotLogin }
}

const data = (id: string) => ({ is_serving: true, disks: [{ member: 1, ensemble_id: id }] })

test('only the leader gets the login', async () => {
  deepEqual(await run(data('0xa'), data('0xa'), data('0x0')), {
    said: 'member 1 is the leader now, instead of 2',
    gotLogin: ['zk2'],
  })
})

for (const [label, other, reason] of [
  ['other ports', { membership: 'server.1=zk1:2889:3889' }, /zk1 and zk2 belong to different/],
  ['the same ports, but other data', data('0xb'), /zk1 and zk2 belong to different/],
  ['the same id', { server_id: 1 }, /both say that they are member 1/],
  ['no id', { server_id: undefined }, /its AdminServer was not reached/],
] as const) {
  test(`no login is sent if a server has ${label}`, async () => {
    const { said, gotLogin } = await run(data('0xa'), other)
    match(said, reason)
    deepEqual(gotLogin, [])
  })
}
