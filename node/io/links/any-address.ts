/** A member may have several addresses, each on its own network. Any that answers is used. */
import type { Socket } from 'node:net'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import type { QuorumConfig } from '../../config/config.ts'
import { tryLast } from '../net/address-order.ts'
import { type LinkSecurity, PLAINTEXT } from './link-security.ts'

/** How to reach other members. */
export interface AddressOptions {
  readonly security: LinkSecurity
  readonly connectTimeoutMs: number
  readonly multiAddress: QuorumConfig['multiAddress']
}

/** If one of several addresses may be down, each gets less time than a single address would. */
export function connectLimitMs(
  addresses: readonly HostPort[],
  { connectTimeoutMs, multiAddress }: AddressOptions,
): number {
  const { reachabilityCheckEnabled, reachabilityCheckTimeoutMs } = multiAddress
  if (addresses.length < 2 || !reachabilityCheckEnabled) return connectTimeoutMs
  return Math.min(connectTimeoutMs, reachabilityCheckTimeoutMs)
}

interface ConnectOptions {
  /** For all addresses together, since they are tried at the same time. */
  readonly timeoutMs: number
  readonly keepAlive?: boolean
  readonly security: LinkSecurity
}

/**
 * All addresses are tried again at this interval. The kernel itself waits longer after each retry.
 */
const RETRY_MS = 500
/**
 * A member that refuses at one address would refuse at the others too, if their networks work. So
 * the other attempts get only as long as the refusal took, and this much more.
 */
const REFUSED_MS = 100

/**
 * Connects to the address that answers first, and drops the other attempts. Fails if all attempts
 * fail, shortly after one is refused, or at the timeout. Calls either `onConnected` or `onFailed`,
 * once and asynchronously. The returned function cancels the attempt, and then neither is called.
 */
export function connectToAny(
  addresses: readonly HostPort[],
  { timeoutMs, keepAlive = false, security }: ConnectOptions,
  onConnected: (socket: Socket) => void,
  onFailed: (error: NodeJS.ErrnoException) => void,
): () => void {
  const trying = new Set<Socket>()
  let refused: NodeJS.Timeout | undefined
  const end = (): void => {
    clearTimeout(limit)
    clearTimeout(refused)
    clearInterval(again)
    for (const socket of trying) socket.destroy()
    trying.clear()
  }
  const fail = (error: Error): void => {
    end()
    onFailed(withReason(error))
  }
  // TLS and SASL take several round trips after the connection is made.
  const isShakingHands = (): boolean => [...trying].some(socket => !socket.connecting)
  const tryAll = (): void => {
    if (isShakingHands()) return
    const startedMs = performance.now()
    const failSoon = (error: Error): void => {
      const waitMs = REFUSED_MS + performance.now() - startedMs
      refused ??= setTimeout(() => {
        if (!isShakingHands()) fail(error)
      }, waitMs)
    }
    for (const address of addresses) {
      const socket = security.open(address, keepAlive, () => {
        socket.off('error', failed)
        trying.delete(socket)
        end()
        onConnected(socket)
      })
      trying.add(socket)
      const failed = (error: NodeJS.ErrnoException): void => {
        if (!trying.delete(socket)) return
        if (trying.size === 0) fail(error)
      }
      socket.on('error', failed)
      // For a name with several addresses, 'error' comes only after the last one, which may be silent.
      socket.on('connectionAttemptFailed', (_ip, _port, _family, error: NodeJS.ErrnoException) => {
        if (trying.has(socket) && error.code === 'ECONNREFUSED') failSoon(error)
      })
      socket.on('connectionAttemptTimeout', ip => tryLast(address.host, ip))
    }
  }
  const limit = setTimeout(() => fail(new Error('timed out')), timeoutMs)
  const again = setInterval(tryAll, RETRY_MS)
  tryAll()
  return end
}

/** For a name with several addresses, Node.js gives an error for each, and no message. */
function withReason(error: Error): Error {
  if (!(error instanceof AggregateError)) return error
  const reasons = error.errors.map(each => (each as Error).message)
  const refusal = error.errors.some(each => (each as NodeJS.ErrnoException).code === 'ECONNREFUSED')
  return Object.assign(error, refusal ? { code: 'ECONNREFUSED' } : {}, {
    message: reasons.join(', '),
  })
}

/** Whether a machine responds at one of its addresses. A refusal counts as a response. */
function answers(addresses: readonly HostPort[], timeoutMs: number): Promise<boolean> {
  const probes = addresses.map(async address => probe(address, timeoutMs))
  return Promise.any(probes).then(
    () => true,
    () => false,
  )
}

function probe(address: HostPort, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    connectToAny(
      [address],
      { timeoutMs, security: PLAINTEXT },
      socket => {
        socket.destroy()
        resolve()
      },
      error => (error.code === 'ECONNREFUSED' ? resolve() : reject(error)),
    )
  })
}

/**
 * Whether the member at the other end still responds at the address of this connection.
 * `addresses` are its listening addresses: an incoming connection can have any port.
 */
export function stillAnswers(
  { remoteAddress: host = '' }: Socket,
  addresses: readonly HostPort[],
  timeoutMs: number,
): Promise<boolean> {
  const { port = 0 } = addresses.find(address => address.host === host) ?? addresses[0] ?? {}
  return answers([{ host, port }], timeoutMs)
}

interface WatchOptions {
  /** The address is checked after this time without data from the other side. */
  readonly silentMs: number
  readonly timeoutMs: number
}

/**
 * Calls `onGone`, possibly more than once, if a connection is silent and its address does not
 * respond, but another one of `addresses` does. If the member is down altogether, the timeouts of
 * the connection's user apply.
 */
export function watchAddress(
  socket: Socket,
  addresses: readonly HostPort[],
  { silentMs, timeoutMs }: WatchOptions,
  onGone: () => void,
): void {
  let receivedBytes = socket.bytesRead
  let isChecking = false
  const isSilent = (): boolean => !socket.destroyed && socket.bytesRead === receivedBytes
  const isElsewhere = async (): Promise<boolean> =>
    !(await stillAnswers(socket, addresses, timeoutMs)) && answers(addresses, timeoutMs)
  const check = async (): Promise<void> => {
    isChecking = true
    if ((await isElsewhere()) && isSilent()) onGone()
    isChecking = false
  }
  const timer = setInterval(() => {
    if (!isSilent()) receivedBytes = socket.bytesRead
    else if (!isChecking) void check()
  }, silentMs)
  socket.once('close', () => clearInterval(timer))
}
