/**
 * Test helpers that build the disk of a member with some history, and that simulate a power loss at
 * every step of an operation.
 */
import { counterOf, epochOf, makeZxid, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { LogWriter } from '../log/log-writer.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { startSnapshot } from '../snapshots/snapshot.ts'
import { frozenClock, newDatabase, noCompression, promptTimers, settle, txnOf } from './fixtures.ts'

export const DIR = '/data/version-2'

export interface Past {
  /**
   * The zxids of the logged transactions. Each transaction creates the znode that `pathOf` names.
   */
  readonly zxids: readonly Zxid[]
  /** A new log file is started after each of these zxids. */
  readonly rolls: readonly Zxid[]
  readonly snapshots: readonly Zxid[]
  /**
   * Returns the digest that a transaction records, given the real digest of the tree. If this is
   * absent, digests are disabled.
   */
  readonly digestAt?: (id: Zxid, digest: bigint) => bigint | null
}

/** A zxid of epoch 1. */
export function at(counter: number): Zxid {
  return makeZxid(1, counter)
}

export function pathOf(id: Zxid): string {
  return `/n${epochOf(id) === 1 ? '' : `${epochOf(id)}-`}${counterOf(id)}`
}

/**
 * Builds a member's disk with the transactions 1 to `count` in epoch 1. A new log file starts after
 * each number in `rolls`, and a snapshot is taken at each number in `snapshots`.
 */
export function member(
  count: number,
  rolls: readonly number[],
  snapshots: readonly number[],
): Promise<MemoryDisk> {
  return memberWith({
    zxids: Array.from({ length: count }, (_, i) => at(i + 1)),
    rolls: rolls.map(at),
    snapshots: snapshots.map(counter => (counter === 0 ? zxid(0n) : at(counter))),
  })
}

export async function memberWith(past: Past): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const database = newDatabase()
  const snapshotIfDue = async (id: Zxid): Promise<void> => {
    if (!past.snapshots.includes(id)) return
    const compression = noCompression
    const method = 'plain'
    await startSnapshot({ disk, dir: DIR, database, method, compression, timers: promptTimers })
      .done
  }
  await snapshotIfDue(zxid(0n))
  const log = new LogWriter({
    disk,
    dir: DIR,
    lastZxid: zxid(0n),
    preAllocSizeBytes: 1_024,
    txnLogSizeLimitBytes: 0,
    forceSync: true,
    clock: frozenClock,
    onDurable: () => undefined,
    onFailure: error => {
      throw error
    },
  })
  for (const id of past.zxids) {
    const body = createRecord({
      type: OpCode.create,
      path: pathOf(id),
      data: null,
      acl: OPEN_ACL,
      ephemeral: false,
      parentCVersion: database.tree.nodeCount,
      ttlMs: 0,
    })
    database.apply(txnOf(id, body))
    log.append(txnOf(id, body, past.digestAt?.(id, database.tree.digest) ?? null))
    log.flush()
    if (past.rolls.includes(id)) log.roll()
    await snapshotIfDue(id)
  }
  await log.close()
  await settle()
  return disk
}

/** A disk that loses power after `changesLeft` more changes to files or directories. */
class FragileDisk extends MemoryDisk {
  changesLeft = Number.MAX_SAFE_INTEGER
  override async writeFile(
    file: string,
    bytes: Uint8Array,
    options: { sync: boolean },
  ): Promise<void> {
    this.#spend()
    await super.writeFile(file, bytes, options)
  }
  override async overwrite(
    file: string,
    bytes: Uint8Array,
    options: { sync: boolean },
  ): Promise<void> {
    this.#spend()
    await super.overwrite(file, bytes, options)
  }
  override async remove(file: string): Promise<void> {
    this.#spend()
    await super.remove(file)
  }
  override async removeDir(dir: string): Promise<void> {
    this.#spend()
    await super.removeDir(dir)
  }
  override async truncate(file: string, size: number): Promise<void> {
    this.#spend()
    await super.truncate(file, size)
  }
  override async rename(from: string, to: string): Promise<void> {
    this.#spend()
    await super.rename(from, to)
  }
  override async syncDir(dir: string): Promise<void> {
    this.#spend()
    await super.syncDir(dir)
  }
  #spend(): void {
    if (this.changesLeft-- <= 0) throw new Error('power lost')
  }
}

/**
 * Runs `work` repeatedly, each time on a fresh copy of `source`, and simulates a power loss. Each
 * run allows one more change to the disk before the power fails. `check` is called with the disk
 * after each power loss. Returns the number of runs that were interrupted before `work` completed.
 */
export async function crashEverywhere(
  source: MemoryDisk,
  work: (disk: MemoryDisk) => Promise<unknown>,
  check: (disk: MemoryDisk, isDone: boolean) => Promise<void>,
): Promise<number> {
  for (let steps = 0; ; steps++) {
    const disk = new FragileDisk()
    for (const path of source.paths) disk.poke(path, source.peek(path))
    disk.changesLeft = steps
    const isDone = await work(disk).then(
      () => true,
      () => false,
    )
    disk.changesLeft = Number.MAX_SAFE_INTEGER
    disk.crash()
    await check(disk, isDone)
    if (isDone) return steps
  }
}
