/** What each client makes the member hold, and which clients are dropped if that is too much. */

/** A client connection, or an HTTP connection with an answer that is being sent. */
export interface Holder {
  /** `address:port` */
  readonly client: string
  readonly remote: { readonly address: string }
  /** 0: it has none. */
  readonly sessionId: bigint
  /** The objects of the connection and of its socket. */
  baseBytes(): number
  watchBytes(): number
  /** Requests that are incomplete, or wait to be executed. */
  requestBytes(): number
  /** Output that its socket has not taken yet. */
  queuedBytes(): number
  /** Frees its buffers at once. This may happen while a write is being applied. */
  drop(): void
  /** Ends the connection after `drop`, and logs the reason. */
  refuse(reason: string): void
}

/** Every connection may hold this much in buffers. */
const TRIVIAL_BYTES: number = 4 << 10
/** Buffers weigh once more for each such time that they have not been empty. */
const AGE_STEP_MS = 250
const AGE_WEIGHT_MAX = 16
/** Among small holders that differ by less, the newest is dropped first. */
const ALIKE_BYTES: number = 16 << 10
/** A large holder is dropped before small ones, unless one address has this many times as much. */
const LARGE_WEIGHT = 8

/** The memory of one holder at the last review. */
export class Holding {
  readonly holder: Holder
  baseBytes = 0
  watchBytes = 0
  requestBytes = 0
  replyBytes = 0
  kernelBytes = 0
  /** Monotonic: the last review that found its buffers empty. */
  #emptyAtMs: number

  constructor(holder: Holder, nowMs: number) {
    this.holder = holder
    this.#emptyAtMs = nowMs
  }

  /** What stays until the connection ends. */
  get retainedBytes(): number {
    return this.baseBytes + this.watchBytes
  }

  /** What a client frees by reading its replies and completing its requests. */
  get bufferBytes(): number {
    return this.requestBytes + this.replyBytes + this.kernelBytes
  }

  measure(kernelBytes: number, nowMs: number): void {
    const { holder } = this
    const wasEmpty = this.bufferBytes <= TRIVIAL_BYTES
    this.baseBytes = holder.baseBytes()
    this.watchBytes = holder.watchBytes()
    this.requestBytes = holder.requestBytes()
    this.replyBytes = holder.queuedBytes()
    this.kernelBytes = kernelBytes
    if (wasEmpty) this.#emptyAtMs = nowMs
  }

  /** A client in the middle of one large request must not outrank those that have stalled. */
  aged(bytes: number, nowMs: number): number {
    if (bytes <= TRIVIAL_BYTES) return 0
    return bytes * Math.min(AGE_WEIGHT_MAX, 1 + (nowMs - this.#emptyAtMs) / AGE_STEP_MS)
  }
}

export function sum(holdings: Iterable<Holding>, bytesOf: (each: Holding) => number): number {
  let bytes = 0
  for (const each of holdings) bytes += bytesOf(each)
  return bytes
}

/** The order in which holders are dropped for buffers. Watches count too above `giantBytes`. */
export function byBuffers(all: readonly Holding[], giantBytes: number, nowMs: number): Holding[] {
  return descending(all, each => {
    const retained = each.retainedBytes > giantBytes ? each.retainedBytes * AGE_WEIGHT_MAX : 0
    return retained + each.aged(each.bufferBytes, nowMs)
  })
}

/**
 * The order of dropping holders for connections and watches. The small ones of an address count
 * together. `all` is in the order of arrival.
 */
export function byRetained(all: readonly Holding[], smallBytes: number): Holding[] {
  const small = all.filter(each => each.watchBytes <= smallBytes)
  const sizeClass = (each: Holding): number => Math.floor(each.watchBytes / ALIKE_BYTES)
  const ofAddress = new Map<string, number>()
  const rank = new Map<Holding, number>()
  for (const each of small.sort((a, b) => sizeClass(a) - sizeClass(b))) {
    const { address } = each.holder.remote
    const bytes = (ofAddress.get(address) ?? 0) + each.retainedBytes
    ofAddress.set(address, bytes)
    rank.set(each, bytes)
  }
  return descending(all, each => rank.get(each) ?? each.retainedBytes * LARGE_WEIGHT)
}

/** The addresses whose connections need more than this. */
export function addressesAbove(all: Iterable<Holding>, bytes: number): ReadonlySet<string> {
  const byAddress = [...Map.groupBy(all, each => each.holder.remote.address)]
  const large = byAddress.filter(([, own]) => sum(own, each => each.baseBytes) > bytes)
  return new Set(large.map(([address]) => address))
}

/** The addresses whose watches are small beside those of another address. */
export function modestAddresses(all: Iterable<Holding>): ReadonlySet<string> {
  const byAddress = [...Map.groupBy(all, each => each.holder.remote.address)]
  const sums = byAddress.map(([address, own]) => ({
    address,
    bytes: sum(own, each => each.watchBytes),
  }))
  const mostBytes = sums.reduce((most, { bytes }) => Math.max(most, bytes), 0)
  const modest = sums.filter(({ bytes }) => bytes * LARGE_WEIGHT < mostBytes)
  return new Set(modest.map(({ address }) => address))
}

/** Without those of rank 0. */
export function descending(all: readonly Holding[], rankOf: (each: Holding) => number): Holding[] {
  return all.filter(each => rankOf(each) > 0).sort((a, b) => rankOf(b) - rankOf(a))
}
