/** The content of znodes, as clients write and read it. */
import { CreateMode } from '../lib/wire/opcodes.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { type FieldsOf, OPERATIONS, type OperationName } from '../lib/wire/records/operations.ts'
import { decodeUtf8, plainUtf8Bytes } from '../lib/wire/utf8.ts'
import type { Writer } from '../lib/wire/writer.ts'
import { FLAG, LATER, type Rules } from './arguments.ts'
import { type Asked, ZkError } from './errors.ts'

/** Text is stored as UTF-8. A byte array must not change before the answer has arrived. */
export type Data = string | Uint8Array | null

/** The permissions of an identity. `perms` is a sum of `Perms`. */
export interface AclEntry {
  readonly perms: number
  readonly scheme: string
  readonly id: string
}

/** All clients have all permissions. */
export const OPEN: readonly AclEntry[] = [{ perms: 31, scheme: 'world', id: 'anyone' }]
/** The creator's identities have all permissions, others have none. */
export const CREATOR_ONLY: readonly AclEntry[] = [{ perms: 31, scheme: 'auth', id: '' }]

export interface CreateOptions {
  /**
   * `ephemeral` znodes are deleted with the session, a `container` some time after its last child.
   * `persistent` is the default.
   */
  readonly mode?: 'persistent' | 'ephemeral' | 'container' | undefined
  /** The server appends a number of ten digits that only increases. */
  readonly sequential?: boolean | undefined
  /** A persistent znode without children is deleted when it was not written for this long. */
  readonly ttlMs?: number | undefined
  /** Default: `OPEN`. */
  readonly acl?: readonly AclEntry[] | undefined
}

export const CREATE_RULES: Rules = { mode: LATER, sequential: FLAG, ttlMs: LATER, acl: LATER }

export interface Created {
  /** The full name, including the digits of a sequential znode. */
  readonly path: string
  readonly stat: Stat
}

/** The content of a znode. */
export class ZnodeData {
  /** Servers distinguish null from empty data. */
  readonly data: Uint8Array | null
  readonly stat: Stat

  constructor(data: Uint8Array | null, stat: Stat) {
    this.data = data
    this.stat = stat
  }

  /** The data decoded as UTF-8. */
  get text(): string {
    return this.data === null ? '' : decodeUtf8(this.data, 0, this.data.length)
  }

  /** The data parsed as JSON; undefined if it is empty. Throws SyntaxError if it is no JSON. */
  json(): unknown {
    // Editors on Windows begin a file with a byte order mark.
    const text = this.text.replace(/^\uFEFF/, '')
    return text === '' ? undefined : JSON.parse(text)
  }
}

/** Throws ZkError for values that JSON cannot express. */
export function jsonOf(value: unknown, asked: Asked): string {
  let text: string | undefined
  try {
    text = JSON.stringify(value)
  } catch (error) {
    throw badOptions(`the value has no JSON: ${String(error)}`, asked)
  }
  if (text === undefined) throw badOptions(`a value of type ${typeof value} has no JSON`, asked)
  return text
}

/** `json` with an error that names the request. */
export function parsed(content: ZnodeData, asked: Asked): unknown {
  try {
    return content.json()
  } catch (error) {
    const reason = `the data is not valid JSON: ${String(error)}`
    throw new ZkError('marshallingError', asked, { reason })
  }
}

/** Throws ZkError for values that are neither text nor bytes. */
export function bytesOf(data: Data, asked: Asked): Uint8Array | null {
  if (typeof data === 'string') return plainUtf8Bytes(data)
  // Not `instanceof`, because test runners have their own Uint8Array.
  if (data === null || (ArrayBuffer.isView(data) && data.BYTES_PER_ELEMENT === 1)) return data
  throw new ZkError('badArguments', asked, {
    reason: 'data must be a string, a Uint8Array or null',
  })
}

/** Throws ZkError for values that are no list. Permissions such as 'rw' would be sent as none. */
export function aclOf(acl: readonly AclEntry[], asked: Asked): readonly AclEntry[] {
  const isEntry = (entry: AclEntry | undefined): boolean => Number.isInteger(Number(entry?.perms))
  if (Array.isArray(acl) && acl.every(isEntry)) return acl
  throw badOptions('acl is no list of { perms, scheme, id } with a sum of Perms', asked)
}

/** -1 matches any version. Throws ZkError for values that would be sent as another version. */
export function versionOf(version: number | undefined, asked: Asked): number {
  const given: unknown = version ?? -1
  const number = typeof given === 'string' && given.trim() !== '' ? Number(given) : given
  if (typeof number === 'number' && number === (number | 0)) return number
  throw badOptions(`version is ${String(given)}; expected a whole number of 32 bits`, asked)
}

/** A request that gets its path later. */
export interface PathRequest {
  readonly type: number
  /** `path` is the full path on the server. */
  readonly write: (writer: Writer, path: string) => void
}

export function requestAt<N extends OperationName>(
  operation: N,
  fieldsAt: (path: string) => FieldsOf<N>,
): PathRequest {
  const { type, write } = OPERATIONS[operation]
  return { type, write: (writer, path) => write(writer, fieldsAt(path)) }
}

/**
 * A request that creates a znode. Its operation depends on the kind of znode. Throws ZkError when
 * the options contradict each other.
 */
export function creation(data: Data, options: CreateOptions, asked: Asked): PathRequest {
  const { mode = 'persistent', sequential = false, ttlMs, acl = OPEN } = options
  const fields = { data: bytesOf(data, asked), acl: aclOf(acl, asked) }
  if (ttlMs !== undefined) {
    if (mode !== 'persistent') throw badOptions(`a ${mode} znode has no ttlMs`, asked)
    if (!Number.isSafeInteger(ttlMs)) throw badOptions(`ttlMs is ${ttlMs}`, asked)
    const ttl = BigInt(ttlMs)
    const flags = sequential ? CreateMode.persistentSequentialWithTtl : CreateMode.persistentWithTtl
    return requestAt('createTtl', path => ({ ...fields, path, flags, ttl }))
  }
  if (mode === 'container') {
    if (sequential) throw badOptions('a container is not sequential', asked)
    const flags = CreateMode.container
    return requestAt('createContainer', path => ({ ...fields, path, flags }))
  }
  if (!Object.hasOwn(FLAGS, mode)) {
    throw badOptions(`mode is ${mode}; expected persistent, ephemeral and container`, asked)
  }
  const flags = FLAGS[mode][sequential ? 1 : 0]
  return requestAt('create2', path => ({ ...fields, path, flags }))
}

const FLAGS = {
  persistent: [CreateMode.persistent, CreateMode.persistentSequential],
  ephemeral: [CreateMode.ephemeral, CreateMode.ephemeralSequential],
} as const

function badOptions(reason: string, asked: Asked): ZkError {
  return new ZkError('badArguments', asked, { reason })
}

/** Whether all clients have these permissions. */
export function isOpenFor(acl: readonly AclEntry[], wanted: number): boolean {
  return acl.some(({ scheme, perms }) => scheme === 'world' && (perms & wanted) === wanted)
}
