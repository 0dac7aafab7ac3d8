/**
 * The manual's commands for backups, recoveries and restores on machines, run by bash against real
 * members. Only the paths and ports of the examples are replaced.
 */
import assert from 'node:assert/strict'
import { cpSync, globSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePorts } from '../../../tools/free-ports.ts'
import { commandBlocks } from '../../../tools/manual.ts'
import { type Ensemble, type Member, type MemberPlan, withEnsemble } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { listensOn } from '../harness/sockets.ts'
import { until } from '../harness/wait.ts'
import { run } from '../peers/command.ts'
import { ZK } from '../wrong-disks/decide.ts'
import { ADMIN_SERVER } from '../wrong-disks/stage.ts'

const DISKS = 'operations/wrong-disk.md'
const RESTORE = 'operations/restore.md'
const MEMBER: MemberPlan = { kind: 'ours', cfg: ADMIN_SERVER }
const START_MS = 40_000
const MAIN = join(import.meta.dirname, '..', '..', '..', 'node', 'main.ts')

/** `exec` makes a program in the background the job itself, so that the trap stops it. */
const PRELUDE = `zk() { "$NODE" "$ZK" "$@"; }
node() { exec "$NODE" "$@"; }
trap 'for job in $(jobs -p); do kill $job; done; wait' EXIT`

/** Runs commands in `folder`, as on the machine of `member`. */
async function shell(
  ensemble: Ensemble,
  member: Member,
  folder: string,
  commands: readonly (string | undefined)[],
): Promise<string> {
  assert.ok(!commands.includes(undefined), 'the page has the commands')
  const { dataDir, ports, server } = member
  const adminPorts = ensemble.members.map(each => each.ports.admin).join(',')
  const [sparePort] = await freePorts(1)
  const [setAside = ''] = globSync(join(dataDir, 'set-aside', '*')).sort()
  const actual = new Map([
    ['/data/set-aside/2026-12-22T01-18-36Z', setAside],
    ['/data', dataDir],
    ['/opt/zkcluster/dist/node/main.js', MAIN],
    ['zoo.cfg', `${server.configFile} --admin-port ${adminPorts}`],
    ['12181', `${sparePort}`],
    ['8080', `${ports.admin}`],
  ])
  const example = new RegExp([...actual.keys()].join('|'), 'g')
  const script = commands.join('\n').replace(example, found => actual.get(found) ?? found)
  const env = { NODE: process.execPath, ZK, ZK_SERVER: `127.0.0.1:${ports.client}` }
  return run('bash', ['-ec', `${PRELUDE}\n${script}`], { cwd: folder, env })
}

async function create(member: Member, path: string): Promise<void> {
  const client = await member.connect()
  ok(await client.create(path))
  await client.close()
}

/** Waits until all members serve these top-level znodes. */
async function allServe(ensemble: Ensemble, names: readonly string[]): Promise<void> {
  await ensemble.awaitServing()
  for (const member of ensemble.members) {
    const client = await member.connect()
    ok(await client.sync('/'))
    assert.deepEqual(ok(await client.getChildren('/')), [...names, 'zookeeper'])
    await client.close()
  }
}

void test('the commands of the manual repair an ensemble', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-manual-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  await withEnsemble([MEMBER, MEMBER, MEMBER], {}, async ensemble => {
    const type = (member: Member, ...commands: (string | undefined)[]): Promise<string> =>
      shell(ensemble, member, folder, commands)
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    const [shrink, grow] = commandBlocks(DISKS, 'Too few machines are left')
    const [copySubtree, replaceAll] = commandBlocks(DISKS, 'Restore it')
    await create(one, '/saved')
    await type(one, ...commandBlocks('user/backups.md', 'Without an archiver'))

    await t.test('the last member serves alone, and the others become voters again', async () => {
      await one.server.terminate()
      await ensemble.awaitServing()
      await create(two, '/app')
      await two.server.terminate()
      await three.server.terminate()
      await one.server.launch()
      await until(
        'the AdminServer listens',
        () => listensOn(one.server.pid, one.ports.admin),
        START_MS,
      )
      await type(one, shrink)
      for (const member of [two, three]) {
        await member.server.launch()
        await ensemble.awaitServing()
      }
      await type(one, grow)
      const allVote = async (): Promise<boolean> => (await ensemble.inMode('follower')).length === 2
      await until('all members vote', allVote, START_MS)
      await allServe(ensemble, ['saved'])
    })
    await t.test('a subtree returns from set-aside data', async () => {
      assert.match(await type(two, ...commandBlocks(DISKS, 'Inspect it'), copySubtree), /^\/app$/m)
      await allServe(ensemble, ['app', 'saved'])
    })
    await t.test('set-aside data replaces all data', async () => {
      await create(one, '/later')
      await two.server.terminate()
      await type(two, replaceAll)
      await two.server.launch()
      await allServe(ensemble, ['app', 'saved'])
    })
    await t.test('the chosen member leads', async () => {
      await type(one, ...commandBlocks(DISKS, 'Decide on machines'))
      assert.equal((await ensemble.awaitServing()).id, 1)
    })
    const restores = commandBlocks(RESTORE, 'On machines').join('').split('\n')
    for (const source of ['backup', 'zk.snapshot']) {
      await t.test(`all members are restored from ${source}`, async () => {
        await create(one, '/unsaved')
        await ensemble.killAll()
        const files = ({ dataDir }: Member): string => join(dataDir, 'version-2')
        for (const member of ensemble.members) rmSync(files(member), { recursive: true })
        await type(
          one,
          restores.find(line => line.startsWith(`zk restore ${source} `)),
        )
        for (const member of [two, three]) cpSync(files(one), files(member), { recursive: true })
        for (const member of ensemble.members) await member.server.launch()
        await allServe(ensemble, ['saved'])
      })
    }
  })
})
