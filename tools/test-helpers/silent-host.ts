/** For tests: an address that does not answer, like a machine with a pulled network cable. */
import { connect, type Socket } from 'node:net'
import { Worker } from 'node:worker_threads'
import { freePorts } from './free-ports.ts'
import { hasSeveralAddresses } from './loopback.ts'

export interface SilentHost {
  readonly at: { readonly host: string; readonly port: number }
  /** A connection that was established before the address became silent. */
  readonly connection: Socket
  readonly close: () => Promise<void>
}

/**
 * Starts a server that never accepts connections. After two connections, the kernel's accept queue
 * is full, and further attempts get no answer.
 */
export async function silentHost(): Promise<SilentHost> {
  const [port = 0] = await freePorts(1)
  const at = { host: hasSeveralAddresses ? '127.0.0.2' : '127.0.0.1', port }
  const worker = new Worker(
    `const { parentPort } = require('node:worker_threads')
     require('node:net').createServer().listen({ host: '${at.host}', port: ${port}, backlog: 1 }, () => {
       parentPort.postMessage('listening')
       Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0)
     })`,
    { eval: true },
  )
  await new Promise(resolve => worker.once('message', resolve))
  const waiting = [await waitThere(at), await waitThere(at)] as const
  return {
    at,
    connection: waiting[0],
    close: async () => {
      for (const socket of waiting) socket.destroy()
      await worker.terminate()
    },
  }
}

async function waitThere(at: SilentHost['at']): Promise<Socket> {
  const socket = connect({ ...at })
  // The connections are reset when the server ends.
  socket.on('error', () => undefined)
  await new Promise(resolve => socket.once('connect', resolve))
  return socket
}
