/** A multi for bulk writes, in which reading the results would take as long as the writes. */

import { OpCode } from '../lib/wire/opcodes.ts'
import type { Reader } from '../lib/wire/reader.ts'
import { readMultiResults, writeMulti } from '../lib/wire/records/proto.ts'
import { Chroot } from './chroot.ts'
import { driverOf, type ZkClient } from './client.ts'
import { multiRecordsOf, multiResultsOf, type WriteOp } from './multi.ts'
import { type Request, type Signal, sendRequest } from './send-request.ts'

/** Like `ZkClient.multi`, but without results. Rejects with MultiError if the multi has failed. */
export async function writeAll(
  zk: ZkClient,
  ops: readonly WriteOp<unknown>[],
  signal?: Signal,
): Promise<void> {
  const chroot = new Chroot(zk.chroot)
  const records = multiRecordsOf(ops, 'write', chroot)
  const request: Request<void> = {
    operation: 'multi',
    path: undefined,
    type: OpCode.multi,
    isWrite: true,
    write: writer => writeMulti(writer, records),
    read: reader => {
      if (hasFailed(reader)) multiResultsOf(ops, readMultiResults(reader), chroot)
    },
  }
  await sendRequest(driverOf(zk), request, signal)
}

/** All results of a failed multi are errors, so the type of the first one is enough. */
function hasFailed(reader: Reader): boolean {
  const { position } = reader
  const type = reader.int()
  reader.position = position
  return type === OpCode.error
}
