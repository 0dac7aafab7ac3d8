/** The procedure of quorum-lost.md: a new voter takes over the remaining data. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { Ensemble } from './ensemble.ts'

const ALONE = [{ kind: 'ours' }] as const
const OPTIONS = { cfg: { standaloneEnabled: false, 'admin.enableServer': true } }
const headers = { Authorization: 'digest a:b' }

void test('a single voter continues from the snapshot of an ensemble, in a later epoch', async () => {
  const lost = await Ensemble.start(ALONE, OPTIONS)
  const fresh = await Ensemble.start(ALONE, OPTIONS)
  try {
    const old = lost.member(1)
    for (let i = 0; i < 3; i++) {
      await old.server.kill()
      await old.server.start()
    }
    const before = await old.connect()
    const created = await before.create('/kept', { data: 'all' })
    ok(created)
    ok(await before.create('/lock', { flags: 1 }))
    const snapshot = await http(old.ports.admin, '/commands/snapshot', { headers })
    assert.equal(snapshot.status, 200)

    const member = fresh.member(1)
    const stranger = await member.connect()
    ok(await stranger.create('/forgotten'))
    const post = { method: 'POST', headers, body: snapshot.body }
    const answer = await http(member.ports.admin, '/commands/restore', post)
    assert.equal(answer.status, 200, answer.text)
    await stranger.raw.closed

    // A client of the lost ensemble returns. Its session has ended, because another client may have
    // held its lock meanwhile. But the member must not refuse it for having seen a newer zxid.
    const holder = await member.connect({ ...before.credentials, lastZxidSeen: created.zxid })
    assert.equal(holder.session.sessionId, 0n)
    const again = await member.connect({ lastZxidSeen: created.zxid })
    assert.deepEqual(ok(await again.getChildren('/')), ['kept', 'zookeeper'])
    ok(await again.create('/new'))
    await member.server.kill()
    await member.server.start()
    const later = await member.connect(again.credentials)
    assert.deepEqual(ok(await later.getChildren('/')), ['kept', 'new', 'zookeeper'])
    for (const client of [before, holder, again, later]) client.destroy()
  } catch (error) {
    lost.keep = true
    fresh.keep = true
    throw error
  } finally {
    await lost.stop()
    await fresh.stop()
  }
})
