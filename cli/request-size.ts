/** Computes the size of a write, so that a command can check it before it changes anything. */
import type { ZkClient } from '../client/client.ts'
import type { SubtreeJob } from '../client/subtree/job.ts'
import type { AclEntry } from '../client/znodes.ts'
import { utf8Length } from './subtree-survey.ts'

/** The default of `jute.maxbuffer`, in servers and in Java clients. */
export const DEFAULT_MAX_BUFFER = 0xfffff

/** A write, and the size of its request as `jute.maxbuffer` counts it. */
export interface SizedWrite {
  readonly path: string
  readonly bytes: number
  /** True if only the beginning of the value has been read. */
  readonly isLowerBound?: boolean
}

export interface WritingJob extends SubtreeJob {
  /** Rejects with CommandError if the write is too large for the ensemble of `zk`. */
  readonly checkSize: (zk: ZkClient, write: SizedWrite) => Promise<void>
}

/** The xid and the operation code, the lengths of path and data, and the version or the flags. */
const FIXED_BYTES: number = 8 + 4 + 4 + 4
const TTL_BYTES = 8
/** The header of an operation in a multi, and the mark that ends the multi. */
export const MULTI_OVERHEAD_BYTES: number = 9 + 9

export function setDataBytes(chroot: string, path: string, dataBytes: number): number {
  return (
    FIXED_BYTES + utf8Length(chroot !== '' && path === '/' ? chroot : chroot + path) + dataBytes
  )
}

export function createBytes(
  chroot: string,
  path: string,
  dataBytes: number,
  { acl, ttlMs }: { readonly acl: readonly AclEntry[]; readonly ttlMs?: number | undefined },
): number {
  let aclBytes = 4
  for (const { scheme, id } of acl) aclBytes += 12 + utf8Length(scheme) + utf8Length(id)
  return setDataBytes(chroot, path, dataBytes) + aclBytes + (ttlMs === undefined ? 0 : TTL_BYTES)
}
