/**
 * Estimates the memory that a member needs for a znode. A test compares the estimate with the real
 * use of `node/tree`.
 */
import type { AclEntry } from '../client/znodes.ts'
import { textHash } from '../lib/base/text-hash.ts'
import { Perms } from '../lib/wire/opcodes.ts'

const ZNODE_BYTES = 128
const ACL_BYTES = 600
const ACL_ENTRY_BYTES = 340
const ACL_CHARACTER_BYTES = 4

export class ZnodeMemoryEstimator {
  /**
   * The hashes of the ACLs seen so far. Only 30 bits of each hash are kept, to save memory. In the
   * rare case of a collision, an ACL isn't counted.
   */
  readonly #acls = new Set<number>()

  /**
   * Returns the memory of one znode. Members store each distinct ACL only once, so an ACL is
   * counted only for the first znode that has it.
   */
  of(pathBytes: number, dataBytes: number, acl: readonly AclEntry[]): number {
    return ZNODE_BYTES + blockBytes(pathBytes) + blockBytes(dataBytes) + this.#aclBytes(acl)
  }

  #aclBytes(acl: readonly AclEntry[]): number {
    if (acl.every(({ scheme, perms }) => scheme === 'world' && perms === Perms.all)) return 0
    const text = acl.map(({ perms, scheme, id }) => `${perms} ${scheme} ${id}`).join()
    const hash = Number.parseInt(textHash(text), 36) & 0x3fff_ffff
    if (this.#acls.has(hash)) return 0
    this.#acls.add(hash)
    const characters = acl.reduce((sum, { scheme, id }) => sum + scheme.length + id.length, 0)
    return ACL_BYTES + acl.length * ACL_ENTRY_BYTES + characters * ACL_CHARACTER_BYTES
  }
}

/**
 * Rounds a length up to the size of the memory block that holds it. Above 1 KiB, there are eight
 * block sizes between one power of two and the next.
 */
function blockBytes(length: number): number {
  const step = length <= 1024 ? 4 : 1 << (28 - Math.clz32(length - 1))
  return Math.ceil(length / step) * step
}
