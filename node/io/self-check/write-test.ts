/** Finds out whether the member could write new files, without changing its data directories. */
import { constants } from 'node:fs'
import { access, type FileHandle, open, rm, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { type FileErrorKind, fileErrorKind } from '../../../lib/base/file-errors.ts'
import { nameSystemError } from '../../../lib/base/io/system-errors.ts'
import type { WriteFailure } from '../../../lib/wire/status/self-check-codes.ts'
import type { FileFindings } from '../../member/self-check/examination.ts'
import type { DataDirs } from '../../storage/file-names.ts'
import { EPOCH_FILES } from '../../storage/metadata/epoch-files.ts'

/** Linux's flag for a file without a name, which a backup that copies the folder never sees. */
const O_TMPFILE: number = 0o2000_0000 | constants.O_DIRECTORY
/** The errors of a file system that doesn't support that flag. */
const UNSUPPORTED: ReadonlySet<string | undefined> = new Set(['ENOTSUP', 'EISDIR', 'EINVAL'])
/**
 * With less free space than this, the test uses a file with a name, as a new epoch would. XFS
 * still creates unnamed files when it no longer has room to change a folder.
 */
const TIGHT_BYTES: number = 4 << 20
const FAILURES: Readonly<Partial<Record<FileErrorKind, WriteFailure>>> = {
  full: 'full',
  quota: 'full',
  readOnly: 'readOnly',
  denied: 'denied',
  device: 'failing',
  stale: 'failing',
  disconnected: 'failing',
}
/** After these failures, a transaction log that is already open can't be written either. */
const BROKEN: readonly WriteFailure[] = ['readOnly', 'failing']

export async function testWriting({ snapshots, logs }: DataDirs): Promise<FileFindings> {
  for (const folder of new Set([logs, snapshots])) {
    try {
      await writeOneByte(folder)
      if (folder === snapshots) await checkEpochFiles(folder)
    } catch (error) {
      const { code, message } = nameSystemError(error as NodeJS.ErrnoException)
      // A missing folder is reported as lost files.
      if (code === 'ENOENT') continue
      const problem = `no new file can be written in ${folder} (${message})`
      const failure = FAILURES[fileErrorKind(error)] ?? 'other'
      return folder === logs && BROKEN.includes(failure)
        ? { logProblem: problem, logCode: failure }
        : { createProblem: problem, createCode: failure }
    }
  }
  return {}
}

async function writeOneByte(folder: string): Promise<void> {
  const file = await openUnnamed(folder)
  try {
    await file.write(new Uint8Array(1))
    await file.datasync()
  } finally {
    await file.close()
  }
}

async function openUnnamed(folder: string): Promise<FileHandle> {
  const { bavail, bsize } = await statfs(folder)
  const mayBeUnnamed = process.platform === 'linux' && bavail * bsize >= TIGHT_BYTES
  try {
    if (mayBeUnnamed) return await open(folder, O_TMPFILE | constants.O_WRONLY)
  } catch (error) {
    if (!UNSUPPORTED.has((error as NodeJS.ErrnoException).code)) throw error
  }
  const path = join(folder, 'write-test.tmp')
  const file = await open(path, 'w')
  await rm(path, { force: true }).catch(() => undefined)
  return file
}

/** Each new leader replaces the epoch files by renaming a temporary file. */
async function checkEpochFiles(folder: string): Promise<void> {
  for (const name of Object.values(EPOCH_FILES)) {
    const path = join(folder, name)
    await access(path, constants.W_OK).catch((error: NodeJS.ErrnoException) => {
      // A file of another owner can be replaced, but an immutable one can't.
      if (error.code === 'EPERM') throw error
    })
    await access(`${path}.tmp`, constants.W_OK).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
    })
  }
}
