/**
 * The closed set of ways in which a file operation can fail. Code decides by these kinds, and never
 * by the text of an error.
 *
 * Node.js has no names for some error numbers. So code that calls `node:fs` must first pass the
 * error through `nameSystemError` (lib/base/io/system-errors.ts).
 */

/**
 * The system's error codes of each kind. They include every code in Linux's manual pages for our
 * system calls, and those that network file systems add.
 */
const CODES_BY_KIND = {
  /** The volume has no free blocks or inodes. */
  full: ['ENOSPC'],
  /** The quota of the user, group or project is used up. The volume may have plenty of space. */
  quota: ['EDQUOT'],
  /** The file, or one of its folders, doesn't exist. */
  missing: ['ENOENT', 'ENOTDIR'],
  /** The file was there, but is gone. NFS says so after its server has deleted the folder. */
  stale: ['ESTALE'],
  /** A file server or a FUSE daemon doesn't answer. The files themselves may be intact. */
  disconnected: ['ENOTCONN', 'ETIMEDOUT', 'EHOSTDOWN', 'EHOSTUNREACH', 'ECONNABORTED', 'ESHUTDOWN'],
  /** The device has failed, or the file system has found its own structures damaged. */
  device: ['EIO', 'ENODEV', 'ENXIO', 'EREMOTEIO', 'EBADMSG', 'EUCLEAN'],
  readOnly: ['EROFS'],
  denied: ['EACCES', 'EPERM'],
  /** The process or the machine has no file descriptor left. */
  noDescriptors: ['EMFILE', 'ENFILE'],
  noMemory: ['ENOMEM'],
  /** The file would exceed a limit of the process or of the file system. */
  tooLarge: ['EFBIG', 'EOVERFLOW'],
  /** Something else has the file's name, or the path can't be followed. */
  badPath: ['EEXIST', 'ENOTEMPTY', 'EISDIR', 'ELOOP', 'ENAMETOOLONG'],
  /** The file is a mount point, or another program holds it. */
  busy: ['EBUSY', 'ETXTBSY', 'EAGAIN', 'EWOULDBLOCK'],
  /** The file system doesn't offer the operation. */
  unsupported: ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EXDEV', 'EMLINK'],
  /** These codes point to a bug. Every code that isn't listed is of this kind too. */
  unknown: ['EBADF', 'EFAULT', 'EINTR', 'EPIPE', 'EDESTADDRREQ'],
} as const

/** Members send these names to other versions, so a released name never changes. */
export type FileErrorKind = keyof typeof CODES_BY_KIND
export type FileErrorCode = (typeof CODES_BY_KIND)[FileErrorKind][number]

export const FILE_ERROR_KINDS: readonly FileErrorKind[] = Object.keys(
  CODES_BY_KIND,
) as FileErrorKind[]

const KIND_BY_CODE: ReadonlyMap<unknown, FileErrorKind> = new Map(
  FILE_ERROR_KINDS.flatMap(kind => CODES_BY_KIND[kind].map(code => [code, kind] as const)),
)

/** Returns the kind of a system error, or of the system error that is the `cause` of `error`. */
export function fileErrorKind(error: unknown): FileErrorKind {
  if (!(error instanceof Error)) return 'unknown'
  return KIND_BY_CODE.get((error as { code?: unknown }).code) ?? fileErrorKind(error.cause)
}

/** The most common code of a kind. */
export function typicalCodeOf(kind: FileErrorKind): FileErrorCode {
  return CODES_BY_KIND[kind][0]
}

/** An error in the form of Node.js's own, for simulated disks and for failures that we detect. */
export function fileError(code: FileErrorCode, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code })
}
