/** `zk recover` at the wrong time: across a cut, beside Apache, by two people, and half-way. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import {
  APACHE,
  type Ensemble,
  type Member,
  type MemberPlan,
  withEnsemble,
} from '../ensemble/ensemble.ts'
import { assertCured } from '../ensemble/state.ts'
import { Paths } from '../faults/relay-network.ts'
import { ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { until } from '../harness/wait.ts'
import { Shell } from '../manual/shell.ts'
import { capture } from '../peers/command.ts'
import { ZK } from './decide.ts'
import { ADMIN_SERVER } from './ensemble-setup.ts'

const OURS: MemberPlan = { kind: 'ours', cfg: ADMIN_SERVER }
const LIMIT_MS = 30_000

function argsOf({ members }: Ensemble, line: string): readonly string[] {
  const ports = members.map(({ ports }) => ports.admin).join(',')
  return [ZK, ...line.split(' '), '--admin-port', ports, members[0]!.server.configFile]
}

/** Runs `zk`, and checks its exit code and its output. */
async function zk(
  ensemble: Ensemble,
  line: string,
  exitCode: number,
  says: RegExp,
): Promise<string> {
  const { code, stderr, stdout } = await capture(process.execPath, argsOf(ensemble, line))
  assert.match(stdout + stderr, says)
  assert.equal(code, exitCode, stdout + stderr)
  return stdout
}

/** Runs `zk` on a terminal until it prints `prompt`. The result types keys, for the output. */
async function zkUntil(
  ensemble: Ensemble,
  line: string,
  prompt: RegExp,
): Promise<(keys: string) => Promise<string>> {
  const command = [process.execPath, ...argsOf(ensemble, line)].map(word => `'${word}'`).join(' ')
  const child = spawn('script', ['-qec', command, '/dev/null'], { timeout: 2 * LIMIT_MS })
  const closed = once(child, 'close')
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text))
  await until(`zk prints ${prompt.source}`, () => prompt.test(output), LIMIT_MS)
  return async keys => {
    child.stdin.write(keys)
    await closed
    return output
  }
}

async function create(member: Member, path: string): Promise<void> {
  const client = await member.connect()
  ok(await client.create(path))
  await client.close()
}

/** Waits until all members that run serve these top-level znodes under one leader. */
async function allServe(ensemble: Ensemble, names: readonly string[]): Promise<void> {
  await ensemble.awaitServing()
  for (const member of ensemble.running) {
    const client = await member.connect()
    assert.deepEqual(ok(await client.getChildren('/')), [...names, 'zookeeper'])
    await client.close()
  }
}

async function logs(member: Member, event: string): Promise<void> {
  const pattern = new RegExp(`"event":"${event}"`)
  await until(`${member.id} logs ${event}`, () => member.countLogged(pattern) > 0, LIMIT_MS)
}

async function order({ ports }: Member, query: string): Promise<number> {
  const request = { method: 'POST', headers: { Authorization: 'digest zk:zk' } }
  return (await fetch(`http://127.0.0.1:${ports.admin}/commands/recover${query}`, request)).status
}

void test('a member is recovered while the others serve', async t => {
  const route = new Paths()
  const [metrics = 0] = await freePorts(1)
  const scraped = {
    ...ADMIN_SERVER,
    'metricsProvider.className':
      'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpHost': '127.0.0.1',
    'metricsProvider.httpPort': metrics,
  }
  const gauge = async (): Promise<number> =>
    Number(/^zkcluster_split (\S+)/m.exec((await http(metrics, '/metrics')).text)?.[1])
  const options = { route, cfg: { maxSessionTimeout: 120_000 } }
  await withEnsemble([{ ...OURS, cfg: scraped }, OURS, OURS], options, async ensemble => {
    const [one, two, three] = ensemble.members as [Member, Member, Member]
    const holder = await two.connect({ timeOut: 120_000 })
    await create(one, '/before')
    route.split([1], [2, 3])
    await logs(one, 'no leader yet')
    const leader = await ensemble.awaitServing([two, three])
    const moved = await leader.connect({ ...holder.credentials, timeOut: 120_000 })
    ok(await moved.create('/lock', { flags: CreateMode.ephemeral }))
    const [list, decide] = commandBlocks('troubleshooting/split-brain.md', 'Decide')
      .join('')
      .split('\n')
    const adminPorts = ensemble.members.map(({ ports }) => ports.admin).join(',')
    await using shell = new Shell({
      'zoo.cfg': `${one.server.configFile} --admin-port ${adminPorts}`,
      '--member 3': `--member ${leader.id}`,
    })

    await t.test(
      'a decision that waits for a quorum says that it stands, and is shown',
      async () => {
        const type = await zkUntil(
          ensemble,
          'recover --member 1 --yes',
          /Neither Ctrl-C nor a restart cancels/,
        )
        await type('\x03')
        await zk(ensemble, 'recover', 0, /^1 +chosen, no quorum/m)
        await zk(ensemble, 'status', 0, /a recovery has chosen the data of this member/)
      },
    )
    await t.test('the session of a lock that the recovery drops ends', async () => {
      await zk(ensemble, 'recover --member 1 --voters 1,7 --dry-run', 1, /7, which has no server/)
      const says = /All sessions end[^]*still two ensembles.*Stop member 2, member 3/
      await zk(ensemble, 'recover --member 1 --voters 1 --yes', 1, says)
      await create(one, '/of-one')
      await assert.rejects(async () =>
        ok(await (await one.connect(holder.credentials)).exists('/')),
      )
    })
    await t.test('both commands, the logs and the metric name the split', async () => {
      await create(two, '/of-two')
      await zk(ensemble, 'status', 1, /each lead/)
      route.heal(false)
      for (const member of ensemble.members) await logs(member, 'two ensembles')
      await zk(ensemble, 'status', 1, /split into two ensembles, and both accept writes/)
      const { code, stdout } = await shell.capture(list)
      assert.match(stdout, /split into two ensembles.*\n.*--member N --dry-run/)
      assert.equal(code, 1)
      assert.equal(await gauge(), 1)
    })
    await t.test('a decision applies only to the state that was shown', async () => {
      const { token } = JSON.parse((await http(one.ports.admin, '/commands/disks')).text) as {
        token: string
      }
      const type = await zkUntil(ensemble, 'recover --member 1', /Keep the data of member 1\?/)
      assert.match(await shell.run(decide), /Its clients keep their sessions/)
      await allServe(ensemble, ['before', 'lock', 'of-two'])
      assert.match(await type('y\n'), /Nothing was changed: the members are no longer as they/)
      assert.equal(await order(one, `?token=${token}`), 409)
      assert.equal(await gauge(), 0)
    })
    await t.test('a wrong choice is corrected as the command says', async () => {
      const shown = await zk(ensemble, 'recover --member 1 --dry-run', 0, /To return to it/)
      const folder = /Member 1 has set data aside in (\S+)\./.exec(shown)?.[1] ?? ''
      await one.server.kill()
      rmSync(join(one.dataDir, 'version-2'), { recursive: true })
      cpSync(join(folder, 'version-2'), join(one.dataDir, 'version-2'), { recursive: true })
      writeFileSync(join(one.dataDir, 'recover'), '1,2,3')
      await one.server.launch()
      await allServe(ensemble, ['before', 'of-one'])
      await assertCured(ensemble)
    })
    for (const client of [holder, moved]) client.destroy()
  })
})

void test('a recovery does not undo the writes of a quorum of Apache members', async t => {
  const route = new Paths()
  await withEnsemble([OURS, APACHE, APACHE], { route }, async ensemble => {
    const [ours, ...apache] = ensemble.members as [Member, Member, Member]
    await create(ours, '/before')
    const refusal = /Nothing was changed: .* stop members 2, 3 first/
    await t.test('the member refuses it, and so does zk if the member is cut off', async () => {
      await zk(ensemble, 'recover --member 1 --yes', 1, refusal)
      assert.equal(await order(ours, ''), 409)
      route.split([1], [2, 3])
      await ours.server.kill()
      await ours.server.launch()
      await ensemble.awaitServing(apache)
      await until(
        'it answers',
        () =>
          http(ours.ports.admin, '/commands/disks').then(
            ({ status }) => status === 200,
            () => false,
          ),
        LIMIT_MS,
      )
      await zk(ensemble, 'recover --member 1 --yes', 1, refusal)
      assert.equal(ours.countLogged(/"recovers"/), 0)
    })
    await t.test(
      'a member that took the order unawares does not win the next election',
      async () => {
        assert.equal(await order(ours, ''), 200)
        route.heal(false)
        await logs(ours, 'stays out')
        const leader = await ensemble.awaitServing(apache)
        await create(leader, '/later')
        const elections = (): number => leader.countLogged(/LOOKING$/)
        const before = elections()
        route.heal(true)
        await until('the reset links cause an election', () => elections() > before, LIMIT_MS)
        await ensemble.awaitServing(apache)
        await ours.server.kill()
        await allServe(ensemble, ['before', 'later'])
      },
    )
  })
})
