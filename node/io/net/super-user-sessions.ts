/**
 * Lets the super user open sessions through the AdminServer's TLS. The operator uses this to keep
 * its password off the client port, which has no TLS in most ensembles.
 */
import { SESSION_SERVER_NAME } from '../../../lib/wire/session-server-name.ts'
import { javaAddress } from '../../auth/ip.ts'
import type { Listener } from '../../pipeline/connections/connection.ts'
import type { Server } from '../../server.ts'
import type { TlsPort } from '../tls/acceptor.ts'
import { serveClient } from './client-listener.ts'

/** Returns a port that speaks ZooKeeper's protocol to clients that ask for SESSION_SERVER_NAME. */
export function withSuperUserSessions(port: TlsPort, member: Server): TlsPort {
  // Other users would get around the firewall rules and certificates of the client ports.
  const listener: Listener = { secure: true, isForSuperUser: true }
  return handlers =>
    port({
      ...handlers,
      onSecure: socket => {
        if (socket.servername !== SESSION_SERVER_NAME) return handlers.onSecure(socket)
        const address = javaAddress(socket.remoteAddress ?? '')
        serveClient(member, listener, socket.setNoDelay(), {
          address,
          port: socket.remotePort ?? 0,
        })
      },
    })
}
