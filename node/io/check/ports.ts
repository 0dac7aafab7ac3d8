/** The ports that a member would open, and whether they are open on this machine already. */
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { Log } from '../../../lib/base/ports.ts'
import { ANY_HOST, type HostPort, isLoopback, memberOf } from '../../../lib/wire/config-string.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import type { Findings } from '../../config/problems.ts'
import { linkHost, listenAddresses } from '../links/link-listener.ts'

interface Port extends HostPort {
  readonly purpose: string
}

const ADMIN = 'AdminServer'

/** Returns one line for each port. */
export async function describePorts(
  config: Config,
  findings: Findings,
  log: Log,
): Promise<string[]> {
  const open = openPorts()
  const lines: string[] = []
  const forClients: Port[] = []
  for (const { host, port, purpose } of portsOf(config)) {
    const address = await linkHost(host, log).catch((error: unknown) => {
      findings.problem(`The host name ${host} cannot be resolved: ${(error as Error).message}`)
      return host
    })
    const bound = { host: address ?? ANY_HOST, port, purpose }
    const other = forClients.find(each => overlap(each, bound))
    if (other) findings.problem(`Port ${port} is set twice: ${other.purpose} and ${purpose}.`)
    if (purpose.startsWith('clients')) forClients.push(bound)
    const where =
      address === ANY_HOST ? 'all IPv4 addresses' : (address ?? 'all IPv4 and IPv6 addresses')
    const state = open === undefined ? '' : open.has(port) ? 'open now' : 'closed now'
    lines.push(
      `${String(port).padEnd(5)}  ${purpose.padEnd(26)}  ${where.padEnd(27)}  ${state}`.trimEnd(),
    )
    if (purpose === ADMIN && open?.has(port) !== true && !isLoopback(address ?? ANY_HOST)) {
      findings.warn(
        `The AdminServer would open port ${port} to the network. It shows paths, sessions and ` +
          'settings without a login. Restrict it with a firewall or admin.serverAddress, or set ' +
          'admin.enableServer=false.',
      )
    }
  }
  return lines
}

function overlap(a: HostPort, b: HostPort): boolean {
  const shareAddress = a.host === b.host || a.host === ANY_HOST || b.host === ANY_HOST
  return a.port === b.port && a.port !== 0 && shareAddress
}

function portsOf({ client, admin, metrics, quorum }: Config): readonly Port[] {
  const dashboard = admin.dashboard?.port
  return [
    client.plain && { ...client.plain, purpose: 'clients' },
    client.secure && { ...client.secure, purpose: 'clients with TLS' },
    ...(quorum === undefined ? [] : portsForMembers(quorum)),
    admin.enabled ? { ...admin.address, purpose: ADMIN } : undefined,
    dashboard === undefined
      ? undefined
      : { ...admin.address, port: dashboard, purpose: 'dashboard' },
    ...metrics.ports.map(({ port }) => ({ ...metrics.address, port, purpose: 'metrics' })),
  ].filter(port => port !== undefined)
}

function portsForMembers(quorum: QuorumConfig): readonly Port[] {
  const { membership, serverId, observerMasterPort, listenOnAllIps } = quorum
  return (memberOf(membership, serverId)?.addresses ?? []).flatMap(own =>
    Object.entries({
      'members, while leading': own.quorumPort,
      'observers, while following': observerMasterPort,
      elections: own.electionPort,
    })
      .filter(([, port]) => port > 0)
      .flatMap(([purpose, port]) =>
        listenAddresses([{ host: own.host, port }], listenOnAllIps).map(at => ({ ...at, purpose })),
      ),
  )
}

/** The TCP ports in the state LISTEN (0A). Undefined on systems other than Linux. */
function openPorts(): ReadonlySet<number> | undefined {
  const table = readSystemFile('/proc/self/net/tcp') + readSystemFile('/proc/self/net/tcp6')
  if (table === '') return undefined
  const rows = table.matchAll(/^ *\d+: \w+:(\w+) \S+ 0A /gm)
  return new Set(Array.from(rows, ([, port = '']) => Number.parseInt(port, 16)))
}
