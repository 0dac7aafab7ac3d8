/**
 * The disk of one process: a `Volume` behind operations that take time, so that the process can end
 * between any two of them and in the middle of a write.
 */
import { fileError } from '../../../lib/base/file-errors.ts'
import {
  type ByteSink,
  type Disk,
  type LogFile,
  staleLogError,
} from '../../../node/storage/disk.ts'
import { type VolumeSpace, writeReserve } from '../../../node/storage/space.ts'
import type { SeededRandom, World } from '../event-scheduler.ts'
import type { Process } from './process.ts'
import { type File, parentOf, type Volume } from './volume.ts'

interface LastingTrouble {
  /** Other programs have filled the disk, up to a little less than the member's reserve. */
  isNearlyFull: boolean
  errorPercent: number
  /** Added to each write of the log. */
  logMs: number
}

/** The device below the volume. Faults change it. */
export class Device {
  /** The longest time of an operation, and of a write of the log, which may have its own device. */
  slowestMs = 1
  slowestLogMs = 1
  quickestLogMs = 0
  /** The longest extra time for a chunk of a snapshot. `heal` doesn't change it. */
  chunkMs = 0
  sizeBytes: number = 64 << 20
  /** The share of operations that fail with EIO. */
  errorPercent = 0
  /** One operation that changes a file fails with EIO, after this many have succeeded. */
  failsAfter: number | undefined = undefined
  /** These operations never end. `heal` doesn't change that. */
  hangs: 'log' | 'everything' | undefined = undefined
  /** These faults outlast `heal` too. */
  readonly lasting: LastingTrouble = { isNearlyFull: false, errorPercent: 0, logMs: 0 }

  heal(): void {
    this.slowestMs = 1
    this.slowestLogMs = 1
    this.quickestLogMs = 0
    this.sizeBytes = 64 << 20
    this.errorPercent = 0
    this.failsAfter = undefined
  }
}

/** A write of the log on its way to the disk. */
interface Write {
  readonly file: File
  readonly bytes: Uint8Array
  readonly at: number
}

/** An operation that has changed a file, or a write of the log that has begun. */
export interface FileChange {
  readonly operation: string
  readonly path: string
}

export class SimulatedDisk implements Disk {
  onChange: (change: FileChange) => void = () => undefined
  readonly #world: World
  readonly #process: Process
  readonly #volume: Volume
  readonly #device: Device
  readonly #writes = new Set<Write>()
  /** Stands in for the numbers of inodes. */
  readonly #numbers = new WeakMap<File, number>()
  #fileCount = 0
  #knownNameChanges: number
  #isTamperedWith = false

  constructor(world: World, process: Process, volume: Volume, device: Device) {
    this.#world = world
    this.#process = process
    this.#volume = volume
    this.#device = device
    this.#knownNameChanges = volume.nameChanges
  }

  /** Whether another program has created or removed files since the process last trusted them. */
  get isTamperedWith(): boolean {
    return this.#isTamperedWith || this.#volume.nameChanges !== this.#knownNameChanges
  }

  trustFiles(): void {
    this.#isTamperedWith = false
    this.#knownNameChanges = this.#volume.nameChanges
  }

  /** Fills `copy` with what the volume would hold after `end`. */
  copyAfterKill(copy: Volume, random: SeededRandom, areWritesWhole: boolean): void {
    const forkOf = copy.forkFrom(this.#volume)
    for (const { file, bytes, at } of this.#writes) {
      forkOf(file).write(
        areWritesWhole ? bytes : bytes.subarray(0, random.int(bytes.length + 1)),
        at,
      )
    }
  }

  /**
   * The process has ended: of its running writes, a part may have reached the disk. With
   * `areWritesWhole`, the power loss that follows chooses among all their sectors.
   */
  end(areWritesWhole: boolean): void {
    for (const { file, bytes, at } of this.#writes) {
      file.write(areWritesWhole ? bytes : this.#partOf(bytes), at)
    }
    this.#writes.clear()
  }

  /** Resolves after the time of one operation. */
  pause(): Promise<void> {
    return this.#late(() => undefined)
  }

  list(dir: string): Promise<string[]> {
    return this.#late(() =>
      [...this.#volume.files.keys()]
        .filter(path => parentOf(path) === dir)
        .map(path => path.slice(dir.length + 1)),
    )
  }

  size(file: string): Promise<number | undefined> {
    return this.#late(() => this.#volume.files.get(file)?.length)
  }

  /** Takes no time, because the system has the names of recently used files in memory. */
  async stamp(path: string): Promise<string | undefined> {
    const file = this.#volume.files.get(path)
    if (file === undefined) return undefined
    if (!this.#numbers.has(file)) this.#numbers.set(file, ++this.#fileCount)
    return `${this.#numbers.get(file)} ${file.length}`
  }

  read(file: string, at: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    return this.#late(() => this.#volume.find(file).read(at, length, buffer))
  }

  writeFile(path: string, bytes: Uint8Array, options: { sync: boolean }): Promise<void> {
    return this.#write('write', path, bytes.length, () => {
      const file = this.#volume.create(path)
      if (options.sync) file.writeAndSync(bytes, 0)
      else file.write(bytes, 0)
    })
  }

  overwrite(path: string, bytes: Uint8Array, options: { sync: boolean }): Promise<void> {
    return this.#write('overwrite', path, bytes.length, () => {
      const file = this.#volume.files.get(path) ?? this.#volume.create(path)
      if (options.sync) file.writeAndSync(bytes, 0)
      else file.write(bytes, 0)
    })
  }

  duplicate(from: string, to: string): Promise<void> {
    return this.#write('copy to', to, 0, () => {
      const { length } = this.#volume.find(from)
      const file = this.#volume.create(to)
      file.write(this.#volume.find(from).read(0, length), 0)
      file.sync()
    })
  }

  truncate(path: string, size: number): Promise<void> {
    return this.#change('truncate', path, () => {
      const file = this.#volume.find(path)
      file.resize(size)
      file.sync()
    })
  }

  remove(file: string): Promise<void> {
    return this.#change('remove', file, () => this.#volume.remove(file))
  }

  rename(from: string, to: string): Promise<void> {
    return this.#change('rename to', to, () => this.#volume.rename(from, to))
  }

  /** Directories exist as long as there is a file below them. */
  makeDir(): Promise<void> {
    return this.pause()
  }

  listDirs(dir: string): Promise<string[]> {
    return this.#late(() => {
      const names = new Set<string>()
      for (const path of this.#volume.files.keys()) {
        const below = path.startsWith(`${dir}/`) ? path.slice(dir.length + 1).split('/') : []
        if (below.length > 1) names.add(below[0]!)
      }
      return [...names]
    })
  }

  removeDir(dir: string): Promise<void> {
    return this.#change('remove', dir, () => {
      const below = [...this.#volume.files.keys()].filter(path => path.startsWith(`${dir}/`))
      for (const path of below) this.#volume.remove(path)
    })
  }

  space(): Promise<VolumeSpace> {
    return this.#late(() => ({ sizeBytes: this.#device.sizeBytes, freeBytes: this.#freeBytes }))
  }

  syncDir(dir: string): Promise<void> {
    return this.#change('sync', dir, () => this.#volume.syncDir(dir))
  }

  async openLog(path: string, options: { sync: boolean }): Promise<LogFile> {
    const file = await this.#write('create', path, 0, () => this.#volume.create(path))
    let end = 0
    const isStale = (): boolean => this.#volume.files.get(path) !== file || file.length < end
    const finish = (bytes: Uint8Array, at: number): Error | undefined => {
      if (isStale()) return staleLogError()
      const error = this.#plannedFailure() ?? this.#refusal(bytes.length)
      this.onChange({ operation: 'append to', path })
      if (error === undefined) end = at + bytes.length
      if (error !== undefined) file.write(this.#partOf(bytes), at)
      else if (options.sync) file.writeAndSync(bytes, at)
      else file.write(bytes, at)
      return error
    }
    return {
      write: (bytes, at, done) => {
        const write = { file, bytes, at }
        this.#writes.add(write)
        this.onChange({ operation: 'begin to append to', path })
        if (this.#device.hangs === 'log') return
        const { lasting, quickestLogMs, slowestLogMs } = this.#device
        this.#after(
          slowestLogMs + lasting.logMs,
          () => {
            if (!this.#writes.delete(write)) return
            const error = finish(bytes, at)
            this.#process.enter(() => done(error))
          },
          quickestLogMs + lasting.logMs,
        )
      },
      writeNow: (bytes, at) => {
        // A synchronous write that hangs stops the whole process.
        if (this.#device.hangs !== undefined) this.#process.freeze()
        const error = finish(bytes, at)
        if (error !== undefined) throw error
      },
      extend: (size, done) => {
        this.#after(this.#device.slowestMs, () => {
          if (this.#process.isGone) return
          const error = isStale() ? staleLogError() : this.#refusal(size - file.length)
          if (size > file.length && error === undefined) file.resize(size)
          this.#process.enter(() => done(error))
        })
      },
      isIntact: async () => !isStale(),
      close: () => this.pause(),
    }
  }

  async openForWrite(path: string): Promise<ByteSink> {
    const file = await this.#write('create', path, 0, () => this.#volume.create(path))
    return {
      write: bytes => {
        const write = (): Promise<void> =>
          this.#write('write', path, bytes.length, () => file.write(bytes, file.length))
        const { chunkMs } = this.#device
        return chunkMs === 0 ? write() : this.#late(() => undefined, chunkMs).then(write)
      },
      close: () => this.#change('sync', path, () => file.sync()),
      abort: () => this.remove(path).catch(() => undefined),
    }
  }

  get #freeBytes(): number {
    const { lasting, sizeBytes } = this.#device
    const freeBytes = Math.max(0, sizeBytes - this.#volume.usedBytes)
    return lasting.isNearlyFull ? Math.min(freeBytes, 0.9 * writeReserve(sizeBytes)) : freeBytes
  }

  #refusal(moreBytes: number): Error | undefined {
    const errorPercent = Math.max(this.#device.errorPercent, this.#device.lasting.errorPercent)
    if (errorPercent > 0 && this.#world.random.chance(errorPercent)) {
      return fileError('EIO', 'write')
    }
    if (moreBytes > this.#freeBytes) return fileError('ENOSPC', 'write')
    return undefined
  }

  #plannedFailure(): Error | undefined {
    const { failsAfter } = this.#device
    if (failsAfter === undefined) return undefined
    this.#device.failsAfter = failsAfter === 0 ? undefined : failsAfter - 1
    return failsAfter === 0 ? fileError('EIO', 'write') : undefined
  }

  #write<T>(operation: string, path: string, moreBytes: number, work: () => T): Promise<T> {
    return this.#change(operation, path, () => {
      const error = this.#refusal(moreBytes)
      if (error !== undefined) throw error
      return work()
    })
  }

  #change<T>(operation: string, path: string, work: () => T): Promise<T> {
    return this.#late(() => {
      const error = this.#plannedFailure()
      if (error !== undefined) throw error
      this.#isTamperedWith = this.isTamperedWith
      const result = work()
      this.#knownNameChanges = this.#volume.nameChanges
      this.onChange({ operation, path })
      return result
    })
  }

  #after(slowestMs: number, callback: () => void, quickestMs = 0): void {
    if (this.#device.hangs === 'everything') return
    const part = this.#world.random.int(1000) / 1000
    this.#world.after(quickestMs + part * (slowestMs - quickestMs), callback)
  }

  /** Does the work after some time, unless the process has ended. */
  #late<T>(work: () => T, slowestMs = this.#device.slowestMs): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#after(slowestMs, () => {
        if (this.#process.isGone) return
        try {
          const result = work()
          this.#process.enter(() => resolve(result))
        } catch (error) {
          this.#process.enter(() => reject(error))
        }
      })
    })
  }

  #partOf(bytes: Uint8Array): Uint8Array {
    return bytes.subarray(0, this.#world.random.int(bytes.length + 1))
  }
}
