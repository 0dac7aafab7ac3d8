/**
 * The manual's commands for backups, recoveries and restores on machines, run by bash against real
 * members. Only the paths, ports and moments of the examples are replaced.
 */
import assert from 'node:assert/strict'
import { globSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { S3Server } from '../backups/s3-server.ts'
import { type Ensemble, type Member, type MemberPlan, withEnsemble } from '../ensemble/ensemble.ts'
import { assertCured } from '../ensemble/state.ts'
import { ok } from '../harness/client.ts'
import { listensOn } from '../harness/sockets.ts'
import { poll, until } from '../harness/wait.ts'
import { ADMIN_SERVER } from '../wrong-disks/ensemble-setup.ts'
import { type Replacements, Shell } from './shell.ts'

const BACKUPS = 'servers/backup-restore.md'
const DISKS = 'troubleshooting/quorum-lost.md'
const MEMBER: MemberPlan = { kind: 'ours', cfg: ADMIN_SERVER }
/** Each attempt starts `zk`. */
const POLL_MS = 1000
const START_MS = 40_000

/** The paths and ports of the examples, on the machine of `member`. */
function machineOf(ensemble: Ensemble, { dataDir, ports, server }: Member): Replacements {
  const adminPorts = ensemble.members.map(each => each.ports.admin).join(',')
  const [setAside = ''] = globSync(join(dataDir, 'set-aside', '*')).sort()
  return {
    '/data/set-aside/2026-12-22T01-18-36Z': setAside,
    '/data': dataDir,
    '/var/lib/zkcluster': dataDir,
    '/etc/zkcluster/zoo.cfg': server.configFile,
    'chown -R zkcluster': 'chown -R $(id -u)',
    'zoo.cfg': `${server.configFile} --admin-port ${adminPorts}`,
    8080: ports.admin,
  }
}

/** Deletes /app while an archiver runs, and follows the example of `zk undo`. */
async function undoDeletion(shell: Shell, member: Member): Promise<void> {
  const transcript = ['1. Find out what happened', '2. Undo the deletion']
    .flatMap(heading => commandBlocks('operate/undo.md', heading, 'console'))
    .join('')
  const [blame, get, save, undo] = transcript.match(/(?<=^\$ ).*/gm) ?? []
  const client = await member.connect()
  ok(await client.create('/app/config', { data: 'v2' }))
  await client.close()
  const before = new Date().toISOString()
  await shell.run('zk deleteall /app')
  const deletion = async (): Promise<string | undefined> =>
    /(0x\w+) +0x\w+ +delete \/app\/config/.exec(await shell.run(blame))?.[1]
  const zxid = await poll('the archive has the deletion', deletion, START_MS, POLL_MS)
  assert.match(await shell.run(get, { '0x100000009': zxid }), /^v2/)
  await shell.run(save, { '15m': before })
  assert.match(readFileSync(join(shell.folder, 'app.json'), 'utf8'), /"v2"/)
  assert.match(await shell.run(undo), /create \/app\/config/)
  assert.match(await shell.run('zk get /app/config'), /^v2/)
}

async function create(member: Member, path: string): Promise<void> {
  const client = await member.connect()
  ok(await client.create(path))
  await client.close()
}

/** All running members serve these top-level znodes, also after a write and a restart. */
async function allServe(ensemble: Ensemble, names: readonly string[]): Promise<void> {
  await ensemble.awaitServing()
  for (const member of ensemble.running) {
    const client = await member.connect()
    ok(await client.sync('/'))
    assert.deepEqual(ok(await client.getChildren('/')), [...names, 'zookeeper'])
    await client.close()
  }
  await assertCured(ensemble)
}

void test('the commands of the manual repair an ensemble', async t => {
  const s3 = await S3Server.start('rclone')
  t.after(() => s3.stop())
  const [sparePort = 0, statusPort = 0] = await freePorts(2)
  await withEnsemble([MEMBER, MEMBER, MEMBER], {}, async ensemble => {
    const env = { ...s3.env, ZK_SERVER: ensemble.member(1).server.connectString }
    await using shell = new Shell(
      { 12181: sparePort, '0.0.0.0:9180': `127.0.0.1:${statusPort}` },
      env,
    )
    const type = (member: Member, commands: string | undefined): Promise<string> =>
      shell.run(commands, machineOf(ensemble, member))
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    const [shrink, grow] = commandBlocks(DISKS, 'Too few machines are left')
    const [copySubtree, replaceAll] = commandBlocks(DISKS, 'Restore it')
    await create(one, '/saved')
    await type(one, commandBlocks(BACKUPS, 'Without an archiver')[0])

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
      assert.match(await type(two, commandBlocks(DISKS, 'Inspect it')[0]), /^\/app$/m)
      await type(two, copySubtree)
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
      await type(one, commandBlocks(DISKS, 'Decide on machines')[0])
      assert.equal((await ensemble.awaitServing()).id, 1)
      await assertCured(ensemble)
    })
    await t.test('zk recover gives no all-clear for members that it did not see', async () => {
      const said = await shell.capture(`zk recover localhost:${one.ports.admin}`)
      assert.match(JSON.stringify(said), /No AdminServer shows the disk of member 2, 3\./)
      assert.doesNotMatch(JSON.stringify(said), /nothing to decide/)
    })
    await t.test('a deleted subtree returns from an archive', async () => {
      const [settings = ''] = commandBlocks(BACKUPS, 'Start the archiver', 'properties')
      const options = /^ARCHIVER_OPTIONS="(.*)"/m.exec(settings)?.[1]
      const [list] = commandBlocks(BACKUPS, 'Check the backups')
      await type(one, `zk archive s3://backups/zk /etc/zkcluster/zoo.cfg ${options} &`)
      const hasCopy = async (): Promise<boolean> => (await shell.capture(list)).code === 0
      await until('the archive has a copy', hasCopy, START_MS, POLL_MS)
      await undoDeletion(shell, one)
      await shell.run('kill $!; wait $!')
    })
    const sources = {
      's3://backups/zk': ['app', 'saved'],
      backup: ['saved'],
      'zk.snapshot': ['saved'],
    }
    const [restore, install] = commandBlocks(BACKUPS, 'Restore an ensemble')
    for (const [source, names] of Object.entries(sources)) {
      await t.test(`all members are restored from ${source}`, async () => {
        await create(one, '/unsaved')
        await ensemble.killAll()
        await shell.run(restore, { 's3://backups/zk': source })
        for (const member of ensemble.members) await type(member, install)
        rmSync(join(shell.folder, 'restored'), { recursive: true })
        for (const member of ensemble.members) await member.server.launch()
        await allServe(ensemble, names)
      })
    }
    await t.test('a single voter is restored while it runs', async () => {
      await type(one, shrink)
      for (const member of [two, three]) await member.server.kill()
      await ensemble.awaitServing()
      await create(one, '/unsaved')
      await type(one, commandBlocks(BACKUPS, 'Into a running server')[0])
      await allServe(ensemble, ['saved'])
    })
  })
})
