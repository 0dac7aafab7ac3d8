/** Listens for connections between members. It passes each socket on, and doesn't keep it. */
import { createServer, type Socket } from 'node:net'
import type { Log } from '../../../lib/base/ports.ts'
import { ANY_HOST, type HostPort, isLoopback } from '../../../lib/wire/config-string.ts'
import { isQuorumPortQuestion } from '../../../lib/wire/status/self-check-messages.ts'
import { bindHost, bindPort } from '../net/bind-host.ts'
import { DESCRIPTORS_KEPT_FREE, FILE_DESCRIPTOR_BUDGET } from '../net/descriptors.ts'
import type { AddressListener } from '../net/moving-port.ts'
import { noteBindFailure, noteBound } from './own-addresses.ts'

/** The addresses on which a member listens for other members (quorumListenOnAllIPs). */
export function listenAddresses(own: readonly HostPort[], isOnAllIps: boolean): HostPort[] {
  return own.map(({ host, port }) => ({ host: isOnAllIps ? ANY_HOST : host, port }))
}

/** Rejects if the address cannot be bound. */
export async function listenForLinks(
  address: HostPort,
  onSocket: (socket: Socket) => void,
  log?: Log,
): Promise<AddressListener> {
  const server = createServer({ noDelay: true }, socket => {
    if (FILE_DESCRIPTOR_BUDGET.take(socket, DESCRIPTORS_KEPT_FREE.members)) onSocket(socket)
  })
  try {
    const at = await linkHost(address.host, log)
    const port = await bindPort(server, { port: address.port, host: at })
    noteBound(address, at)
    return { port, stopAccepting: () => void server.close(), drained: () => Promise.resolve() }
  } catch (error) {
    noteBindFailure(address, error)
    throw error
  }
}

/**
 * Answers the test connections that arrive on a quorum port, so that consensus never sees them. Any
 * other connection goes to `onOther` with its first bytes, or after `waitMs` of silence.
 */
export function answeringPortTests(
  answer: () => Uint8Array,
  waitMs: number,
  onOther: (socket: Socket) => void,
): (socket: Socket) => void {
  return socket => {
    const destroy = (): void => void socket.destroy()
    const passOn = (first?: Buffer): void => {
      clearTimeout(limit)
      socket.off('data', onFirstBytes).off('error', destroy).pause()
      if (first !== undefined) socket.unshift(first)
      onOther(socket)
      socket.resume()
    }
    const onFirstBytes = (chunk: Buffer): void => {
      if (!isQuorumPortQuestion(chunk)) return passOn(chunk)
      clearTimeout(limit)
      socket.off('data', onFirstBytes).end(answer(), destroy)
    }
    const limit = setTimeout(() => passOn(), waitMs).unref()
    socket.on('error', destroy).on('data', onFirstBytes)
    socket.once('close', () => clearTimeout(limit))
  }
}

/**
 * Like `bindHost`, but warns if a host name resolves to a loopback address, which other machines
 * can't reach.
 */
export async function linkHost(host: string, log?: Log): Promise<string | undefined> {
  const at = await bindHost(host)
  if (at !== undefined && isLoopback(at) && !isLoopback(host)) {
    // A common cause is Debian's /etc/hosts, which maps the machine's own name to 127.0.1.1.
    const advice = `another address for ${host} in /etc/hosts, or quorumListenOnAllIPs=true`
    log?.warn('other machines cannot reach this member', { host, address: at, advice })
  }
  return at
}

/**
 * Says what to do if the member's `server.N` line has an address that this machine lacks. The myid
 * comes first, because a cloned machine that listens on all addresses takes another member's place.
 */
export function foreignAddressAdvice(myid: number | undefined): string {
  return (
    `check that myid ${myid} belongs to this machine, because a cloned machine has the myid of its ` +
    `original. Only if server.${myid} really means this machine, as behind NAT, set quorumListenOnAllIPs=true`
  )
}
