/**
 * Serves a port that browsers connect to: either the AdminServer's port, or a separate one for the
 * dashboard.
 */
import type { IncomingMessage, RequestListener, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { createHttpServer, listen, listenTls, type RunningServer } from '../http/http-listen.ts'
import type { TlsPort } from '../tls/acceptor.ts'
import type { Gateway } from './gateway.ts'

export interface GatewayAddress {
  readonly host: string
  /** 0 picks a free port. */
  readonly port: number
  readonly idleTimeoutMs: number
  /** The TLS settings, or undefined for a plaintext port. */
  readonly tls?: TlsPort | undefined
  /** Whether a port with TLS also accepts plaintext. */
  readonly isPlaintextAllowed?: boolean
}

/**
 * Starts an HTTP server for the gateway. Rejects if the address can't be bound. Requests that the
 * gateway doesn't answer go to the callback `otherwise`. `onPlain` is called for each plaintext
 * connection to a port with TLS.
 */
export async function startWithGateway(
  otherwise: RequestListener,
  gateway: Gateway | undefined,
  address: GatewayAddress,
  onPlain: () => void = () => {},
): Promise<RunningServer> {
  const server = createHttpServer(
    (request, response) => {
      if (gateway?.answer(request, response) !== true) otherwise(request, response)
    },
    // Java's HTTP client offers an upgrade to HTTP/2 with each request. It gets an ordinary
    // response.
    request => gateway?.isWebSocket(request) === true,
  )
  limitIdleTime(server, address.idleTimeoutMs)
  const { host, port, tls, isPlaintextAllowed = false } = address
  const bind = (): Promise<RunningServer> =>
    tls === undefined
      ? listen(server, host, port)
      : listenTls(server, host, port, tls, isPlaintextAllowed ? onPlain : undefined)
  if (gateway === undefined) return bind()
  server.on('upgrade', (request, socket, head) => {
    if (gateway.isWebSocket(request)) gateway.upgrade(request, socket, head)
    else declineUpgrade(server, request, socket, head)
  })
  const running = await bind()
  const close = async (): Promise<void> => {
    // Close the WebSockets through the gateway. The HTTP server would wait for them to close, but
    // can't close them itself.
    await gateway.close()
    await running.close()
  }
  return { port: running.port, close }
}

/**
 * Declines an offer to upgrade the protocol. Before Node.js 24.9, the HTTP server stops handling
 * any connection whose request has an `Upgrade` header. This function hands the connection back to
 * the server, and repeats the request without that header.
 */
function declineUpgrade(
  server: Server,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): void {
  const headers = Object.entries({ ...request.headersDistinct, upgrade: [], connection: ['close'] })
  const lines = [
    `${request.method} ${request.url} HTTP/${request.httpVersion}`,
    ...headers.flatMap(([name, values]) => values.map(value => `${name}: ${value}`)),
  ]
  socket.unshift(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`, 'latin1'), head]))
  server.emit('connection', socket)
}

/**
 * Closes connections that have been idle for too long. A connection stays open while its client is
 * waiting for the member's response, because a snapshot or restore of a large tree takes minutes.
 */
function limitIdleTime(server: Server, idleTimeoutMs: number): void {
  server.on('request', (request, response) => {
    // Once a response has a `timeout` listener, Node.js doesn't close the connection at a timeout.
    // The listener must do that.
    response.on('timeout', () => {
      const isMemberWorking = request.complete && !response.headersSent
      if (isMemberWorking) request.socket.setTimeout(idleTimeoutMs)
      else request.socket.destroy()
    })
  })
  server.setTimeout(idleTimeoutMs)
  server.keepAliveTimeout = idleTimeoutMs
  server.headersTimeout = idleTimeoutMs
  server.requestTimeout = 0
}
