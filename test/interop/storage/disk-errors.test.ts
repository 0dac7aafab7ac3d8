/** One error of each kind is injected into the system calls of real members. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import {
  FILE_ERROR_KINDS,
  type FileErrorKind,
  typicalCodeOf,
} from '../../../lib/base/file-errors.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { EXIT_STORAGE } from '../../../node/io/process/exit-codes.ts'
import { REACTIONS } from '../../../node/storage/error-reactions.ts'
import { Ensemble, loopback, OURS, type Route, withEnsemble } from '../ensemble/ensemble.ts'
import { Client } from '../harness/client.ts'
import type { Server } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { Calls, FailingCalls, NEEDS_LINUX } from './failing-calls.ts'
import { Acknowledged, adminText, command, WITH_ADMIN, withServer } from './remedies.ts'

const WAITING: readonly FileErrorKind[] = ['full', 'quota']
const KEEPING: readonly FileErrorKind[] = ['missing', 'stale']
const STOPPING = FILE_ERROR_KINDS.filter(kind => ![...WAITING, ...KEEPING].includes(kind))
/** Several of the member's checks of its disk, and one test file. */
const SOME_CHECKS_MS = 2500
const FORCE_SNAPSHOTS = { 'zookeeper.forceSnapshotSync': true }

function reports(server: Server, name: string, text: RegExp): Promise<void> {
  return until(`${name} says ${text}`, async () => text.test(await adminText(server, name)), 15_000)
}

function routeWith(calls: FailingCalls): Route {
  return {
    prepare: async () => undefined,
    addressesOf: (_, { ports }) => loopback(ports),
    isSameForAll: true,
    prefixOf: () => calls.prefix,
    stop: () => undefined,
  }
}

void describe('a standalone server', { skip: NEEDS_LINUX }, () => {
  for (const code of WAITING.map(typicalCodeOf)) {
    void test(`waits after ${code}, serves reads, and continues when there is space`, async t => {
      const calls = await FailingCalls.during(t)
      await withServer({ prefix: calls.prefix }, async server => {
        const written = new Acknowledged()
        await written.write(server)
        const [reader, writer] = [
          await Client.connect(server.port),
          await Client.connect(server.port),
        ]
        calls.fail(code, Calls.growth, server.dataDir)
        let isAnswered = false
        const waiting = written.attempt(writer).finally(() => (isAnswered = true))
        await reports(server, 'zabstate', new RegExp(`is full.*${code}`))
        await pause(SOME_CHECKS_MS)
        await written.assertReadBy(reader)
        assert.equal(isAnswered, false)
        assert.doesNotMatch(server.log, /there is disk space again/)
        calls.heal()
        assert.equal(await waiting, true)
        for (const client of [reader, writer]) await client.close()
        await written.assertCured(server)
      })
    })
  }

  for (const [code, isIdle] of [
    ['ESTALE', true],
    ['ESTALE', false],
    ['ENOENT', false],
  ] as const) {
    void test(`keeps the last copy after ${code} ${isIdle ? 'while idle' : 'in a write'}`, async t => {
      const calls = await FailingCalls.during(t)
      await withServer({ prefix: calls.prefix }, async server => {
        const written = new Acknowledged()
        await written.write(server)
        const client = await Client.connect(server.port)
        calls.fail(code, isIdle ? Calls.all : Calls.changes, server.dataDir)
        if (!isIdle) assert.equal(await written.attempt(client), false)
        await reports(server, 'zabstate', new RegExp(`has lost files.*${code}`))
        client.destroy()
        calls.fail(code, Calls.all, server.dataDir)
        for (const name of ['ok_to_stop', 'diagnostics', 'monitor', 'dirs']) {
          assert.match(await adminText(server, name), /"error" ?: ?null/, name)
        }
        assert.match(await adminText(server, 'ok_to_stop'), /has lost files/)
        assert.doesNotMatch(server.log, /Unknown system error/)
        assert.equal((await command(server, 'save')).status, 500)
        assert.equal((await command(server, 'snapshot')).status, 200)
        await written.assertReadAt(server)
        calls.heal()
        assert.equal((await command(server, 'save')).status, 200)
        await written.assertCured(server)
      })
    })
  }

  void test('stops after every other kind of error, and logs the remedy', async t => {
    const calls = await FailingCalls.during(t)
    await withServer({ prefix: calls.prefix }, async server => {
      const written = new Acknowledged()
      for (const kind of STOPPING) {
        const code = typicalCodeOf(kind)
        await written.write(server)
        const client = await Client.connect(server.port)
        calls.fail(code, Calls.changes, server.dataDir)
        assert.equal(await written.attempt(client), false, kind)
        await until(`the server stops after ${code}`, () => !server.isRunning)
        assert.equal(server.exitCode, EXIT_STORAGE, kind)
        const line = server.log.split('\n').findLast(each => each.includes('storage failed')) ?? ''
        assert.ok(line.includes(`${code}: `) && line.includes(REACTIONS[kind].remedy), line)
        calls.heal()
        await server.start()
      }
      await written.assertCured(server)
    })
  })

  // A single write is made on the main thread if the disk is quick, and otherwise in the pool.
  for (const fsyncQuickMs of [0, 20]) {
    void test(`doesn't load a write whose sync has failed (fsyncQuickMs=${fsyncQuickMs})`, async t => {
      const calls = await FailingCalls.during(t)
      await withServer(
        { prefix: calls.prefix, cfg: { 'fsync.quickms': fsyncQuickMs } },
        async server => {
          const written = new Acknowledged()
          const client = await Client.connect(server.port)
          for (let i = 0; i < 40; i++) assert.ok(await written.attempt(client))
          calls.fail('EIO', Calls.syncs, server.dataDir)
          await assert.rejects(client.create('/only-in-the-page-cache'))
          await until('the server stops', () => !server.isRunning)
          calls.heal()
          await server.start()
          const reader = await Client.connect(server.port)
          assert.equal((await reader.exists('/only-in-the-page-cache')).err, ErrorCode.noNode)
          await reader.close()
          await written.assertCured(server)
        },
      )
    })
  }
})

void test('a follower outlasts a used-up quota and a stale folder', {
  skip: NEEDS_LINUX,
}, async t => {
  const calls = await FailingCalls.during(t)
  const route = routeWith(calls)
  await withEnsemble([OURS, OURS, OURS], { cfg: WITH_ADMIN, route }, async ensemble => {
    const written = new Acknowledged()
    const leader = (await ensemble.leader()).server
    const { server } = (await ensemble.inMode('follower'))[0]!
    const { pid } = server
    await written.write(server)

    calls.fail('EDQUOT', Calls.growth, server.dataDir)
    await written.write(leader)
    await reports(server, 'zabstate', /is full.*EDQUOT/)
    await pause(SOME_CHECKS_MS)
    await written.write(leader)
    assert.doesNotMatch(server.log, /there is disk space again/)
    calls.heal()
    await ensemble.awaitServing(ensemble.members)
    await written.assertReadAt(server)

    calls.fail('ESTALE', Calls.all, server.dataDir)
    await reports(server, 'zabstate', /has lost files.*ESTALE/)
    await written.write(leader)
    calls.heal()
    assert.equal((await command(server, 'save')).status, 200)
    await ensemble.awaitServing(ensemble.members)
    assert.deepEqual([server.isRunning, server.pid], [true, pid])
    await written.assertCured(server)
  })
})

for (const standaloneEnabled of [true, false]) {
  const who = standaloneEnabled ? 'a standalone server' : 'a single voter'
  void test(`${who} may not stop while it waits for its quota`, { skip: NEEDS_LINUX }, async t => {
    const calls = await FailingCalls.during(t)
    const cfg = { ...WITH_ADMIN, standaloneEnabled }
    const ensemble = await Ensemble.prepare([OURS], { cfg, route: routeWith(calls) })
    await ensemble.during(async () => {
      const { server, ports } = ensemble.member(1)
      const written = new Acknowledged()
      await server.start()
      await written.write(server)
      const okToStop = () => typed(server.connectString, [`ok-to-stop --admin-port ${ports.admin}`])
      for (const refused of [Calls.longWrites, Calls.growth]) {
        const client = await Client.connect(server.port)
        calls.fail('EDQUOT', refused, server.dataDir)
        const waiting = written.attempt(client)
        await reports(server, 'zabstate', /is full.*EDQUOT/)
        const { out } = await okToStop()
        assert.match(out, /may not stop.*could not write after a restart.*EDQUOT/s, refused)
        calls.heal()
        await waiting
        client.destroy()
        await reports(server, 'zabstate', /^(?!.*disk_trouble)/s)
        await until('it serves', async () => (await ensemble.member(1).srvr()) !== undefined)
        await written.write(server)
        assert.doesNotMatch((await okToStop()).out, /could not write/, refused)
      }
      await written.assertCured(server)
    })
  })
}

void test('a follower without room for a snapshot stops, and joins once it has room', {
  skip: NEEDS_LINUX,
}, async t => {
  const calls = await FailingCalls.during(t)
  const options = { cfg: WITH_ADMIN, route: routeWith(calls), jvm: FORCE_SNAPSHOTS }
  await withEnsemble([OURS, OURS, OURS], options, async ensemble => {
    const written = new Acknowledged()
    const leader = (await ensemble.leader()).server
    const follower = (await ensemble.inMode('follower'))[0]!
    const { server } = follower
    for (const kind of WAITING) {
      const code = typicalCodeOf(kind)
      await server.kill()
      await written.write(leader)
      calls.fail(code, Calls.growth, join(server.dataDir, 'version-2', 'received.'))
      await server.launch()
      await until(`the follower stops after ${code}`, () => !server.isRunning, 30_000)
      assert.equal(server.exitCode, EXIT_STORAGE, kind)
      const line = follower.logged(/storage failed/) ?? ''
      assert.ok(line.includes(`${code}: `) && line.includes(REACTIONS[kind].remedy), line)
      calls.heal()
      await server.start()
    }
    await written.assertCured(server)
  })
})
