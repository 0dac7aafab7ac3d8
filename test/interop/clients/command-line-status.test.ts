/** `zk status` and `zk top` with members on one machine, whose server lines have no client port. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { Ensemble } from '../ensemble/ensemble.ts'

test('the answer of one member does not count for another', async t => {
  const ensemble = await Ensemble.start([{ kind: 'ours' }, { kind: 'ours' }, { kind: 'ours' }], {
    hasClientPortKey: true,
    cfg: { 'admin.enableServer': true, syncLimit: 30 },
  })
  t.after(() => ensemble.stop())
  const { members } = ensemble
  const leader = await ensemble.leader()
  const [one, all] = [
    `127.0.0.1:${leader.port}`,
    members.map(({ port }) => `127.0.0.1:${port}`).join(),
  ]
  const oneAdmin = `--admin-port ${leader.ports.admin}`
  const allAdmins = `--admin-port ${members.map(({ ports }) => ports.admin).join()}`
  const printed = async (server: string, line: string): Promise<string> =>
    (await typed(server, [line])).out
  assert.match(await printed(all, `status ${oneAdmin}`), /3 of 3 voters serve/)
  assert.match(await printed(one, `status ${allAdmins}`), /3 of 3 voters serve/)

  const dead = members.find(member => member !== leader)!
  await dead.server.kill()
  const row = new RegExp(`^${dead.id} +127.0.0.1:${dead.port} +not reachable`, 'm')
  const status = await printed(all, `status ${oneAdmin}`)
  assert.match(status, row)
  assert.match(status, /2 of 3 voters serve; none of them may fail/)
  assert.match(await printed(all, `top --once --rows 0 ${allAdmins}`), row)
  const partial = await printed(one, `status ${oneAdmin}`)
  assert.equal(partial.match(/unknown: its client port/g)?.length, 2, partial)
  assert.match(partial, /There is a quorum; .* name each with -server/)
})
