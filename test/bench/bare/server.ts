/**
 * `node server.ts zoo.cfg`: the floor of the loads. It does the I/O that every server on Node.js
 * must do, and nothing else: it has no tree, no sessions, no checksums and no snapshots. Its
 * replies have the right length, and no content.
 */
import { readFileSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import { follow, lead, readFrames } from './quorum.ts'

const HEADER_BYTES = 20
const STAT_BYTES = 68
const PATH_BYTES = 32
const CONNECT_RESPONSE_BYTES = 41
const WRITES: ReadonlyMap<number, number> = new Map([
  [OpCode.create, PATH_BYTES],
  [OpCode.delete, 0],
  [OpCode.setData, STAT_BYTES],
  [OpCode.multi, 8 * (9 + STAT_BYTES)],
  [OpCode.closeSession, 0],
])

const config = readFileSync(process.argv[2]!, 'utf8')
const setting = (pattern: string): string | undefined =>
  new RegExp(`^${pattern}([^:\\n]+)`, 'm').exec(config)?.[1]
const dataDir = setting('dataDir=')!
const leaderPort = setting('server\\.1=[\\d.]+:')
const isLeader = leaderPort === undefined || Number(readFileSync(`${dataDir}/myid`, 'utf8')) === 1
const quorum = isLeader
  ? lead(`${dataDir}/log`, leaderPort === undefined ? undefined : Number(leaderPort))
  : await follow(`${dataDir}/log`, Number(leaderPort))

/** The size of the newest value that a client has written. */
let valueBytes = 0
/** Whether the watch of each connection is persistent. The loads watch a single znode. */
const watchers = new Map<Socket, boolean>()
const out = Buffer.alloc(16 << 20)
let outLength = 0

function reply(xid: number, bodyBytes: number): void {
  out.fill(0, outLength, outLength + HEADER_BYTES)
  out.writeInt32BE(HEADER_BYTES - 4 + bodyBytes, outLength)
  out.writeInt32BE(xid, outLength + 4)
  outLength += HEADER_BYTES + bodyBytes
}

function taken(): Buffer {
  const bytes = Buffer.from(out.subarray(0, outLength))
  outLength = 0
  return bytes
}

function notify(changes: number): void {
  for (let i = 0; i < changes; i++) reply(Xid.notification, 8 + PATH_BYTES)
  const events = taken()
  for (const [socket, isPersistent] of watchers) {
    socket.write(events)
    if (!isPersistent) watchers.delete(socket)
  }
}

function serve(socket: Socket): void {
  let [isOpen, isClosing] = [false, false]
  let writes: Buffer[] = []
  /** Replies that wait for a commit. Later ones must not overtake them. */
  const held: Buffer[][] = []
  const onRequest = (bytes: Buffer, at: number, end: number): void => {
    const type = isOpen ? bytes.readInt32BE(at + 8) : OpCode.createSession
    const written = WRITES.get(type)
    if (written !== undefined || !isOpen) writes.push(bytes.subarray(at, end))
    if (type === OpCode.create || type === OpCode.setData) {
      valueBytes = bytes.readInt32BE(at + 16 + bytes.readInt32BE(at + 12))
    }
    const isGet = type === OpCode.getData
    if (type === OpCode.addWatch || (isGet && bytes[end - 1] === 1)) watchers.set(socket, !isGet)
    if (isOpen) reply(bytes.readInt32BE(at + 4), written ?? STAT_BYTES + (isGet ? valueBytes : 0))
    else {
      reply(0, CONNECT_RESPONSE_BYTES - HEADER_BYTES)
      out.writeInt32BE(30_000, 8)
    }
    isOpen = true
    isClosing = type === OpCode.closeSession
  }
  readFrames(socket, onRequest, () => {
    if (outLength === 0) return
    const [replies, count] = [taken(), writes.length]
    if (count === 0) {
      if (held.length === 0) socket.write(replies)
      else held.at(-1)!.push(replies)
      return
    }
    held.push([replies])
    quorum.commit(count, Buffer.concat(writes), () => {
      if (watchers.size > 0 && !isClosing) notify(count)
      for (const each of held.shift()!) socket.write(each)
      if (isClosing && held.length === 0) socket.end()
    })
    writes = []
  })
  socket.once('data', (first: Buffer) => {
    const mode = isLeader ? 'leader' : 'follower'
    if (first.toString('latin1', 0, 4) === 'srvr') socket.end(`Zxid: 0x0\nMode: ${mode}\n`)
  })
  socket.once('close', () => watchers.delete(socket))
}

createServer(serve).listen({
  port: Number(setting('clientPort=')),
  host: '127.0.0.1',
  backlog: 4096,
})
