import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Timers } from '../../../lib/base/ports.ts'
import { NO_ZXID, zxid } from '../../../lib/wire/ids.ts'
import type { LeaderDisk } from '../../delays/hand-over-rule.ts'
import { type Keys, TestMember } from '../../pipeline/testing/member.ts'
import { dataDirs } from '../../storage/file-names.ts'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import type { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import {
  noCompression,
  promptTimers,
  RecordingLog,
  settle,
} from '../../storage/testing/fixtures.ts'
import { Housekeeping } from './housekeeping.ts'

const SIZE_BYTES: number = 1 << 30
const VALID = Uint8Array.from([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x2f])
/** Time between two checks of the disk. */
const CHECK_MS = 500

class Scene {
  readonly member: TestMember
  readonly disk = new MemoryDisk()
  readonly housekeeping: Housekeeping
  freeBytes: number = SIZE_BYTES
  /** What the member last told the rule for hand-overs about its disk. */
  reviewed: LeaderDisk | undefined = undefined
  hasSuccessor = true
  isLooking = false
  fullVoters: readonly number[] = []
  readonly log = new RecordingLog()
  readonly writer = { writingForMs: 0, durableZxid: NO_ZXID, pendingBytes: 0 }
  #nowMs = 0
  readonly #every: { readonly ms: number; readonly callback: () => void }[] = []

  constructor(config: Keys = {}, serverId?: number) {
    this.member = new TestMember({ config, ...(serverId === undefined ? {} : { serverId }) })
    this.disk.space = async () => ({ sizeBytes: SIZE_BYTES, freeBytes: this.freeBytes })
    const every: Timers['every'] = (ms, callback) => {
      this.#every.push({ ms, callback })
      return { cancel: () => undefined }
    }
    const snapshots = {
      checkSize: () => {},
      remove: (work: () => unknown) => work(),
    } as unknown as SnapshotKeeper
    this.housekeeping = new Housekeeping(
      this.member.pipeline,
      snapshots,
      dataDirs('/data'),
      {
        disk: this.disk,
        compression: noCompression,
        timers: { ...promptTimers, every },
        log: this.log,
      },
      {
        reviewLeadership: disk => {
          this.reviewed = disk
          return this.hasSuccessor
        },
        hasOthers: () => true,
        fullVoters: () => this.fullVoters,
        isLooking: () => this.isLooking,
        writer: () => this.writer,
      },
    )
    this.housekeeping.start()
  }

  async pass(ms: number): Promise<void> {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs; ) {
      this.#nowMs += CHECK_MS
      this.member.clock.nowMs += CHECK_MS
      this.member.pipeline.cycle(() => undefined)
      for (const { ms: each, callback } of this.#every) if (this.#nowMs % each === 0) callback()
      await settle()
    }
  }

  /** The write in progress does not end for this long. */
  async hang(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= CHECK_MS) {
      this.writer.writingForMs += CHECK_MS
      await this.pass(CHECK_MS)
    }
  }

  count(event: RegExp): number {
    return this.log.events.filter(each => event.test(each)).length
  }

  get takesWrites(): boolean {
    const { limits, ports } = this.member.pipeline
    return limits.takesWrite(1, ports.clock.monotonicMs())
  }
}

test('a standalone member without disk space refuses writes until there is space', async () => {
  const scene = new Scene()
  scene.hasSuccessor = false
  await scene.pass(1000)
  assert.equal(scene.takesWrites, true)
  scene.freeBytes = 0
  await scene.pass(CHECK_MS)
  assert.equal(scene.takesWrites, false)
  scene.freeBytes = SIZE_BYTES
  await scene.pass(CHECK_MS)
  assert.equal(scene.takesWrites, true)
})

test('a leader without disk space accepts writes only for a moment while it hands over', async () => {
  const scene = new Scene({}, 1)
  const { pipeline } = scene.member
  scene.freeBytes = 0
  for (const time of ['first', 'second']) {
    pipeline.role = 'leader'
    await scene.pass(1000)
    assert.deepEqual([scene.reviewed?.isNearlyFull, scene.takesWrites], [true, true], time)
    await scene.pass(3000)
    assert.equal(scene.takesWrites, false, 'no successor has taken over')
    pipeline.role = 'learner'
    await scene.pass(CHECK_MS)
    assert.equal(scene.takesWrites, true, 'its leader may have disk space')
  }
})

test('a leader without a successor refuses writes at once', async () => {
  const scene = new Scene({}, 1)
  scene.member.pipeline.role = 'leader'
  scene.hasSuccessor = false
  await scene.pass(CHECK_MS)
  scene.freeBytes = 0
  await scene.pass(CHECK_MS)
  assert.equal(scene.takesWrites, false)
  assert.match(scene.housekeeping.diskProblem ?? '', /nearly full, so writes are refused/)
})

test('a leader refuses writes while no quorum has disk space', async () => {
  const scene = new Scene({}, 1)
  scene.member.pipeline.role = 'leader'
  scene.fullVoters = [2, 3]
  await scene.pass(2000)
  assert.deepEqual([scene.takesWrites, scene.count(/too few voters/)], [false, 1])
  assert.match(scene.housekeeping.diskProblem ?? '', /writes are refused .*: member 2, member 3$/)
  scene.fullVoters = []
  await scene.pass(CHECK_MS)
  assert.deepEqual([scene.takesWrites, scene.housekeeping.diskProblem], [true, undefined])
})

test('a hanging disk counts against a leader only while the others commit without it', async () => {
  const scene = new Scene({ tickTime: 2000, syncLimit: 5 }, 1)
  const { pipeline } = scene.member
  pipeline.role = 'leader'
  scene.writer.durableZxid = pipeline.database.lastZxid
  await scene.hang(40_000)
  assert.deepEqual(
    [scene.reviewed?.overtakenMs, scene.count(/does not end/)],
    [0, 2],
    'all disks hang',
  )
  assert.match(scene.housekeeping.diskProblem ?? '', /hangs: .* 40 s ago/)
  pipeline.database.lastZxid = zxid(pipeline.database.lastZxid + 1n)
  await scene.hang(5000)
  assert.deepEqual(scene.reviewed, { isNearlyFull: false, overtakenMs: 5000, hasBacklog: false })
  scene.writer.pendingBytes = pipeline.memory.unwrittenMaxBytes
  await scene.hang(CHECK_MS)
  assert.equal(scene.reviewed?.hasBacklog, true)
})

test('a leader whose disk is slower than the others, but works, starts anew with each write', async () => {
  const scene = new Scene({ tickTime: 2000, syncLimit: 5 }, 1)
  scene.member.pipeline.role = 'leader'
  scene.member.pipeline.database.lastZxid = zxid(100n)
  for (let write = 1n; write < 10n; write++) {
    Object.assign(scene.writer, { writingForMs: 0, durableZxid: zxid(write) })
    await scene.hang(4000)
    assert.equal(scene.reviewed?.overtakenMs, 4000 - CHECK_MS)
  }
})

test('data that was set aside is reported again and again, until its folder is removed', async () => {
  const scene = new Scene()
  const folder = '/data/set-aside/2026-12-22T01-08-01Z'
  scene.disk.poke(`${folder}/about.txt`, VALID)
  await scene.pass(5000)
  assert.deepEqual(scene.housekeeping.setAside.folders, [folder])
  scene.member.clock.nowMs += 590_000
  await scene.pass(10_000)
  assert.equal(scene.count(/ensemble may not have/), 2)
  await scene.disk.removeDir(folder)
  await scene.pass(5000)
  assert.deepEqual(scene.housekeeping.setAside.folders, [])
})

test('old files are purged after a snapshot, unless purging is off', async () => {
  for (const [interval, left] of [
    [0, 5],
    [1, 3],
  ] as const) {
    const scene = new Scene({ 'autopurge.purgeInterval': interval })
    await settle()
    for (let i = 1; i <= 5; i++) scene.disk.poke(`/data/version-2/snapshot.${i}`, VALID)
    scene.housekeeping.snapshotTaken()
    await settle()
    const names = await scene.disk.list('/data/version-2')
    assert.equal(names.filter(name => name.startsWith('snapshot.')).length, left)
  }
})

test('a connection without a session is closed after its timeout, and others stay open', async () => {
  const scene = new Scene()
  const { member } = scene
  const [silent, connected] = [member.open(), member.connect(40_000)]
  const { client, tickTimeMs } = member.pipeline.config
  await scene.pass(client.sessionlessTimeoutMs)
  assert.deepEqual([silent.isOpen, connected.isOpen], [true, true])
  await scene.pass(tickTimeMs)
  assert.deepEqual([silent.isOpen, connected.isOpen], [false, true])
})

for (const hours of [0, 1]) {
  test(`a full disk ${hours > 0 ? 'causes a purge' : 'deletes nothing if purging is off'}`, async () => {
    const scene = new Scene({ 'autopurge.purgeInterval': hours })
    await scene.pass(1000)
    for (let i = 1; i <= 5; i++) scene.disk.poke(`/data/version-2/snapshot.${i}`, VALID)
    scene.freeBytes = 0
    await scene.pass(5000)
    assert.equal(
      scene.disk.paths.filter(path => path.includes('snapshot.')).length,
      hours > 0 ? 3 : 5,
    )
  })
}

test('a purge runs at its interval, also without a new snapshot', async () => {
  const scene = new Scene({ 'autopurge.purgeInterval': '10s', 'autopurge.snapRetainCount': 4 })
  const count = () => scene.disk.paths.filter(path => path.includes('snapshot.')).length
  await scene.pass(1000)
  for (let i = 1; i <= 6; i++) scene.disk.poke(`/data/version-2/snapshot.${i}`, VALID)
  await scene.pass(8500)
  assert.equal(count(), 6)
  await scene.pass(3000)
  assert.equal(count(), 4)
})

test('a hanging disk disconnects clients after half of syncLimit, but only between two roles', async () => {
  for (const isLooking of [true, false]) {
    const scene = Object.assign(new Scene({}, 1), { isLooking })
    const client = scene.member.connect(40_000)
    await scene.hang(4500)
    assert.ok(client.isOpen)
    await scene.hang(500)
    assert.equal(client.isOpen, !isLooking)
  }
})

test('a member that waits for disk space says so, and stops waiting when it stops', async () => {
  const scene = new Scene({}, 1)
  await settle()
  scene.freeBytes = 0
  const wait = scene.housekeeping.space.waitForSpace()
  await scene.hang(3000)
  assert.match(scene.housekeeping.diskProblem ?? '', /is full/)
  assert.deepEqual([scene.count(/does not serve/), scene.count(/does not end/)], [1, 0])
  scene.housekeeping.stop()
  assert.equal(await wait, false)
})

test('a member must not block on its disk if it leads others, or serves clients or observers', () => {
  for (const [role, observerMasterPort, hasClient, expected] of [
    ['standalone', 0, true, false],
    ['leader', 0, false, true],
    ['learner', 0, false, false],
    ['learner', 0, true, true],
    ['learner', 2191, false, true],
  ] as const) {
    const { housekeeping, member } = new Scene(
      observerMasterPort > 0 ? { observerMasterPort } : {},
      1,
    )
    if (hasClient) member.open()
    member.pipeline.role = role
    housekeeping.decideOnWrites()
    assert.equal(housekeeping.servesWithoutDisk, expected, role)
  }
})

test('the pause monitor reports a pause once', async () => {
  const scene = new Scene({ 'jvm.pause.monitor': true })
  for (const [pauseMs, reports] of [
    [1000, 0],
    [1001, 1],
    [0, 1],
    [20_000, 2],
  ] as const) {
    scene.member.clock.nowMs += pauseMs
    await scene.pass(1000)
    assert.equal(scene.count(/has paused/), reports)
  }
})

test('a full tree is reported once, and counts as full until it is 5 % below the limit', async () => {
  const scene = new Scene()
  const { database, memory } = scene.member.pipeline
  for (const [factor, problem] of [
    [1.02, /^none/],
    [1, /member 3 has memory.*are refused/],
    [1.02, /will soon be refused/],
    [1.1, /^none/],
  ] as const) {
    memory.tree.ofOthers = { member: 3, bytes: database.tree.footprintBytes * factor }
    await scene.pass(CHECK_MS)
    scene.member.settle()
    assert.match(scene.housekeeping.memory.problem ?? 'none', problem)
  }
  assert.deepEqual([scene.count(/memory is short/), scene.count(/free memory again/)], [1, 1])
})
