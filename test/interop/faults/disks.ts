/** Faults of disks while clients write: full disks and slow ones. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Disks, Ensemble, Member, Place } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { pause, poll, until } from '../harness/wait.ts'
import type { FaultInjector } from './nemesis.ts'
import { SmallDisk, type Speed } from './small-disk.ts'
import { awaitProgress, type Record } from './worker.ts'

const NOTICED_MS = 15_000
const LEFT = /disk: it is full/
const SLOW_MS = 3000

/** Gives every member its own disk. */
export class SmallDisks implements Disks {
  readonly #disks = new Map<number, SmallDisk>()
  readonly #sizeBytes: number | undefined

  constructor(sizeBytes?: number) {
    this.#sizeBytes = sizeBytes
  }

  async prepare(places: readonly Place[]): Promise<void> {
    for (const { id, dataDir } of places) {
      this.#disks.set(id, await SmallDisk.mount(dataDir, this.#sizeBytes))
      writeFileSync(join(dataDir, 'myid'), `${id}\n`)
    }
  }

  of(member: Member): SmallDisk {
    const disk = this.#disks.get(member.id)
    if (disk === undefined) throw new Error(`member ${member.id} has no disk of its own`)
    return disk
  }

  async stop(): Promise<void> {
    for (const disk of this.#disks.values()) await disk.unmount()
    this.#disks.clear()
  }
}

interface DiskScene {
  readonly ensemble: Ensemble
  readonly disks: SmallDisks
  readonly record: Record
}

/**
 * Fills the disk of one member of each role in turn. The member takes part again as soon as there
 * is space, without a restart.
 */
export class FullDisks implements FaultInjector {
  readonly done: string[] = []
  readonly #scene: DiskScene

  constructor(scene: DiskScene) {
    this.#scene = scene
  }

  async run(): Promise<void> {
    await awaitProgress(this.#scene, 50)
    for (const mode of ['follower', 'leader'] as const) {
      const [victim] = await this.#scene.ensemble.inMode(mode)
      assert.ok(victim !== undefined, `there is a ${mode}`)
      await this.#fillUp(victim, mode)
    }
  }

  assertAlive(): void {
    for (const { id, server } of this.#scene.ensemble.members) {
      assert.ok(server.isRunning, `member ${id} runs`)
    }
  }

  async #fillUp(victim: Member, mode: string): Promise<void> {
    const { ensemble, disks } = this.#scene
    const { server, id } = victim
    const { pid } = server
    const left = victim.countLogged(LEFT)
    this.done.push(`the disk of the ${mode}, ${id}, is full`)
    disks.of(victim).fill()
    await until(`member ${id} leaves`, () => victim.countLogged(LEFT) > left, NOTICED_MS)
    await poll(`member ${id} logs the reason`, async () => victim.logged(/the disk is nearly full/))
    await ensemble.awaitServing(ensemble.members.filter(member => member !== victim))
    await awaitProgress(this.#scene, 100)
    disks.of(victim).freeSpace()
    await ensemble.awaitServing(ensemble.members)
    await awaitProgress(this.#scene, 100)
    assert.equal(server.pid, pid, `member ${id} was not restarted`)
  }
}

/** Few writes per second: a worn-out or overloaded disk. */
const SLOW: Speed = { writes: 2 }
/**
 * On such a disk, a commit takes 1.5 to 3 seconds, and a request may have to wait for two of them.
 * The workers give up sooner, so it takes a client with a longer timeout to see the commits.
 */
const PATIENT_SESSION_MS = 10_000
/** A write above this limit is logged as slow. Members with healthy disks hardly ever exceed it. */
export const SLOW_WRITE_MS = 400
/** One block takes longer than the leader waits for an answer. */
const STANDING: Speed = { bytes: 256 }

/**
 * The disks of some members are slow or hang. Nothing is lost, and all members synchronise again.
 */
export class SlowDisks implements FaultInjector {
  readonly done: string[] = []
  readonly #scene: DiskScene

  constructor(scene: DiskScene) {
    this.#scene = scene
  }

  async run(): Promise<void> {
    const { ensemble } = this.#scene
    await awaitProgress(this.#scene, 50)
    // The other members are a quorum, so a slow member delays no client.
    for (const speed of [SLOW, STANDING]) {
      const { leader, followers } = await this.#roles()
      for (const members of [followers.slice(0, 1), [leader]])
        await this.#during(members, speed, () => awaitProgress(this.#scene, 100))
    }
    // Now every commit needs a slow disk, but each must still succeed.
    const { leader, followers } = await this.#roles()
    const patient = await leader.connect({ timeOut: PATIENT_SESSION_MS })
    await this.#during(followers, SLOW, async () => {
      for (let i = 0; i < 3; i++) ok(await patient.create(`/slow-${i}`))
      await patient.close()
    }).finally(() => patient.destroy())
    await ensemble.awaitServing(ensemble.members)
  }

  assertAlive(): void {
    for (const { id, server } of this.#scene.ensemble.members) {
      assert.ok(server.isRunning, `member ${id} runs\n${server.logTail()}`)
      assert.doesNotMatch(server.log, /"level":"error"/)
    }
  }

  /** Looks up the roles again, because a leader whose disk hung may have been replaced. */
  async #roles(): Promise<{ readonly leader: Member; readonly followers: readonly Member[] }> {
    const { ensemble } = this.#scene
    const leader = await ensemble.awaitServing(ensemble.members)
    return { leader, followers: ensemble.members.filter(member => member !== leader) }
  }

  async #during(
    members: readonly Member[],
    speed: Speed,
    awaitWrites: () => Promise<void>,
  ): Promise<void> {
    const { disks } = this.#scene
    const names = members.map(({ id }) => id).join(', ')
    this.done.push(`slow, ${JSON.stringify(speed)}: ${names}`)
    const before = members.map(countSlowWrites)
    try {
      for (const member of members) disks.of(member).slowDown(member.server.pid, speed)
      await awaitWrites()
      await pause(SLOW_MS)
    } finally {
      for (const member of members) disks.of(member).speedUp()
    }
    await awaitProgress(this.#scene, 100)
    // Without slow writes in the member's log, the test would prove nothing.
    for (const [i, member] of members.entries()) {
      await until(
        `member ${member.id} has logged slow writes`,
        () => countSlowWrites(member) > (before[i] ?? 0),
        NOTICED_MS,
      )
    }
  }
}

function countSlowWrites(member: Member): number {
  return member.countLogged(/slow write of the transaction log/)
}
