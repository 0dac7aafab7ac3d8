/** What a stored ephemeralOwner says about a znode (client.md "Stored owner of a node"). */
import { SteadyMap } from '../../lib/base/steady-map.ts'
import { highWord, lowWord, type SessionId } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import type { CreateTxn } from '../../lib/wire/records/create.ts'
import { IdList, type IdPositions } from './memory/id-lists.ts'

export const OwnerKind = { persistent: 0, ephemeral: 1, container: 2, ttl: 3 } as const
export type OwnerKind = (typeof OwnerKind)[keyof typeof OwnerKind]

/** The upper 32 bits of 0x8000000000000000, the ephemeralOwner that marks a container. */
const CONTAINER_HIGH: number = 0x80000000 | 0
const TTL_HIGH = 0xff000000 | 0
/**
 * The mask for recognising the ephemeralOwner of a TTL znode. It covers three bytes, because the
 * first byte alone would also match the session ids that server 255 issues.
 */
const TTL_HIGH_MASK = ~0xff

/** Longest TTL: 40 bits. */
export const TTL_MS_MAX = 0xff_ffff_ffff

export interface OwnerRules {
  /** The setting zookeeper.extendedTypesEnabled, which enables TTL znodes. */
  readonly extendedTypes: boolean
  /**
   * The setting zookeeper.emulate353TTLNodes. If true, an ephemeralOwner in the TTL format of
   * ZooKeeper 3.5.3 also marks a TTL znode.
   */
  readonly emulate353: boolean
}

export function ownerKind(high: number, low: number, rules: OwnerRules): OwnerKind {
  if (high === 0 && low === 0) return OwnerKind.persistent
  if (high === CONTAINER_HIGH && low === 0) return OwnerKind.container
  if (!rules.extendedTypes) return OwnerKind.ephemeral
  if ((high & TTL_HIGH_MASK) === TTL_HIGH) return OwnerKind.ttl
  if (rules.emulate353 && high < 0) return OwnerKind.ttl
  return OwnerKind.ephemeral
}

/**
 * Checks whether an ephemeralOwner value marks a TTL znode, even if TTLs are switched off. A TTL
 * marker begins with the same byte as the session ids that server 255 issues. The next two bytes
 * tell them apart: they are zero in a marker, and hold part of a timestamp in a session id.
 */
export function isTtlMarker(owner: bigint): boolean {
  return (highWord(owner) & TTL_HIGH_MASK) === TTL_HIGH
}

/**
 * Returns the upper 32 bits of a TTL znode's ephemeralOwner. They hold the TTL marker and the top 8
 * bits of the 40-bit TTL. The rest of the TTL goes into the lower 32 bits.
 */
export function ttlOwnerHigh(ttlMs: number): number {
  return TTL_HIGH | (Math.floor(ttlMs / 0x100000000) & 0xff)
}

/** Returns the ephemeralOwner to store for a new znode, as its upper and lower 32 bits. */
export function ownerWords(txn: CreateTxn, session: SessionId): readonly [number, number] {
  if (txn.type === OpCode.createContainer) return [CONTAINER_HIGH, 0]
  if (txn.type === OpCode.createTtl) return [ttlOwnerHigh(txn.ttlMs), txn.ttlMs | 0]
  return txn.ephemeral ? [highWord(session), lowWord(session)] : [0, 0]
}

export function ttlOf(high: number, low: number): number {
  return (high & 0xff) * 0x100000000 + (low >>> 0)
}

/** Ephemeral znodes by the session that owns them. */
export class Ephemerals {
  readonly #places: IdPositions
  readonly #byOwner = new SteadyMap<bigint, IdList>()
  #count = 0

  constructor(places: IdPositions) {
    this.#places = places
  }

  get count(): number {
    return this.#count
  }

  add(owner: bigint, node: number): void {
    let nodes = this.#byOwner.get(owner)
    if (nodes === undefined) this.#byOwner.set(owner, (nodes = new IdList(this.#places)))
    nodes.add(node)
    this.#count++
  }

  remove(owner: bigint, node: number): void {
    const nodes = this.#byOwner.get(owner)
    if (nodes?.has(node) !== true) return
    nodes.delete(node)
    this.#count--
    if (nodes.size === 0) this.#byOwner.delete(owner)
  }

  /** Ids of the znodes of a session; empty when it has none. */
  of(owner: bigint): Iterable<number> {
    return this.#byOwner.get(owner) ?? []
  }

  countOf(owner: bigint): number {
    return this.#byOwner.get(owner)?.size ?? 0
  }

  owners(): Iterable<bigint> {
    return this.#byOwner.keys()
  }

  get byOwner(): Omit<SteadyMap<bigint, IdList>, 'set' | 'delete'> {
    return this.#byOwner
  }
}
