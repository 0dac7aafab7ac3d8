import {
  pathLimitedByQuota,
  QUOTA_LIMITS_NAME,
  QUOTA_PATH,
  QUOTA_STATS_NAME,
} from '../../lib/wire/paths.ts'
import {
  parseQuota,
  printQuota,
  type QuotaNumbers,
  type StoredQuota,
} from '../../lib/wire/quota-text.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { bytesInRange } from '../../lib/wire/views.ts'
import { Field } from './memory/columns.ts'
import type { Znodes } from './znodes.ts'

/** The limit that a change would exceed. */
export interface QuotaExcess {
  readonly subject: string
  readonly what: 'count' | 'bytes'
  readonly hard: boolean
  readonly limit: number
  readonly usage: number
}

/** The number of znodes in a subtree, its top included, and the bytes of their values. */
export interface Size {
  count: number
  bytes: number
}

/**
 * The cache of subtree sizes is cleared when it has this many entries, or when their paths exceed
 * `SIZES_CHARACTERS_MAX` in total.
 */
const SIZES_MAX = 1000
const SIZES_CHARACTERS_MAX = 1_000_000

/** Which subtrees have a quota, and what they use (client.md "Quotas"). */
export class Quotas {
  readonly #znodes: Znodes
  readonly #replaceData: (id: number, data: Uint8Array) => void
  readonly #subjects = new Set<string>()
  /**
   * A cache of the sizes of subtrees. Whenever a quota's statistics znode is created, the znodes in
   * the quota's subtree must be counted. A single multi can create such znodes thousands of times.
   * Without the cache, that multi would block all members, and would block them again whenever they
   * replay their logs.
   */
  readonly #sizes = new Map<string, Size>()
  #sizesCharacters = 0
  #subjectsCharacters = 0

  constructor(znodes: Znodes, replaceData: (id: number, data: Uint8Array) => void) {
    this.#znodes = znodes
    this.#replaceData = replaceData
  }

  /**
   * True if no subtree has a quota, and no subtree's size is cached. Callers can then skip
   * reporting their changes to this class.
   */
  get isEmpty(): boolean {
    return this.#subjects.size === 0 && this.#sizes.size === 0
  }

  /**
   * The memory that is used for the paths of the subtrees with a quota. This class keeps its own
   * copy of each path, with up to two bytes per character.
   */
  get footprintBytes(): number {
    return 2 * this.#subjectsCharacters
  }

  get subjects(): Iterable<string> {
    return this.#subjects
  }

  /**
   * Returns the nearest znode path that has a quota, starting at `path` and going up through its
   * ancestors. Returns undefined if none of them has a quota.
   */
  subjectOf(path: string): string | undefined {
    if (this.#subjects.size === 0) return undefined
    let at = path
    while (at.length > 1) {
      if (this.#subjects.has(at)) return at
      at = at.slice(0, at.lastIndexOf('/'))
    }
    return undefined
  }

  limits(subject: string): QuotaNumbers | undefined {
    return this.#read(`${QUOTA_PATH}${subject}/${QUOTA_LIMITS_NAME}`)?.numbers
  }

  /** Returns undefined if the statistics are missing, or if a client has made them unreadable. */
  usage(subject: string): QuotaNumbers | undefined {
    const stored = this.#read(`${QUOTA_PATH}${subject}/${QUOTA_STATS_NAME}`)
    return stored?.isMalformed === false ? stored.numbers : undefined
  }

  /** Handles a new znode, which may define a quota or count towards one. */
  created(path: string, dataLength: number): void {
    this.#resize(path, 1, dataLength)
    const limited = pathLimitedByQuota(path, QUOTA_LIMITS_NAME)
    if (limited !== undefined) this.#addSubject(limited)
    const counted = pathLimitedByQuota(path, QUOTA_STATS_NAME)
    if (counted !== undefined) this.#recount(counted)
    this.#charge(path, 1, dataLength)
  }

  deleted(path: string, dataLength: number): void {
    this.#resize(path, -1, -dataLength)
    const limited = pathLimitedByQuota(path, QUOTA_LIMITS_NAME)
    if (limited !== undefined && this.#subjects.delete(limited)) {
      this.#subjectsCharacters -= limited.length
    }
    this.#charge(path, -1, -dataLength)
  }

  dataChanged(path: string, bytesDifference: number): void {
    if (bytesDifference === 0) return
    this.#resize(path, 0, bytesDifference)
    this.#charge(path, 0, bytesDifference)
  }

  /**
   * Finds all quotas, and counts the usage of each again. Called after a snapshot has been loaded.
   */
  rebuild(): void {
    this.#subjects.clear()
    this.#subjectsCharacters = 0
    this.#clearSizes()
    const top = this.#znodes.find(QUOTA_PATH)
    if (top < 0) return
    for (const id of subtree(this.#znodes, top)) {
      const subject = pathLimitedByQuota(this.#znodes.path(id), QUOTA_LIMITS_NAME)
      if (subject === undefined) continue
      this.#addSubject(subject)
      this.#recount(subject)
    }
  }

  /**
   * Returns the quota limit that a change would exceed, or undefined if the change stays within the
   * limits. `pending` is what earlier writes will add to the usage once they are applied. Calls
   * `onMalformed` with the path of each of the quota's znodes whose text is malformed.
   */
  excess(
    subject: string,
    countDifference: number,
    bytesDifference: number,
    pending: Readonly<Size> = { count: 0, bytes: 0 },
    onMalformed?: (path: string) => void,
  ): QuotaExcess | undefined {
    const limits = this.#read(`${QUOTA_PATH}${subject}/${QUOTA_LIMITS_NAME}`, onMalformed)?.numbers
    const stats = this.#read(`${QUOTA_PATH}${subject}/${QUOTA_STATS_NAME}`, onMalformed)
    if (limits === undefined || stats === undefined || stats.isMalformed) return undefined
    const usage = {
      count: stats.numbers.count + pending.count,
      bytes: stats.numbers.bytes + pending.bytes,
    }
    const { countHardLimit, byteHardLimit } = limits
    const count =
      countDifference === 0
        ? undefined
        : over(subject, 'count', countHardLimit, limits.count, usage.count + countDifference)
    if (count?.hard === true || bytesDifference === 0) return count
    const bytes = over(subject, 'bytes', byteHardLimit, limits.bytes, usage.bytes + bytesDifference)
    // A change can exceed both the soft limit for the znode count and the hard limit for bytes.
    // Only one limit is returned, so prefer the hard one.
    return bytes?.hard === true ? bytes : (count ?? bytes)
  }

  #read(path: string, onMalformed?: (path: string) => void): StoredQuota | undefined {
    const id = this.#znodes.find(path)
    if (id < 0) return undefined
    const stored = parseQuota(this.#textOf(id))
    if (stored.isMalformed) onMalformed?.(path)
    return stored
  }

  /** Returns a view instead of a copy, because a malformed text may be large. */
  #textOf(id: number): Uint8Array | null {
    const { columns, slabs } = this.#znodes
    const length = columns.get(id, Field.dataLength)
    if (length <= 0) return this.#znodes.data(id)
    const ref = columns.get(id, Field.dataRef)
    return bytesInRange(slabs.view(ref), slabs.offset(ref), length)
  }

  #charge(path: string, count: number, bytes: number): void {
    const subject = this.subjectOf(path)
    if (subject === undefined) return
    const usage = this.usage(subject)
    if (usage === undefined) return
    this.#store(subject, { ...usage, count: usage.count + count, bytes: usage.bytes + bytes })
  }

  #addSubject(subject: string): void {
    if (!this.#subjects.has(subject)) this.#subjectsCharacters += subject.length
    this.#subjects.add(subject)
  }

  #clearSizes(): void {
    this.#sizes.clear()
    this.#sizesCharacters = 0
  }

  #recount(subject: string): void {
    let size = this.#sizes.get(subject)
    if (size === undefined) {
      if (this.#sizes.size === SIZES_MAX || this.#sizesCharacters > SIZES_CHARACTERS_MAX) {
        this.#clearSizes()
      }
      this.#sizesCharacters += subject.length
      size = this.#count(subject)
      this.#sizes.set(subject, size)
    }
    this.#store(subject, { ...size, countHardLimit: -1, byteHardLimit: -1 })
  }

  #count(subject: string): Size {
    const size = { count: 0, bytes: 0 }
    const top = this.#znodes.find(subject)
    if (top < 0) return size
    for (const id of subtree(this.#znodes, top)) {
      size.count++
      size.bytes += Math.max(0, this.#znodes.columns.get(id, Field.dataLength))
    }
    return size
  }

  /** Updates the cached size of every subtree that contains the path. */
  #resize(path: string, count: number, bytes: number): void {
    if (this.#sizes.size === 0) return
    for (let at = path; ; at = at.slice(0, at.lastIndexOf('/'))) {
      const size = this.#sizes.get(at)
      if (size !== undefined) {
        size.count += count
        size.bytes += bytes
      }
      if (at === '') return
    }
  }

  #store(subject: string, usage: QuotaNumbers): void {
    const path = `${QUOTA_PATH}${subject}/${QUOTA_STATS_NAME}`
    const id = this.#znodes.find(path)
    if (id < 0) return
    const text = utf8Bytes(printQuota(usage))
    const before = Math.max(0, this.#znodes.columns.get(id, Field.dataLength))
    this.#replaceData(id, text)
    this.#resize(path, 0, text.length - before)
  }
}

/**
 * Checks a znode count or a byte count against its limits. If there is a hard limit, the soft one
 * is ignored.
 */
function over(
  subject: string,
  what: 'count' | 'bytes',
  hardLimit: number,
  softLimit: number,
  usage: number,
): QuotaExcess | undefined {
  const hard = hardLimit >= 0
  const limit = hard ? hardLimit : softLimit
  return limit >= 0 && usage > limit ? { subject, what, hard, limit, usage } : undefined
}

/**
 * Yields the znodes of a subtree. It doesn't recurse, because a client can create a tree that is
 * too deep for the stack.
 */
function* subtree(znodes: Znodes, top: number): Generator<number> {
  const open = [top]
  for (let at = open.pop(); at !== undefined; at = open.pop()) {
    yield at
    for (let child = znodes.firstChild(at); child >= 0; child = znodes.nextSibling(child)) {
      open.push(child)
    }
  }
}
