/** Files that load without an error, but give a tree that differs from its digest. */
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { PLANTED, withPlantedZnode } from '../../../node/storage/testing/wrong-snapshot.ts'
import { type Member, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { Client, ok } from '../harness/client.ts'
import type { Server } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { dumpTree, files, over } from '../storage/disk.ts'
import { Acknowledged, command, WITH_ADMIN, withServer } from '../storage/remedies.ts'

const WAIT_MS = 30_000

async function plant({ dataDir }: Member | Server): Promise<void> {
  for (const path of await files(dataDir, 'snapshot')) {
    writeFileSync(path, await withPlantedZnode(readFileSync(path)))
  }
}

async function hasPlanted({ port }: Member | Server): Promise<boolean> {
  const client = await Client.connect(port)
  const { err } = await client.exists(PLANTED)
  await client.close()
  return err === ErrorCode.ok
}

function newDataDir(t: TestContext): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'zkcluster-digest-'))
  t.after(() => rmSync(dataDir, { recursive: true }))
  return dataDir
}

void test('a wrong tree waits beside a lagging one, and is replaced once the right one is back', async () => {
  await withEnsemble([OURS, OURS, OURS], { cfg: WITH_ADMIN }, async ensemble => {
    const [lagging, right, wrong] = [1, 2, 3].map(id => ensemble.member(id)) as [
      Member,
      Member,
      Member,
    ]
    await lagging.server.kill()
    await ensemble.awaitServing()
    const written = new Acknowledged()
    await written.write(wrong.server)
    await ensemble.killAll()
    await plant(wrong)
    for (const member of [lagging, wrong]) await member.server.launch()
    await until(
      'it asks',
      () => wrong.logged(/data is lost.*failed its digest/) !== undefined,
      WAIT_MS,
    )
    assert.deepEqual([await lagging.srvr(), await wrong.srvr()], [undefined, undefined])
    const admins = [lagging, wrong].map(({ ports }) => `127.0.0.1:${ports.admin}`)
    const { out } = await typed('', [`recover ${admins.join()} --member 3 --dry-run`])
    assert.deepEqual(out.match(/member \d fails its digest/g), ['member 3 fails its digest'])

    await right.server.launch()
    assert.equal(await ensemble.awaitServing(), right)
    for (const member of ensemble.members) {
      await written.assertReadAt(member)
      assert.equal(await hasPlanted(member), false, `member ${member.id}`)
    }
    assert.equal(readdirSync(join(wrong.dataDir, 'set-aside')).length, 1)
  })
})

void test('a standalone server refuses a wrong tree until the file recover accepts it', async () => {
  await withServer({}, async server => {
    const written = new Acknowledged()
    await written.write(server)
    await server.kill()
    await plant(server)
    await server.launch()
    await until('the start fails', () => !server.isRunning, WAIT_MS)
    assert.match(server.logTail(2), /differs from the digest.*file named recover/)
    writeFileSync(join(server.dataDir, 'recover'), '')
    await server.start()
    await server.kill()
    await server.start()
    await written.assertCured(server)
    assert.ok(await hasPlanted(server))
  })
})

void test("a busy Apache server's data starts, with its fuzzy snapshots", async t => {
  const dataDir = newDataDir(t)
  const picture = await over('apache', dataDir, { cfg: { snapCount: 100 } }, async port => {
    const work = async (n: number): Promise<void> => {
      const client = await Client.connect(port)
      ok(await client.create(`/ä${n}`))
      for (let i = 0; i < 30; i++) {
        ok(await client.create(`/ä${n}/${i}`, { flags: i % 2 === 0 ? CreateMode.ephemeral : 0 }))
        ok(await client.setData(`/ä${n}/${i}`, 'value'))
      }
      await client.close()
    }
    await Promise.all(Array.from({ length: 10 }, (_, n) => work(n)))
    return dumpTree(port)
  })
  assert.deepEqual(await over('ours', dataDir, {}, dumpTree), picture)
})

void test('digests in an unknown charset are refused, and the advice opens the data', async t => {
  const dataDir = newDataDir(t)
  const jvm = { 'file.encoding': 'windows-1251' }
  const picture = await over('apache', dataDir, { jvm }, async port => {
    const client = await Client.connect(port)
    ok(await client.create('/данные'))
    await client.close()
    return dumpTree(port)
  })
  await assert.rejects(over('ours', dataDir, {}, dumpTree), /start with digest\.enabled=false/)
  const options = { cfg: { 'digest.enabled': false } }
  assert.deepEqual(await over('ours', dataDir, options, dumpTree), picture)
})

void test('a running server restores a snapshot that fails its digest only with a flag', async () => {
  await withServer({}, async server => {
    await new Acknowledged().write(server)
    const { body } = await command(server, 'snapshot')
    const wrong = await withPlantedZnode(body, { keepsDigest: true })
    const refused = await command(server, 'restore', wrong)
    assert.deepEqual([refused.status, await hasPlanted(server)], [500, false])
    assert.match(refused.text, /accept_damage=true/)
    assert.equal((await command(server, 'restore?accept_damage=true', wrong)).status, 200)
    await server.kill()
    await server.start()
    assert.ok(await hasPlanted(server))
  })
})
