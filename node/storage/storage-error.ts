import { errorMessageOf } from '../../lib/base/error-message.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import { reactionTo, remedyFor } from './error-reactions.ts'

/**
 * What went wrong with a file:
 *
 * - io: the system refused an operation (`cause` is its error), or a directory is missing.
 * - corrupt: the content is inconsistent.
 * - gap: transactions are missing.
 * - missing: a required file doesn't exist.
 * - misplaced: a file is in the wrong directory.
 * - truncate: the history can't be cut at the requested point.
 * - lostLog: the log's volume was replaced.
 * - abandonedLog: the log exists, but the configuration no longer names its folder.
 * - lostWrites: the log's folder is there, but its files end before an acknowledged write.
 * - wrongTree: the files load, but the tree fails its digest.
 * - lostVoters: the data is that of an ensemble, and the configuration names no other voter.
 */
type StorageErrorKind =
  | 'io'
  | 'corrupt'
  | 'gap'
  | 'missing'
  | 'misplaced'
  | 'truncate'
  | 'lostLog'
  | 'abandonedLog'
  | 'lostWrites'
  | 'wrongTree'
  | 'lostVoters'

export const LOST_LOG_PAGE = 'docs/troubleshooting/startup.md#the-transaction-log-is-missing'

/** What to do about a tree that fails its digest, if no other member can send the right one. */
export function wrongTreeAdvice(howToAccept: string): string {
  return (
    `Restore a backup, or accept the data as it is ${howToAccept}. If an Apache server with a ` +
    'charset other than UTF-8, ASCII or ISO 8859-1 wrote the transactions, the data may be intact: ' +
    'start with digest.enabled=false (docs/troubleshooting/startup.md#the-tree-fails-its-digest)'
  )
}

/**
 * Thrown when the data on disk is damaged or a disk operation has failed. The member must not
 * acknowledge anything that depends on the affected data.
 */
export class StorageError extends Error {
  readonly kind: StorageErrorKind
  readonly file: string
  /** Byte offset in `file`; undefined when the error concerns the whole file. */
  readonly offset: number | undefined
  /** If `file` is a transaction log, the zxid of its last transaction before the damage. */
  after: Zxid | undefined

  constructor(
    kind: StorageErrorKind,
    file: string,
    offset: number | undefined,
    what: string,
    after?: Zxid,
  ) {
    super(offset === undefined ? `${what}: ${file}` : `${what}: ${file} at byte ${offset}`)
    this.name = 'StorageError'
    this.kind = kind
    this.file = file
    this.offset = offset
    this.after = after
  }
}

/**
 * Returns what an administrator can do about files that can't be loaded or written, or undefined if
 * there is no general advice.
 */
export function adviceForStorageError(error: StorageError, hasOthers: boolean): string | undefined {
  const { kind, file, offset } = error
  if (kind === 'io' && error.cause !== undefined) return remedyFor(error)
  if (kind === 'misplaced') {
    return (
      'While the member is stopped, move the log.* files to version-2 in dataLogDir, and the ' +
      'snapshot.* files to version-2 in dataDir. No data has been changed'
    )
  }
  if (kind === 'abandonedLog') {
    return (
      'Put the line dataLogDir back into zoo.cfg, or move the log files from its version-2 folder ' +
      `to ${file}. No data has been changed (${LOST_LOG_PAGE})`
    )
  }
  if (kind === 'lostLog') {
    return (
      'Check that dataLogDir in zoo.cfg has not been changed or removed. ' +
      'Reattach the volume that held dataLogDir: `docker volume ls -f dangling=true` lists the ' +
      'volumes of removed containers. To accept the loss and continue from the snapshot, create ' +
      `an empty file named recover in dataDir (${LOST_LOG_PAGE})`
    )
  }
  if (kind === 'lostWrites') {
    return (
      'Put the missing log files back, or restore a backup. To accept the loss and continue with ' +
      `the files that are left, create an empty file named recover in dataDir (${LOST_LOG_PAGE})`
    )
  }
  if (kind === 'wrongTree') return wrongTreeAdvice('with an empty file named recover in dataDir')
  if (kind === 'lostVoters') {
    return (
      'Put the server lines back into zoo.cfg, or the servers into ZOO_SERVERS. If the other members ' +
      'are stopped for good, confirm that with allowSingleServer=true in zoo.cfg, or with ' +
      'SERVER_JVMFLAGS=-Dzookeeper.allowSingleServer=true ' +
      '(docs/troubleshooting/startup.md#the-server-lines-are-missing)'
    )
  }
  if (kind !== 'corrupt' && kind !== 'gap' && kind !== 'missing') return undefined
  if (hasOthers) {
    return (
      'If the other members serve without this one, move version-2 out of both dataDir and ' +
      'dataLogDir, and start this member again. It then gets all data from the leader'
    )
  }
  if (kind === 'gap') {
    const loss =
      'moving this log and all later ones away starts without their transactions, once you have ' +
      'accepted the loss with an empty file named recover in dataDir'
    return `put the missing log files back, or restore a backup; ${loss}`
  }
  if (kind === 'missing' || offset === undefined) {
    return 'no other voter has this data: put an intact copy of the file back, or restore a backup'
  }
  return (
    'After a power cut, or in a copy of a running server, this may be the end of the log. ' +
    'Otherwise truncating it loses acknowledged writes. So copy the file to another folder, and ' +
    `only then run: truncate -s ${offset} ${file}`
  )
}

/** Whether an error means that the disk is full, or that the user's quota is used up. */
export function isDiskFullError(error: unknown): boolean {
  return reactionTo(error) === 'wait'
}

/** Whether an error means that a file or its folder is no longer there. */
export function isMissingFileError(error: unknown): boolean {
  return reactionTo(error) === 'keepLastCopy'
}

/** Repeats `work` as long as the disk is full and `reclaimSpace` says that there is space now. */
export async function retryWhileDiskFull<T>(
  work: () => Promise<T>,
  reclaimSpace: (() => Promise<boolean>) | undefined,
): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (reclaimSpace === undefined || !isDiskFullError(error) || !(await reclaimSpace()))
      throw error
    return retryWhileDiskFull(work, reclaimSpace)
  }
}

/** Wraps a system error in a StorageError; a StorageError is returned unchanged. */
export function ioError(file: string, offset: number | undefined, cause: unknown): StorageError {
  if (cause instanceof StorageError) return cause
  return Object.assign(new StorageError('io', file, offset, errorMessageOf(cause)), { cause })
}
