/** Finds out whether the member could open its ports after a restart, and be reached at them. */
import { isIP } from 'node:net'
import { findMember, type HostPort, isLoopback } from '../../../lib/wire/config-string.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import { electionHosts, examinePorts, isForeign, overlap, portsOf } from '../check/ports.ts'
import type { StartProblem } from '../check/start-problem.ts'
import { bindHost } from '../net/bind-host.ts'
import { listeningSockets } from '../process/socket-table.ts'
import { SILENT_LOG } from './next-keys.ts'
import { OwnSockets } from './own-sockets.ts'
import { lookupProblem } from './port-test.ts'

export class NextPorts {
  readonly #sockets = new OwnSockets()
  /**
   * The ports that this process is known to hold. The system's table of sockets is long on a busy
   * member, so it isn't read for these.
   */
  #held: Promise<readonly HostPort[]>
  readonly #loopbackAtStart: Promise<string | undefined>

  constructor(running: Config) {
    const needed = portsOf(running).filter(({ isNeeded }) => isNeeded)
    this.#held = Promise.all(
      needed.map(async ({ host, port }) => ({ host: await addressOf(host), port })),
    )
    this.#loopbackAtStart = onlyLoopback(running.quorum)
  }

  async findProblem(config: Config): Promise<StartProblem | undefined> {
    const hosts = portsOf(config).flatMap(({ host, isNeeded }) => (isNeeded ? [host] : []))
    for (const host of new Set(hosts)) {
      const text = isIP(host) === 0 ? await lookupProblem(host) : undefined
      if (text !== undefined) return { kind: 'unresolved', text }
    }
    const [heldBefore, held]: [readonly HostPort[], HostPort[]] = [await this.#held, []]
    const ports = await examinePorts(config, SILENT_LOG, async at => {
      if (!at.isNeeded) return []
      if (!heldBefore.some(({ host, port }) => host === at.host && port === at.port)) {
        const open = listeningSockets()?.filter(socket => overlap(socket, at)) ?? []
        for (const socket of open) {
          if (!(await this.#sockets.has(socket)))
            return [{ name: 'another program', isApache: false }]
        }
        if (open.length === 0) return []
      }
      held.push(at)
      return []
    })
    this.#held = Promise.resolve(held)
    const problem = ports.flatMap(({ problems }) => problems).find(each => each.isWarning !== true)
    return problem ?? (await this.#loopbackProblem(config.quorum))
  }

  /** A member that already listens on loopback may have a tunnel or a proxy in front of it. */
  async #loopbackProblem(quorum: QuorumConfig | undefined): Promise<StartProblem | undefined> {
    const address = await onlyLoopback(quorum)
    if (quorum === undefined || address === undefined) return undefined
    if ((await this.#loopbackAtStart) !== undefined || !(await isCalledFromAfar(quorum))) {
      return undefined
    }
    const [host] = electionHosts(quorum)
    const cause =
      host === address
        ? `its own server.${quorum.serverId} line has the address ${address}`
        : `its own name ${host} now resolves to ${address}`
    const place = host === address ? 'that line' : '/etc/hosts'
    const text = `${cause}, at which the other members could not reach it. Correct ${place}, or set quorumListenOnAllIPs=true`
    return { kind: 'loopback', text }
  }
}

function addressOf(host: string): Promise<string> {
  return bindHost(host).then(
    address => address ?? host,
    () => host,
  )
}

/** Returns the address of the election port, if the member would open it on loopback alone. */
async function onlyLoopback(quorum: QuorumConfig | undefined): Promise<string | undefined> {
  const addresses = await Promise.all((quorum ? electionHosts(quorum) : []).map(addressOf))
  return addresses.every(isLoopback) ? addresses[0] : undefined
}

/** Whether a member on another machine needs to open a connection to this one. */
async function isCalledFromAfar({ membership, serverId }: QuorumConfig): Promise<boolean> {
  // Of two members, the one with the larger id calls, and no member follows an observer.
  const isObserver = findMember(membership, serverId)?.role === 'observer'
  const callers = membership.members.filter(({ id, role }) =>
    isObserver ? id > serverId && role !== 'observer' : id !== serverId,
  )
  for (const { host } of callers.flatMap(({ addresses }) => addresses)) {
    const address = await addressOf(host)
    if (isIP(address) !== 0 && (await isForeign(address))) return true
  }
  return false
}
