/** A TCP proxy that can cut its connections. */
import { once } from 'node:events'
import {
  type AddressInfo,
  createConnection,
  createServer,
  type Server,
  type Socket,
} from 'node:net'
import { splice } from '../harness/splice.ts'

export class Proxy {
  readonly port: number
  readonly #server: Server
  readonly #sockets: Set<Socket>

  private constructor(server: Server, port: number, sockets: Set<Socket>) {
    this.#server = server
    this.port = port
    this.#sockets = sockets
  }

  /** Listens on a free port and forwards every connection to `target`, or to its result. */
  static async start(target: number | (() => number)): Promise<Proxy> {
    const sockets = new Set<Socket>()
    const server = createServer(near => {
      const port = typeof target === 'number' ? target : target()
      const far = createConnection({ host: '127.0.0.1', port })
      for (const socket of [near, far]) {
        sockets.add(socket)
        socket.once('close', () => sockets.delete(socket))
      }
      splice(near, far)
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return new Proxy(server, (server.address() as AddressInfo).port, sockets)
  }

  /** Cuts every connection. New connections are forwarded. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  stop(): void {
    this.#server.close()
    this.cut()
  }
}
