/**
 * A separate disk for one member: a file behind a loop device, mounted over the member's data
 * directory. It can be filled to the last byte, and the kernel can limit how fast one process
 * writes to it (blk-throttle). Needs root.
 */

import { spawnSync } from 'node:child_process'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { checkMountSupport, checkWritable } from '../harness/capabilities.ts'
import { needProgram, run } from '../peers/command.ts'

/** Limit of a member's writes per second. */
export type Speed = { readonly writes: number } | { readonly bytes: number }

const SIZE_BYTES = 64 * 1024 * 1024
const BLOCK_BYTES = 4096
const V1_ROOT = '/sys/fs/cgroup/blkio'
const V2_ROOT = '/sys/fs/cgroup'

/** Why this process cannot create such disks. Undefined if it can. */
export function checkDiskSupport(): string | undefined {
  const groups = existsSync(V1_ROOT) ? V1_ROOT : V2_ROOT
  return checkMountSupport() ?? checkWritable('/dev/loop-control') ?? checkWritable(groups)
}

export class SmallDisk {
  readonly folder: string
  /** Number of the block device, as the kernel writes it: `7:0`. */
  readonly #device: string
  #group: string | undefined = undefined

  private constructor(folder: string, device: string) {
    this.folder = folder
    this.#device = device
  }

  /** The files in `folder` are hidden until `unmount`. */
  static async mount(folder: string, sizeBytes: number = SIZE_BYTES): Promise<SmallDisk> {
    await needProgram('mkfs.ext4', ['e2fsprogs'])
    await needProgram('mount', ['mount'])
    const image = `${folder}.image`
    closeSync(openSync(image, 'w'))
    truncateSync(image, sizeBytes)
    // Without a journal, only the member writes to the disk.
    await run('mkfs.ext4', ['-q', '-F', '-m', '0', '-O', '^has_journal', image])
    await run('mount', ['-o', 'loop', image, folder])
    const device = await run('findmnt', ['-n', '-o', 'MAJ:MIN', '--mountpoint', folder])
    const disk = new SmallDisk(folder, device.trim())
    mounted.add(disk)
    return disk
  }

  /** Fills the disk completely. */
  fill(): void {
    const file = openSync(this.#ballast, 'a')
    try {
      for (;;) {
        const { bavail } = statfsSync(this.folder)
        writeSync(file, new Uint8Array(Math.max(1, bavail) * BLOCK_BYTES))
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    } finally {
      closeSync(file)
    }
  }

  /** Leaves this many bytes free. */
  fillUpTo(freeBytes: number): void {
    this.fill()
    truncateSync(this.#ballast, statSync(this.#ballast).size - freeBytes)
  }

  /** Every write waits until `thaw`, as on a disk that hangs. */
  async freeze(): Promise<void> {
    await run('fsfreeze', ['--freeze', this.folder])
  }

  /** Does nothing if the disk is not frozen. */
  thaw(): void {
    spawnSync('fsfreeze', ['--unfreeze', this.folder])
  }

  freeSpace(): void {
    rmSync(this.#ballast)
  }

  get #ballast(): string {
    return join(this.folder, 'ballast')
  }

  /** Limits the writes of this process to `speed` from now on. */
  slowDown(pid: number, speed: Speed): void {
    this.speedUp()
    const group = join(cgroupRoot(), `zkcluster-${process.pid}-${this.#device.replace(':', '-')}`)
    mkdirSync(group)
    this.#group = group
    this.#limit(group, speed)
    writeFileSync(join(group, 'cgroup.procs'), String(pid))
  }

  /** Removes the limit. Waiting writes continue. */
  speedUp(): void {
    const group = this.#group
    if (group === undefined) return
    this.#group = undefined
    this.#limit(group, undefined)
    for (const pid of readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n')) {
      if (pid !== '') writeFileSync(join(cgroupRoot(), 'cgroup.procs'), pid)
    }
    rmdirSync(group)
  }

  async unmount(): Promise<void> {
    this.speedUp()
    await run('umount', [this.folder])
    mounted.delete(this)
  }

  #limit(group: string, speed: Speed | undefined): void {
    const writes = speed !== undefined && 'writes' in speed ? speed.writes : undefined
    const bytes = speed !== undefined && 'bytes' in speed ? speed.bytes : undefined
    if (cgroupRoot() === V1_ROOT) {
      // 0 removes the limit.
      const file = (name: string): string => join(group, `blkio.throttle.write_${name}_device`)
      writeFileSync(file('iops'), `${this.#device} ${writes ?? 0}`)
      writeFileSync(file('bps'), `${this.#device} ${bytes ?? 0}`)
      return
    }
    const limit = `wiops=${writes ?? 'max'} wbps=${bytes ?? 'max'}`
    writeFileSync(join(group, 'io.max'), `${this.#device} ${limit}`)
  }
}

/** Disks to unmount before this process ends. */
const mounted = new Set<SmallDisk>()

process.once('exit', () => {
  for (const disk of mounted) {
    disk.thaw()
    disk.speedUp()
    // Lazy unmount, because the member may take a moment to end.
    spawnSync('umount', ['-l', disk.folder])
  }
})

/** Version 1 if the controller for block devices is mounted there, else version 2. */
function cgroupRoot(): string {
  if (existsSync(V1_ROOT)) return V1_ROOT
  const controllers = readFileSync(join(V2_ROOT, 'cgroup.controllers'), 'utf8')
  if (!controllers.split(/\s/).includes('io')) {
    throw new Error(
      'the kernel has no io controller for control groups, so it cannot slow down a disk',
    )
  }
  writeFileSync(join(V2_ROOT, 'cgroup.subtree_control'), '+io')
  return V2_ROOT
}
