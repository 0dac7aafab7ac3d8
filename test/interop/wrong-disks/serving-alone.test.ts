/** What a server does if it would serve data or sessions that belong to another time or place. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { Client, ok } from '../harness/client.ts'
import { over } from '../storage/disk.ts'
import { Acknowledged, command, withServer } from '../storage/remedies.ts'

void test('a voter without its server lines serves alone only after a confirmation', async () => {
  await withEnsemble([OURS, OURS], {}, async ensemble => {
    const { dataDir, server } = ensemble.member(1)
    const written = new Acknowledged()
    await written.write(server)
    await server.terminate()
    const read = (port: number) => written.assertReadAt({ port })
    await assert.rejects(over('ours', dataDir, {}, read), /voters 1, 2.*allowSingleServer=true/)
    await over('ours', dataDir, { jvm: { 'zookeeper.allowSingleServer': true } }, read)
    await over('ours', dataDir, {}, read)
  })
})

void test('a restore ends the sessions of the backup, and frees their locks', async () => {
  await withServer({}, async server => {
    const holder = await Client.connect(server.port, { timeOut: 30_000 })
    ok(await holder.create('/lock', { flags: CreateMode.ephemeral }))
    const backup = await command(server, 'snapshot')
    assert.equal((await command(server, 'restore', backup.body)).status, 200)
    await holder.raw.closed
    for (const isRestarted of [false, true]) {
      if (isRestarted) {
        await server.kill()
        await server.start()
      }
      const again = await Client.connect(server.port, holder.credentials)
      assert.equal(again.session.sessionId, 0n)
      again.destroy()
      const other = await Client.connect(server.port)
      assert.equal((await other.exists('/lock')).err, ErrorCode.noNode)
      await other.close()
    }
  })
})
