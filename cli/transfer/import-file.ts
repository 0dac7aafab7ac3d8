/** Reads the exports of `zk`, zk-shell and ZooNavigator, part by part. */

import {
  EXPORT_FORMAT,
  type ExportedZnode,
  toFullPath,
  toRelativePath,
  withPath,
} from '../../client/subtree/export-file.ts'
import { isDigestHidden, isIncludedInCopy } from '../../client/subtree/read.ts'
import { aclJson } from '../../client/subtree/znode-json.ts'
import { OPEN } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { RingQueue } from '../../lib/base/ring.ts'
import { isWithin, parentOf } from '../../lib/wire/paths.ts'
import type { FileText } from '../command.ts'
import { CommandError, commandError } from '../errors.ts'
import { parseZnode } from './import-entry.ts'
import { type JsonKeyPath, type JsonPiece, JsonPieces, type OpenPiece } from './json-pieces.ts'

/**
 * Converts a piece of the file to a znode, or returns undefined if the piece isn't one to import.
 */
type Convert = (piece: JsonPiece) => ExportedZnode | undefined

/** Rejects if a znode can't have a value of at least this many bytes. */
export type ValueCheck = (path: string, bytes: number) => Promise<void>

interface Format {
  readonly convert: Convert
  /** The znode to which the paths in the file are relative. */
  readonly top: string
}

/** A value of a znode takes at most this many characters per byte, as in `\u0001`. */
const CHARACTERS_PER_BYTE_MAX = 6

const BATCH_COUNT = 500

const ADVICE = 'import reads the exports of zk, zk-shell and ZooNavigator; nothing was changed'

/**
 * Yields the znodes of an export file. If the user has named a destination `to`, their paths are
 * moved there. Throws CommandError if the file is invalid. A very long value is passed to
 * `checkValue` before it has been read to its end.
 */
export async function* readExport(
  text: FileText,
  to: string | undefined,
  checkValue?: ValueCheck,
): AsyncGenerator<readonly ExportedZnode[]> {
  const { convert, top } = await formatOf(text, to, checkValue)
  let count = 0
  for await (const pieces of piecesOf(text, top, checkValue)) {
    let znodes: ExportedZnode[] = []
    for (const piece of pieces) {
      try {
        const znode = convert(piece)
        if (znode === undefined) continue
        znodes.push(znode)
        count++
      } catch (error) {
        const { message } = commandError(error)
        const entry = `Entry ${count + 1} of the file`
        throw new CommandError(`${entry}: ${escapeName(message)}`, 'nothing was changed')
      }
      if (znodes.length < BATCH_COUNT) continue
      yield znodes
      znodes = []
    }
    yield znodes
  }
  if (count === 0) throw new CommandError('The file holds no znodes', ADVICE)
}

async function* piecesOf(
  text: FileText,
  top: string,
  checkValue: ValueCheck | undefined,
): AsyncGenerator<Iterable<JsonPiece>> {
  const json = new JsonPieces(isEntered)
  function* explained(pieces: Iterable<JsonPiece>): Generator<JsonPiece> {
    try {
      yield* pieces
    } catch (error) {
      if (error instanceof RangeError) {
        const name = json.open === undefined ? 'An entry' : escapeName(nameOf(json.open, top))
        throw new CommandError(`${name} takes ${error.message} in the file`, 'nothing was changed')
      }
      if (!(error instanceof SyntaxError)) throw error
      throw new CommandError(`The file is not valid JSON: ${escapeName(error.message)}`, ADVICE)
    }
  }
  for await (const part of text()) {
    yield explained(json.add(part))
    if (json.open === undefined) continue
    const bytes = Math.floor(json.open.stringLength / CHARACTERS_PER_BYTE_MAX)
    await checkValue?.(nameOf(json.open, top), bytes)
  }
  yield explained(json.end())
}

/**
 * Names the znode of an unfinished piece: by its path if that came first, or else by its position.
 */
function nameOf({ keys, head }: OpenPiece, top: string): string {
  const [key] = keys
  if (typeof key === 'string' && key.startsWith('/')) return key
  const quoted = /"path"\s*:\s*("[^"\\]*(?:\\.[^"\\]*)*")/.exec(head)?.[1]
  if (quoted !== undefined) return toFullPath(top, JSON.parse(quoted) as string)
  return `The entry at ${keys.join('.')}`
}

/**
 * Checks whether the parser should split the JSON value at the key path `keys` into smaller pieces.
 * In every format, the file is split until each piece holds at most one znode.
 */
function isEntered(keys: JsonKeyPath): boolean {
  if (typeof keys[0] === 'number') return keys.at(-1) !== 'h'
  return keys.length === 0 || (keys.length === 1 && keys[0] === 'znodes')
}

/** Reads just enough of the file to detect its format. */
async function formatOf(
  text: FileText,
  to: string | undefined,
  checkValue: ValueCheck | undefined,
): Promise<Format> {
  let [format, path]: unknown[] = []
  for await (const pieces of piecesOf(text, to ?? '/', checkValue)) {
    for (const { keys, value } of pieces) {
      const [key] = keys
      if (typeof key === 'number' && keys[1] === 'h') {
        return { convert: fromZooNavigator(to ?? '/'), top: to ?? '/' }
      }
      if (typeof key === 'string' && key.startsWith('/')) {
        return { convert: fromZkShell(key, to), top: '/' }
      }
      if (key === 'format') format = value
      if (key === 'path') path = value
      if (format === EXPORT_FORMAT && typeof path === 'string') {
        return { convert: fromZk(to ?? path), top: to ?? path }
      }
    }
  }
  throw new CommandError(
    `The file is not an export: it has no "format": "${EXPORT_FORMAT}"`,
    ADVICE,
  )
}

function fromZk(top: string): Convert {
  const earlier = new EarlierPaths()
  return ({ keys, value }) => {
    if (keys[0] !== 'znodes' || keys.length === 1) return undefined
    const znode = parseZnode(value)
    const { path } = znode
    if (earlier.isEmpty && path !== '/') throw new CommandError('the first path is not /')
    const parent = parentOf(path) || '/'
    if (path !== '/' && !earlier.has(parent)) {
      throw new CommandError(`${parent} must come before ${path}`)
    }
    earlier.add(path)
    return withPath(znode, toFullPath(top, path))
  }
}

/**
 * A set of paths that hashes them only as far as a search needs. In an export, the parents come
 * long before the leaves, and the import never searches for a leaf.
 */
class EarlierPaths {
  readonly #hashed = new Set<string>()
  readonly #rest = new RingQueue<string>()
  #lastFound = ''

  get isEmpty(): boolean {
    return this.#hashed.size + this.#rest.length === 0
  }

  add(path: string): void {
    this.#rest.push(path)
  }

  has(path: string): boolean {
    let isFound = path === this.#lastFound || this.#hashed.has(path)
    while (!isFound && this.#rest.length > 0) {
      const next = this.#rest.shift()!
      this.#hashed.add(next)
      isFound = next === path
    }
    if (isFound) this.#lastFound = path
    return isFound
  }
}

interface ZkShellZnode {
  readonly content?: string | null
  readonly acls?: readonly {
    readonly perms?: number
    readonly id?: { readonly scheme?: string; readonly id?: string }
  }[]
}

/**
 * Returns the converter for zk-shell's format, which is one JSON object whose keys are full znode
 * paths (`JSONProxy` in zk_shell/copy_util.py of zk-shell).
 */
function fromZkShell(top: string, to: string | undefined): Convert {
  return ({ keys: [key], value }) => {
    const path = String(key)
    const { content, acls = [] } = (value ?? {}) as ZkShellZnode
    if (content === undefined || !Array.isArray(acls)) {
      throw new CommandError(`${path}: expected "content" and a list "acls"`)
    }
    const entries = (acls as NonNullable<ZkShellZnode['acls']>).map(({ perms, id }) => {
      if (typeof perms !== 'number' || id?.scheme === undefined || id.id === undefined) {
        throw new CommandError(
          `${path}: each ACL entry needs "perms", and "id" with a scheme and an id`,
        )
      }
      return { perms, scheme: id.scheme, id: id.id }
    })
    // In zk-shell's format, an empty list stands for the open ACL.
    const acl = aclJson(entries.length === 0 ? OPEN : entries)
    const znode = foreignZnode(path, content, acl, top)
    if (znode === undefined || to === undefined) return znode
    if (isWithin(path, top)) return withPath(znode, toFullPath(to, toRelativePath(path, top)))
    throw new CommandError(`${path} is not below ${top}: import several subtrees without a path`)
  }
}

interface ZooNavigatorZnode {
  readonly path?: string
  readonly data?: string | null
  readonly acl?: readonly {
    readonly scheme?: string
    readonly id?: string
    readonly permissions?: readonly string[]
  }[]
}

/**
 * Returns the converter for ZooNavigator's format, which is a list of trees. In each tree, "h" is
 * the root znode and "t" lists the trees of its children (`JsonCofree` and `JsonZNodeExport` in
 * zoonavigator-api). A path in the file begins with the name of the topmost exported znode. The
 * converter puts `parent` in front of each path.
 */
function fromZooNavigator(parent: string): Convert {
  return ({ keys, value }) => {
    if (keys.at(-1) !== 'h') return undefined
    const { path, data, acl } = (value ?? {}) as ZooNavigatorZnode
    const entries = acl?.map(({ scheme, id, permissions }) => {
      return { scheme, id, perms: permissions?.map(name => name[0]).join('') }
    })
    const znode = foreignZnode(path, data, entries, '/')
    return znode && withPath(znode, toFullPath(parent, znode.path))
  }
}

/**
 * Converts a znode that zk-shell or ZooNavigator exported. Both tools write the data as Base64.
 * Znodes in /zookeeper are skipped. Throws if the ACL has a digest entry whose password hash the
 * server has hidden.
 */
function foreignZnode(
  path: unknown,
  data: unknown,
  acl: unknown,
  top: string,
): ExportedZnode | undefined {
  const znode = parseZnode({ path, acl, ...(data === null ? { data } : { base64: data }) })
  if (!isIncludedInCopy(znode.path, top)) return undefined
  if (!znode.acl.some(isDigestHidden)) return znode
  throw new CommandError(
    `the ACL of ${znode.path} has no hashes: export it as a user with the permission \`a\``,
  )
}
