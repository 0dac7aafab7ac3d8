/** What a member behind a firewall logs, and what `zk doctor` says about it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { Ensemble, OURS } from '../ensemble/ensemble.ts'
import { Cables, hostOf } from '../faults/cables.ts'
import { ok } from '../harness/client.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { until } from '../harness/wait.ts'
import { needProgram } from '../peers/command.ts'

const skip = checkNamespaceSupport() ?? false

void test('a member that cannot follow names the connection', { skip }, async () => {
  await needProgram('nft', ['nftables'])
  const cables = new Cables(1)
  const cfg = { 'admin.enableServer': true, initLimit: 12 }
  const ensemble = await Ensemble.prepare([OURS, OURS, OURS], { route: cables, cfg })
  await ensemble.during(async () => {
    const [member, leader] = [ensemble.member(1), ensemble.member(3)]
    await ensemble.startUnder(leader)
    await member.server.kill()
    const client = await leader.connect()
    ok(await client.create('/large', { data: 'x'.repeat(100_000) }))
    await client.close()
    const address = `${hostOf(leader.id, 1)}:${leader.ports.quorum}`
    const fromLeader = `tcp sport ${leader.ports.quorum}`
    for (const [rule, words] of [
      [fromLeader, `cannot connect to the quorum port of leader 3 at ${address}`],
      [`${fromLeader} ip length > 1000`, `${address} opens, but stalls`],
    ] as const) {
      await cables.machine(member.id).drop([rule])
      if (!member.server.isRunning) await member.server.launch()
      const warning = new RegExp(`"cannot join the ensemble".*${words}`)
      await until(`the log says: ${words}`, async () => !!member.logged(warning), 60_000)
      const { out } = await typed(`127.0.0.1:${member.port}`, ['doctor --quick'])
      assert.match(out, new RegExp(`Member 1 cannot join: .*${words}`))
    }
    await cables.machine(member.id).drop([])
    await ensemble.awaitServing()
    assert.doesNotMatch((await typed(`127.0.0.1:${member.port}`, ['status'])).out, /cannot join/)
    assert.equal(ensemble.member(2).logged(/cannot join/), undefined)
  })
})
