/** The AdminServer, which serves node/admin/commands.ts over HTTP. */

import type { IncomingMessage, ServerResponse } from 'node:http'
import { PassThrough, Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import type { Clock, Log } from '../../../lib/base/ports.ts'
import type { TextPieces, TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { QueryParameters } from '../../admin/command.ts'
import {
  COMMAND_NAMES,
  commandAnswer,
  findCommand,
  NOT_SERVING,
  runCommand,
  SNAPSHOT_COMMANDS,
} from '../../admin/commands.ts'
import { DETAILS_PARAMETER, ONLY_FIGURES, type Visibility } from '../../admin/details.ts'
import { PROCESS_COMMANDS } from '../../admin/diagnostics.ts'
import { OK_TO_STOP_COMMAND, okToStopFields } from '../../admin/ok-to-stop.ts'
import { OWN_COMMANDS } from '../../admin/own-commands.ts'
import { IntervalLimiter } from '../../admin/rate-limiter.ts'
import {
  SHED_BODY_MAX_BYTES,
  SHED_COMMAND,
  SHED_COMMAND_NAMES,
  shedConnections,
} from '../../admin/shed-command.ts'
import type { Gateway } from '../gateway/gateway.ts'
import { type GatewayAddress, startWithGateway } from '../gateway/gateway-port.ts'
import {
  AdminGuard,
  type AdminGuardOptions,
  type DataRight,
  type HttpRefusal,
} from './admin-guard.ts'
import { healthPage, type PodFacts } from './health-pages.ts'
import { sendAnswerInPieces, sendWholeAnswer } from './http-answers.ts'
import type { RunningServer } from './http-listen.ts'
import { parseUrl } from './parse-url.ts'
import {
  diagnosticsAnswer,
  type ProcessSources,
  profileAnswer,
  recentLogAnswer,
} from './process-commands.ts'

export interface AdminServerOptions extends AdminGuardOptions {
  readonly clock: Clock
  readonly log: Log
  /**
   * Splits the work on a long answer into short slices, so that it doesn't block the event loop.
   */
  readonly slices: TimeSlicer
  /** Only set for a member in a pod. */
  readonly pod?: PodFacts | undefined
  /** Only set if the member has the process to itself. */
  readonly process?: ProcessSources | undefined
  /** `admin.commandURL`, such as `/commands`. */
  readonly commandUrl: string
  /** Serves the dashboard. It is set only if the dashboard uses the AdminServer's port. */
  readonly gateway?: Gateway | undefined
}

type SnapshotCommand = 'snapshot' | 'restore'

/** Starts listening; rejects when the address cannot be bound. */
export function startAdminServer(
  options: AdminServerOptions,
  address: GatewayAddress,
): Promise<RunningServer> {
  const admin = new AdminHttp(options)
  const onPlain = (): void => void options.view.metrics.insecure_admin_count.value++
  return startWithGateway(
    (request, response) => admin.onRequest(request, response),
    options.gateway,
    address,
    onPlain,
  )
}

/** Methods with a fixed answer for every path. Other unsupported methods get 501. */
const METHOD_ANSWERS: ReadonlyMap<string, number> = new Map([
  ['PUT', 405],
  ['DELETE', 405],
  ['TRACE', 403],
  ['OPTIONS', 200],
])
const ALLOWED_METHODS = 'GET, HEAD, POST, OPTIONS'
/** How often the right to restore is checked again while the snapshot arrives. */
const RECHECK_MS = 1000

/** Handles the AdminServer's HTTP requests, whether or not they use TLS. */
class AdminHttp {
  readonly #options: AdminServerOptions
  readonly #guard: AdminGuard
  readonly #limiters: Readonly<Record<SnapshotCommand, IntervalLimiter>>

  constructor(options: AdminServerOptions) {
    this.#options = options
    this.#guard = new AdminGuard(options)
    const intervalMs = options.view.snapshots.rateLimiterIntervalMs
    this.#limiters = {
      // Apache treats the configured interval as microseconds instead of milliseconds when it
      // limits snapshots. The interval is then 1,000 times shorter. We do the same, because backup
      // tools rely on the shorter interval.
      snapshot: new IntervalLimiter(intervalMs / 1000),
      restore: new IntervalLimiter(intervalMs),
    }
  }

  onRequest(request: IncomingMessage, response: ServerResponse): void {
    this.#answer(request, response).catch((error: unknown) => {
      this.#options.log.error('admin request failed', {
        method: request.method,
        url: request.url,
        cause: String(error),
      })
      if (response.headersSent) response.destroy()
      else response.writeHead(500, { 'Content-Length': 0 }).end()
    })
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const method = request.method ?? 'GET'
    const url = parseUrl(request.url ?? '/', 'http://localhost')
    const name = url === null ? undefined : this.#commandName(url.pathname)
    const query = new Map(url?.searchParams)
    if (name === undefined) return this.#health(response, url?.pathname ?? '/')
    if (method !== 'GET' && method !== 'HEAD' && method !== 'POST') {
      response.setHeader('Allow', ALLOWED_METHODS)
      return sendWholeAnswer(response, METHOD_ANSWERS.get(method) ?? 501)
    }
    if (name === '' && method !== 'POST') return this.#list(response)
    if (OWN_COMMANDS.has(name)) return this.#doOwn(name, request, response, query)
    const sources = PROCESS_COMMANDS.includes(name) ? this.#options.process : undefined
    if (sources !== undefined) return this.#lookInside(name, sources, request, response, query)
    if (SHED_COMMAND_NAMES.includes(name)) return this.#shed(name, request, response)
    if (name === OK_TO_STOP_COMMAND) {
      const fields = await okToStopFields(this.#options.view, query)
      return this.#send(response, commandAnswer(name, Object.entries(fields), null))
    }
    const operation = SNAPSHOT_COMMANDS.get(name)
    if (operation !== undefined)
      return this.#runSnapshotCommand(name, operation, request, response, query)
    const { view } = this.#options
    const known = findCommand(name)
    // If the server isn't ready and the command also doesn't accept POST, report that the server
    // isn't ready, as Apache does.
    const isReady = known === undefined || !known.needsServer || view.isServing()
    if (known !== undefined && isReady && method === 'POST') {
      return sendAnswer(response, 500, name, `${name} does not accept POST`)
    }
    const refused = known?.isChange === true ? this.#refuseRemote(known.name, request) : undefined
    if (refused !== undefined) return sendAnswer(response, refused.status, name, refused.error)
    return this.#send(response, runCommand(name, view, query, this.#visibility(request, query)))
  }

  #visibility(request: IncomingMessage, query: QueryParameters): Visibility {
    return query.get(DETAILS_PARAMETER) === 'false' ? ONLY_FIGURES : this.#guard.visibility(request)
  }

  #send(response: ServerResponse, pieces: TextPieces): Promise<void> {
    return sendAnswerInPieces(this.#options.slices, response, {
      contentType: 'application/json',
      pieces,
    })
  }

  /**
   * Returns a refusal if a request from another machine lacks credentials or exceeds the rate
   * limit. It applies to commands that reset statistics or change settings. Callers on this machine
   * need no credentials for those.
   */
  #refuseRemote(name: string, request: IncomingMessage): HttpRefusal | undefined {
    if (this.#guard.isLocal(request)) return undefined
    const nowMs = this.#options.clock.monotonicMs()
    return this.#guard.authorize(request) ?? this.#guard.limit(name, request, nowMs)
  }

  /** Serves the pages for health probes. Any other path outside `admin.commandURL` gets a 404. */
  #health(response: ServerResponse, path: string): void {
    const page = healthPage(path, this.#options.view, this.#options.pod)
    if (page === undefined) sendWholeAnswer(response, 404)
    else sendJson(response, page.status, page.body)
  }

  /**
   * Returns the command in a path. It is '' for the listing, and undefined for a path outside the
   * command URL.
   */
  #commandName(pathname: string): string | undefined {
    const { commandUrl } = this.#options
    if (pathname === commandUrl) return ''
    if (!pathname.startsWith(`${commandUrl}/`)) return undefined
    return decodePath(pathname.slice(commandUrl.length + 1))
  }

  #list(response: ServerResponse): void {
    const { commandUrl } = this.#options
    const lines = COMMAND_NAMES.map(name => `<a href="${commandUrl}/${name}">${name}</a>\n<br/>\n`)
    sendWholeAnswer(response, 200, { 'Content-Type': 'text/html' }, Buffer.from(lines.join('')))
  }

  async #runSnapshotCommand(
    name: string,
    operation: SnapshotCommand,
    request: IncomingMessage,
    response: ServerResponse,
    query: QueryParameters,
  ): Promise<void> {
    const { view, clock } = this.#options
    const { snapshots, metrics } = view
    // The memory of a member that has lost files may be the last copy, even without a quorum.
    const isAnswered = view.isServing() || view.lostFiles !== undefined
    if (!isAnswered) return sendAnswer(response, 200, name, NOT_SERVING)
    const isStreaming = (query.get('streaming')?.toLowerCase() ?? 'true') === 'true'
    const right = operation === 'restore' ? 'restore' : isStreaming ? 'download' : undefined
    const refused = this.#guard.authorize(request, right)
    if (refused !== undefined) return sendAnswer(response, refused.status, name, refused.error)
    const wanted = operation === 'restore' ? 'POST' : 'GET'
    if (request.method !== wanted) return sendAnswer(response, 500, name, `${name} needs ${wanted}`)
    const isEnabled =
      operation === 'snapshot' ? snapshots.isSnapshotEnabled : snapshots.isRestoreEnabled
    if (!isEnabled) {
      return sendAnswer(response, 503, operation, `off because of admin.${operation}.enabled=false`)
    }
    if (!snapshots.isRestorable) {
      return sendAnswer(response, 500, operation, 'needs serializeLastProcessedZxid.enabled=true')
    }
    // Check whether a restore is possible before applying the rate limit. A refused restore then
    // doesn't count, so the administrator can fix the cause and try again at once.
    const restoreRefusal = operation === 'restore' ? snapshots.restoreRefusal() : undefined
    if (restoreRefusal !== undefined) {
      metrics.restore_error_count.value++
      return sendAnswer(response, 500, operation, restoreRefusal)
    }
    const limiter = this.#limiters[operation]
    const nowMs = clock.monotonicMs()
    if (!limiter.tryUse(nowMs)) {
      metrics[`${operation}_rate_limited_count`].value++
      const waitS = Math.ceil(limiter.waitMs(nowMs) / 1000)
      const limit = `the next one is taken in ${waitS} s (admin.rateLimiterIntervalInMS)`
      return sendAnswer(response, 429, operation, limit)
    }
    if (operation === 'restore') return this.#restore(request, response, query)
    return this.#snapshot(request, response, isStreaming)
  }

  async #doOwn(
    name: string,
    request: IncomingMessage,
    response: ServerResponse,
    query: QueryParameters,
  ): Promise<void> {
    const refused = this.#refusePost(name, request, name === 'recover' ? 'recover' : undefined)
    if (refused !== undefined) return sendAnswer(response, refused.status, name, refused.error)
    const outcome = await OWN_COMMANDS.get(name)?.(this.#options.view, query)
    sendAnswer(response, outcome?.status ?? 404, name, outcome?.error ?? null)
  }

  async #lookInside(
    name: string,
    sources: ProcessSources,
    request: IncomingMessage,
    response: ServerResponse,
    query: QueryParameters,
  ): Promise<void> {
    const { view, log } = this.#options
    if (name !== 'profile') {
      const visibility = this.#visibility(request, query)
      const fields =
        name === 'diagnostics'
          ? diagnosticsAnswer(view, sources, visibility)
          : recentLogAnswer(sources, visibility)
      return this.#send(response, commandAnswer(name, Object.entries(fields), null))
    }
    const refused = this.#refusePost(name, request)
    if (refused !== undefined) return sendAnswer(response, refused.status, name, refused.error)
    log.info('a profile was requested', { client: request.socket.remoteAddress })
    const { status, ...answer } = await profileAnswer(view, sources, query)
    sendJson(response, status, JSON.stringify({ ...answer, command: name }))
  }

  async #shed(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { view } = this.#options
    if (!view.isServing()) return sendAnswer(response, 200, name, NOT_SERVING)
    const refused = this.#refusePost(SHED_COMMAND, request)
    if (refused !== undefined) return sendAnswer(response, refused.status, name, refused.error)
    const body = await readBody(request, SHED_BODY_MAX_BYTES)
    if (body === undefined) {
      response.setHeader('Connection', 'close')
      return sendAnswer(
        response,
        413,
        SHED_COMMAND,
        `the body exceeds ${SHED_BODY_MAX_BYTES} bytes`,
      )
    }
    const { status, fields = {}, error } = await shedConnections(view, body)
    sendJson(
      response,
      status,
      [...commandAnswer(SHED_COMMAND, Object.entries(fields), error)].join(''),
    )
  }

  /**
   * Returns a refusal unless the request uses POST, has valid credentials and is within the rate
   * limit. These rules apply even to requests from this machine.
   */
  #refusePost(name: string, request: IncomingMessage, right?: DataRight): HttpRefusal | undefined {
    const refused = this.#guard.authorize(request, right)
    if (refused !== undefined) return refused
    if (request.method !== 'POST') return { status: 405, error: `${name} needs POST` }
    return this.#guard.limit(name, request, this.#options.clock.monotonicMs())
  }

  async #snapshot(
    request: IncomingMessage,
    response: ServerResponse,
    isStreaming: boolean,
  ): Promise<void> {
    const { view, log } = this.#options
    if (view.lostFiles !== undefined) {
      return isStreaming
        ? this.#download(response)
        : sendAnswer(response, 500, 'snapshot', view.lostFiles)
    }
    const taken = await view.snapshots.take().catch((error: unknown) => {
      view.metrics.snapshot_error_count.value++
      log.error('snapshot on request failed', { cause: String(error) })
      return errorMessageOf(error)
    })
    if (typeof taken === 'string') return sendAnswer(response, 500, 'snapshot', taken)
    // The snapshot may contain protected znodes that were created after the first check.
    const refused = isStreaming ? this.#guard.authorize(request, 'download') : undefined
    if (refused !== undefined)
      return sendAnswer(response, refused.status, 'snapshot', refused.error)
    response.setHeader('last_zxid', hex(taken.lastZxid))
    response.setHeader('snapshot_size', taken.sizeBytes)
    if (!isStreaming) return sendAnswer(response, 200, 'snapshot', null)
    response.writeHead(200, {
      'Content-Type': 'application/octet-stream',
      'Content-Length': taken.sizeBytes,
    })
    let leftBytes = taken.sizeBytes
    const bytes = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of taken.read()) {
        leftBytes -= chunk.length
        yield chunk
      }
    }
    await pipeline(Readable.from(bytes()), response).catch((error: unknown) => {
      // Ignore the error if the whole snapshot was sent. The client may close the connection as
      // soon as it has the last byte, before we have ended the response.
      if (leftBytes > 0) throw error
    })
  }

  /** Sends a snapshot straight from memory. Its size isn't known in advance. */
  async #download(response: ServerResponse): Promise<void> {
    const body = new PassThrough()
    const closed = new Promise<void>(resolve => body.once('close', resolve))
    const { zxid, done } = this.#options.view.snapshots.download(async bytes => {
      if (body.destroyed) throw new Error('the client has closed the connection')
      const copy = Buffer.from(bytes)
      await Promise.race([new Promise(resolve => body.write(copy, resolve)), closed])
    })
    done.then(
      () => body.end(),
      (error: Error) => body.destroy(error),
    )
    response.writeHead(200, { 'Content-Type': 'application/octet-stream', last_zxid: hex(zxid) })
    await pipeline(body, response)
  }

  async #restore(
    request: IncomingMessage,
    response: ServerResponse,
    query: QueryParameters,
  ): Promise<void> {
    const { view, log } = this.#options
    const lastZxid = await view.snapshots
      .restore(this.#bodyWhileAllowed(request), query.get('accept_damage') === 'true')
      .catch((error: unknown) => {
        view.metrics.restore_error_count.value++
        log.error('restore on request failed', { cause: String(error) })
        return errorMessageOf(error)
      })
    if (typeof lastZxid === 'string') return sendAnswer(response, 500, 'restore', lastZxid)
    return this.#send(response, commandAnswer('restore', [['last_zxid', lastZxid]], null))
  }

  /** A caller could otherwise begin on an open tree, and finish after it has been protected. */
  async *#bodyWhileAllowed(request: IncomingMessage): AsyncGenerator<Uint8Array> {
    const { clock } = this.#options
    let checkedAtMs = clock.monotonicMs()
    const check = (): void => {
      if (clock.monotonicMs() - checkedAtMs < RECHECK_MS) return
      checkedAtMs = clock.monotonicMs()
      const refused = this.#guard.authorize(request, 'restore')
      if (refused !== undefined) throw new Error(refused.error)
    }
    for await (const chunk of request as AsyncIterable<Buffer>) {
      check()
      yield chunk
    }
    check()
  }
}

/** Reads the body as UTF-8, without a byte order mark. Returns undefined if it is too long. */
async function readBody(request: IncomingMessage, maxBytes: number): Promise<string | undefined> {
  let body = Buffer.alloc(0)
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    body = Buffer.concat([body, chunk as Buffer])
    if (body.length > maxBytes) return undefined
  }
  return new TextDecoder().decode(body)
}

/** Decodes a path. A malformed escape is left as it is, because it matches no command anyway. */
function decodePath(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

function sendAnswer(
  response: ServerResponse,
  status: number,
  name: string,
  error: string | null,
): void {
  sendJson(response, status, [...commandAnswer(name, [], error)].join(''))
}

function sendJson(response: ServerResponse, status: number, text: string): void {
  sendWholeAnswer(response, status, { 'Content-Type': 'application/json' }, Buffer.from(text))
}
