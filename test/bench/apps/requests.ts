/** The requests of the application workloads that the small loads don't send. */
import assert from 'node:assert/strict'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { intAt } from '../../../lib/wire/reader.ts'
import { type Acl, OPEN_ACL, writeAcl } from '../../../lib/wire/records/data.ts'
import { type Frame, frame, NOTHING } from '../load/frames.ts'
import type { Reply, Session } from './session.ts'

export function create(
  path: string,
  data: Uint8Array = NOTHING,
  mode: CreateMode = CreateMode.persistent,
  acl: readonly Acl[] = OPEN_ACL,
): Frame {
  return frame(OpCode.create, out => out.string(path).buffer(data).vector(acl, writeAcl).int(mode))
}

export function remove(path: string): Frame {
  return frame(OpCode.delete, out => out.string(path).int(-1))
}

/** Lists with a watch and a Stat, as Curator does. Apache caches the replies of this opcode. */
export function watchChildren(path: string): Frame {
  return frame(OpCode.getChildren2, out => out.string(path).boolean(true))
}

/** Combines the requests into one transaction, or into a multiRead. */
export function multi(parts: readonly Frame[], type: number = OpCode.multi): Frame {
  return frame(type, out => {
    for (const { bytes } of parts) out.int(intAt(bytes, 8)).boolean(false).int(-1).raw(bytes, 12)
    out.int(-1).boolean(true).int(-1)
  })
}

/** Sends a multi. Its failure shows in the type of its results, not in the reply's header. */
export async function commit(session: Session, transaction: Frame): Promise<Reply> {
  const reply = await session.call(transaction)
  assert.notEqual(reply.head.readInt32BE(0), OpCode.error, 'The server rejected a multi.')
  return reply
}

/** The suffix that the server gives to a sequential znode. */
export function sequence(number: number): string {
  return String(number).padStart(10, '0')
}

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index))
}

export function value(sizeBytes: number): Uint8Array {
  return Buffer.alloc(sizeBytes, '{"core":"orders_shard1_replica_n1","state":"active"},')
}
