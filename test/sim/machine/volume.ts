/**
 * What a machine has on its disk, and what of it survives a power loss. Until a file is synced,
 * each of its writes may be lost or torn, independently of the others. Until a directory is synced,
 * the newest changes of its names may be lost: creations, renames and removals.
 */

import { isSameBytes } from '../../../lib/base/bytes.ts'
import { fileError } from '../../../lib/base/file-errors.ts'
import { invariant } from '../../../lib/base/invariant.ts'
import type { SeededRandom } from '../event-scheduler.ts'

const SECTOR_BYTES = 512
const NOTHING: Uint8Array = new Uint8Array(0)

/** A write that is not synced, and the bytes that it replaced. */
interface Write {
  readonly at: number
  readonly bytes: Uint8Array
  readonly before: Uint8Array
  readonly lengthBefore: number
}

export class File {
  #bytes: Uint8Array = NOTHING
  length = 0
  #unsynced: Write[] = []
  #unchangedBytes = 0

  write(bytes: Uint8Array, at: number): void {
    const before = this.#bytes.slice(at, Math.min(this.length, at + bytes.length))
    this.#unsynced.push({ at, bytes: bytes.slice(), before, lengthBefore: this.length })
    this.#put(bytes, at)
  }

  /** As `write` and then `sync`, without the copies that a power loss between them would need. */
  writeAndSync(bytes: Uint8Array, at: number): void {
    this.#put(bytes, at)
    this.sync()
  }

  read(at: number, length: number, buffer?: Uint8Array): Uint8Array {
    const end = Math.min(at + length, this.length)
    if (buffer === undefined || buffer.length < end - at) return this.#bytes.slice(at, end)
    buffer.set(this.#bytes.subarray(at, end))
    return buffer.subarray(0, Math.max(0, end - at))
  }

  /** The content without a copy. It changes with the file. */
  get content(): Uint8Array {
    return this.#bytes.subarray(0, this.length)
  }

  /** How many bytes at the start of the file have not changed since the previous call. */
  takeUnchangedBytes(): number {
    const unchanged = this.#unchangedBytes
    this.#unchangedBytes = this.length
    return unchanged
  }

  /** Makes the file shorter, or longer with zeros. The new length is durable with the next sync. */
  resize(length: number): void {
    const before = this.#bytes.slice(length, this.length)
    const at = Math.min(length, this.length)
    this.#unsynced.push({ at, bytes: NOTHING, before, lengthBefore: this.length })
    this.#changeFrom(at)
    this.#reserve(length)
    if (length < this.length) this.#bytes.fill(0, length, this.length)
    this.length = length
  }

  sync(): void {
    this.#unsynced = []
  }

  /** Whether these bytes survive a power loss. */
  isSynced(from: number, to: number): boolean {
    return !this.#unsynced.some(({ at, bytes }) => at < to && at + bytes.length > from)
  }

  /**
   * The power is lost: each write since the last sync is kept, lost or torn. A torn write keeps its
   * first sectors or, with `isInAnyOrder`, any of them.
   */
  lose(random: SeededRandom, isInAnyOrder: boolean): void {
    const unsynced = this.#unsynced
    this.#unsynced = []
    for (const { at, before, lengthBefore } of unsynced.toReversed()) {
      this.#changeFrom(Math.min(at, lengthBefore))
      this.#bytes.fill(0, Math.min(at, lengthBefore), this.length)
      this.#put(before, at)
      this.length = lengthBefore
    }
    for (const { at, bytes } of unsynced) {
      if (isInAnyOrder) {
        for (const sector of random.subset(sectorsOf(bytes, at))) this.#put(sector.bytes, sector.at)
        continue
      }
      if (random.chance(50)) continue
      const kept = random.chance(50) ? bytes.length : random.int(bytes.length + 1)
      const end = at + kept
      // A disk writes whole sectors.
      this.#put(bytes.subarray(0, Math.max(0, end - (end % SECTOR_BYTES) - at)), at)
    }
  }

  flip(at: number, bit: number): void {
    this.#changeFrom(at)
    this.#bytes[at]! ^= 1 << bit
  }

  equals(other: File): boolean {
    return isSameBytes(this.content, other.content)
  }

  copy(): File {
    const copy = new File()
    copy.#bytes = this.#bytes.slice(0, this.length)
    copy.length = this.length
    return copy
  }

  /** A copy that a power loss affects in the same way. */
  fork(): File {
    const fork = this.copy()
    fork.#unsynced = [...this.#unsynced]
    return fork
  }

  #put(bytes: Uint8Array, at: number): void {
    if (bytes.length === 0) return
    this.#changeFrom(at)
    this.#reserve(at + bytes.length)
    this.#bytes.set(bytes, at)
    this.length = Math.max(this.length, at + bytes.length)
  }

  #changeFrom(at: number): void {
    this.#unchangedBytes = Math.min(this.#unchangedBytes, at)
  }

  #reserve(length: number): void {
    if (length <= this.#bytes.length) return
    const grown = new Uint8Array(Math.max(length, this.#bytes.length * 2))
    grown.set(this.#bytes.subarray(0, this.length))
    this.#bytes = grown
  }
}

/** Divides a write into its parts in each sector. */
function sectorsOf(bytes: Uint8Array, at: number): Pick<Write, 'at' | 'bytes'>[] {
  const parts: Pick<Write, 'at' | 'bytes'>[] = []
  for (let from = 0; from < bytes.length; ) {
    const to = from + SECTOR_BYTES - ((at + from) % SECTOR_BYTES)
    parts.push({ at: at + from, bytes: bytes.subarray(from, to) })
    from = to
  }
  return parts
}

/** Names that change together: of a rename within one directory, both. */
interface NameChange {
  readonly dir: string
  readonly names: readonly (readonly [path: string, file: File | undefined])[]
}

export class Volume {
  readonly files: Map<string, File> = new Map()
  #durable: Map<string, File> = new Map()
  #unsynced: NameChange[] = []
  /** Counts the creations, renames and removals. */
  nameChanges = 0

  /** The files whose names survive a power loss. */
  get durable(): ReadonlyMap<string, File> {
    return this.#durable
  }

  find(path: string): File {
    const file = this.files.get(path)
    if (file === undefined) throw fileError('ENOENT', `open '${path}'`)
    return file
  }

  /** An empty file. An existing one is emptied and keeps its name. */
  create(path: string): File {
    const known = this.files.get(path)
    if (known !== undefined) {
      if (known.length > 0) known.resize(0)
      return known
    }
    const file = new File()
    this.#change([[path, file]])
    return file
  }

  remove(path: string): void {
    if (this.files.has(path)) this.#change([[path, undefined]])
  }

  rename(from: string, to: string): void {
    const file = this.find(from)
    if (parentOf(from) === parentOf(to)) {
      this.#change([
        [to, file],
        [from, undefined],
      ])
      return
    }
    this.#change([[to, file]])
    this.#change([[from, undefined]])
  }

  syncDir(dir: string): void {
    const rest: NameChange[] = []
    for (const change of this.#unsynced) {
      if (change.dir === dir) apply(this.#durable, change)
      else rest.push(change)
    }
    this.#unsynced = rest
  }

  lose(random: SeededRandom, isInAnyOrder: boolean): void {
    const lost = new Set<string>()
    for (const change of this.#unsynced) {
      if (random.chance(50)) lost.add(change.dir)
      if (!lost.has(change.dir)) apply(this.#durable, change)
    }
    this.#unsynced = []
    this.files.clear()
    for (const [path, file] of this.#durable) this.files.set(path, file)
    for (const file of new Set(this.files.values())) file.lose(random, isInAnyOrder)
  }

  /** The volume now has the files of the other one, as after a restore of a backup. */
  become(other: Volume): void {
    const files = [...other.files].map(([path, file]) => [path, file.copy()] as const)
    this.files.clear()
    for (const [path, file] of files) this.files.set(path, file)
    this.#durable = new Map(this.files)
    this.#unsynced = []
    this.nameChanges++
  }

  /**
   * Like `become`, but what isn't synced on the other volume isn't synced here either. Returns the
   * counterpart of each of the other volume's files.
   */
  forkFrom(other: Volume): (file: File) => File {
    const forks = new Map<File, File>()
    const forkOf = (file: File): File => {
      const fork = forks.get(file) ?? file.fork()
      forks.set(file, fork)
      return fork
    }
    this.files.clear()
    for (const [path, file] of other.files) this.files.set(path, forkOf(file))
    this.#durable = new Map([...other.#durable].map(([path, file]) => [path, forkOf(file)]))
    this.#unsynced = other.#unsynced.map(({ dir, names }) => ({
      dir,
      names: names.map(([path, file]) => [path, file && forkOf(file)]),
    }))
    return forkOf
  }

  copy(): Volume {
    const copy = new Volume()
    copy.become(this)
    return copy
  }

  /** The path of a file that only one of the volumes has, or that differs. */
  differenceFrom(other: Volume, except: readonly string[] = []): string | undefined {
    const paths = new Set([...this.files.keys(), ...other.files.keys()])
    for (const path of except) paths.delete(path)
    return [...paths].find(path => {
      const [a, b] = [this.files.get(path), other.files.get(path)]
      return a === undefined || b === undefined || !a.equals(b)
    })
  }

  get usedBytes(): number {
    let sum = 0
    for (const file of this.files.values()) sum += file.length
    return sum
  }

  #change(names: NameChange['names']): void {
    const [first] = names
    invariant(first !== undefined, 'a change has a name')
    const change = { dir: parentOf(first[0]), names }
    apply(this.files, change)
    this.#unsynced.push(change)
    this.nameChanges++
  }
}

function apply(files: Map<string, File>, { names }: NameChange): void {
  for (const [path, file] of names) {
    if (file === undefined) files.delete(path)
    else files.set(path, file)
  }
}

export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')))
}
