import type { Server as HttpServer, IncomingMessage, RequestListener } from 'node:http'
import { createServer, type Server, type Socket } from 'node:net'
import { bindHost, bindPort } from '../net/bind-host.ts'
import {
  DESCRIPTORS_KEPT_FREE,
  FILE_DESCRIPTOR_BUDGET,
  type FileDescriptorBudget,
} from '../net/descriptors.ts'
import type { TlsPort } from '../tls/acceptor.ts'

/** An HTTP server that is listening. */
export interface RunningServer {
  /** The port that was bound. */
  readonly port: number
  /** Stops listening and closes all connections. */
  close(): Promise<void>
}

/** Starts listening. Rejects with the system's error, such as EADDRINUSE or EACCES. */
export async function listen(
  server: Server,
  host: string,
  port: number,
  descriptors: FileDescriptorBudget = FILE_DESCRIPTOR_BUDGET,
): Promise<RunningServer> {
  // This listener runs first, and closes the socket if the limit on file descriptors is reached. To
  // the other listeners, that looks as if the client had left.
  server.prependListener(
    'connection',
    socket => void descriptors.take(socket, DESCRIPTORS_KEPT_FREE.http),
  )
  const bound = await bindPort(server, { port, host: await bindHost(host) })
  return { port: bound, close: () => close(server) }
}

/**
 * Like `listen`, for a port with HTTPS. `onPlain` is called for each plaintext connection. Without
 * it, such connections are closed.
 */
export async function listenTls(
  server: HttpServer,
  host: string,
  port: number,
  tls: TlsPort,
  onPlain: (() => void) | undefined,
): Promise<RunningServer> {
  const serve = (socket: Socket): void => void server.emit('connection', socket)
  const servePlain = (socket: Socket): void => {
    onPlain?.()
    serve(socket)
  }
  const front = createServer(tls({ onSecure: serve, onPlain: onPlain && servePlain }))
  // All open sockets, including those that haven't been passed to `server` yet.
  const sockets = new Set<Socket>()
  front.on('connection', socket => {
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket))
  })
  const running = await listen(front, host, port)
  // `front` listens on the port and passes its connections to `server`, which never listens itself.
  // So emit `listening` by hand. Without that event, Node.js wouldn't enforce the server's timeouts
  // for slow requests.
  server.emit('listening')
  return {
    port: running.port,
    close: async () => {
      const closed = running.close()
      server.close()
      for (const socket of sockets) socket.destroy()
      await closed
    },
  }
}

function close(server: Server | HttpServer): Promise<void> {
  return new Promise(resolve => {
    server.close(() => resolve())
    if ('closeAllConnections' in server) server.closeAllConnections()
  })
}

/**
 * Like `createServer` of node:http, but pipelined requests (sent without waiting for answers) are
 * executed one after the other. So they take effect in order. Also, answers can't pile up if a
 * client stops reading them.
 *
 * The `upgrade` event fires only for requests that `isUpgraded` accepts. Other requests for an
 * upgrade get an ordinary response.
 */
export function createHttpServer(
  onRequest: RequestListener,
  isUpgraded: (request: IncomingMessage) => boolean = () => false,
): HttpServer {
  // Don't `import` node:http, because an import reads all exports of the module. One export is a
  // getter that loads Node's whole `fetch` implementation. Loading the module would then take 28 ms
  // instead of 2.
  const http = process.getBuiltinModule('node:http')
  return http.createServer({ shouldUpgradeCallback: isUpgraded }, (request, response) => {
    // With pipelined requests, Node.js assigns the socket to a response only after the previous
    // response has been sent.
    if (response.socket === null) response.once('socket', () => onRequest(request, response))
    else onRequest(request, response)
  })
}
