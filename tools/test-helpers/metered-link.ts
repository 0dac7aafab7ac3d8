/** A link to a server on loopback that can be slow or break, and that counts what it carries. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { FrameCutter } from '../../lib/wire/frames/frame.ts'

/** The first four bytes of HTTP and of four-letter words read as a higher length. */
const FRAME_MAX_BYTES = 500_000_000

export class Traffic {
  /** The number of requests with each opcode. */
  readonly requests: Map<number, number> = new Map()
  /**
   * The length of the longest chain of requests that each followed the answer to the one before.
   */
  roundTrips = 0
  /** The most requests that were unanswered at the same time. */
  peakRequests = 0
  /** The same for their bytes, including those of their answers. */
  peakBytes = 0
}

export class MeteredLink {
  traffic: Traffic = new Traffic()
  /** The time that a round trip takes in addition. */
  delayMs = 0
  /** If it returns true for a request, the connection breaks before the request is passed on. */
  breaksAt: (opcode: number) => boolean = () => false
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  /** The position in its chain of the latest request whose answer has been delivered. */
  #answeredTrips = 0

  private constructor(port: number) {
    this.#server = createServer({ noDelay: true, allowHalfOpen: true }, client =>
      this.#carry(client, port),
    )
  }

  static async to(port: number): Promise<MeteredLink> {
    const link = new MeteredLink(port)
    await once(link.#server.listen(0, '127.0.0.1'), 'listening')
    return link
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Counts anew, and returns the figures, which then grow. */
  reset(): Traffic {
    this.#answeredTrips = 0
    this.traffic = new Traffic()
    return this.traffic
  }

  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #carry(client: Socket, port: number): void {
    const server = connect({ port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true })
    const open = new Map<number, { trip: number; bytes: number }>()
    let [openBytes, latestTrip, isFramed, isBroken] = [0, 0, true, false]
    const later = (work: () => unknown): void => {
      if (this.delayMs === 0) work()
      else setTimeout(work, this.delayMs)
    }
    const noteBytes = (bytes: number): void => {
      openBytes += bytes
      this.traffic.peakBytes = Math.max(this.traffic.peakBytes, openBytes)
    }
    const requests = framesOf(
      frame => {
        const [xid, opcode] = [frame.readInt32BE(0), frame.readInt32BE(4)]
        isBroken ||= xid > 0 && this.breaksAt(opcode)
        if (isBroken) return
        server.write(Buffer.concat([lengthOf(frame), frame]))
        if (xid < 0) return
        const { traffic } = this
        if (xid > 0) traffic.requests.set(opcode, (traffic.requests.get(opcode) ?? 0) + 1)
        open.set(xid, { trip: latestTrip, bytes: frame.length })
        traffic.roundTrips = Math.max(traffic.roundTrips, latestTrip)
        traffic.peakRequests = Math.max(traffic.peakRequests, open.size)
        noteBytes(frame.length)
      },
      () => (isFramed = false),
    )
    const answers = framesOf(frame => {
      const xid = frame.readInt32BE(0)
      const request = open.get(xid)
      if (request === undefined) return
      noteBytes(frame.length)
      const bytes = request.bytes + frame.length
      later(() => {
        open.delete(xid)
        openBytes -= bytes
        this.#answeredTrips = Math.max(this.#answeredTrips, request.trip)
      })
    })
    client.on('data', (chunk: Buffer) => {
      latestTrip = this.#answeredTrips + 1
      server.cork()
      if (isFramed) requests.push(chunk)
      if (!isFramed) {
        this.traffic.roundTrips = Math.max(this.traffic.roundTrips, latestTrip)
        server.write(chunk)
      }
      server.uncork()
      if (!isBroken) return
      server.end()
      client.destroy()
    })
    server.on('data', (chunk: Buffer) => {
      if (isFramed) answers.push(chunk)
      later(() => {
        if (!isFramed) this.#answeredTrips = Math.max(this.#answeredTrips, latestTrip)
        client.write(chunk)
      })
    })
    client.on('end', () => server.end()).on('error', () => server.destroy())
    server.on('end', () => later(() => client.end())).on('error', () => client.destroy())
    for (const socket of [client, server]) {
      this.#sockets.add(socket.on('close', () => this.#sockets.delete(socket)))
    }
  }
}

function framesOf(
  take: (frame: Buffer) => void,
  onOtherProtocol: () => void = () => {},
): FrameCutter {
  const frame = (bytes: Uint8Array, start: number, end: number): boolean => {
    take(Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start))
    return true
  }
  const badLength = (): boolean => {
    onOtherProtocol()
    return false
  }
  return new FrameCutter({ frame, badLength }, FRAME_MAX_BYTES)
}

function lengthOf(frame: Buffer): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(frame.length)
  return length
}
