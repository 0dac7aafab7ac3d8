/** A learner that needs longer than initLimit to write a snapshot stays connected. Needs root. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { checkDiskSupport, SmallDisk } from './small-disk.ts'

const reason = checkDiskSupport()
const OPTIONS = { cfg: { initLimit: 8 }, jvm: { 'zookeeper.forceSnapshotSync': true } }

void test('a snapshot of 40 MB on a disk of 5 MB/s', { skip: reason ?? false }, async () => {
  await withEnsemble([OURS, OURS, OURS], OPTIONS, async ensemble => {
    const leader = await ensemble.leader()
    const learner = ensemble.members.find(member => member !== leader)!
    await learner.server.kill()
    const client = await leader.connect()
    const data = new Uint8Array(1_000_000)
    for (let i = 0; i < 40; i++) ok(await client.create(`/n${i}`, { data }))
    await client.close()
    const disk = await SmallDisk.mount(learner.dataDir)
    try {
      writeFileSync(join(learner.dataDir, 'myid'), `${learner.id}\n`)
      await learner.server.launch()
      disk.slowDown(learner.server.pid, { bytes: 5_000_000 })
      await ensemble.awaitServing(ensemble.members)
      assert.equal(leader.logged(/silent too long/), undefined)
    } finally {
      await learner.server.kill()
      await disk.unmount()
    }
  })
})
