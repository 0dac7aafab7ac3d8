/**
 * Queries a member with a four-letter word or over HTTP. Every query has a time limit and a size
 * limit.
 */

import type { ClientRequest, IncomingMessage } from 'node:http'
import type { RequestOptions } from 'node:https'
import { connect, type Socket } from 'node:net'
import { LOCAL_SECRETS, PROOF_HEADER } from './admin-secret.ts'
import { HTTPS_FALLBACK } from './https-fallback.ts'
import { LoginWithheld } from './login-route.ts'
import { loopbackRoute } from './loopback-routes.ts'

/**
 * The default credentials. They name no real user, and work only if the root znode's ACL gives all
 * permissions to everyone.
 */
export const DEFAULT_AUTH = 'digest anybody:anybody'

export const ADMIN_TIMEOUT_MS = 2000
const ANSWER_MAX_BYTES = 4 << 20
const SHED_MS = 10_000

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
export async function askHttp(
  url: string,
  limitMs: number,
  auth?: string,
  json?: object,
): Promise<HttpAnswer> {
  const type = json && { 'content-type': 'application/json' }
  const how =
    auth === undefined ? {} : { method: 'POST', headers: { authorization: auth, ...type } }
  return await route(url, limitMs, auth, (at, tls) =>
    sendHttp(at, { ...tls, ...how }, limitMs, json),
  )
}

/** Sends a GET with `auth` as its Authorization header. */
export async function askHttpAs(url: string, limitMs: number, auth: string): Promise<HttpAnswer> {
  const headers = { authorization: auth }
  return await route(url, limitMs, auth, (at, tls) => sendHttp(at, { ...tls, headers }, limitMs))
}

function route(
  url: string,
  limitMs: number,
  auth: string | undefined,
  send: (url: string, tls: RequestOptions) => Promise<HttpAnswer>,
): Promise<HttpAnswer> {
  if (auth === undefined || auth === DEFAULT_AUTH) return HTTPS_FALLBACK.request(url, send)
  return HTTPS_FALLBACK.requestWithLogin(url, send, async (at, options) => {
    // This command changes nothing, and every AdminServer has it.
    return (await sendHttp(new URL('ruok', at).href, options, limitMs)).status
  })
}

interface HttpAnswer {
  readonly status: number
  readonly text: string
}

async function sendHttp(
  url: string,
  options: RequestOptions,
  limitMs: number,
  json?: object,
): Promise<HttpAnswer> {
  const name = /^https:/i.test(url) ? 'node:https' : 'node:http'
  // Load the module without an import, because an import would also load the fetch client, which
  // takes 16 MB. Fall back to an import only on Node.js before 20.16, which lacks
  // `getBuiltinModule` and which `zk` must support.
  const { request } =
    process.getBuiltinModule?.(name) ?? ((await import(name)) as typeof import('node:http'))
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const call = request(
      url,
      { ...options, ...loopbackRoute(url), signal: AbortSignal.timeout(limitMs) },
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

/** Returns the URL of a command. `admin` is the `host:port` of an AdminServer, or its URL. */
export function commandUrl(admin: string, command: string): string {
  return `${admin.includes('://') ? admin : `http://${admin}`}/commands/${command}`
}

/**
 * Runs an AdminServer command. Returns undefined if there is no AdminServer, or it can't be reached
 * from here.
 */
export function askAdminServer(
  admin: string,
  command: string,
  limitMs: number = ADMIN_TIMEOUT_MS,
): ReturnType<typeof askJson> {
  return askJson(commandUrl(admin, command), limitMs)
}

/**
 * Fetches the JSON object at `url`. Returns undefined after any failure, including a status other
 * than 200.
 */
export async function askJson(
  url: string,
  limitMs: number,
): Promise<Readonly<Record<string, unknown>> | undefined> {
  try {
    const { status, text } = await askHttp(url, limitMs)
    const answer: unknown = JSON.parse(text)
    return status === 200 && typeof answer === 'object' && answer ? { ...answer } : undefined
  } catch {
    return undefined
  }
}

/**
 * Calls `shed_connections` of the AdminServer at `host:port`. Returns the number of closed
 * connections, or the reason of a failure. Rejects only with LoginWithheld.
 */
export async function askToShedClients(
  admin: string,
  auth: string,
  body: Readonly<Record<string, unknown>>,
): Promise<number | string> {
  try {
    const url = `http://${admin}/commands/shed_connections`
    const { status, text } = await askHttp(url, SHED_MS, auth, body)
    const answer = (text.startsWith('{') ? JSON.parse(text) : {}) as Record<string, unknown>
    const { connections_shed: count, error } = answer
    if (typeof count === 'number') return count
    return typeof error === 'string' ? error : `status ${status}`
  } catch (error) {
    if (error instanceof LoginWithheld) throw error
    return String(error)
  }
}
