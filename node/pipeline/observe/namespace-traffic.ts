/**
 * Counts the bytes that are read and written under each top-level znode. It also counts the
 * notifications for each kind of event.
 */
import {
  KEY_LENGTH_MAX,
  type Metrics,
  OVERFLOW_KEY,
  type Summary,
} from '../../../lib/base/metrics.ts'
import type { Clock, Log } from '../../../lib/base/ports.ts'
import type { ServerStats } from '../../../lib/base/server-stats.ts'
import { EventType, OpCode } from '../../../lib/wire/opcodes.ts'
import { javaLength } from '../../../lib/wire/path-bytes.ts'
import { topNamespace } from '../../../lib/wire/paths.ts'
import type { TxnBody } from '../../../lib/wire/records/txn.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { bytesInRange, dataViewOf, isSameRange } from '../../../lib/wire/views.ts'
import type { Database } from '../../tree/database.ts'
import { hashBytes } from '../../tree/memory/path-index.ts'
import type { QuotaExcess } from '../../tree/quota.ts'

interface Namespace {
  readonly key: string
  readonly name: DataView
  readonly nameLength: number
  read: Summary | undefined
  written: Summary | undefined
}

/**
 * The maximum number of cached namespaces (top-level znodes). The cache is cleared when it is full.
 */
const REMEMBERED_MAX = 1000
/**
 * The minimum time between log lines about a quota. A client that exceeds a quota does so with
 * every write, and would otherwise flood the log.
 */
const QUOTA_LOG_MS = 1000
/** Malformed text stays until an administrator acts, so a rare reminder is enough. */
const MALFORMED_LOG_MS = 60_000
const SLASH = 0x2f

export class NamespaceTraffic {
  readonly #metrics: Metrics
  readonly #stats: ServerStats
  readonly #ports: { readonly clock: Clock; readonly log: Log }
  readonly #namespaces = new Map<number, Namespace>()
  /**
   * The one entry that stands in for all namespaces (top-level znodes) whose name is too long to be
   * cached.
   */
  readonly #longNamed = makeNamespace(OVERFLOW_KEY, new Uint8Array(0))
  #last: Namespace = this.#longNamed
  #quotaLoggedMs = Number.NEGATIVE_INFINITY
  #quotaUnlogged = 0
  #malformedLoggedMs = Number.NEGATIVE_INFINITY

  constructor(
    metrics: Metrics,
    stats: ServerStats,
    ports: { readonly clock: Clock; readonly log: Log },
  ) {
    this.#metrics = metrics
    this.#stats = stats
    this.#ports = ports
  }

  /** Starts counting the notifications that the watches of this database send. */
  follow({ watches }: Database): void {
    watches.onFired((type, notified, sizeBytes, shared) => {
      this.#reached(type).observe(notified + shared)
      this.notified(notified, sizeBytes)
    })
  }

  /**
   * Counts `count` notifications. `sizeBytes` is their total size, without the length field of each
   * frame.
   */
  notified(count: number, sizeBytes: number): void {
    this.#metrics.watch_bytes.value += sizeBytes
    this.#stats.packetsSent += count
  }

  /** Counts a read of a path, without creating a string for it. */
  read(view: DataView, start: number, length: number, sizeBytes: number): void {
    const namespace = this.#namespaceOf(view, start, length)
    if (namespace === undefined) return
    namespace.read ??= this.#metrics.read_per_namespace.of(namespace.key)
    namespace.read.observe(length + sizeBytes)
  }

  wrote(body: TxnBody): void {
    switch (body.type) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer:
      case OpCode.createTtl:
      case OpCode.setData: {
        const { view, pathStart, pathLength, dataLength } = body.znode
        const namespace = this.#namespaceOf(view, pathStart, pathLength)
        if (namespace === undefined) return
        namespace.written ??= this.#metrics.write_per_namespace.of(namespace.key)
        namespace.written.observe(javaLength(view, pathStart, pathLength) + Math.max(0, dataLength))
        return
      }
      case OpCode.delete:
      case OpCode.deleteContainer:
        this.#deleted(body.path)
        return
      case OpCode.closeSession:
        for (const path of body.paths ?? []) this.#deleted(path)
        return
      case OpCode.multi:
        for (const part of body.txns) this.wrote(part)
        return
      default:
    }
  }

  quotaExceeded(excess: QuotaExcess, isRefused: boolean): void {
    const { clock, log } = this.#ports
    if (isRefused) {
      this.#metrics.quota_exceeded_error_per_namespace.of(topNamespace(excess.subject)).value++
    }
    const nowMs = clock.monotonicMs()
    if (nowMs - this.#quotaLoggedMs < QUOTA_LOG_MS) {
      this.#quotaUnlogged++
      return
    }
    log.warn('quota exceeded', { ...excess, unlogged: this.#quotaUnlogged })
    this.#quotaLoggedMs = nowMs
    this.#quotaUnlogged = 0
  }

  /** `path` is a znode below /zookeeper/quota. */
  quotaMalformed(path: string): void {
    const { clock, log } = this.#ports
    const nowMs = clock.monotonicMs()
    if (nowMs - this.#malformedLoggedMs < MALFORMED_LOG_MS) return
    this.#malformedLoggedMs = nowMs
    log.warn('the text of a quota is malformed, so the quota may not be enforced', {
      path,
      remedy: 'remove the quota with zk delquota, and set it again',
    })
  }

  #deleted(path: string): void {
    const namespace = topNamespace(path)
    if (namespace === '') return
    this.#metrics.write_per_namespace.of(namespace).observe(path.length)
  }

  /**
   * Returns the namespace of a path, which is its top-level znode. Returns undefined for the root.
   */
  #namespaceOf(view: DataView, start: number, length: number): Namespace | undefined {
    const nameAt = start + 1
    const end = start + length
    if (isIn(this.#last, view, nameAt, end)) return this.#last
    let at = nameAt
    while (at < end && view.getUint8(at) !== SLASH) at++
    if (at <= nameAt) return undefined
    const hash = hashBytes(view, nameAt, at - nameAt, 0)
    const known = this.#namespaces.get(hash)
    this.#last =
      known !== undefined && isIn(known, view, nameAt, end)
        ? known
        : this.#remember(hash, bytesInRange(view, nameAt, at - nameAt).slice())
    return this.#last
  }

  #remember(hash: number, name: Uint8Array): Namespace {
    const key = decodeUtf8(name, 0, name.length)
    if (key.length > KEY_LENGTH_MAX) return this.#longNamed
    if (this.#namespaces.size >= REMEMBERED_MAX) this.#namespaces.clear()
    const namespace = makeNamespace(key, name)
    this.#namespaces.set(hash, namespace)
    return namespace
  }

  #reached(type: EventType): Summary {
    switch (type) {
      case EventType.nodeCreated:
        return this.#metrics.node_created_watch_count
      case EventType.nodeDeleted:
        return this.#metrics.node_deleted_watch_count
      case EventType.nodeDataChanged:
        return this.#metrics.node_changed_watch_count
      case EventType.nodeChildrenChanged:
        return this.#metrics.node_children_watch_count
    }
  }
}

function makeNamespace(key: string, name: Uint8Array): Namespace {
  return {
    key,
    name: dataViewOf(name),
    nameLength: name.length,
    read: undefined,
    written: undefined,
  }
}

/**
 * Checks whether a path lies in the namespace. `nameAt` is the offset of the path's first component
 * in `view`.
 */
function isIn(
  { name, nameLength }: Namespace,
  view: DataView,
  nameAt: number,
  end: number,
): boolean {
  const nameEnd = nameAt + nameLength
  if (nameLength === 0 || nameEnd > end) return false
  if (nameEnd < end && view.getUint8(nameEnd) !== SLASH) return false
  return isSameRange(name, 0, view, nameAt, nameLength)
}
