/** Requests to the Kubernetes API server, with retries and shared connections. */
import type { Agent as HttpAgent, IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import type { Agent, RequestOptions } from 'node:https'
import { setTimeout as pause } from 'node:timers/promises'
import { http, https } from '../../base/io/builtin-http.ts'
import { withResolver } from '../../base/node-20.ts'
import { omitUndefined } from '../../base/omit-undefined.ts'
import { type KubeAnswer, KubeError, kubeErrorOf } from '../errors.ts'
import { connectionIdentityOf, type KubeAccount } from './account.ts'
import { RETRIES_MAX, requestedRetryDelayMs, retryDelayMs } from './retry.ts'

/**
 * The connection limit for ordinary calls. Watches don't share these connections, which they would
 * occupy forever.
 */
const SOCKETS_MAX = 16

export interface Timeouts {
  /** Time limit for an answer. */
  readonly callMs: number
  /** No retry begins later than this after the first attempt. */
  readonly retryForMs: number
  /** Aborted when the process is ending. From then on, no call is retried. */
  readonly ending?: AbortSignal
}

interface Call {
  readonly method: string
  readonly path: string
  readonly body?: unknown
  readonly type?: string | undefined
  readonly timeoutMs: number
  /** If true, the call is retried only if the retry can be made at once, without a pause. */
  readonly isSentOnce?: boolean
  /** Ends a watch. */
  readonly signal?: AbortSignal
}

export class ApiServer {
  readonly #account: KubeAccount
  readonly #timeouts: Timeouts
  #agent: Agent | HttpAgent | undefined
  /** Connection options of the agent. When they change, a new agent is made. */
  #identity = ''
  /** True once the API server has answered at least once. */
  hasAnswered: boolean = false
  /** The number of calls that are waiting for their answer. Watches don't count. */
  openCalls: number = 0

  constructor(account: KubeAccount, timeouts: Timeouts) {
    this.#account = account
    this.#timeouts = timeouts
  }

  /** The JSON at `path`. Rejects with KubeError. */
  async get(path: string): Promise<unknown> {
    return parsed(await this.call({ method: 'GET', path }))
  }

  /** The response of a watch, whose body is still arriving. */
  async stream(path: string, timeoutMs: number, signal: AbortSignal): Promise<IncomingMessage> {
    const response = await this.#send({ method: 'GET', path, timeoutMs, signal })
    if (response.statusCode === 200) return response
    throw kubeErrorOf({ status: response.statusCode ?? 0, body: await textOf(response) })
  }

  /** Rejects with KubeError unless the status is 2xx. */
  async call(call: Omit<Call, 'timeoutMs'>): Promise<KubeAnswer> {
    let answer: KubeAnswer
    this.openCalls++
    try {
      const response = await this.#send({ ...call, timeoutMs: this.#timeouts.callMs })
      answer = { status: response.statusCode ?? 0, body: await textOf(response) }
    } catch (error) {
      throw new KubeError('Unavailable', `${call.method} ${call.path}: ${String(error)}`)
    } finally {
      this.openCalls--
    }
    this.hasAnswered ||= answer.status < 500
    if (answer.status >= 200 && answer.status < 300) return answer
    throw kubeErrorOf(answer)
  }

  /**
   * Sends a call. It retries if the API server asks for that, or if the connection was closed
   * before the call arrived.
   */
  async #send(call: Call): Promise<IncomingMessage> {
    const beganMs = performance.now()
    const ends = [call.signal, this.#timeouts.ending].filter(signal => signal !== undefined)
    for (let retries = 0; ; retries++) {
      const isLast = (pauseMs: number): boolean =>
        retries >= RETRIES_MAX ||
        (call.isSentOnce === true && pauseMs > 0) ||
        performance.now() - beganMs + pauseMs > this.#timeouts.retryForMs ||
        ends.some(signal => signal.aborted)
      const outcome = await this.#try(call)
      if (outcome.pauseMs === undefined || isLast(outcome.pauseMs)) {
        if ('response' in outcome) return outcome.response
        throw outcome.error
      }
      // Discards the body, which frees the connection.
      if ('response' in outcome) outcome.response.resume()
      if (outcome.pauseMs === 0) continue
      await pause(outcome.pauseMs, undefined, { signal: AbortSignal.any(ends) })
    }
  }

  async #try(call: Call): Promise<Outcome> {
    const options = await this.#options(call)
    const { method, body, type, timeoutMs, signal } = call
    const text = body === undefined ? undefined : JSON.stringify(body)
    const headers = {
      ...(options.headers as OutgoingHttpHeaders | undefined),
      accept: 'application/json',
      ...(text === undefined
        ? {}
        : {
            'content-type': type ?? 'application/json',
            'content-length': Buffer.byteLength(text),
          }),
    }
    const { promise, resolve } = withResolver<Outcome>()
    const send = this.#account.server.protocol === 'http:' ? http.request : https.request
    const request = send({ ...options, headers, ...omitUndefined({ signal }) }, response => {
      const retryAfter = response.headers['retry-after']
      resolve({ response, pauseMs: requestedRetryDelayMs(response.statusCode ?? 0, retryAfter) })
    })
    request.on('error', error => {
      const isReused = request.reusedSocket
      resolve({ error, pauseMs: retryDelayMs({ method, error, isReused }) })
    })
    request.on('timeout', () => request.destroy(new Error(`no answer within ${timeoutMs} ms`)))
    request.end(text)
    return promise
  }

  async #options({ method, path, timeoutMs, signal }: Call): Promise<RequestOptions> {
    const { server } = this.#account
    const options = await this.#account.credentials()
    // A watch (a call with a `signal`) doesn't use the shared agent. The value `false` gives it a
    // connection of its own.
    const agent = options.agent ?? (signal === undefined ? this.#agentFor(options) : false)
    return {
      ...options,
      // Like kubectl, trust every CA in the file, even if the root above it isn't there.
      allowPartialTrustChain: true,
      agent,
      method,
      hostname: server.hostname.replace(/^\[|\]$/g, ''),
      port: server.port || (server.protocol === 'http:' ? 80 : 443),
      path: server.pathname.replace(/\/$/, '') + path,
      timeout: timeoutMs,
    }
  }

  /** Returns the agent that all calls share, so that connections are reused. */
  #agentFor(options: RequestOptions): Agent | HttpAgent {
    const identity = connectionIdentityOf(options)
    if (this.#agent === undefined || identity !== this.#identity) {
      // Calls that are using the old agent can still finish.
      this.#agent = this.#newAgent(options)
      this.#identity = identity
    }
    return this.#agent
  }

  #newAgent({ ca, cert, key, servername, rejectUnauthorized }: RequestOptions): Agent | HttpAgent {
    const keepAlive = { keepAlive: true, maxSockets: SOCKETS_MAX }
    if (this.#account.server.protocol === 'http:') return new http.Agent(keepAlive)
    const tls = omitUndefined({ ca, cert, key, servername, rejectUnauthorized })
    return new https.Agent({ ...keepAlive, ...tls })
  }
}

/** The result of one attempt. If `pauseMs` is set, the call may be retried after that time. */
type Outcome = { readonly pauseMs: number | undefined } & (
  | { readonly response: IncomingMessage }
  | { readonly error: Error }
)

async function textOf(response: IncomingMessage): Promise<string> {
  response.setEncoding('utf8')
  let text = ''
  for await (const chunk of response) text += String(chunk)
  return text
}

function parsed({ body }: KubeAnswer): unknown {
  try {
    return JSON.parse(body)
  } catch {
    throw new KubeError('Unavailable', `the API server answers ${body.slice(0, 200)}`)
  }
}
