/** How requests reach an object store: proxies, private CAs and timeouts. */
import { Agent, type ClientRequest, type IncomingMessage } from 'node:http'
import { Agent as TlsAgent } from 'node:https'
import type { Readable } from 'node:stream'
import { rootCertificates } from 'node:tls'
import { readText } from '../../node/io/disk/text-file.ts'
import { ArchiveError } from '../errors.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/** A request fails if its connection is silent for this long. */
export const SILENT_MS = 30_000

/** Like curl, trust every CA in the user's file, even if the root above it isn't there. */
export const TRUSTS_INTERMEDIATES = { allowPartialTrustChain: true } as const

/**
 * Returns the body of a download, unless it is a web page, such as a proxy's login page. Such a
 * page says nothing about the archive, so it must not count as a damaged object.
 */
export function objectBody(
  body: Readable,
  contentType: string | null | undefined,
): AsyncIterable<Buffer> {
  if (!/html/i.test(contentType ?? '')) return body
  body.on('error', () => {}).destroy()
  throw wrongServiceError('a web page')
}

export function wrongServiceError(answer: string): Error {
  return new Error(`the answer is ${answer}; check the endpoint and the proxy`)
}

export type AgentFor = (url: URL) => Agent

/** The agents for Azure and Google Cloud, including their token services. */
export function agentsOf(env: Environment): AgentFor {
  const ca = env['ZK_ARCHIVE_CA_BUNDLE']
  const options = { keepAlive: true, timeout: SILENT_MS, proxyEnv: proxiesOf(env) }
  const trust = ca ? { ca: [readText(ca), ...rootCertificates] } : {}
  const plain = failingWhenSilent(new Agent(options))
  const secure = failingWhenSilent(new TlsAgent({ ...options, ...TRUSTS_INTERMEDIATES, ...trust }))
  return ({ protocol }) => (protocol === 'http:' ? plain : secure)
}

/** Node.js hands each request to this method of its agent. The typings leave it out. */
interface TakesRequests {
  addRequest(request: ClientRequest, options: object): void
}

/**
 * An agent's own timeout only emits an event, which both vendors' libraries ignore. They would wait
 * forever on a connection that a firewall has dropped.
 */
function failingWhenSilent(agent: Agent): Agent {
  const taker = agent as Agent & TakesRequests
  const add = taker.addRequest.bind(agent)
  taker.addRequest = (request, options) => {
    let response: IncomingMessage | undefined
    request.setTimeout(SILENT_MS, () => {
      const error = new Error(`no answer for ${SILENT_MS / 1000} s`)
      // Destroying only the request would drop the unread part of a complete body without an error.
      const waiting = response ?? request
      waiting.destroy(Object.assign(error, { code: 'ETIMEDOUT' }))
    })
    request.once('response', begun => {
      response = begun
      // Google's library turns the timeout off when the headers arrive.
      process.nextTick(() => request.setTimeout(SILENT_MS))
    })
    add(request, options)
  }
  return agent
}

/**
 * Reads the proxy variables as curl does. A proxy's URL may omit the scheme, and a domain in
 * NO_PROXY also covers its subdomains.
 */
export function proxiesOf(env: Environment): Record<string, string> | undefined {
  const variable = (name: string): string => (env[name.toLowerCase()] || env[name] || '').trim()
  const proxies = ['HTTP_PROXY', 'HTTPS_PROXY'].filter(variable).map(name => {
    const url = variable(name).replace(/^(?!\w+:\/\/)/, 'http://')
    if (/^https?:/i.test(url) && URL.canParse(url)) return [name, new URL(url).href] as const
    // Don't print the value, which may contain a password.
    throw new ArchiveError('target', `${name} names no HTTP proxy; expected http://host:port`)
  })
  if (proxies.length === 0) return undefined
  if (!process.allowedNodeEnvironmentFlags.has('--use-env-proxy')) {
    process.emitWarning(
      `Node.js ${process.version} ignores the proxy; expected 22.21, 24.5 or later`,
    )
  }
  const direct = variable('NO_PROXY')
    .split(/[\s,]+/)
    .flatMap(host => (/^[a-z]/i.test(host) ? [host, `.${host}`] : [host]))
  return { ...Object.fromEntries(proxies), NO_PROXY: direct.join(',') }
}
