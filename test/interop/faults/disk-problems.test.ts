/** What members do and report when disks hang or a majority of them is full. Needs root. */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import {
  type Ensemble,
  type Member,
  OURS,
  type Settings,
  withEnsemble,
} from '../ensemble/ensemble.ts'
import { assertCured, assertSameState } from '../ensemble/state.ts'
import { ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { pause, until, within } from '../harness/wait.ts'
import { SmallDisks } from './disks.ts'
import { checkDiskSupport } from './small-disk.ts'

const NOTICED_MS = 20_000
const HAND_OVER_MS = 70_000
const reason = checkDiskSupport()

interface Scene {
  readonly ensemble: Ensemble
  readonly disks: SmallDisks
  readonly leader: Member
  readonly followers: readonly Member[]
  readonly stalledSeconds: (member: Member) => Promise<number>
}

async function withDisks(
  work: (scene: Scene) => Promise<void>,
  settings: Settings = {},
  diskBytes?: number,
): Promise<void> {
  const disks = new SmallDisks(diskBytes)
  const ports = await freePorts(3)
  const plans = ports.map(port => ({ ...OURS, cfg: { 'metricsProvider.httpPort': port } }))
  const cfg = {
    forceSync: 'yes',
    syncLimit: 12,
    maxSessionTimeout: HAND_OVER_MS,
    // Every disk counts as quick enough for writes on the event loop.
    'fsync.quickms': 20,
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'metricsProvider.httpHost': '127.0.0.1',
    'metricsProvider.className':
      'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    ...settings,
  }
  const stalledSeconds = async ({ id }: Member): Promise<number> => {
    const { text } = await http(ports[id - 1]!, '/metrics')
    return Number(/^zkcluster_log_write_stalled_seconds (\S+)/m.exec(text)?.[1])
  }
  await withEnsemble(plans, { disks, cfg }, async ensemble => {
    const leader = await ensemble.leader()
    const followers = ensemble.members.filter(member => member !== leader)
    try {
      await work({ ensemble, disks, leader, followers, stalledSeconds })
    } finally {
      // A process that waits for a frozen disk cannot be killed.
      for (const member of ensemble.members) disks.of(member).thaw()
    }
  })
}

async function diskProblemOf(member: Member): Promise<string> {
  const { text } = await http(member.ports.admin, '/commands/zabstate')
  return (JSON.parse(text) as { disk_trouble?: string }).disk_trouble ?? ''
}

function awaitDiskProblem(member: Member, text: RegExp): Promise<void> {
  const isReported = async (): Promise<boolean> => text.test(await diskProblemOf(member))
  return until(`member ${member.id} reports ${text}`, isReported, NOTICED_MS, 100)
}

void describe('disk problems', reason === undefined ? {} : { skip: reason }, () => {
  void test('a member serves its clients throughout a short stall of its disk', async () => {
    const work = async ({ disks, leader, followers, stalledSeconds }: Scene): Promise<void> => {
      // A follower is dropped after syncLimit, as with Apache, so its stall is shorter.
      for (const [member, seconds] of [
        [leader, 4],
        [followers[0]!, 1],
      ] as const) {
        const client = await member.connect({ timeOut: 30_000 })
        // After this many quick writes, the event loop would wait for the next one.
        for (let i = 0; i < 100; i++) ok(await client.setData('/', 'before'))
        await disks.of(member).freeze()
        const isLongEnough = async (): Promise<boolean> => {
          ok(await client.setData('/', 'during'))
          return (await stalledSeconds(member)) > seconds
        }
        await until(`the disk stalls for ${seconds} s`, isLongEnough, NOTICED_MS, 100)
        disks.of(member).thaw()
        ok(await client.setData('/', 'after'))
        await client.close()
      }
      assert.equal(leader.logged(/handed over/), undefined)
    }
    await withDisks(work, { tickTime: 2000, syncLimit: 2 })
  })

  void test('a leader whose disk hangs warns, shows it in a gauge, and hands over once its buffer fills', async () => {
    const work = async ({ ensemble, disks, leader, followers, stalledSeconds }: Scene) => {
      const client = await followers[0]!.connect({ timeOut: HAND_OVER_MS })
      for (let i = 0; i < 100; i++) ok(await client.create(`/n${i}`))
      await disks.of(leader).freeze()
      ok(await client.create('/frozen'))
      await until('the stall lasts', async () => (await stalledSeconds(leader)) > 7, NOTICED_MS)
      assert.equal(leader.logged(/handed over/), undefined, 'the others commit without it')
      for (let i = 0; i < 200 && !leader.logged(/handed over/); i++) {
        ok(await client.setData('/frozen', new Uint8Array(500_000)))
        await pause(20)
      }
      await ensemble.awaitServing(followers, HAND_OVER_MS)
      assert.ok(leader.logged(/"warn".*a write of the transaction log does not end/))
      assert.ok(leader.logged(/handed over: the disk of this member hangs/))
      assert.ok((await stalledSeconds(leader)) >= 3)
      assert.match(await diskProblemOf(leader), /hangs/)
      ok(await client.create('/handed-over'))
      await client.close()
      disks.of(leader).thaw()
      await ensemble.awaitServing(ensemble.members)
      await assertSameState(ensemble)
      await until('the gauge is 0', async () => (await stalledSeconds(leader)) === 0)
    }
    await withDisks(work, { memoryLimitInMb: 256 }, 1 << 28)
  })

  void test('if all disks hang, all members warn and the leader does not hand over', async () => {
    await withDisks(async ({ ensemble, disks, leader, stalledSeconds }) => {
      const client = await leader.connect({ timeOut: 10_000 })
      for (const member of ensemble.members) await disks.of(member).freeze()
      const written = client.create('/frozen')
      for (const member of ensemble.members) await awaitDiskProblem(member, /hangs/)
      await until('the stall lasts', async () => (await stalledSeconds(leader)) > 4, 5000, 100)
      for (const member of ensemble.members) disks.of(member).thaw()
      ok(await written)
      await client.close()
      assert.equal(leader.logged(/handed over/), undefined)
    })
  })

  void test('with a majority nearly full reads go on; when it is full its members say so', async () => {
    await withDisks(async ({ ensemble, disks, leader, followers }) => {
      for (const member of followers) disks.of(member).fillUpTo(1 << 20)
      await awaitDiskProblem(leader, /writes are refused until voters have free disk space/)
      for (const member of ensemble.members) {
        const client = await member.connect()
        assert.notEqual((await client.create('/refused')).err, 0)
        ok(await client.getData('/'))
        await client.close()
      }
      // Sessions cannot be refused, and take what is left of the last block.
      const openSession = (): Promise<void> =>
        within(leader.connect(), 'a session', 500).then(
          client => client.destroy(),
          () => undefined,
        )
      const isOut = async (): Promise<boolean> => {
        // A file system may free blocks that it had reserved for the last writes.
        for (const member of followers) disks.of(member).fill()
        await Promise.all(Array.from({ length: 10 }, openSession))
        return (await leader.srvr()) === undefined
      }
      await until('the ensemble stops', isOut, 2 * NOTICED_MS, 1)
      for (const member of followers) {
        await awaitDiskProblem(member, /is full: this member serves again when it has free space/)
        await until('it is logged', () => member.logged(/does not serve.*is full/) !== undefined)
        disks.of(member).freeSpace()
      }
      await ensemble.awaitServing(ensemble.members)
      for (const member of ensemble.members) await awaitDiskProblem(member, /^$/)
      await assertSameState(ensemble)
      await assertCured(ensemble)
    })
  })
})
