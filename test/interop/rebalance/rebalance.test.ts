/** `zk rebalance`, `zk doctor` and the operator's request, with Java clients behind one address. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { Proxy } from '../clients/proxy.ts'
import { OUR_OBSERVER, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { Shell } from '../manual/shell.ts'
import { HOST, OPTIONS, operatorOf, Scene } from './java-clients.ts'

const PAGE = 'operate/rebalance.md'
const CLIENTS = 81

test('clients spread to an observer that has no server line, and keep their sessions', async t => {
  const plans = [OURS, OURS, OURS, { ...OUR_OBSERVER, joins: true }]
  await withEnsemble(plans, OPTIONS, async ensemble => {
    // A fixed order instead of chance keeps the rounds few. main.ts has a random one.
    let order = [1, 2, 1, 2, 1, 2, 1, 2, 3]
    let turn = 0
    const service = await Proxy.start(() => ensemble.member(order[turn++ % order.length]!).port)
    t.after(() => service.stop())
    const scene = new Scene(ensemble, [service.port], CLIENTS)
    await ensemble.member(4).server.launch()
    await ensemble.awaitServing()
    await using shell = new Shell({
      'zk1:2181': `${HOST}:${service.port}`,
      'zk1:8080': `${HOST}:${ensemble.member(2).ports.admin}`,
      rebalance: `rebalance --admin-port ${ensemble.members.map(({ ports }) => ports.admin).join()}`,
    })
    await scene.during(async () => {
      const unchanged = await scene.measure(async () => {
        match((await scene.zk('doctor --quick')).out, /Warning: Clients are spread unevenly/)
        const dryRun = await scene.zk('rebalance --dry-run', ensemble.members.toReversed())
        match(dryRun.out, /^4 +0 +0$.*dry run/ms)
        match((await scene.zk('rebalance --members 1,2')).out, /spread evenly/)
        // Each of these clients owns an ephemeral znode.
        match((await scene.zk('rebalance --exempt-ephemeral-owners')).out, /are exempt.*mean is 0/s)
        match((await scene.zk('rebalance --members 1,9')).err, /there is no member 9/)
      })
      equal(unchanged.disconnects, 0)

      order = [4, 3, 4]
      const figures = await scene.measure(async () => {
        const [first, as] = [operatorOf(ensemble.member(1)), { digest: 'any:body' }]
        equal(
          await first.shed(HOST, as, { percentage: 101 }),
          'Percentage must be between 0 and 100',
        )
        ok(Number(await first.shed(HOST, as, { percentage: 25 })) > 0)
        const [shed] = commandBlocks('reference/admin-server.md', 'shed_connections')
        match(await shell.run(shed), /"connections_shed" *: *[1-9]/)
        await scene.connections()
        const [rebalance] = commandBlocks(PAGE, 'On servers')
        match(await shell.run(rebalance), /dry run.*Round 1: .* spread evenly/s)
      })
      t.diagnostic(JSON.stringify(figures))
      const { after, moved, mustMove, expired, answered, lostReplies } = figures
      ok(Math.max(...after) <= (1.2 * CLIENTS) / after.length)
      deepEqual({ expired, lostReplies }, { expired: 0, lostReplies: 0 })
      ok(answered > CLIENTS && moved <= 2 * mustMove)

      await ensemble.member(3).server.kill()
      order = [1]
      await ensemble.awaitServing()
      match((await scene.zk('rebalance')).err, /member 3 does not answer/)
    })
  })
})
