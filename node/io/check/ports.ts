/** Lists the ports that a member would open, and checks whether it could open them. */
import { createSocket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import type { Log } from '../../../lib/base/ports.ts'
import {
  ANY_HOST,
  findMember,
  type HostPort,
  isAnyHost,
  isLoopback,
} from '../../../lib/wire/config-string.ts'
import { javaAddress } from '../../auth/ip.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import type { ConfigFindings } from '../../config/problems.ts'
import { foreignAddressAdvice, linkHost, listenAddresses } from '../links/link-listener.ts'
import { listeningSockets } from '../process/socket-table.ts'
import { portHolders } from './port-holders.ts'

export interface Port extends HostPort {
  readonly purpose: string
  /**
   * True if the member can't start without this port. If any other port can't be opened, the member
   * only logs a warning.
   */
  readonly isNeeded: boolean
}

const ADMIN = 'AdminServer'
const ELECTIONS = 'elections'

/** Checks the member's ports, and returns one line of text for each. Problems go to `findings`. */
export async function describePorts(
  config: Config,
  findings: ConfigFindings,
  log: Log,
): Promise<string[]> {
  const sockets = listeningSockets()
  const holderOf = await portHolders(config)
  const report = (isFatal: boolean, text: string): void =>
    isFatal ? findings.problem(text) : findings.warn(text)
  const lines: string[] = []
  const earlier: Port[] = []
  for (const { host, port, purpose, isNeeded } of portsOf(config)) {
    const address = await linkHost(host, log).catch((error: unknown) => {
      findings.problem(`The host name ${host} cannot be resolved: ${(error as Error).message}`)
      return host
    })
    const bound = { host: address ?? ANY_HOST, port, purpose, isNeeded }
    const other = earlier.find(each => each.purpose !== purpose && overlap(each, bound))
    if (other !== undefined) {
      const isFatal = other.purpose.startsWith('clients') || (other.isNeeded && isNeeded)
      report(isFatal, `Port ${port} is set twice: ${other.purpose} and ${purpose}.`)
    }
    earlier.push(bound)
    if (await isForeign(bound.host)) {
      const advice =
        purpose === ELECTIONS ? `, or ${foreignAddressAdvice(config.quorum?.serverId)}` : ''
      const text = `Port ${port} (${purpose}) cannot be opened, because ${bound.host} is not an address of this machine. Correct the address${advice}.`
      report(isNeeded, text)
    }
    const open = sockets?.filter(socket => overlap(socket, bound))
    for (const socket of open ?? []) {
      const holder = holderOf(socket)
      if (holder === undefined) continue
      const text = `Port ${port} (${purpose}) is in use by ${holder.name}. Stop it before the start, or choose another port.`
      report(isNeeded && !holder.isApache, text)
    }
    const where =
      address === ANY_HOST ? 'all IPv4 addresses' : (address ?? 'all IPv4 and IPv6 addresses')
    const state = open === undefined ? '' : open.length > 0 ? 'open now' : 'closed now'
    lines.push(
      `${String(port).padEnd(5)}  ${purpose.padEnd(26)}  ${where.padEnd(27)}  ${state}`.trimEnd(),
    )
    if (purpose === ADMIN && state !== 'open now' && !isLoopback(bound.host)) {
      findings.warn(
        `The AdminServer would open port ${port} to the network. It shows paths, sessions and ` +
          'settings without a login. Restrict it with a firewall or admin.serverAddress, or set ' +
          'admin.enableServer=false.',
      )
    }
  }
  return lines
}

export function overlap(a: HostPort, b: HostPort): boolean {
  const shareAddress =
    javaAddress(a.host) === javaAddress(b.host) || isAnyHost(a.host) || isAnyHost(b.host)
  return a.port === b.port && a.port !== 0 && shareAddress
}

/**
 * Whether the address belongs to another machine. The test binds a UDP socket, which disturbs no
 * running server.
 */
export function isForeign(address: string): Promise<boolean> {
  const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4')
  return new Promise<boolean>(resolve => {
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EADDRNOTAVAIL'))
    socket.bind(0, address, () => resolve(false))
  }).finally(() => socket.close())
}

export function portsOf({ client, admin, metrics, quorum }: Config): readonly Port[] {
  const dashboard = admin.dashboard?.port
  const isNeeded = true
  return [
    client.plain && { ...client.plain, purpose: 'clients', isNeeded },
    client.secure && { ...client.secure, purpose: 'clients with TLS', isNeeded },
    ...(quorum === undefined ? [] : portsForMembers(quorum)),
    admin.enabled
      ? { ...admin.address, purpose: ADMIN, isNeeded: quorum === undefined }
      : undefined,
    dashboard === undefined
      ? undefined
      : { ...admin.address, port: dashboard, purpose: 'dashboard', isNeeded: false },
    ...metrics.ports.map(({ port }) => ({
      ...metrics.address,
      port,
      purpose: 'metrics',
      isNeeded,
    })),
  ].filter(port => port !== undefined)
}

function portsForMembers(quorum: QuorumConfig): readonly Port[] {
  const { membership, serverId, observerMasterPort, listenOnAllIps } = quorum
  const addresses = findMember(membership, serverId)?.addresses ?? []
  return addresses.flatMap(own =>
    Object.entries({
      'members, while leading': own.quorumPort,
      'observers, while following': observerMasterPort,
      [ELECTIONS]: own.electionPort,
    })
      .filter(([, port]) => port > 0)
      .flatMap(([purpose, port]) => {
        // A member with several election addresses can start as long as it can open one of them.
        const isNeeded = purpose === ELECTIONS && addresses.length === 1
        const places = listenAddresses([{ host: own.host, port }], listenOnAllIps)
        return places.map(at => ({ ...at, purpose, isNeeded }))
      }),
  )
}
