/** Files that an administrator removes, damages or adds between two starts. */
import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { type Member, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { assertCured, assertSameState } from '../ensemble/state.ts'
import { Client, ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { type Server, serverKinds, startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { files } from './disk.ts'

const THREE = [OURS, OURS, OURS]

/** Creates `count` children of `parent`, fifty at a time. */
async function create(port: number, parent: string, count: number, bytes = 10): Promise<void> {
  const client = await Client.connect(port, { timeOut: 10_000 })
  ok(await client.create(parent))
  const data = new Uint8Array(bytes)
  for (let done = 0; done < count; done += 50) {
    const paths = Array.from({ length: Math.min(50, count - done) }, (_, i) => done + i)
    const answers = paths.map(async i => ok(await client.create(`${parent}/${i}`, { data })))
    await Promise.all(answers)
  }
  await client.close()
}

async function childCount(port: number, parent: string): Promise<number> {
  const client = await Client.connect(port)
  ok(await client.sync('/'))
  const { numChildren } = ok(await client.exists(parent))
  await client.close()
  return numChildren
}

/** What a cron job does that keeps the newest files of each kind. */
async function prune(dataDir: string, kept: number): Promise<void> {
  for (const kind of ['log', 'snapshot']) {
    for (const file of (await files(dataDir, kind)).slice(0, -kept)) rmSync(file)
  }
}

async function withStandalone(
  kind: Server['kind'],
  work: (server: Server) => Promise<void>,
): Promise<void> {
  const server = await startServer(kind, { cfg: { snapCount: 400 } })
  try {
    await work(server)
  } finally {
    await server.stop()
  }
}

async function zabState(member: Member): Promise<Readonly<Record<string, unknown>>> {
  const answer = await http(member.ports.admin, '/commands/zabstate').catch(() => undefined)
  return JSON.parse(answer?.text ?? '{}') as Record<string, unknown>
}

function flipBit(file: string): void {
  const bytes = readFileSync(file)
  bytes[bytes.length >> 1]! ^= 4
  writeFileSync(file, bytes)
}

for (const kind of serverKinds()) {
  void test(`${kind}: keeping five snapshots and five logs loses nothing, and Log.1 is ignored`, async () => {
    await withStandalone(kind, async server => {
      await create(server.port, '/large', 20, 100_000)
      await create(server.port, '/small', 4000)
      await server.kill()
      await prune(server.dataDir, 5)
      writeFileSync(join(server.dataDir, 'version-2', 'Log.1'), 'notes of an administrator\n')
      await server.start()
      assert.equal(await childCount(server.port, '/small'), 4000)
      if (kind === 'ours') assert.match(server.log, /"warn".*is ignored.*Log\.1/)
    })
  })
}

void test('restarts do not add logs without snapshots; a hole stops a standalone member', async () => {
  await withStandalone('ours', async server => {
    const snapshots = (): number => server.log.split('snapshot written').length - 1
    for (let start = 1; start <= 5; start++) {
      await create(server.port, `/start${start}`, 5)
      // Every second start finds two logs behind the newest snapshot.
      await until('a snapshot is written', () => snapshots() >= (start - 1) >> 1)
      await server.kill()
      await prune(server.dataDir, 3)
      await server.start()
    }
    assert.equal(await childCount(server.port, '/start1'), 5)
    await server.kill()
    rmSync((await files(server.dataDir, 'log')).at(-2)!)
    await server.launch()
    await until('the member ends', () => !server.isRunning, 30_000)
    assert.match(server.log, /transactions are missing.*put the missing log files back/)
  })
})

void test('changes of the leader continue the log file', async () => {
  await withEnsemble(THREE, {}, async ensemble => {
    const stays = (await ensemble.inMode('follower'))[0]!
    for (let term = 0; term < 2; term++) {
      await create(stays.port, `/term${term}`, 5)
      const leader = await ensemble.leader()
      if (leader === stays) break
      await leader.server.terminate()
      await leader.server.launch()
      await ensemble.awaitServing(ensemble.members)
    }
    assert.ok(stays.countLogged(/"event":"serving"/) > 1, 'the leader has changed')
    assert.equal((await files(stays.dataDir, 'log')).length, 1)
  })
})

void test('a voter whose only snapshot has a flipped bit heals, and reports the folder', async () => {
  const cfg = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1', snapCount: 100 }
  await withEnsemble(THREE, { cfg }, async ensemble => {
    const victim = ensemble.member(1)
    await create(victim.port, '/data', 300)
    await until('a snapshot is written', () => victim.logged(/snapshot written/) !== undefined)
    await victim.server.kill()
    const snapshots = await files(victim.dataDir, 'snapshot')
    flipBit(snapshots.at(-1)!)
    for (const older of snapshots.slice(0, -1)) rmSync(older)
    await victim.server.launch()
    await ensemble.awaitServing(ensemble.members)
    await assertSameState(ensemble)
    const [folder] = (await zabState(victim))['set_aside'] as string[]
    assert.ok(folder !== undefined && victim.logged(/may not have/)?.includes(folder))
    rmSync(folder, { recursive: true })
    await until('the removal is noticed', async () => !('set_aside' in (await zabState(victim))))
    await assertCured(ensemble)
  })
})

void test('a hole on two voters is filled by the third; on all three they wait for a person', async () => {
  const cfg = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1' }
  await withEnsemble(
    THREE,
    { cfg, jvm: { 'zookeeper.txnLogSizeLimitInKb': 8 } },
    async ensemble => {
      const { members } = ensemble
      const first = ensemble.member(1)
      const restartWithHole = async (victims: readonly Member[], parent: string): Promise<void> => {
        await create(first.port, parent, 400, 200)
        for (const { port } of members) await childCount(port, parent)
        for (const { server } of members) await server.terminate()
        for (const { dataDir } of victims) rmSync((await files(dataDir, 'log')).at(-3)!)
        for (const { server } of members) await server.launch()
      }
      await restartWithHole(members.slice(1), '/filled')
      await ensemble.awaitServing(members)
      for (const { port } of members) assert.equal(await childCount(port, '/filled'), 400)

      await restartWithHole(members, '/lost')
      for (const member of members) {
        const isAsking = async (): Promise<boolean> =>
          String((await zabState(member))['refusal']).includes('zk recover')
        await until(`member ${member.id} names the remedy`, isAsking, 40_000, 100)
        assert.equal(await member.srvr(), undefined)
        assert.match(member.server.log, /data is lost.*zk recover/)
      }
      const order = { method: 'POST', headers: { Authorization: 'digest a:b' } }
      const answer = await http(first.ports.admin, '/commands/recover', order)
      assert.equal(answer.status, 200, answer.text)
      await ensemble.awaitServing(members)
      assert.equal(await childCount(first.port, '/filled'), 400)
      await assertSameState(ensemble)
      await assertCured(ensemble)
    },
  )
})
