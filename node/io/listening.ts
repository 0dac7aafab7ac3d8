/** Opens the ports of a running member: clients, TLS clients, AdminServer, Prometheus. */
import { randomUUID } from 'node:crypto'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:net'
import type { Log } from '../../lib/base/ports.ts'
import { type HostPort, isLoopback } from '../../lib/wire/config-string.ts'
import type { OnRefusal } from '../../lib/wire/status/refusals.ts'
import type { Config } from '../config/config.ts'
import type { Server } from '../server.ts'
import { systemClock, systemTimers } from './clock.ts'
import type { Gateway } from './gateway/gateway.ts'
import type { GatewayAddress } from './gateway/gateway-port.ts'
import type { PodFacts } from './http/health-pages.ts'
import { listen, type RunningServer } from './http/http-listen.ts'
import type { RecentLog } from './log/recent-log.ts'
import { ClientListener } from './net/client-listener.ts'
import { type AddressListener, MovingPort } from './net/moving-port.ts'
import { withSuperUserSessions } from './net/super-user-sessions.ts'
import { EXIT_ADMIN, EXIT_UNEXPECTED } from './process/exit-codes.ts'
import type { MemberSettings } from './process/member-config.ts'
import type { TlsPort } from './tls/acceptor.ts'
import type { MemberSecurity } from './tls/member-tls.ts'

/**
 * How many ports a member tries in order to find a free one, if it was started with `npm start`.
 */
const LAPTOP_PORTS = 100
const BIND_RETRY_MS = 1000
/** Describes who may use the AdminServer, for the log line at startup. */
const WHAT_IS_OPEN = {
  withoutCredentials:
    'figures and health, and all other information unless some znode is protected',
  withCredentials: 'changing commands and snapshots',
}

/** A member that has loaded its data. */
export interface OpenMember extends Pick<MemberSettings, 'config' | 'isLaptop'> {
  readonly server: Server
  readonly security: MemberSecurity
  readonly log: Log
  readonly recentLog?: RecentLog
  readonly adminSecret?: string
}

interface HttpPorts {
  readonly http: readonly RunningServer[]
  readonly adminPort: number | undefined
  readonly metricsPort: number | undefined
}

/** All open ports of a member. */
export interface Listeners extends HttpPorts {
  readonly clients: MovingPort | undefined
  readonly secureClients: AddressListener | undefined
}

export async function listenToHttp(
  member: OpenMember,
  pod: PodFacts | undefined,
): Promise<HttpPorts> {
  const { config } = member
  const metrics = config.metrics.provider === 'prometheus' ? await startMetrics(member) : []
  const gateway = await gatewayOf(member)
  const ownPort = config.admin.dashboard?.port
  const shared = ownPort === undefined ? gateway : undefined
  const admin = config.admin.enabled ? await startAdmin(member, pod, shared) : undefined
  member.server.view.adminPort = admin?.port
  member.server.view.instance = randomUUID()
  const dashboard =
    ownPort === undefined ? undefined : await startDashboard(member, gateway, ownPort)
  const http = [...metrics, admin, dashboard].filter(running => running !== undefined)
  return { http, adminPort: admin?.port, metricsPort: metrics[0]?.port }
}

/**
 * Exits if another process is using the metrics port. Without this early check, the member would
 * notice the conflict only after joining its ensemble. It would then join and leave again at every
 * restart.
 */
export async function checkMetricsPort({ config, isLaptop, log }: OpenMember): Promise<void> {
  if (isLaptop) return
  for (const { port } of config.metrics.ports) {
    try {
      await (await listen(createServer(), config.metrics.address.host, port)).close()
    } catch (error) {
      endWithoutMetrics(port, error, log)
    }
  }
}

function endWithoutMetrics(port: number, error: unknown, log: Log): never {
  log.error('the metrics port cannot be bound', { port, error: String(error) })
  process.exit(EXIT_UNEXPECTED)
}

/**
 * Starts the Prometheus endpoints. The exporter is imported here, when it is needed, because it
 * takes longer to load than everything else in this file.
 */
async function startMetrics(member: OpenMember): Promise<readonly RunningServer[]> {
  const { config, isLaptop, server, security, log } = member
  const { metrics } = config
  const { makePrometheusExporter, startPrometheusServer } = await import('./http/prometheus.ts')
  const exporter = await makePrometheusExporter(
    server.metrics,
    systemClock,
    systemTimers,
    metrics.exportRuntimeInfo,
    server.view,
  )
  server.view.prometheus = exporter
  const { slices } = server.pipeline.ports
  return Promise.all(
    metrics.ports.map(({ port: wanted, hasTls, isPlaintextAllowed }) => {
      const tls = hasTls ? reportingRefusals(security.metrics, server) : undefined
      return fromPort(isLaptop, wanted, port =>
        startPrometheusServer(
          exporter,
          slices,
          metrics.address.host,
          port,
          tls,
          isPlaintextAllowed,
        ),
      ).catch((error: unknown) => endWithoutMetrics(wanted, error, log))
    }),
  )
}

export async function listenToClients(member: OpenMember): Promise<MovingPort | undefined> {
  const { config, isLaptop, server, security, log } = member
  const { plain, portUnification } = config.client
  if (plain === undefined) return undefined
  const open = (at: HostPort): Promise<ClientListener> =>
    ClientListener.listen(server, {
      ...at,
      ...socketOptions(config),
      tls: portUnification ? security.clients : undefined,
      isPlaintextAllowed: true,
    })
  try {
    const first = await fromPort(isLaptop, plain.port, port => open({ ...plain, port }))
    return new MovingPort({ name: 'clients', open, retryMs: BIND_RETRY_MS, log }, first, plain)
  } catch (error) {
    log.error('the client port cannot be bound', { port: plain.port, error: String(error) })
    process.exit(EXIT_UNEXPECTED)
  }
}

/**
 * Opens the TLS client port. If a reconfig changes that port in the `server.N` line, the change
 * takes effect at the next start.
 */
export async function listenToSecureClients(
  member: OpenMember,
): Promise<AddressListener | undefined> {
  const { config, server, security, log } = member
  const { secure } = config.client
  if (secure === undefined) return undefined
  try {
    const options = { ...secure, ...socketOptions(config), tls: security.clients }
    return await ClientListener.listen(server, options)
  } catch (error) {
    log.error('the TLS port for clients cannot be bound', { ...secure, error: String(error) })
    process.exit(EXIT_UNEXPECTED)
  }
}

function socketOptions({ client }: Config): { backlog: number; keepAlive: boolean } {
  return { backlog: client.listenBacklog, keepAlive: client.tcpKeepAlive }
}

async function startAdmin(
  member: OpenMember,
  pod: PodFacts | undefined,
  gateway: Gateway | undefined,
): Promise<RunningServer | undefined> {
  const { config, isLaptop, server, security, log, recentLog } = member
  const { admin, quorum } = config
  const { startAdminServer } = await import('./http/admin-server.ts')
  const options = {
    view: server.view,
    clock: systemClock,
    log,
    slices: server.pipeline.ports.slices,
    pod,
    process: recentLog && { config, recentLog },
    trustsForwardedFor: config.auth.ipUsesForwardedFor,
    subjectOf: security.adminSubject,
    commandUrl: admin.commandUrl,
    secret: member.adminSecret,
    hostNames: admin.dashboard?.hostNames,
    gateway,
  }
  try {
    const running = await fromPort(isLaptop, admin.address.port, port => {
      const { tls, ...address } = adminAddress(member, port)
      return startAdminServer(options, {
        ...address,
        tls: tls && withSuperUserSessions(tls, server),
      })
    })
    if (!isLoopback(admin.address.host)) {
      log.info('other machines can reach the AdminServer', WHAT_IS_OPEN)
    }
    return running
  } catch (error) {
    const facts = { port: admin.address.port, error: String(error) }
    // A member of an ensemble can run without its AdminServer. The exception is a member in one of
    // the operator's pods, whose health probes need it.
    if (quorum !== undefined && pod === undefined) {
      log.warn('the AdminServer cannot start, the member runs without it', facts)
      return undefined
    }
    log.error('the AdminServer cannot start', facts)
    process.exit(EXIT_ADMIN)
  }
}

/**
 * Opens the dashboard's own port, which is for people who aren't allowed to reach the AdminServer.
 */
async function startDashboard(
  member: OpenMember,
  gateway: Gateway | undefined,
  port: number,
): Promise<RunningServer | undefined> {
  const { startWithGateway } = await import('./gateway/gateway-port.ts')
  const elsewhere: RequestListener = (request, response) => {
    request.resume()
    response.writeHead(404).end()
  }
  try {
    return await startWithGateway(elsewhere, gateway, adminAddress(member, port))
  } catch (error) {
    // Keep running without the dashboard, because serving clients matters more.
    const facts = { port, error: String(error) }
    member.log.warn('the dashboard cannot start, the member runs without it', facts)
    return undefined
  }
}

/**
 * Returns the address and settings for an HTTP port. The AdminServer's port and the dashboard's
 * separate port use the same settings.
 */
function adminAddress({ config, security, server }: OpenMember, port: number): GatewayAddress {
  const { address, idleTimeoutMs, forceHttps } = config.admin
  const tls = reportingRefusals(security.admin, server)
  return { ...address, port, idleTimeoutMs, tls, isPlaintextAllowed: !forceHttps }
}

/** Records the failed handshakes of a port with HTTPS. */
function reportingRefusals(port: TlsPort | undefined, { view }: Server): TlsPort | undefined {
  // Tools try both HTTP and HTTPS, so plain text is no sign of trouble here.
  const onRefusal: OnRefusal = (kind, address, reason, isProbe) => {
    if ((kind === 'certificate' || kind === 'tlsHandshake') && isProbe !== true)
      view.refusals.note('httpTls', address, reason)
  }
  return port && (handlers => port({ ...handlers, onRefusal }))
}

async function gatewayOf({ server, security, log }: OpenMember): Promise<Gateway | undefined> {
  const { dashboard } = server.config.admin
  if (dashboard === undefined) return undefined
  const { Gateway } = await import('./gateway/gateway.ts')
  // The dashboard queries the other members' AdminServers, which have the same CA as ours.
  return new Gateway(server, dashboard, security.adminSubject, log, security.adminClient)
}

/**
 * Binds `port`. If that port is taken and the member was started with `npm start` (`isLaptop`),
 * binds the next free port instead.
 */
async function fromPort<T>(
  isLaptop: boolean,
  port: number,
  bind: (port: number) => Promise<T>,
): Promise<T> {
  for (let tried = 0; ; tried++) {
    try {
      return await bind(port + tried)
    } catch (error) {
      const isTaken = (error as NodeJS.ErrnoException).code === 'EADDRINUSE'
      if (!isLaptop || !isTaken || tried >= LAPTOP_PORTS) throw error
    }
  }
}
