/** The floor for the cost of notifications: a server that only writes bytes to its sockets. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as pause } from 'node:timers/promises'
import { processTimes } from '../proc.ts'
import { endOnExit } from '../servers.ts'

/** Returns the CPU time in which the server sends `sizeBytes` to each client, in one write each. */
export async function bareSendingUs(
  clients: number,
  sizeBytes: number,
  rounds: number,
): Promise<number> {
  const child = fork(import.meta.filename, [String(sizeBytes)])
  endOnExit(child)
  const [port] = (await once(child, 'message')) as [number]
  let receivedBytes = 0
  const onread = {
    buffer: Buffer.alloc(1 << 20),
    callback: (size: number) => (receivedBytes += size) > 0,
  }
  const sockets: Socket[] = []
  while (sockets.length < clients) {
    const socket = connect({ port, host: '127.0.0.1', onread })
    sockets.push(socket)
    await Promise.all([once(socket, 'connect'), once(child, 'message')])
  }
  const beforeUs = processTimes(child.pid!).cpuUs
  for (let round = 1; round <= rounds; round++) {
    child.send('send')
    const isWaiting = (): boolean => receivedBytes < round * clients * sizeBytes
    while (isWaiting()) await pause(20)
  }
  const cpuUs = processTimes(child.pid!).cpuUs - beforeUs
  for (const socket of sockets) socket.destroy()
  child.kill('SIGKILL')
  return cpuUs / rounds
}

function serve(bytes: Buffer): void {
  const sockets: Socket[] = []
  const server = createServer({ noDelay: true }, socket => {
    sockets.push(socket.on('error', () => {}))
    process.send?.('accepted')
  })
  server.listen(0, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port))
  process.on('message', () => {
    for (const socket of sockets) socket.write(bytes)
  })
}

if (import.meta.main) serve(Buffer.alloc(Number(process.argv[2]), 1))
