/**
 * Serves browsers on the AdminServer's port (docs/operate/dashboard.md): the files of the dashboard,
 * REST for znodes, and two WebSockets. `/zk` carries the client protocol, `/live` the state that
 * the dashboard shows.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { createWebSocketStream, type WebSocket, WebSocketServer } from 'ws'
import type { HttpsSettings } from '../../../lib/base/io/admin-client.ts'
import type { Log } from '../../../lib/base/ports.ts'
import { PASSWORD_CHANGED, QUERY_MAX_BYTES } from '../../../lib/wire/status/live.ts'
import type { Requester } from '../../admin/view.ts'
import { clientsNeedCertificate } from '../../config/client-certificates.ts'
import type { DashboardConfig } from '../../config/config.ts'
import type { Listener, RemoteEndpoint } from '../../pipeline/connections/connection.ts'
import type { Server } from '../../server.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { callerAddress, requesterOf } from '../http/admin-guard.ts'
import { healthPage } from '../http/health-pages.ts'
import { sendWholeAnswer } from '../http/http-answers.ts'
import {
  mayComeFromWebPage,
  type OwnHostNames,
  originRefusal,
  ownHostNames,
} from '../http/page-origin.ts'
import { parseUrl } from '../http/parse-url.ts'
import { serveClient } from '../net/client-listener.ts'
import { pathInPackage } from '../package-root.ts'
import { DashboardPages, PAGE_LOCATION } from './dashboard-pages.ts'
import { LiveState } from './live-state.ts'
import { MemberProbe } from './member-probe.ts'
import { type LoginRefusal, type LoginResult, PageLogin } from './page-login.ts'
import { ZnodeRest } from './znode-rest.ts'

/**
 * The maximum size of one WebSocket message on `/zk`. A ZooKeeper request may span several
 * messages.
 */
const ZK_MESSAGE_MAX_BYTES = 2 << 20
const VIEWERS_MAX = 100
/**
 * The maximum number of WebSocket pongs that may be waiting for a client to read them. If the
 * client sends more pings than that without reading, its connection is closed.
 */
const UNREAD_PONGS_MAX = 500
/** When the member stops, WebSocket clients get this long to read their last replies. */
const LAST_REPLIES_MS = 1000

/**
 * The paths of the WebSockets. They also exist under `/dashboard`, so that one proxy rule covers
 * both the page and its WebSockets.
 */
const WEB_SOCKET = /^(?:\/dashboard)?\/(zk|live)(?:\?|$)/

const TEXT_REFUSED = 1003
const SERVER_STOPS = 1001

const NEEDS_CERTIFICATE: LoginResult = {
  refusal: {
    status: 403,
    reason:
      'clients of this ensemble need a certificate, so the dashboard needs one too, or its own password. Set dashboard.credentials, or set admin.forceHttps=true and admin.needClientAuth=true, and present a certificate that ssl.trustStore trusts',
  },
  headers: {},
}

export class Gateway {
  readonly #member: Server
  readonly #subjectOf: (socket: Socket) => string | undefined
  readonly #names: OwnHostNames
  /** The host names of proxies in front of the dashboard, from `dashboard.hosts`. */
  readonly #proxyNames: readonly string[]
  /** The login, or undefined if no password is needed. */
  readonly #login: PageLogin | undefined
  readonly #clients: WebSocketServer
  readonly #viewers: WebSocketServer
  readonly #live: LiveState
  /** True if the dashboard has its own port, without the AdminServer. */
  readonly #hasOwnPort: boolean
  readonly #pages: DashboardPages
  readonly #rest: ZnodeRest
  /**
   * The two `Listener` objects for the gateway's client connections, one for plaintext and one for
   * TLS. The connection limits count connections per `Listener`, so the gateway must not create a
   * new one for each connection.
   */
  readonly #listeners: Readonly<Record<'plain' | 'secure', Listener>>

  constructor(
    member: Server,
    dashboard: DashboardConfig,
    subjectOf: (socket: Socket) => string | undefined,
    log: Log,
    httpsOptions?: HttpsSettings['httpsOptions'],
  ) {
    const { isWritable, isCompressed, hostNames, credentials, port } = dashboard
    this.#member = member
    this.#hasOwnPort = port !== undefined
    this.#subjectOf = subjectOf
    const { ipUsesForwardedFor } = member.config.auth
    this.#login =
      credentials === undefined ? undefined : new PageLogin(credentials, ipUsesForwardedFor, log)
    const isReadOnly = !isWritable
    this.#listeners = {
      plain: { secure: false, isReadOnly },
      secure: { secure: true, isReadOnly },
    }
    this.#names = ownHostNames(member.view, hostNames)
    this.#proxyNames = hostNames
    const probe = new MemberProbe(member.view, member.config.admin, { httpsOptions })
    const options = {
      noServer: true,
      clientTracking: true,
      autoPong: false,
      perMessageDeflate: isCompressed && { threshold: 1024, serverNoContextTakeover: true },
    }
    this.#clients = new WebSocketServer({ ...options, maxPayload: ZK_MESSAGE_MAX_BYTES })
    this.#viewers = new WebSocketServer({ ...options, maxPayload: QUERY_MAX_BYTES })
    this.#live = new LiveState({
      view: member.view,
      probe,
      slices: member.pipeline.ports.slices,
      clock: systemClock,
      timers: systemTimers,
      log,
      isWritable,
      hasOwnPort: this.#hasOwnPort,
      hasTls: member.config.admin.hasTls,
    })
    if (member.ensemble !== undefined) member.ensemble.onChange = () => this.#live.changed()
    const hosts = (): readonly string[] => {
      const urls = this.#hasOwnPort ? [] : probe.pageUrls()
      return urls.flatMap(url => parseUrl(url)?.hostname ?? [])
    }
    this.#pages = new DashboardPages(pathInPackage('dist/dashboard/'), log, hosts)
    this.#rest = new ZnodeRest(member, isWritable, request => this.#callerOf(request))
  }

  /** Whether the request opens a WebSocket. A plain request for `/live` is a health probe. */
  isWebSocket({ headers, url = '' }: IncomingMessage): boolean {
    return headers.upgrade?.toLowerCase() === 'websocket' && WEB_SOCKET.test(url)
  }

  /** Answers a request. Returns false if it is meant for the AdminServer instead. */
  answer(request: IncomingMessage, response: ServerResponse): boolean {
    const path = parseUrl(request.url ?? '/', 'http://localhost')?.pathname ?? '/'
    if (this.#answerOpen(path, response)) return true
    const isPage = this.#pages.isFor(path)
    if (!isPage && !this.#rest.isFor(path)) return this.#refuse(request, response)
    const { refusal, headers } = this.#admit(request)
    for (const [name, value] of Object.entries(headers)) response.setHeader(name, value)
    // The page only wants to know whether its login still works, without the browser's dialog.
    if ('x-requested-with' in request.headers) response.removeHeader('WWW-Authenticate')
    if (refusal !== undefined) answerRefused(response, refusal)
    else if (isPage) this.#pages.answer(path, request, response)
    else this.#rest.answer(request, response)
    return true
  }

  /**
   * Answers the requests that need no login: the redirect to the page, and the probes of load
   * balancers.
   */
  #answerOpen(path: string, response: ServerResponse): boolean {
    const { view, config } = this.#member
    if (path === '/' && (this.#hasOwnPort || config.admin.commandUrl.length > 1)) {
      sendWholeAnswer(response, 302, { Location: PAGE_LOCATION })
      return true
    }
    const name = path.replace(/^\/dashboard(?=\/)/, '')
    const page = name !== path || this.#hasOwnPort ? healthPage(name, view, undefined) : undefined
    if (page === undefined) return false
    const headers = { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' }
    sendWholeAnswer(response, page.status, headers, Buffer.from(page.body))
    return true
  }

  /**
   * Refuses a request to the AdminServer if it comes from a web page whose host name could belong
   * to an attacker. Returns true if the request was refused. As in Apache, clients other than
   * browsers may use any host name.
   */
  #refuse(request: IncomingMessage, response: ServerResponse): boolean {
    const reason = mayComeFromWebPage(request) ? originRefusal(request, this.#names) : undefined
    if (reason === undefined || this.#hasOwnPort) return false
    answerRefused(response, { status: 403, reason })
    return true
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    socket.on('error', () => socket.destroy())
    if (!this.isWebSocket(request)) return refuse(socket, 400, 'this port has no such WebSocket')
    const isLive = WEB_SOCKET.exec(request.url ?? '')?.[1] === 'live'
    const { refusal, headers, credentials } = this.#admit(request, !isLive)
    if (refusal !== undefined) return refuse(socket, refusal.status, refusal.reason, headers)
    if (isLive && this.#viewers.clients.size >= VIEWERS_MAX) {
      return refuse(socket, 503, `${VIEWERS_MAX} pages are connected to this member already`)
    }
    const server = isLive ? this.#viewers : this.#clients
    server.handleUpgrade(request, socket, head, opened => {
      answerPings(opened)
      if (credentials !== undefined) this.#endWithPassword(opened, credentials)
      if (isLive) this.#live.add(opened, this.#requesterOf(request))
      else this.#serve(opened, request)
    })
  }

  #endWithPassword(opened: WebSocket, credentials: string): void {
    const cancel = this.#login?.watch(credentials, isChanged => {
      if (isChanged) opened.close(PASSWORD_CHANGED, 'the password has changed')
      // Don't wait for the other side to agree, because it could go on sending requests meanwhile.
      opened.terminate()
    })
    opened.once('close', () => cancel?.())
  }

  #requesterOf(request: IncomingMessage): Requester {
    const trustsForwardedFor = this.#member.config.auth.ipUsesForwardedFor
    const requester = requesterOf(request, { trustsForwardedFor, subjectOf: this.#subjectOf })
    return { ...requester, hasDashboardPassword: this.#login !== undefined }
  }

  /**
   * Decides whether to admit a request. It must not come from a foreign web page, and it must pass
   * the dashboard's login if one is configured. Otherwise a request that leads to znodes needs a
   * certificate if clients do.
   */
  #admit(request: IncomingMessage, leadsToZnodes: boolean = true): LoginResult {
    const reason = originRefusal(request, this.#names, this.#login !== undefined, this.#proxyNames)
    if (reason !== undefined) return { refusal: { status: 403, reason }, headers: {} }
    if (this.#login === undefined) {
      const isNeeded = leadsToZnodes && clientsNeedCertificate(this.#member.config)
      return isNeeded && this.#subjectOf(request.socket) === undefined
        ? NEEDS_CERTIFICATE
        : { headers: {} }
    }
    const entry = this.#login.check(request)
    // Remove the Authorization header. It carried the dashboard's password, and must not be taken
    // for ZooKeeper credentials.
    if (/^basic /i.test(request.headers.authorization ?? '')) {
      delete request.headers.authorization
      if (entry.refusal !== undefined) {
        const { config, view } = this.#member
        const address = callerAddress(request, config.auth.ipUsesForwardedFor)
        view.refusals.note('adminLogin', address, 'the dashboard has refused a password')
      }
    }
    return entry
  }

  /** Closes every WebSocket. Clients get some time to read their last replies. */
  async close(): Promise<void> {
    this.#live.close()
    this.#rest.close()
    const open = [...this.#clients.clients, ...this.#viewers.clients]
    const closed = open.map(each => new Promise<void>(done => each.once('close', () => done())))
    for (const each of open) each.close(SERVER_STOPS)
    const limit = setTimeout(() => open.forEach(each => each.terminate()), LAST_REPLIES_MS)
    await Promise.all(closed)
    clearTimeout(limit)
  }

  #serve(opened: WebSocket, request: IncomingMessage): void {
    opened.on('message', (_data, isBinary) => {
      if (!isBinary) opened.close(TEXT_REFUSED, 'the client protocol is binary')
    })
    const { listener, remote } = this.#callerOf(request)
    serveClient(this.#member, listener, createWebSocketStream(opened), remote)
  }

  #callerOf(request: IncomingMessage): {
    readonly listener: Listener
    readonly remote: RemoteEndpoint
  } {
    const { socket } = request
    return {
      listener: 'encrypted' in socket ? this.#listeners.secure : this.#listeners.plain,
      remote: {
        address: callerAddress(request, this.#member.config.auth.ipUsesForwardedFor),
        port: socket.remotePort ?? 0,
        subject: this.#subjectOf(socket),
      },
    }
  }
}

function answerPings(opened: WebSocket): void {
  let unread = 0
  opened.on('ping', data => {
    if (opened.readyState !== opened.OPEN) return
    // Count the pongs that are waiting to be sent, rather than all waiting bytes. Those bytes may
    // belong to long replies, which have their own limits.
    if (unread >= UNREAD_PONGS_MAX) {
      opened.terminate()
      return
    }
    unread++
    opened.pong(data, false, () => unread--)
  })
  // After an error, the socket closes by itself.
  opened.on('error', () => {})
}

function answerRefused(response: ServerResponse, { status, reason }: LoginRefusal): void {
  response.req.resume()
  response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
}

function refuse(
  socket: Duplex,
  status: number,
  reason: string,
  headers: LoginResult['headers'] = {},
): void {
  // Don't `import` node:http, because that would also load Node.js's fetch client, which is slow
  // (see http-listen.ts).
  const { STATUS_CODES } = process.getBuiltinModule('node:http')
  const body = Buffer.from(`${reason}\n`)
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    'Connection: close',
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${body.length}`,
    ...Object.entries(headers).map(([name, value]) => `${name}: ${value}`),
  ]
  socket.once('finish', () => socket.destroy())
  socket.write(`${head.join('\r\n')}\r\n\r\n`)
  socket.end(body)
}
