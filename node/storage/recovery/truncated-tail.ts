/**
 * Keeps the transactions that a member removes from the end of its log because its leader lacks
 * them. Almost always, they were never acknowledged. But if another voter's disk was replaced with
 * an older copy, they may be the last second of acknowledged writes, and no member can tell.
 *
 * That happens after many ordinary changes of leader, so unlike set-aside data, these copies raise
 * no alarm, and the member deletes the oldest ones to stay within a fixed space.
 */
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { writeAtomically } from '../disk.ts'
import { listLogs, logName } from '../file-names.ts'
import { beginRecord, endRecord, scanLogs, writeLogHeader } from '../log/txn-log.ts'
import { dataDirOf } from './lost-log.ts'
import type { RecoveryOptions } from './recovery.ts'

const FOLDER = 'truncated'
export const TAILS_MAX = 10
/** The limit of all copies together. */
export const TAILS_MAX_BYTES: number = 16 << 20

type Options = Pick<RecoveryOptions, 'dirs' | 'disk' | 'log'>

interface Tail {
  readonly first: Zxid
  readonly last: Zxid
  readonly bytes: Uint8Array
}

/**
 * Copies the transactions that follow `after` to a log file in `<dataDir>/truncated`. It never
 * rejects, because the ensemble may need this member, and a full disk mustn't keep it out.
 */
export async function keepTail(options: Options, after: Zxid): Promise<void> {
  const { disk, dirs, log } = options
  const dir = `${dataDirOf(dirs)}/${FOLDER}`
  try {
    const tail = await readTail(options, after)
    if (tail === undefined) return
    const name = logName(tail.first)
    await disk.makeDir(dir)
    await makeRoom(options, dir, tail.bytes.length)
    await writeAtomically(disk, dir, name, tail.bytes)
    const facts = { file: `${dir}/${name}`, from: hex(tail.first), to: hex(tail.last) }
    log.info('transactions that the leader may lack are copied', facts)
  } catch (error) {
    log.warn('transactions that the leader may lack cannot be copied', { error: String(error) })
  }
}

/** Of a tail that is too long, the beginning is kept, which is likelier to be acknowledged. */
async function readTail({ disk, dirs }: Options, after: Zxid): Promise<Tail | undefined> {
  const writer = new Writer()
  writeLogHeader(writer)
  let first: Zxid | undefined
  let last = after
  let length = writer.length
  await scanLogs({
    disk,
    dir: dirs.logs,
    from: zxid(after + 1n),
    visit: record => {
      const mark = beginRecord(writer)
      writer.raw(record.bytes, record.start, record.end)
      endRecord(writer, mark)
      if (writer.length > TAILS_MAX_BYTES) return false
      first ??= record.zxid
      last = record.zxid
      length = writer.length
      return true
    },
  })
  return first === undefined ? undefined : { first, last, bytes: writer.bytes.subarray(0, length) }
}

async function makeRoom({ disk }: Options, dir: string, neededBytes: number): Promise<void> {
  for (const name of await disk.list(dir)) {
    if (name.endsWith('.tmp')) await disk.remove(`${dir}/${name}`)
  }
  let [count, sizeBytes] = [1, neededBytes]
  for (const { path } of (await listLogs(disk, dir)).reverse()) {
    count += 1
    sizeBytes += (await disk.size(path)) ?? 0
    if (count > TAILS_MAX || sizeBytes > TAILS_MAX_BYTES) await disk.remove(path)
  }
}
