/** Maps paths for a client whose root is a subtree. Servers know nothing about chroots. */
import { invalidPathReason } from '../lib/wire/paths.ts'
import { ZkError } from './errors.ts'

export class Chroot {
  /** The path of the root on the server, or '' for a client that sees the whole tree. */
  readonly prefix: string

  /** A `path` of '' or '/' stands for the whole tree. */
  constructor(path: string) {
    this.prefix = path === '/' ? '' : path
  }

  /** Returns the full path on the server. */
  add(path: string): string {
    if (this.prefix === '') return path
    return path === '/' ? this.prefix : this.prefix + path
  }

  /** Like `add`, but checks the path first. Throws ZkError if `path + suffix` is invalid. */
  full(operation: string, path: string, suffix: string = ''): string {
    const reason =
      typeof path === 'string' ? invalidPathReason(path + suffix) : 'the path must be a string'
    if (reason !== undefined) throw new ZkError('badArguments', { operation, path }, { reason })
    // A suffix is given if `path` is only the beginning of a path, as for a sequential znode. In
    // that case, '/' must keep its slash, because a name will follow it. `add` can't be used then,
    // because it would turn '/' into the chroot without a trailing slash.
    return suffix === '' ? this.add(path) : this.prefix + path
  }

  /** Removes the chroot from a full path. Paths outside the subtree stay unchanged. */
  strip(path: string): string {
    if (this.prefix === '') return path
    if (path === this.prefix) return '/'
    return path.startsWith(`${this.prefix}/`) ? path.slice(this.prefix.length) : path
  }
}

/** The path of a child. */
export function childPathOf(path: string, name: string): string {
  return path === '/' ? `/${name}` : `${path}/${name}`
}
