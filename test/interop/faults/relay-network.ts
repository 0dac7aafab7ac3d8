/**
 * A network between members that a test can break. Every member reaches each other member through a
 * separate relay, and each direction between two members can be held or cut.
 */
import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { loopback, type MemberPorts, type Place, type Route } from '../ensemble/ensemble.ts'

/** One connection through a relay: from the member that opened it, to the one that accepted. */
interface Relayed {
  readonly opener: Socket
  readonly acceptor: Socket
}

/** The way from one member to one port of another member. */
interface Way {
  readonly from: number
  readonly to: number
  /** The port of the relay. */
  readonly port: number
  readonly targetPort: number
  /**
   * The callback port that `from` announces in the first bytes of an election connection, and the
   * port of the relay that leads to it.
   */
  readonly renamed?: { readonly own: number; readonly relay: number }
}

/** All connections that take one way. */
class Relay {
  readonly #way: Way
  readonly #server: Server
  readonly #connections = new Set<Relayed>()
  readonly #isHeld: (from: number, to: number) => boolean

  constructor(way: Way, isHeld: (from: number, to: number) => boolean) {
    this.#way = way
    this.#isHeld = isHeld
    const options = { noDelay: true, allowHalfOpen: true, pauseOnConnect: true }
    this.#server = createServer(options, opener => this.#accepted(opener))
  }

  async start(): Promise<void> {
    await once(this.#server.listen(this.#way.port, '127.0.0.1'), 'listening')
  }

  stop(): void {
    this.#server.close()
    this.cut()
  }

  /** Ends all connections, as a reset does. */
  cut(): void {
    for (const relayed of this.#connections) this.#end(relayed)
  }

  /** Applies a change of the held directions. Data that was held meanwhile arrives now, late. */
  refresh(): void {
    for (const relayed of this.#connections) this.#refresh(relayed)
  }

  #accepted(opener: Socket): void {
    const { from, to, targetPort: port } = this.#way
    const acceptor = connect({ host: '127.0.0.1', port, noDelay: true, allowHalfOpen: true })
    const relayed = { opener, acceptor }
    this.#connections.add(relayed)
    opener.once('data', (chunk: Buffer) => this.#rename(chunk))
    this.#carry(opener, acceptor, from, to, relayed)
    this.#carry(acceptor, opener, to, from, relayed)
    this.#refresh(relayed)
  }

  /**
   * Replaces the announced port with a relay's, so that callbacks use a relay too. All ports have
   * five digits.
   */
  #rename(chunk: Buffer): void {
    if (this.#way.renamed === undefined) return
    const { own, relay } = this.#way.renamed
    const at = chunk.indexOf(`:${own}`)
    if (at >= 0) chunk.write(`:${relay}`, at, 'latin1')
  }

  #carry(source: Socket, target: Socket, from: number, to: number, relayed: Relayed): void {
    source.on('data', (chunk: Buffer) => {
      if (target.write(chunk)) return
      source.pause()
      target.once('drain', () => this.#refresh(relayed))
    })
    source.on('end', () => target.end())
    source.on('error', () => source.destroy())
    source.on('close', () => {
      // While a direction is held, the other end must not see the close. `refresh` passes it on.
      if (!this.#isHeld(from, to)) this.#end(relayed)
    })
  }

  #refresh(relayed: Relayed): void {
    const { opener, acceptor } = relayed
    const directions = [
      [opener, this.#way.from, this.#way.to],
      [acceptor, this.#way.to, this.#way.from],
    ] as const
    for (const [source, from, to] of directions) {
      if (this.#isHeld(from, to)) source.pause()
      else if (source.destroyed) this.#end(relayed)
      else source.resume()
    }
  }

  #end(relayed: Relayed): void {
    relayed.opener.destroy()
    relayed.acceptor.destroy()
    this.#connections.delete(relayed)
  }
}

export class Paths implements Route {
  readonly #relays: Relay[] = []
  readonly #held = new Set<string>()
  readonly isSameForAll = false
  readonly #ports = new Map<string, MemberPorts>()

  async prepare(places: readonly Place[]): Promise<void> {
    const ports = [...(await freePorts(places.length * (places.length - 1) * 2))]
    const isHeld = (from: number, to: number): boolean => this.#held.has(`${from}>${to}`)
    for (const from of places) {
      for (const to of places) {
        if (from === to) continue
        const quorum = ports.pop() ?? 0
        const election = ports.pop() ?? 0
        this.#ports.set(`${from.id}>${to.id}`, { ...to.ports, quorum, election })
      }
    }
    for (const from of places) {
      for (const to of places) {
        const there = this.#ports.get(`${from.id}>${to.id}`)
        const back = this.#ports.get(`${to.id}>${from.id}`)
        if (there === undefined || back === undefined) continue
        const renamed = { own: from.ports.election, relay: back.election }
        const ends = { from: from.id, to: to.id }
        const quorum = { ...ends, port: there.quorum, targetPort: to.ports.quorum }
        const election = { ...ends, port: there.election, targetPort: to.ports.election, renamed }
        this.#relays.push(new Relay(quorum, isHeld), new Relay(election, isHeld))
      }
    }
    await Promise.all(this.#relays.map(async relay => relay.start()))
  }

  /** The addresses at which `from` reaches `to`. A member knows its own real ports. */
  addressesOf(from: number, to: Place): readonly QuorumAddress[] {
    return loopback(this.#ports.get(`${from}>${to.id}`) ?? to.ports)
  }

  /** Data from `from` does not arrive at `to`, on any connection. */
  hold(from: number, to: number): void {
    this.#held.add(`${from}>${to}`)
    this.#refresh()
  }

  /** Cuts the network between the two sides. */
  split(left: readonly number[], right: readonly number[]): void {
    for (const one of left) {
      for (const other of right) {
        this.#held.add(`${one}>${other}`)
        this.#held.add(`${other}>${one}`)
      }
    }
    this.#refresh()
  }

  /** Removes all cuts. `cut` closes the connections instead of delivering held data late. */
  heal(cut: boolean): void {
    if (cut) for (const relay of this.#relays) relay.cut()
    this.#held.clear()
    this.#refresh()
  }

  stop(): void {
    for (const relay of this.#relays) relay.stop()
  }

  #refresh(): void {
    for (const relay of this.#relays) relay.refresh()
  }
}
