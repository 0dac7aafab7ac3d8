/** REST API for znodes, for scripts that only use HTTP (docs/reference/dashboard.md). */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { OPEN_ACL, type Stat } from '../../../lib/wire/records/data.ts'
import type { Listener, RemoteEndpoint } from '../../pipeline/connections/connection.ts'
import type { Server } from '../../server.ts'
import { parseUrl } from '../http/parse-url.ts'
import { countUnreadAnswers } from './unread-answers.ts'
import { type Credentials, ReplyError, ZnodeSession } from './znode-session.ts'

const PREFIX = '/api/znodes'

interface Caller {
  readonly listener: Listener
  readonly remote: RemoteEndpoint
}

interface Answer {
  readonly status: number
  readonly body?: Uint8Array | object
  readonly stat?: Stat
}

interface ParsedRequest {
  readonly path: string
  readonly query: URLSearchParams
  readonly version: number
  readonly request: IncomingMessage
  readonly requestMaxBytes: number
  readonly session: () => ZnodeSession
}

const STATUS: ReadonlyMap<number, number> = new Map<number, number>([
  [ErrorCode.noNode, 404],
  [ErrorCode.noAuth, 403],
  [ErrorCode.authFailed, 401],
  [ErrorCode.sessionClosedRequireSaslAuth, 401],
  [ErrorCode.badVersion, 412],
  [ErrorCode.nodeExists, 409],
  [ErrorCode.notEmpty, 409],
  [ErrorCode.noChildrenForEphemerals, 409],
  [ErrorCode.badArguments, 400],
  [ErrorCode.invalidAcl, 400],
  [ErrorCode.quotaExceeded, 507],
  [ErrorCode.connectionLoss, 503],
  [ErrorCode.notReadOnly, 503],
  [ErrorCode.throttledOp, 503],
])

/** Thrown for a request that is refused. The message is sent to the client. */
class Refused extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

export class ZnodeRest {
  readonly #member: Server
  readonly #isWritable: boolean
  readonly #callerOf: (request: IncomingMessage) => Caller
  /**
   * The open sessions, keyed by the caller's address and credentials, so that all requests from one
   * script share a session.
   */
  readonly #sessions = new Map<string, ZnodeSession>()

  constructor(member: Server, isWritable: boolean, callerOf: (request: IncomingMessage) => Caller) {
    this.#member = member
    this.#isWritable = isWritable
    this.#callerOf = callerOf
  }

  isFor(path: string): boolean {
    return path === PREFIX || path.startsWith(`${PREFIX}/`)
  }

  answer(request: IncomingMessage, response: ServerResponse): void {
    this.#answer(request)
      .catch((error: unknown): Answer => {
        return {
          status: statusOf(error),
          body: { error: errorMessageOf(error) },
        }
      })
      .then(answer => {
        send(request, response, answer)
        countUnreadAnswers(this.#member.pipeline, this.#callerOf(request).remote, response)
      })
      .catch(() => response.destroy())
  }

  close(): void {
    for (const session of this.#sessions.values()) session.destroy()
  }

  async #answer(request: IncomingMessage): Promise<Answer> {
    const url = parseUrl(request.url ?? '/', 'http://localhost')
    const run = METHODS[request.method ?? 'GET']
    if (run === undefined)
      throw new Refused(405, `expected one of ${Object.keys(METHODS).join(', ')}`)
    const isRead = request.method === 'GET' || request.method === 'HEAD'
    if (!isRead && !this.#isWritable) {
      throw new Refused(403, 'znodes can be changed here with dashboard.writable=true')
    }
    refuseUnknown(url?.searchParams.keys() ?? [], request.method ?? 'GET')
    return run({
      path: pathOf(request.url ?? '/'),
      query: url?.searchParams ?? new URLSearchParams(),
      version: versionOf(request.headers['if-match']),
      request,
      requestMaxBytes: this.#member.config.limits.maxBufferBytes,
      session: () => this.#sessionOf(request),
    })
  }

  #sessionOf(request: IncomingMessage): ZnodeSession {
    const { listener, remote } = this.#callerOf(request)
    const header = request.headers.authorization
    const key = JSON.stringify([listener.secure, remote.address, remote.subject, header])
    const open = this.#sessions.get(key)
    if (open?.isEnded === false) return open
    const session = new ZnodeSession(
      this.#member,
      listener,
      remote,
      credentialsOf(header),
      ended => {
        if (this.#sessions.get(key) === ended) this.#sessions.delete(key)
      },
    )
    if (!session.isEnded) this.#sessions.set(key, session)
    return session
  }
}

type Method = (asked: ParsedRequest) => Promise<Answer>

const METHODS: Readonly<Record<string, Method>> = {
  GET: read,
  HEAD: read,
  async PUT(asked) {
    const { path, version, session } = asked
    const data = await bodyOf(asked)
    return { status: 204, stat: await session().ask('setData', { path, data, version }) }
  },
  async POST(asked) {
    const { path, query, session } = asked
    const data = await bodyOf(asked)
    const acl = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))
    const { persistent, persistentSequential } = CreateMode
    const flags = isFlagSet(query, 'sequential') ? persistentSequential : persistent
    const created = await session().ask('create2', { path, data, acl, flags })
    return { status: 201, stat: created.stat, body: { path: created.path } }
  },
  async DELETE({ path, version, session }) {
    await session().ask('delete', { path, version })
    return { status: 204 }
  },
}

const OPTIONS: Readonly<Record<string, string>> = {
  GET: 'children',
  HEAD: 'children',
  POST: 'sequential',
}

/**
 * Refuses unknown parameters, so that `?ephemeral` can't silently create a persistent znode. `_` is
 * allowed, because libraries add it to bypass caches.
 */
function refuseUnknown(names: Iterable<string>, method: string): void {
  const known = OPTIONS[method]
  for (const name of names) {
    if (name === known || name === '_') continue
    throw new Refused(400, `${method} has no option ${name}; expected ${known ?? 'none'}`)
  }
}

async function read({ path, query, session }: ParsedRequest): Promise<Answer> {
  if (isFlagSet(query, 'children')) {
    const { names, stat } = await session().ask('getChildren2', { path, watch: false })
    return { status: 200, stat, body: { children: [...(names ?? [])].sort() } }
  }
  const { data, stat } = await session().ask('getData', { path, watch: false })
  return { status: 200, stat, body: data ?? new Uint8Array(0) }
}

function statusOf(error: unknown): number {
  if (error instanceof Refused) return error.status
  return (error instanceof ReplyError ? STATUS.get(error.code) : undefined) ?? 500
}

/**
 * Extracts the znode's path from the raw URL. We don't parse the URL, because that would resolve
 * `..` in the path. A request whose path ends in `..` would then change a different znode.
 */
function pathOf(url: string): string {
  const sent = url.replace(/^https?:\/\/[^/]*/i, '').replace(/[?#].*$/s, '')
  if (!sent.startsWith(PREFIX)) throw new Refused(400, `expected a path that begins with ${PREFIX}`)
  try {
    return decodeURIComponent(sent.slice(PREFIX.length)) || '/'
  } catch {
    throw new Refused(400, 'the path has a malformed escape')
  }
}

/** Parses an ETag such as `"3"`. Without the header, any version matches. */
function versionOf(header: string | undefined): number {
  if (header === undefined || header === '*') return -1
  const version = Number(/^"?(-?\d{1,10})"?$/.exec(header)?.[1] ?? Number.NaN)
  // Don't accept -1 as an ETag, because in the protocol it would match any version.
  if (version === (version | 0) && version !== -1) return version
  throw new Refused(400, 'If-Match: expected the ETag of an answer')
}

/**
 * Whether a flag is set, as `?name`, `?name=true` or `?name=1`. Refuses a value that could mean
 * either.
 */
function isFlagSet(query: URLSearchParams, name: string): boolean {
  const values = query.getAll(name).map(value => value.toLowerCase())
  if (values.every(value => value === 'false' || value === '0')) return false
  if (values.every(value => value === '' || value === 'true' || value === '1')) return true
  throw new Refused(400, `expected ${name} once, without a value or as true, false, 1 or 0`)
}

function credentialsOf(header: string | undefined): Credentials | undefined {
  if (header === undefined) return undefined
  const [, scheme = header, auth = ''] = /^(\S+) (.*)$/.exec(header) ?? []
  return { scheme, auth: Buffer.from(auth, 'latin1') }
}

/** An allowance for the bytes of a request other than its path and value. */
const OVERHEAD_BYTES = 128

async function bodyOf({ request, path, requestMaxBytes }: ParsedRequest): Promise<Uint8Array> {
  const maxBytes = requestMaxBytes - OVERHEAD_BYTES - Buffer.byteLength(path)
  const tooLong = new Refused(413, `expected a value of up to ${maxBytes} bytes (jute.maxbuffer)`)
  if (Number(request.headers['content-length'] ?? 0) > maxBytes) throw tooLong
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > maxBytes) throw tooLong
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

function send(request: IncomingMessage, response: ServerResponse, answer: Answer): void {
  const { status, body = new Uint8Array(0), stat } = answer
  const isValue = body instanceof Uint8Array
  const bytes = isValue ? body : Buffer.from(`${JSON.stringify(body)}\n`)
  // Any client can store HTML with scripts as a znode's value. So tell browsers not to run such a
  // value as if it were a page of the dashboard.
  response.setHeader('Content-Security-Policy', "default-src 'none'; sandbox")
  response.setHeader('X-Content-Type-Options', 'nosniff')
  response.setHeader('Cache-Control', 'no-store')
  if (stat !== undefined) {
    response.setHeader('ETag', `"${stat.version}"`)
    response.setHeader('Zxid', hex(stat.mzxid))
  }
  if (status === 401) response.setHeader('WWW-Authenticate', 'digest')
  if (status !== 204) {
    response.setHeader('Content-Type', isValue ? 'application/octet-stream' : 'application/json')
    response.setHeader('Content-Length', bytes.length)
  }
  // After a refusal, the client may still be sending its body. Closing the connection avoids
  // reading it.
  if (!request.complete) response.setHeader('Connection', 'close')
  request.resume()
  response.writeHead(status).end(request.method === 'HEAD' || status === 204 ? undefined : bytes)
}
