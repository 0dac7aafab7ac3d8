/**
 * The file `hole` records that transactions are missing from the middle of the log. It holds the
 * zxid of a transaction that comes after the missing ones.
 *
 * Damage at the very end of a log may be harmless, because a partly written record may never have
 * been acknowledged. A gap in the middle proves that transactions were lost. So the member votes
 * only for a leader whose history reaches the recorded zxid. The file `hole` has an effect only
 * while the file `incomplete` exists (`disk-records.ts`).
 */
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { type Disk, readText, writeAtomically } from '../disk.ts'
import { LOCAL_FILES } from './side-files.ts'

const NAME = LOCAL_FILES.hole
const FILE_MAX_BYTES = 64

/**
 * Writes `upTo` to the file `hole`, unless the file already holds that zxid or a higher one. The
 * write is durable when the promise resolves.
 */
export async function recordHole(disk: Disk, dir: string, upTo: Zxid): Promise<void> {
  if (upTo <= ((await readHole(disk, dir)) ?? -1n)) return
  await writeAtomically(disk, dir, NAME, utf8Bytes(`${hex(upTo)}\n`))
}

export async function readHole(disk: Disk, dir: string): Promise<Zxid | undefined> {
  const text = (await readText(disk, `${dir}/${NAME}`, FILE_MAX_BYTES))?.trim() ?? ''
  return /^0x[0-9a-f]{1,16}$/.test(text) ? zxid(BigInt(text)) : undefined
}

export async function forgetHole(disk: Disk, dir: string): Promise<void> {
  if ((await disk.size(`${dir}/${NAME}`)) === undefined) return
  await disk.remove(`${dir}/${NAME}`)
  await disk.syncDir(dir)
}
