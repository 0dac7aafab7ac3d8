/**
 * Queries a member with a four-letter word or over HTTP. Every query has a time limit and a size
 * limit.
 */

import type { ClientRequest, IncomingMessage } from 'node:http'
import type { RequestOptions } from 'node:https'
import { connect, type Socket } from 'node:net'
import type { AdminRequest, HttpAnswer } from '../admin-server.ts'
import { LOCAL_SECRETS, PROOF_HEADER } from './admin-secret.ts'
import { LoginWithheld } from './login-route.ts'

/**
 * The default credentials. They name no real user, and work only if the root znode's ACL gives all
 * permissions to everyone.
 */
export const DEFAULT_AUTH = 'digest anybody:anybody'

const ANSWER_MAX_BYTES = 4 << 20
export const SHED_MS = 10_000

interface Answer {
  readonly text: string
  readonly wasConnected: boolean
  /** How the answer ended. `cut off` means that it exceeded a limit. */
  readonly end: 'closed' | 'failed' | 'cut off'
}

/** Reads a new connection until it closes. Never rejects. */
export function readAnswer(socket: Socket, limitMs: number): Promise<Answer> {
  let text = ''
  let wasConnected = false
  let end: Answer['end'] = 'closed'
  const cutOff = (): void => {
    end = 'cut off'
    socket.destroy()
  }
  const limit = setTimeout(cutOff, limitMs)
  socket.once('connect', () => (wasConnected = true))
  socket.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk
    if (text.length > ANSWER_MAX_BYTES) cutOff()
  })
  socket.on('error', () => (end = 'failed'))
  return new Promise(resolve => {
    socket.once('close', () => {
      clearTimeout(limit)
      resolve({ text, wasConnected, end })
    })
  })
}

/**
 * Sends a four-letter word without TLS. The client's `askFourLetterWord` supports TLS, and explains
 * failures to users.
 */
export function askPlainFourLetterWord(
  host: string,
  port: number,
  word: string,
  ms: number,
): Promise<Answer> {
  const socket = connect({ host, port }, () => socket.write(word))
  return readAnswer(socket, ms)
}

/**
 * Sends an HTTP request. Commands that change something need `auth`, the value of the Authorization
 * header. With `auth` the request is a POST, and otherwise a GET.
 */
export function askHttp(
  url: string,
  limitMs: number,
  auth?: string,
  json?: object,
  tls?: RequestOptions,
): Promise<HttpAnswer> {
  return sendHttp(url, limitMs, auth === undefined ? {} : { auth, json, method: 'POST' }, tls)
}

export async function sendHttp(
  url: string,
  limitMs: number,
  { auth, method, json }: AdminRequest,
  options: RequestOptions = {},
): Promise<HttpAnswer> {
  const headers = {
    ...(auth !== undefined && { authorization: auth }),
    ...(json && { 'content-type': 'application/json' }),
  }
  const name = /^https:/i.test(url) ? 'node:https' : 'node:http'
  // Load the module without an import, because an import would also load the fetch client, which
  // takes 16 MB. Fall back to an import only on Node.js before 20.16, which lacks
  // `getBuiltinModule` and which `zk` must support.
  const { request } =
    process.getBuiltinModule?.(name) ?? ((await import(name)) as typeof import('node:http'))
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const call = request(
      url,
      { ...options, method, headers, signal: AbortSignal.timeout(limitMs) },
      resolve,
    ).on('error', reject)
    sendWithProofs(call, json && JSON.stringify(json))
  })
  let text = ''
  for await (const chunk of response.setEncoding('utf8') as AsyncIterable<string>) {
    text += chunk
    if (text.length > ANSWER_MAX_BYTES) throw new Error('the answer has no end')
  }
  return { status: response.statusCode ?? 0, text }
}

/** Waits for the connection if there may be proofs, because they depend on its address. */
function sendWithProofs(call: ClientRequest, body: string | undefined): void {
  if (!LOCAL_SECRETS.isUsed) return void call.end(body)
  call.once('socket', socket => {
    const send = (): void => {
      const proofs = LOCAL_SECRETS.proofsFor(socket)
      if (proofs !== '') call.setHeader(PROOF_HEADER, proofs)
      call.end(body)
    }
    if (socket.connecting) socket.once('connect', send)
    else send()
  })
}

/**
 * Fetches the JSON object at `url`. Returns undefined after any failure, including a status other
 * than 200.
 */
export function askJson(url: string, limitMs: number): ReturnType<typeof jsonOf> {
  return jsonOf(askHttp(url, limitMs))
}

export async function jsonOf(
  request: Promise<HttpAnswer>,
): Promise<Readonly<Record<string, unknown>> | undefined> {
  try {
    const { status, text } = await request
    const answer: unknown = JSON.parse(text)
    return status === 200 && typeof answer === 'object' && answer ? { ...answer } : undefined
  } catch {
    return undefined
  }
}

/** Calls `shed_connections` of the AdminServer with this `host:port` or URL. */
export function askToShedClients(
  admin: string,
  auth: string,
  body: Readonly<Record<string, unknown>>,
  tls?: RequestOptions,
): Promise<number | string> {
  const url = `${admin.includes('://') ? admin : `http://${admin}`}/commands/shed_connections`
  return shedCountOf(askHttp(url, SHED_MS, auth, body, tls))
}

/**
 * Returns the number of connections that `shed_connections` has closed, or the reason of a failure.
 * Rejects only with LoginWithheld.
 */
export async function shedCountOf(request: Promise<HttpAnswer>): Promise<number | string> {
  try {
    const { status, text } = await request
    const answer = (text.startsWith('{') ? JSON.parse(text) : {}) as Record<string, unknown>
    const { connections_shed: count, error } = answer
    if (typeof count === 'number') return count
    return typeof error === 'string' ? error : `status ${status}`
  } catch (error) {
    if (error instanceof LoginWithheld) throw error
    return String(error)
  }
}
