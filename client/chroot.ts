/** Maps paths for a client whose root is a subtree. Servers do not know about it. */
import { pathFault } from '../lib/wire/paths.ts'
import { ZkError } from './errors.ts'

export class Chroot {
  /** '' for a client that sees the whole tree. */
  readonly prefix: string

  /** `path`: '' or '/' for the whole tree. */
  constructor(path: string) {
    this.prefix = path === '/' ? '' : path
  }

  /** The full path on the server. */
  add(path: string): string {
    if (this.prefix === '') return path
    return path === '/' ? this.prefix : this.prefix + path
  }

  /** `add` for a path of the caller. Throws ZkError if `path + suffix` is invalid. */
  full(operation: string, path: string, suffix: string = ''): string {
    const reason = typeof path === 'string' ? pathFault(path + suffix) : 'the path must be a string'
    if (reason !== undefined) throw new ZkError('badArguments', { operation, path }, { reason })
    // With a suffix, '/' is the beginning of a child's name, not the root itself.
    return suffix === '' ? this.add(path) : this.prefix + path
  }

  /** The path as the client's user knows it. Paths outside the subtree stay unchanged. */
  strip(path: string): string {
    if (this.prefix === '') return path
    if (path === this.prefix) return '/'
    return path.startsWith(`${this.prefix}/`) ? path.slice(this.prefix.length) : path
  }
}

/** The path of a child. */
export function childOf(path: string, name: string): string {
  return path === '/' ? `/${name}` : `${path}/${name}`
}
