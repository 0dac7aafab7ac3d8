/**
 * Stands in for the three members of an ensemble, each on its own loopback address. They answer
 * the operator like healthy members under writes, and pass its sessions on to one real member.
 */
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { textHash } from '../../../lib/base/text-hash.ts'
import { PORTS } from '../../../lib/kubernetes/zk-cluster.ts'

/** What the kubelet would have mounted into the pods. */
export interface Mounts {
  readonly members: string
  readonly settings: string
  readonly loginRevision: number | undefined
}

export class Members {
  readonly addresses: readonly string[]
  /** If true, the members accept connections but never answer. */
  areSilent = false
  readonly #mounts: () => Mounts
  readonly #realPort: number

  constructor(ensemble: number, realPort: number, mounts: () => Mounts) {
    this.addresses = [1, 2, 3].map(id => `127.95.${ensemble}.${id}`)
    this.#realPort = realPort
    this.#mounts = mounts
  }

  async listen(): Promise<void> {
    for (const [ordinal, address] of this.addresses.entries()) {
      const admin = createHttpServer(({ url = '' }, response) => {
        if (!this.areSilent) response.end(JSON.stringify(this.#answer(ordinal + 1, url)))
      })
      const clients = createServer({ noDelay: true }, socket => this.#serve(socket))
      await once(admin.listen(PORTS.admin, address), 'listening')
      await once(clients.listen(PORTS.client, address), 'listening')
    }
  }

  #answer(id: number, path: string): object {
    const uptimeMs = Math.round(performance.now())
    if (path === '/pod') {
      const { settings, loginRevision } = this.#mounts()
      return { id, settings: textHash(settings), loginRevision, confinesUsers: true }
    }
    if (path === '/commands/zabstate') {
      const zxid = `0x${(2 ** 32 + Math.floor(uptimeMs / 1000)).toString(16)}`
      return { myid: id, zabstate: 'broadcast', error: null, voting: true, last_zxid: zxid }
    }
    const state = id === 1 ? 'leader' : 'follower'
    return { ...OTHER_METRICS, server_state: state, synced_followers: 2, leader_uptime: uptimeMs }
  }

  #serve(socket: Socket): void {
    socket.on('error', () => socket.destroy())
    socket.once('data', (first: Buffer) => {
      if (this.areSilent) return
      if (first.toString().startsWith('conf')) {
        const servers = this.#mounts().members.match(/^server\..*/gm) ?? []
        socket.end(['membership: ', ...servers, 'version=100000000'].join('\n'))
        return
      }
      const real = connect({ host: '127.0.0.1', port: this.#realPort, noDelay: true })
      real.write(first)
      pipeline(socket, real, socket, () => {})
    })
  }
}

/** A real member reports hundreds of metrics, all of which the operator has to parse. */
const OTHER_METRICS = Object.fromEntries(
  Array.from({ length: 600 }, (_, i) => [`avg_some_other_metric_${i}`, i]),
)
