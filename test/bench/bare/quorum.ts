/**
 * The messages that any ensemble needs for a write: to the leader, to the followers, their
 * acknowledgements, and the commit. Member 1 leads, and one follower completes its quorum.
 */
import { connect, createServer, type Socket } from 'node:net'
import { BareLog } from './log.ts'

const [FORWARD, PROPOSE, ACK, COMMIT] = [1, 2, 3, 4]
/** Length, type, number and count of entries. */
const HEADER_BYTES = 16

export interface Quorum {
  /** `done` is called once these requests are durable on a majority, in the order of the calls. */
  commit(entries: number, bytes: Buffer, done: () => void): void
}

/** Calls `onFrame` with each frame and its length, and `onEnd` after those of one chunk. */
export function readFrames(
  socket: Socket,
  onFrame: (bytes: Buffer, at: number, end: number) => void,
  onEnd?: () => void,
): void {
  let rest: Buffer | undefined
  socket.setNoDelay(true).on('error', () => socket.destroy())
  socket.on('data', (chunk: Buffer) => {
    const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk])
    let at = 0
    while (bytes.length - at >= 4 && at + 4 + bytes.readInt32BE(at) <= bytes.length) {
      const end = at + 4 + bytes.readInt32BE(at)
      onFrame(bytes, at, end)
      at = end
    }
    rest = at < bytes.length ? bytes.subarray(at) : undefined
    onEnd?.()
  })
}

function message(type: number, number: number, entries = 0, parts: Buffer[] = []): Buffer {
  const bytes = Buffer.concat([Buffer.allocUnsafe(HEADER_BYTES), ...parts])
  for (const [i, value] of [bytes.length - 4, type, number, entries].entries()) {
    bytes.writeInt32BE(value, 4 * i)
  }
  return bytes
}

type OnMessage = (type: number, number: number, entries: number, body: Buffer) => void

function readMessages(socket: Socket, on: OnMessage): void {
  readFrames(socket, (bytes, at, end) => {
    const field = (i: number): number => bytes.readInt32BE(at + 4 * i)
    on(field(1), field(2), field(3), bytes.subarray(at + HEADER_BYTES, end))
  })
}

/** Collects the requests of one turn of the event loop. */
function batching(send: (entries: number, parts: Buffer[], done: (() => void)[]) => void): Quorum {
  let next = { entries: 0, parts: [] as Buffer[], done: [] as (() => void)[] }
  const flush = (): void => {
    const { entries, parts, done } = next
    next = { entries: 0, parts: [], done: [] }
    send(entries, parts, done)
  }
  return {
    commit: (entries, bytes, done) => {
      if (next.entries === 0) setImmediate(flush)
      next.entries += entries
      next.parts.push(bytes)
      next.done.push(done)
    },
  }
}

/** `port`: undefined for a standalone server. */
export function lead(logPath: string, port: number | undefined): Quorum {
  /** With the number of its newest forwarded batch that is committed, and that it was told. */
  const followers = new Map<Socket, { committed: number; told: number }>()
  const open: (() => void)[][] = []
  let [proposed, durable, committed] = [0, 0, 0]
  let acked = port === undefined ? Number.POSITIVE_INFINITY : 0
  const advance = (): void => {
    for (; committed < Math.min(durable, acked); committed++) {
      for (const done of open.shift()!) done()
    }
    for (const [socket, follower] of followers) {
      if (follower.committed > follower.told) socket.write(message(COMMIT, follower.committed))
      follower.told = follower.committed
    }
  }
  const log = new BareLog(logPath, batch => {
    // A lone write that follows a batch is reported before it.
    durable = Math.max(durable, batch)
    advance()
  })
  const quorum = batching((entries, parts, done) => {
    const proposal = message(PROPOSE, ++proposed, entries, parts)
    open.push(done)
    for (const socket of followers.keys()) socket.write(proposal)
    log.append(proposed, entries, proposal)
  })
  if (port === undefined) return quorum
  createServer(socket => {
    const follower = { committed: 0, told: 0 }
    followers.set(socket, follower)
    readMessages(socket, (type, number, entries, body) => {
      if (type === FORWARD) quorum.commit(entries, body, () => (follower.committed = number))
      else if (number > acked) {
        acked = number
        advance()
      }
    })
  }).listen(port, '127.0.0.1')
  return quorum
}

export async function follow(logPath: string, port: number): Promise<Quorum> {
  const leader = await reach(port)
  const log = new BareLog(logPath, batch => leader.write(message(ACK, batch)))
  const open: (() => void)[][] = []
  let [forwarded, committed] = [0, 0]
  readMessages(leader, (type, number, entries, body) => {
    if (type === PROPOSE) log.append(number, entries, body)
    else for (; committed < number; committed++) for (const done of open.shift()!) done()
  })
  return batching((entries, parts, done) => {
    open.push(done)
    leader.write(message(FORWARD, ++forwarded, entries, parts))
  })
}

function reach(port: number): Promise<Socket> {
  return new Promise(resolve => {
    const socket = connect(port, '127.0.0.1', () => resolve(socket))
    socket.once('error', () => setTimeout(() => resolve(reach(port)), 50))
  })
}
