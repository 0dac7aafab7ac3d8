/** Finds free ports on the loopback address. Each test process reserves its own blocks of ports. */
import { randomInt } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import { bindPort } from '../net/bind-host.ts'

/**
 * The lowest port to use. All our ports are below the ephemeral port range, because a client that
 * polls a closed port in that range can end up connected to itself. They are also below the range
 * of Kubernetes' node ports.
 */
const LOWEST = 11_000
const BLOCKS = 470
/** The size of a block. Its first port reserves the block, and the others are handed out. */
const BLOCK = 40
const TRIES = 1000

/** Ports of the reserved block that are still available. */
let left: number[] = []

/**
 * Returns `count` different ports on which no process listens. A process never gets a port twice,
 * and two running processes never get the same port. The ports come from a block that this process
 * has reserved. So no other test process can take a port before the caller's server binds it.
 */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = []
  while (ports.length < count) {
    const port = left.shift()
    if (port === undefined) left = await claimBlock()
    else if (await isFree(port)) ports.push(port)
  }
  return ports
}

/**
 * Claims a port by listening on it, which other processes can detect. Returns undefined if another
 * process has claimed it already. The claim ends with the process, even after a crash.
 */
export async function claimPort(port: number): Promise<Server | undefined> {
  return (await listen(port))?.unref()
}

/** Reserves a block of consecutive ports by listening on the first one, and returns the others. */
async function claimBlock(): Promise<number[]> {
  for (let tries = 0; tries < TRIES; tries++) {
    const claim = LOWEST + randomInt(BLOCKS) * BLOCK
    if ((await claimPort(claim)) === undefined) continue
    return Array.from({ length: BLOCK - 1 }, (_, i) => claim + 1 + i)
  }
  throw new Error(`no free block of ports in ${LOWEST}..${LOWEST + BLOCKS * BLOCK}`)
}

/** Whether the port can be bound on the loopback address. */
export async function isFree(port: number): Promise<boolean> {
  const server = await listen(port)
  if (server === undefined) return false
  await new Promise(resolve => server.close(resolve))
  return true
}

function listen(port: number): Promise<Server | undefined> {
  const server = createServer(socket => socket.destroy())
  return bindPort(server, { port, host: '127.0.0.1' }).then(
    () => server,
    () => undefined,
  )
}
