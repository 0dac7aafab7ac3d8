/** How the questions of clients travel, and what their replies say. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import { OPEN_ACL, type RawAcl, readStat } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { decodeUtf8, utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { Kind, Question, Reply } from './history.ts'

type Added = 'client' | 'session' | 'order' | 'known' | 'isSuper' | 'askedAtMs' | 'leader'

/** A question without what the client adds. */
export type Request = Omit<Question, Added> & {
  readonly isSequential?: boolean
  readonly isWatched?: boolean
  /** What the world may do with the new znode. Default: everything. */
  readonly perms?: number
  /** Further paths that a multi writes. */
  readonly also?: readonly string[]
}

const OPEN: readonly RawAcl[] = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))
const MISSING = '/missing'
const WRONG_VERSION = 1_000_000
/** Results of the parts before and after the one that made a multi fail. */
const UNTOUCHED: readonly number[] = [ErrorCode.ok, ErrorCode.runtimeInconsistency]

/** The operation that asks a question. */
export function operationOf(request: Request): proto.MultiOp {
  const { kind, path, value = '', expected = -1, isWatched: watch = false, mustFail } = request
  switch (kind) {
    case 'read':
      return requestOf('getData', { path, watch })
    case 'children':
      return requestOf('getChildren2', { path, watch })
    case 'sync':
      return requestOf('sync', { path })
    case 'set':
      return requestOf('setData', { path, data: utf8Bytes(value), version: expected })
    case 'delete':
      return requestOf('delete', {
        path,
        version: mustFail === 'no znode has this version' ? WRONG_VERSION : -1,
      })
    case 'multi':
      return requestOf('multi', { ops: partsOf(request) })
    case 'create':
    case 'createEphemeral':
      return creationOf(request)
    default:
      return kind satisfies never
  }
}

function creationOf({ kind, path, value = '', perms, isSequential }: Request): proto.MultiOp {
  const acl = perms === undefined ? OPEN : [{ perms, scheme: 'world', id: 'anyone' }]
  const mode = kind === 'createEphemeral' ? CreateMode.ephemeral : CreateMode.persistent
  const flags = mode | (isSequential === true ? CreateMode.persistentSequential : 0)
  return requestOf('create', { path, data: utf8Bytes(value), acl, flags })
}

function partsOf(request: Request): proto.MultiOp[] {
  const { path, value = '', also = [], mustFail } = request
  const data = utf8Bytes(value)
  const parts = [path, ...also].map(each => requestOf('setData', { path: each, data, version: -1 }))
  if (mustFail === 'the znode is missing') {
    parts.push(requestOf('delete', { path: MISSING, version: -1 }))
  } else if (mustFail === 'no znode has this version') {
    parts.push(requestOf('check', { path, version: WRONG_VERSION }))
  }
  return parts
}

/** The reader is past the header of the reply. */
export function readReply(kind: Kind, error: number, reader: Reader): Reply {
  if (error !== ErrorCode.ok) return { error }
  switch (kind) {
    case 'read': {
      const { data, stat } = proto.dataResponse.read(reader)
      return { error, stat, data: data === null ? '' : decodeUtf8(data, 0, data.length) }
    }
    case 'children':
      return { error, stat: proto.children2Response.read(reader).stat }
    case 'set':
      return { error, stat: readStat(reader) }
    case 'create':
    case 'createEphemeral':
      return { error, madePath: reader.string() ?? '' }
    case 'multi': {
      // The header of a multi that failed says nothing about it.
      const results = proto.readMultiResults(reader)
      const failure = results.find(
        result => result.type === OpCode.error && !UNTOUCHED.includes(result.err),
      )
      return { error: failure?.type === OpCode.error ? failure.err : error }
    }
    default:
      return { error }
  }
}
