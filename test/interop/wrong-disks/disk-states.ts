/** Damages the disk of a stopped member in different ways. */
import assert from 'node:assert/strict'
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { RECORD_FILES } from '../../../node/storage/metadata/side-files.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { files } from '../storage/disk.ts'

const EPOCH_SHIFT = 32n
type EpochFile = 'acceptedEpoch' | 'currentEpoch'

/** `folder` is a data directory or a log volume. Its member may be running. */
export function copyDisk(folder: string, to: string): void {
  const from = join(folder, 'version-2')
  mkdirSync(to, { recursive: true })
  for (const name of readdirSync(from)) {
    try {
      copyFileSync(join(from, name), join(to, name))
    } catch (error) {
      // The member has renamed a temporary file. `cp -r` would also go on.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
  }
}

/** Replaces the member's data with the copy. The member keeps its myid. */
export function putBack(member: Member, copy: string): void {
  assert.ok(!member.server.isRunning, `member ${member.id} is stopped`)
  const folder = join(member.dataDir, 'version-2')
  rmSync(folder, { recursive: true, force: true })
  cpSync(copy, folder, { recursive: true })
}

/** Marks the member as new. */
export function initialize(member: Member): void {
  writeFileSync(join(member.dataDir, 'initialize'), '')
}

/** Deletes the logs from a data directory or a log volume. */
export async function loseLogs(folder: string): Promise<void> {
  for (const file of await files(folder, 'log')) rmSync(file)
}

/** Deletes logs and snapshots. The epoch files remain. */
export async function loseHistory({ dataDir }: Member): Promise<void> {
  for (const kind of ['log', 'snapshot']) {
    for (const file of await files(dataDir, kind)) rmSync(file)
  }
}

/** Deletes all snapshots, and all logs but the newest. */
export async function loseSnapshots({ dataDir }: Member): Promise<void> {
  for (const file of await files(dataDir, 'snapshot')) rmSync(file)
  for (const file of (await files(dataDir, 'log')).slice(0, -1)) rmSync(file)
}

/** The logs of a copied `version-2` are put into a log volume. */
export function putLogs(volume: string, copy: string): void {
  for (const name of readdirSync(copy)) {
    if (name.startsWith('log.')) cpSync(join(copy, name), join(volume, 'version-2', name))
  }
}

/**
 * Copies everything but logs and snapshots again, as if the folder had been copied slowly while the
 * member was running.
 */
export function copySmallFiles({ dataDir }: Member, copy: string): void {
  const folder = join(dataDir, 'version-2')
  for (const name of readdirSync(folder)) {
    if (!/^(log|snapshot)\./.test(name)) {
      cpSync(join(folder, name), join(copy, name), { recursive: true })
    }
  }
}

/** Whether a zkcluster member has noted commits since its disk was copied. */
export function hasNotedSince({ dataDir, kind }: Member, copy: string): boolean {
  if (kind === 'apache') return true
  const [now, then] = [join(dataDir, 'version-2'), copy].map(folder => {
    const file = join(folder, RECORD_FILES.committed)
    return existsSync(file) ? readFileSync(file, 'utf8') : ''
  })
  return now !== then
}

/**
 * Keeps only transaction logs and snapshots, like a backup tool that knows no other files of
 * ZooKeeper.
 */
export function loseAllButData({ dataDir }: Member): void {
  const folder = join(dataDir, 'version-2')
  for (const name of readdirSync(folder)) {
    if (!/^(log|snapshot)\./.test(name)) rmSync(join(folder, name), { recursive: true })
  }
}

/** Deletes the transactions of one epoch and keeps those before and after it. */
export async function loseLogOfEpoch({ dataDir, id }: Member, epoch: bigint): Promise<void> {
  const logs = await files(dataDir, 'log')
  const lost = logs.filter(file => zxidOf(file) >> EPOCH_SHIFT === epoch)
  assert.ok(lost.length > 0 && lost.length < logs.length, `member ${id} has logs of epoch ${epoch}`)
  for (const file of lost) rmSync(file)
}

function zxidOf(file: string): bigint {
  return BigInt(`0x${file.slice(file.lastIndexOf('.') + 1)}`)
}

export function loseEpochs(member: Member, names: readonly EpochFile[]): void {
  for (const name of names) rmSync(fileOf(member, name), { force: true })
}

export function setEpoch(member: Member, name: EpochFile, epoch: number | ''): void {
  writeFileSync(fileOf(member, name), `${epoch}`)
}

export function epochOf(member: Member, name: EpochFile): number {
  const file = fileOf(member, name)
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0
}

function fileOf({ dataDir }: Member, name: EpochFile): string {
  return join(dataDir, 'version-2', name)
}
