/** Stands between a page and its member, to interrupt the page's ZooKeeper sessions. */
import type { Page, WebSocketRoute } from 'playwright-core'
import { OpCode } from '../../../lib/wire/opcodes.ts'

/** In a request, the opcode follows the length and the xid. */
const OPCODE_AT = 8

export interface HeldRequest {
  /** Sends the request, and those that have waited behind it. */
  readonly pass: () => void
  /** Whether the page has asked to close the session that sent the request. */
  readonly isClosed: () => boolean
}

export class PageLink {
  /** While this is true, new connections are closed at once. */
  isDown = false
  readonly #sockets = new Set<WebSocketRoute>()
  #trap: { matches: (request: Buffer) => boolean; caught: (held: HeldRequest) => void } | undefined
  #dropsReplies = false

  async attach(page: Page): Promise<void> {
    await page.routeWebSocket(/\/zk$/, socket => {
      if (this.isDown) return void socket.close()
      this.#sockets.add(socket)
      const member = socket.connectToServer()
      let waiting: Buffer[] | undefined
      let isClosed = false
      member.onMessage(reply => this.#dropsReplies || socket.send(reply))
      socket.onMessage(message => {
        const request = Buffer.from(message)
        isClosed ||= request.readInt32BE(OPCODE_AT) === OpCode.closeSession
        if (waiting !== undefined) return waiting.push(request)
        const trap = this.#trap
        if (trap?.matches(request) !== true) return member.send(request)
        this.#trap = undefined
        waiting = [request]
        const pass = () => {
          for (const each of waiting ?? []) member.send(each)
          waiting = undefined
        }
        return trap.caught({ pass, isClosed: () => isClosed })
      })
    })
  }

  /** Holds back the next request with this opcode that contains `text`. */
  hold(opCode: number, text: string = ''): Promise<HeldRequest> {
    const matches = (request: Buffer) =>
      request.readInt32BE(OPCODE_AT) === opCode && request.includes(text)
    return new Promise(resolve => {
      this.#trap = { matches, caught: resolve }
    })
  }

  /** Lets the next write with this opcode through, but breaks the connection before its reply. */
  async loseReply(opCode: number, applied: () => Promise<unknown>): Promise<void> {
    const { pass } = await this.hold(opCode)
    this.#dropsReplies = true
    pass()
    await applied()
    await this.cut()
    this.#dropsReplies = false
  }

  /** Breaks the open connections. */
  async cut(): Promise<void> {
    const sockets = [...this.#sockets]
    this.#sockets.clear()
    await Promise.all(sockets.map(socket => socket.close()))
  }
}
