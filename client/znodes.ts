/** The content of znodes, as clients write and read it. */
import { CreateMode } from '../lib/wire/opcodes.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { type FieldsOf, OPERATIONS, type OperationName } from '../lib/wire/records/operations.ts'
import { decodeUtf8, plainUtf8Bytes } from '../lib/wire/utf8.ts'
import type { Writer } from '../lib/wire/writer.ts'
import { CHECKED_LATER, FLAG_RULE, type OptionRules } from './arguments.ts'
import { type Asked, ZkError } from './errors.ts'

/**
 * The data to write to a znode. A string is stored as UTF-8. Don't modify a byte array until the
 * request has been answered.
 */
export type Data = string | Uint8Array | null

/**
 * One entry of an ACL, which grants permissions to an identity. `perms` is a sum of `Perms` values.
 */
export interface AclEntry {
  readonly perms: number
  readonly scheme: string
  readonly id: string
}

/** An ACL that grants all permissions to all clients. */
export const OPEN: readonly AclEntry[] = [{ perms: 31, scheme: 'world', id: 'anyone' }]
/**
 * An ACL that grants all permissions to the identities of the creating client, and none to others.
 */
export const CREATOR_ONLY: readonly AclEntry[] = [{ perms: 31, scheme: 'auth', id: '' }]

export interface CreateOptions {
  /**
   * The kind of znode. An `ephemeral` znode is deleted when the session ends, and a `container`
   * some time after its last child was deleted. Default: `persistent`.
   */
  readonly mode?: 'persistent' | 'ephemeral' | 'container' | undefined
  /** Makes the server append an increasing ten-digit number to the name. */
  readonly sequential?: boolean | undefined
  /**
   * The time to live of a persistent znode. The server deletes the znode if it has no children and
   * hasn't been written for this long.
   */
  readonly ttlMs?: number | undefined
  /** The ACL of the new znode. Default: `OPEN`. */
  readonly acl?: readonly AclEntry[] | undefined
}

export const CREATE_RULES: OptionRules = {
  mode: CHECKED_LATER,
  sequential: FLAG_RULE,
  ttlMs: CHECKED_LATER,
  acl: CHECKED_LATER,
}

export interface Created {
  /** The path of the new znode, including the digits of a sequential znode. */
  readonly path: string
  readonly stat: Stat
}

/** The content of a znode. */
export class ZnodeData {
  /** The raw data. Null and empty data are different values on the server. */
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

  /**
   * Returns the data parsed as JSON, or undefined if the data is empty. Throws SyntaxError if it
   * isn't valid JSON.
   */
  json(): unknown {
    // Remove a byte order mark, which editors on Windows put at the start of a file, and which
    // `JSON.parse` rejects.
    const text = this.text.replace(/^\uFEFF/, '')
    return text === '' ? undefined : JSON.parse(text)
  }
}

/** Serializes a value. Throws ZkError if JSON cannot express it. */
export function serializeJson(value: unknown, asked: Asked): string {
  let text: string | undefined
  try {
    text = JSON.stringify(value)
  } catch (error) {
    throw badOptions(`the value has no JSON: ${String(error)}`, asked)
  }
  if (text === undefined) throw badOptions(`a value of type ${typeof value} has no JSON`, asked)
  return text
}

/** Like `ZnodeData.json`, but throws an error that names the request. */
export function parseZnodeJson(content: ZnodeData, asked: Asked): unknown {
  try {
    return content.json()
  } catch (error) {
    const reason = `the data is not valid JSON: ${String(error)}`
    throw new ZkError('marshallingError', asked, { reason })
  }
}

/** Encodes data for a request. Throws ZkError if it is neither text nor bytes. */
export function encodeZnodeData(data: Data, asked: Asked): Uint8Array | null {
  if (typeof data === 'string') return plainUtf8Bytes(data)
  // `instanceof` would not work, because test runners have their own copy of Uint8Array.
  if (data === null || (ArrayBuffer.isView(data) && data.BYTES_PER_ELEMENT === 1)) return data
  throw new ZkError('badArguments', asked, {
    reason: 'data must be a string, a Uint8Array or null',
  })
}

/**
 * Checks an ACL, and throws ZkError if it is malformed. Without this check, permissions given as a
 * string such as 'rw' would be sent as 0, which grants nothing.
 */
export function checkedAcl(acl: readonly AclEntry[], asked: Asked): readonly AclEntry[] {
  const isEntry = (entry: AclEntry | undefined): boolean => Number.isInteger(Number(entry?.perms))
  if (Array.isArray(acl) && acl.every(isEntry)) return acl
  throw badOptions('acl is no list of { perms, scheme, id } with a sum of Perms', asked)
}

/**
 * Returns the version to send, where -1 matches any version. Throws ZkError for a value that isn't
 * a 32-bit integer.
 */
export function checkedVersion(version: number | undefined, asked: Asked): number {
  const given: unknown = version ?? -1
  const number = typeof given === 'string' && given.trim() !== '' ? Number(given) : given
  if (typeof number === 'number' && number === (number | 0)) return number
  throw badOptions(`version is ${String(given)}; expected a whole number of 32 bits`, asked)
}

/** A request without its path. The path is supplied later, when the request is serialized. */
export interface PathRequest {
  readonly type: number
  /** Serializes the request. `path` is the znode's full path on the server. */
  readonly write: (writer: Writer, path: string) => void
}

export function buildPathRequest<N extends OperationName>(
  operation: N,
  fieldsAt: (path: string) => FieldsOf<N>,
): PathRequest {
  const { type, write } = OPERATIONS[operation]
  return { type, write: (writer, path) => write(writer, fieldsAt(path)) }
}

/**
 * Builds the request that creates a znode. The opcode depends on the kind of znode. Throws ZkError
 * if the options contradict each other.
 */
export function buildCreateRequest(given: Data, options: CreateOptions, asked: Asked): PathRequest {
  const { mode = 'persistent', sequential = false, ttlMs, acl = OPEN } = options
  const data = encodeZnodeData(given, asked)
  checkedAcl(acl, asked)
  if (ttlMs !== undefined) {
    if (mode !== 'persistent') throw badOptions(`a ${mode} znode has no ttlMs`, asked)
    if (!Number.isSafeInteger(ttlMs)) throw badOptions(`ttlMs is ${ttlMs}`, asked)
    const ttl = BigInt(ttlMs)
    const flags = sequential ? CreateMode.persistentSequentialWithTtl : CreateMode.persistentWithTtl
    return buildPathRequest('createTtl', path => ({ path, data, acl, flags, ttl }))
  }
  if (mode === 'container') {
    if (sequential) throw badOptions('a container is not sequential', asked)
    const flags = CreateMode.container
    return buildPathRequest('createContainer', path => ({ path, data, acl, flags }))
  }
  if (!Object.hasOwn(FLAGS, mode)) {
    throw badOptions(`mode is ${mode}; expected persistent, ephemeral and container`, asked)
  }
  const flags = FLAGS[mode][sequential ? 1 : 0]
  return buildPathRequest('create2', path => ({ path, data, acl, flags }))
}

const FLAGS = {
  persistent: [CreateMode.persistent, CreateMode.persistentSequential],
  ephemeral: [CreateMode.ephemeral, CreateMode.ephemeralSequential],
} as const

function badOptions(reason: string, asked: Asked): ZkError {
  return new ZkError('badArguments', asked, { reason })
}

/** Whether all clients have these permissions. */
export function grantsToEveryone(acl: readonly AclEntry[], wanted: number): boolean {
  return acl.some(({ scheme, perms }) => scheme === 'world' && (perms & wanted) === wanted)
}
