/**
 * Decides when a member without other voters reads its snapshot and transaction logs again, to find
 * damage. The logs may have gigabytes, and anyone may ask for a self-check without a login.
 */
import type { Alarm, Clock, Timers } from '../../../lib/base/ports.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'

export interface DataFile {
  readonly path: string
  readonly inode: string
  /** Changes with each write. */
  readonly changedAt: string
}

export interface DamageOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timers: Pick<Timers, 'every'>
  /** The snapshots, and then the logs, oldest first. */
  readonly listFiles: () => Promise<readonly string[]>
  /** Returns undefined for a file that is gone. */
  readonly describe: (path: string) => Promise<DataFile | undefined>
  /** Reports the next change of a file, if the system can. Returns a function that ends this. */
  readonly watch: (path: string, onChange: () => void) => () => void
  /** The log has everything up to `applied`, and nothing after `proposed`. */
  readonly zxids: () => { readonly applied: Zxid; readonly proposed: Zxid }
  readonly findDamage: (upTo: Zxid) => Promise<string | undefined>
}

/** A request gets the previous result for this long, unless another process has changed a file. */
const KEPT_MS = 60_000
/** Reading all data is too costly for each periodic self-check. */
const PERIOD_MS = 3_600_000
/**
 * A change of the open log is known to come from another process only if the member has written
 * nothing since it last looked. So it looks often while it keeps a result. In between, it lets the
 * system report one change, because `zk` opens a session, which is a write, just before it asks.
 */
const GLANCE_MS = 100

export class DataDamage {
  readonly #options: DamageOptions
  #damage: string | undefined = undefined
  #readAtMs: number
  /** The files that were read. Undefined if the result can't be used again. */
  #files: Map<string, DataFile> | undefined = undefined
  /** The newest log, and the last transaction that it certainly had when it was last seen. */
  #open: { readonly path: string; readonly applied: Zxid } | undefined = undefined
  #glances: Alarm | undefined = undefined
  #glance: Promise<void> | undefined = undefined
  #unwatch: (() => void) | undefined = undefined

  constructor(options: DamageOptions) {
    this.#options = options
    this.#readAtMs = options.clock.monotonicMs()
  }

  /** Describes the damage, if any is known. Rejects if a file can't be read. */
  async find(isRequested: boolean): Promise<string | undefined> {
    const isDue = isRequested || this.#damage !== undefined || this.#ageMs >= PERIOD_MS
    if (isDue && !(await this.#isResultValid())) await this.#read()
    return this.#damage
  }

  get #ageMs(): number {
    return this.#options.clock.monotonicMs() - this.#readAtMs
  }

  async #isResultValid(): Promise<boolean> {
    if (this.#ageMs >= KEPT_MS) return false
    await this.#glance
    await this.#glanceAtOpenLog()
    const known = this.#files
    if (known === undefined) return false
    const paths = await this.#options.listFiles()
    // The member's own new files, and its purges, spoil nothing. But they may be the remedy.
    const isSameList = paths.length === known.size && paths.every(path => known.has(path))
    if (this.#damage !== undefined && !isSameList) return false
    for (const path of paths) {
      const before = known.get(path)
      const now = before && path !== this.#open?.path && (await this.#options.describe(path))
      if (now && !isSameFile(before, now)) return false
    }
    return true
  }

  async #read(): Promise<void> {
    const { clock, describe, findDamage, listFiles, timers, zxids } = this.#options
    this.#forget()
    await this.#glance
    const { applied } = zxids()
    const paths = await listFiles()
    const files = (await Promise.all(paths.map(describe))).filter(file => file !== undefined)
    this.#damage = await findDamage(applied)
    this.#readAtMs = clock.monotonicMs()
    this.#files = new Map(files.map(file => [file.path, file]))
    const newest = paths.at(-1)
    this.#open = newest === undefined ? undefined : { path: newest, applied }
    this.#glances = timers.every(GLANCE_MS, () => {
      if (this.#ageMs >= KEPT_MS) this.#forget()
      else void this.#glanceAtOpenLog()
    })
    await this.#glanceAtOpenLog()
  }

  #glanceAtOpenLog(): Promise<void> {
    this.#glance ??= this.#compareOpenLog()
      .catch(() => this.#forget())
      .finally(() => (this.#glance = undefined))
    return this.#glance
  }

  async #compareOpenLog(): Promise<void> {
    const { describe, watch, zxids } = this.#options
    const [open, files] = [this.#open, this.#files]
    const before = open && files?.get(open.path)
    if (open === undefined || files === undefined || before === undefined) return
    this.#unwatch ??= watch(open.path, () => this.#onChange())
    const { applied } = zxids()
    const now = await describe(open.path)
    if (now === undefined) return
    const mayBeOwn = zxids().proposed > open.applied && now.inode === before.inode
    if (!mayBeOwn && !isSameFile(before, now)) return this.#forget()
    files.set(open.path, now)
    this.#open = { path: open.path, applied }
  }

  #onChange(): void {
    // A busy member would otherwise hear of each of its own writes.
    this.#stopWatching()
    if (this.#options.zxids().proposed === this.#open?.applied) this.#forget()
  }

  #stopWatching(): void {
    this.#unwatch?.()
    this.#unwatch = undefined
  }

  #forget(): void {
    this.#stopWatching()
    this.#files = undefined
    this.#glances?.cancel()
  }
}

function isSameFile(a: DataFile, b: DataFile): boolean {
  return a.inode === b.inode && a.changedAt === b.changedAt
}
