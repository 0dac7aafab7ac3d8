/** Lists the ports that a member would open, and checks whether it could open them. */
import { createSocket } from 'node:dgram'
import { isIP, isIPv6 } from 'node:net'
import type { Log } from '../../../lib/base/ports.ts'
import {
  ANY_HOST,
  findMember,
  type HostPort,
  isAnyHost,
  isLoopback,
} from '../../../lib/wire/config-string.ts'
import type { StartFailure } from '../../../lib/wire/status/self-check-codes.ts'
import { javaAddress } from '../../auth/ip.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import type { ConfigFindings } from '../../config/problems.ts'
import { foreignAddressAdvice, linkHost, listenAddresses } from '../links/link-listener.ts'
import { listeningSockets } from '../process/socket-table.ts'
import { type Holder, portHolders } from './port-holders.ts'
import { noteProblems, type StartProblem } from './start-problem.ts'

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

export interface ExaminedPort {
  /** The host is the address to which the port would be bound. */
  readonly bound: Port
  readonly isOnAllFamilies: boolean
  readonly problems: readonly StartProblem[]
}

/** Finds the other programs that listen on a port. */
type FindHolders = (bound: Port) => Promise<readonly Holder[]>

/** Checks whether the member could open each of its ports. */
export async function examinePorts(
  config: Config,
  log: Log,
  holdersOf: FindHolders,
): Promise<readonly ExaminedPort[]> {
  const examined: ExaminedPort[] = []
  for (const { host, port, purpose, isNeeded } of portsOf(config)) {
    const problems: StartProblem[] = []
    const report = (kind: StartFailure, isFatal: boolean, text: string): void =>
      void problems.push({ kind, text, isWarning: !isFatal })
    const address = await linkHost(host, log).catch((error: unknown) => {
      const text = `The host name ${host} cannot be resolved: ${(error as Error).message}`
      report('unresolved', isNeeded, text)
      return host
    })
    const bound = { host: address ?? ANY_HOST, port, purpose, isNeeded }
    const other = examined
      .map(each => each.bound)
      .find(each => each.purpose !== purpose && overlap(each, bound))
    if (other !== undefined) {
      // A start opens the ports that it needs first, and does without the others.
      const isFatal = other.isNeeded && isNeeded
      report('portTwice', isFatal, `Port ${port} is set twice: ${other.purpose} and ${purpose}.`)
    }
    if (isIP(bound.host) !== 0 && (await isForeign(bound.host))) {
      const advice =
        purpose === ELECTIONS ? `, or ${foreignAddressAdvice(config.quorum?.serverId)}` : ''
      const text = `Port ${port} (${purpose}) cannot be opened, because ${bound.host} is not an address of this machine. Correct the address${advice}.`
      report('foreignAddress', isNeeded, text)
    }
    for (const { name, isApache } of await holdersOf(bound)) {
      const text = `Port ${port} (${purpose}) is in use by ${name}. Stop it before the start, or choose another port.`
      report('portTaken', isNeeded && !isApache, text)
    }
    examined.push({ bound, isOnAllFamilies: address === undefined, problems })
  }
  return examined
}

/** Checks the member's ports, and returns one line of text for each. Problems go to `findings`. */
export async function describePorts(
  config: Config,
  findings: ConfigFindings,
  log: Log,
): Promise<string[]> {
  const sockets = listeningSockets()
  const holderOf = await portHolders(config)
  const openAt = (bound: Port) => sockets?.filter(socket => overlap(socket, bound))
  const ports = await examinePorts(config, log, bound =>
    Promise.resolve(openAt(bound)?.flatMap(socket => holderOf(socket) ?? []) ?? []),
  )
  return ports.map(({ bound, isOnAllFamilies, problems }) => {
    const { host, port, purpose } = bound
    noteProblems(problems, findings)
    const open = openAt(bound)
    const families = isOnAllFamilies ? 'IPv4 and IPv6' : 'IPv4'
    const where = host === ANY_HOST ? `all ${families} addresses` : host
    const state = open === undefined ? '' : open.length > 0 ? 'open now' : 'closed now'
    if (purpose === ADMIN && state !== 'open now' && !isLoopback(host)) {
      findings.warn(
        `The AdminServer would open port ${port} to the network. It shows figures without a ` +
          'login, and also paths, sessions and settings as long as no data is protected. Restrict ' +
          'it with a firewall or admin.serverAddress, or set admin.enableServer=false.',
      )
    }
    return `${String(port).padEnd(5)}  ${purpose.padEnd(26)}  ${where.padEnd(27)}  ${state}`.trimEnd()
  })
}

/** The hosts at which the member would listen for votes. */
export function electionHosts(quorum: QuorumConfig): readonly string[] {
  return portsForMembers(quorum).flatMap(({ host, purpose }) =>
    purpose === ELECTIONS ? [host] : [],
  )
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
