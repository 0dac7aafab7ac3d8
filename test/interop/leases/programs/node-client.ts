/** Sessions of node-zookeeper-client. The argument is the file to load it from. */
import type { EventEmitter } from 'node:events'
import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { serve } from './lines.ts'

type Done = (error: unknown) => void

interface NodeClient extends EventEmitter {
  readonly connectionManager: { readonly servers: readonly { host: string; port: number }[] }
  connect(): void
  exists(path: string, watcher: (() => void) | undefined, done: Done): void
  setData(path: string, data: Buffer, done: Done): void
  create(path: string, mode: number, done: Done): void
}

const EPHEMERAL = 1
const library = createRequire(import.meta.url)(process.argv[2]!) as {
  createClient(hosts: string, options: { sessionTimeout: number }): NodeClient
}

/** The client shuffles its servers, and has no option against that. */
function inOrder(hosts: string, sessionTimeout: number): NodeClient {
  for (;;) {
    const zk = library.createClient(hosts, { sessionTimeout })
    const order = zk.connectionManager.servers.map(({ host, port }) => `${host}:${port}`)
    if (order.join() === hosts) return zk
  }
}

await serve(async (hosts, timeoutMs, say) => {
  const zk = inOrder(hosts, timeoutMs)
  for (const state of ['connected', 'disconnected', 'expired']) zk.on(state, () => say(state))
  zk.connect()
  return {
    read: promisify((path: string, done: Done) => zk.exists(path, undefined, done)),
    write: promisify((path: string, done: Done) => zk.setData(path, Buffer.alloc(0), done)),
    watch: promisify((path: string, done: Done) => zk.exists(path, () => say('notified'), done)),
    lock: promisify((path: string, done: Done) => zk.create(`${path}/owner`, EPHEMERAL, done)),
  }
})
