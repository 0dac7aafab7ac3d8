/**
 * Chooses the address at which to connect to another member. A member may have several addresses,
 * each on its own network. If a member's addresses have changed, some configurations still list the
 * old ones. Each address may be a name with several IP addresses. The rules are:
 *
 * 1. All listed addresses are tried in parallel, and each gets the whole time limit.
 * 2. A member listens at the first IP address of its name. The name's other IP addresses are
 *    fallbacks, which are tried when the first doesn't answer or has failed. The failure of a
 *    fallback doesn't end the attempt.
 * 3. The first IP address that accepts the TCP connection is used. A handshake begins only on that
 *    connection, so that the other member never sees an abandoned handshake. If the handshake
 *    fails, the other addresses are tried again.
 */
import type { Alarm, Timers } from '../../lib/base/ports.ts'
import type { HostPort } from '../../lib/wire/config-string.ts'
import type { QuorumConfig } from '../config/config.ts'
import type { MemberAddresses } from './addresses.ts'
import type { ConnectFailure, DialTarget, HostLookup, Transport } from './ports.ts'

export interface DialerOptions {
  readonly resolve: HostLookup
  readonly timers: Timers
  /**
   * The time limit for opening a TCP connection. The handshakes that follow have a separate limit
   * of the same length.
   */
  readonly connectTimeoutMs: number
  readonly multiAddress: QuorumConfig['multiAddress']
}

export interface DialRequest<Socket> {
  /**
   * The member's addresses, with one list for each known configuration. The list that is most
   * likely to be current comes first.
   */
  readonly candidates: readonly MemberAddresses[]
  readonly transport: Transport<Socket>
  /** Replaces the configured limit for connecting. */
  readonly timeoutMs?: number
  readonly onConnected: (socket: Socket) => void
  /** Reports a failure. Its code is ECONNREFUSED if any address has refused, or else the first. */
  readonly onFailed: (failure: ConnectFailure) => void
}

/**
 * An address that doesn't answer is tried again at this interval. We don't rely on the kernel's
 * retries, because the kernel waits longer and longer between them.
 */
const RETRY_MS = 500
/** The time that a nearby machine is given to answer. It is short compared with an election. */
const NEARBY_MS = 100
/** The time that a machine on another continent is given to answer. */
const DISTANT_MS = 400
const TIMED_OUT: ConnectFailure = { message: 'timed out' }

/**
 * Calls either `onConnected` or `onFailed`, once and asynchronously. The returned function cancels
 * the attempt, and then neither is called.
 */
export function dial<Socket>(options: DialerOptions, request: DialRequest<Socket>): () => void {
  const attempt = new DialAttempt(options, request)
  attempt.start()
  return () => attempt.cancel()
}

/**
 * Returns the time limit for connecting. It is shorter for a member with several addresses, so that
 * we don't wait long for an address whose network is down.
 */
function connectLimitMs(addresses: MemberAddresses, options: DialerOptions): number {
  const { reachabilityCheckEnabled, reachabilityCheckTimeoutMs } = options.multiAddress
  if (addresses.length < 2 || !reachabilityCheckEnabled) return options.connectTimeoutMs
  return Math.min(options.connectTimeoutMs, reachabilityCheckTimeoutMs)
}

/**
 * Returns how long to wait for a host name's other IP addresses after its first one has failed. A
 * member listens at the first address that DNS gave it, but DNS may have given us the addresses in
 * a different order. So the member may really be listening at another address of the same family
 * (IPv4 or IPv6). If there is such an address, the wait is longer.
 */
function fallbackLimitMs(
  [first = '', ...others]: readonly string[],
  options: DialerOptions,
): number {
  const mayListenElsewhere = others.some(ip => ip.includes(':') === first.includes(':'))
  if (!mayListenElsewhere) return DISTANT_MS
  return Math.max(DISTANT_MS, options.multiAddress.reachabilityCheckTimeoutMs)
}

/** The state of one listed address during an attempt. */
interface Route {
  readonly address: HostPort
  readonly startAfterMs: number
  /**
   * The IP addresses of the host name, except those at which a handshake has failed. It is
   * undefined until the name is resolved.
   */
  ips: readonly string[] | undefined
  /**
   * How long to wait for the remaining IP addresses after a handshake has failed. We treat a failed
   * handshake like a refused connection. A proxy in front of a member accepts connections even
   * while the member isn't listening, so only the handshake fails.
   */
  limitMs?: number
  hasFailed: boolean
}

class DialAttempt<Socket> {
  readonly #options: DialerOptions
  readonly #request: DialRequest<Socket>
  readonly #routes: readonly Route[]
  readonly #failures: ConnectFailure[] = []
  /** Functions that each stop a timer, a lookup or a connection that is being opened. */
  readonly #running = new Set<() => void>()

  constructor(options: DialerOptions, request: DialRequest<Socket>) {
    this.#options = options
    this.#request = request
    // Give the addresses that are most likely to be current a small head start. An outdated address
    // may now belong to another member.
    this.#routes = request.candidates.flatMap((addresses, i) =>
      addresses.map(address => {
        return { address, startAfterMs: i * NEARBY_MS, ips: undefined, hasFailed: false }
      }),
    )
  }

  start(): void {
    const { candidates, timeoutMs } = this.#request
    const limits = candidates.map(addresses => connectLimitMs(addresses, this.#options))
    this.#after(timeoutMs ?? Math.max(...limits), () => {
      this.#failures.push(TIMED_OUT)
      this.#fail()
    })
    for (const route of this.#routes) route.hasFailed = route.ips?.length === 0
    if (this.#routes.every(({ hasFailed }) => hasFailed)) this.#fail()
    for (const route of this.#routes) {
      if (route.hasFailed) continue
      if (route.limitMs !== undefined) {
        this.#after(route.startAfterMs + route.limitMs, () => this.#giveUp(route))
      }
      if (route.startAfterMs === 0) this.#resolve(route)
      else this.#after(route.startAfterMs, () => this.#resolve(route))
    }
  }

  cancel(): void {
    for (const stop of this.#running) stop()
    this.#running.clear()
  }

  #resolve(route: Route): void {
    if (route.ips !== undefined) {
      this.#tryRoute(route, route.ips)
      return
    }
    let isWanted = true
    this.#running.add(() => {
      isWanted = false
    })
    this.#options.resolve(route.address.host, found => {
      if (!isWanted) return
      if ('message' in found) {
        this.#failures.push(found)
        this.#giveUp(route)
        return
      }
      route.ips = found
      this.#tryRoute(route, found)
    })
  }

  #tryRoute(route: Route, ips: readonly string[]): void {
    const [first = '', ...fallbacks] = ips
    const failed = new Set<string>()
    const onFailed = (ip: string): void => {
      failed.add(ip)
      if (ips.every(each => failed.has(each))) this.#giveUp(route)
    }
    const tryFallbacks = (): void => {
      for (const ip of fallbacks.splice(0)) this.#keepTrying(route, ip, () => onFailed(ip))
    }
    if (fallbacks.length > 0) this.#after(DISTANT_MS, tryFallbacks)
    this.#keepTrying(route, first, () => {
      if (failed.has(first)) return
      tryFallbacks()
      // The first IP address has failed, so the member is probably down. Don't wait long for the
      // other IP addresses to answer.
      this.#after(fallbackLimitMs(ips, this.#options), () => this.#giveUp(route))
      onFailed(first)
    })
  }

  /**
   * Keeps trying to connect to an IP address. It also retries after a refusal, because a new leader
   * may not have opened its port yet.
   */
  #keepTrying(route: Route, ip: string, onFailed: () => void): void {
    let retry: Alarm | undefined
    const tryNow = (): void => {
      retry = this.#after(RETRY_MS, tryNow)
      this.#open(route, { ...route.address, ip }, () => {
        retry?.cancel()
        retry = this.#after(NEARBY_MS, tryNow)
        onFailed()
      })
    }
    tryNow()
  }

  /** Opens a connection. `onFailed` is called only if the TCP connection can't be made. */
  #open(route: Route, target: DialTarget, onFailed: () => void): void {
    let isAccepted = false
    const startAgain = (failure: ConnectFailure): void => {
      this.#failures.push(failure)
      this.cancel()
      route.ips = route.ips?.filter(ip => ip !== target.ip)
      route.limitMs = fallbackLimitMs([target.ip, ...(route.ips ?? [])], this.#options)
      this.start()
    }
    const abandon = this.#request.transport(target, {
      onAccepted: () => {
        isAccepted = true
        this.#running.delete(abandon)
        this.cancel()
        this.#running.add(abandon)
        this.#after(this.#options.connectTimeoutMs, () => startAgain(TIMED_OUT))
      },
      onReady: socket => {
        this.#running.delete(abandon)
        this.cancel()
        this.#request.onConnected(socket)
      },
      onFailed: failure => {
        this.#running.delete(abandon)
        if (isAccepted) return startAgain(failure)
        this.#failures.push(failure)
        onFailed()
      },
    })
    this.#running.add(abandon)
  }

  #giveUp(route: Route): void {
    route.hasFailed = true
    if (this.#routes.every(({ hasFailed }) => hasFailed)) this.#fail()
  }

  #fail(): void {
    this.cancel()
    const message = [...new Set(this.#failures.map(each => each.message))].join(', ')
    const codes = this.#failures.flatMap(({ code }) => code ?? [])
    const code = codes.includes('ECONNREFUSED') ? 'ECONNREFUSED' : codes[0]
    this.#request.onFailed({ message, code })
  }

  #after(ms: number, callback: () => void): Alarm {
    const alarm = this.#options.timers.after(ms, callback)
    this.#running.add(() => alarm.cancel())
    return alarm
  }
}
