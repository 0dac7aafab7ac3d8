/**
 * Records whom this member refuses. It keeps a few addresses for each kind, so no client can make
 * it grow. Ordinary reads and writes that succeed never call it.
 */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import type { Clock } from '../../../lib/base/ports.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import type { Id } from '../../../lib/wire/records/data.ts'
import {
  EARLIER_SOURCES_MAX,
  type OnRefusal,
  REFUSAL_DETAIL_MAX,
  type RefusalKind,
  type RefusalSeries,
  type RefusalSource,
  SERIES_PAUSE_MS,
} from '../../../lib/wire/status/refusals.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { pathsInRequest } from './request-paths.ts'

/** A series is reported for this long after its end, which is what `zk report` looks back on. */
const REPORTED_MS: number = 15 * 60_000
/** `zk` asks at once why its probe was refused. */
const PROBE_REPORTED_MS = 5000

const PATH_MAX_BYTES = 200
const OPERATION_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(OpCode).map(([name, type]) => [type, name]),
)

interface Source {
  lastMs: number
  address: string
  detail: string | undefined
}

interface Entry extends Source {
  total: number
  count: number
  firstMs: number
  /** A probe that is refused all day would otherwise hide the address of a real victim. */
  earlier: Source[]
}

interface RefusedClient {
  readonly remote: { readonly address: string }
  readonly ids: readonly Id[]
}

export class RefusalRecord {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #lastZxid: () => bigint
  readonly #entries = new Map<RefusalKind, Entry>()
  readonly #surveyors = new WeakSet<RefusedClient>()
  #probe: (Source & { readonly kind: RefusalKind }) | undefined = undefined
  /** The highest zxid that a client in the current series of `newerZxid` has seen. */
  #awaitedZxid = -1n
  #expiredSession: SessionId | undefined = undefined

  constructor(clock: Pick<Clock, 'monotonicMs'>, lastZxid: () => bigint) {
    this.#clock = clock
    this.#lastZxid = lastZxid
  }

  /** `detail` must not contain the name of a login, which may be a mistyped password. */
  readonly note: OnRefusal = (kind, address, detail, isProbe) => {
    const nowMs = this.#clock.monotonicMs()
    if (isProbe === true) {
      this.#probe = { kind, lastMs: nowMs, address, detail }
      return
    }
    let entry = this.#entries.get(kind)
    if (entry === undefined) {
      entry = { total: 0, count: 0, firstMs: nowMs, lastMs: nowMs, address, detail, earlier: [] }
      this.#entries.set(kind, entry)
    }
    if (nowMs - entry.lastMs > SERIES_PAUSE_MS || this.#isCaughtUp(kind)) {
      entry.count = 0
      entry.firstMs = nowMs
      entry.earlier = []
    } else if (entry.address !== address) {
      const former = { lastMs: entry.lastMs, address: entry.address, detail: entry.detail }
      const others = entry.earlier.filter(each => each.address !== address)
      entry.earlier = [former, ...others].slice(0, EARLIER_SOURCES_MAX)
    }
    entry.total++
    entry.count++
    entry.lastMs = nowMs
    entry.address = address
    entry.detail = detail
  }

  noteNewerZxid(address: string, seenZxid: bigint, detail: string): void {
    this.note('newerZxid', address, detail)
    const isFirst = this.#entries.get('newerZxid')?.count === 1
    if (isFirst || seenZxid > this.#awaitedZxid) this.#awaitedZxid = seenZxid
  }

  /**
   * Records the outcome of a read. A client that asks for ACLs is surveying the tree, as the tools
   * do. It expects closed znodes, so its NoAuth is no sign of trouble.
   */
  noteRead(
    client: RefusedClient,
    type: number,
    err: number,
    { bytes, end }: Reader,
    pathAt: number,
  ): void {
    if (type === OpCode.getAcl) this.#surveyors.add(client)
    if (err !== ErrorCode.noAuth) return this.noteError(client, err)
    if (this.#surveyors.has(client)) return
    this.noteError(client, err)
    this.nameDenied(client, type, bytes.subarray(pathAt, end))
  }

  /**
   * Adds the operation and its path to the NoAuth that was just recorded. `record` is the request
   * without its header. The leader usually doesn't keep that for the writes of its own clients.
   */
  nameDenied({ ids }: RefusedClient, type: number, record: Uint8Array | undefined): void {
    const entry = this.#entries.get('noAuth')
    if (entry === undefined) return
    const path = record === undefined ? '' : pathSuffix(type, record)
    entry.detail = `${OPERATION_NAMES.get(type)}${path} was denied to ${loginOf(ids)}`
  }

  noteExpiredSession(address: string, session: SessionId): void {
    const detail =
      session === this.#expiredSession ? 'it keeps asking for the same session' : undefined
    this.#expiredSession = session
    this.note('expiredSession', address, detail)
  }

  /** Records an error reply, unless it is an ordinary answer such as NoNode or BadVersion. */
  noteError({ remote, ids }: RefusedClient, err: number): void {
    switch (err) {
      case ErrorCode.noAuth:
        return this.note('noAuth', remote.address, `it was denied to ${loginOf(ids)}`)
      case ErrorCode.quotaExceeded:
        return this.note('quota', remote.address)
      case ErrorCode.throttledOp:
        return this.note('throttled', remote.address, 'a request got the error ThrottledOp')
      case ErrorCode.notReadOnly:
        return this.note('readOnly', remote.address)
      case ErrorCode.unimplemented:
        return this.note('disabled', remote.address, 'a request got the error Unimplemented')
      case ErrorCode.reconfigDisabled:
        return this.note('disabled', remote.address, 'a reconfig needs reconfigEnabled=true')
      case ErrorCode.invalidAcl:
        return this.note('invalidAcl', remote.address, `it was sent by ${loginOf(ids)}`)
      case ErrorCode.marshallingError:
        return this.note('malformed', remote.address, 'a request got the error MarshallingError')
    }
  }

  /** The number of refusals since the member started. */
  total(kind: RefusalKind): number {
    return this.#entries.get(kind)?.total ?? 0
  }

  recent(): readonly RefusalSeries[] {
    const nowMs = this.#clock.monotonicMs()
    const series = [...this.#entries]
      .filter(([kind, { lastMs }]) => nowMs - lastMs < REPORTED_MS && !this.#isCaughtUp(kind))
      .map(([kind, { count, firstMs, lastMs, address, detail, earlier }]) => ({
        kind,
        count,
        forMs: Math.round(lastMs - firstMs),
        agoMs: Math.round(nowMs - lastMs),
        ...omitUndefined({
          address: address || undefined,
          detail: detail?.slice(0, REFUSAL_DETAIL_MAX),
          earlier: earlier.length === 0 ? undefined : earlier.map(each => sourceOf(each, nowMs)),
        }),
      }))
    const probe = this.#probe
    if (probe === undefined || nowMs - probe.lastMs >= PROBE_REPORTED_MS) return series
    return [...series, { kind: probe.kind, count: 0, forMs: 0, ...sourceOf(probe, nowMs) }]
  }

  /**
   * On a busy ensemble, a client that changes its member is often a moment ahead of the new one.
   * Such refusals must not add up to a series that looks like lost data.
   */
  #isCaughtUp(kind: RefusalKind): boolean {
    return kind === 'newerZxid' && this.#lastZxid() >= this.#awaitedZxid
  }
}

/** The request's path after a space, or '' unless it has exactly one. */
function pathSuffix(type: number, record: Uint8Array): string {
  const [only, ...others] = pathsInRequest(type, record, 0, record.length)
  if (only === undefined || others.length > 0) return ''
  return ` ${decodeUtf8(record, only.start, only.start + Math.min(only.length, PATH_MAX_BYTES))}`
}

const LOGINS: ReadonlyMap<string, string> = new Map(
  ['digest', 'sasl', 'x509'].map(scheme => [scheme, `a client with a ${scheme} login`]),
)

function loginOf(ids: readonly Id[]): string {
  const login = ids.findLast(({ scheme }) => LOGINS.has(scheme))
  return LOGINS.get(login?.scheme ?? '') ?? 'a client without a login'
}

function sourceOf({ address, lastMs, detail }: Source, nowMs: number): RefusalSource {
  const short = omitUndefined({ detail: detail?.slice(0, REFUSAL_DETAIL_MAX) })
  return { address, agoMs: Math.round(nowMs - lastMs), ...short }
}
