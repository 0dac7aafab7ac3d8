/** Creates a client for Node.js and connects it. */
import { randomInt } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { parseAddresses } from '../addresses.ts'
import {
  CHECKED_LATER,
  checkOptions,
  FLAG_RULE,
  type OptionRules,
  SIGNAL_RULE,
} from '../arguments.ts'
import { ZkClient } from '../client.ts'
import { SessionDriver } from '../driver.ts'
import { type Asked, ZkError } from '../errors.ts'
import { type AuthInfo, authInfoOf, type SaslUser } from '../login.ts'
import { hasErrorCode } from '../retry.ts'
import type { Signal } from '../send-request.ts'
import type { Credentials } from '../session.ts'
import { type Choose, STRATEGIES, type Strategy, type StrategyName } from '../strategy.ts'
import { encodeZnodeData } from '../znodes.ts'
import { ConnectionBalancer, followConfig } from './balance.ts'
import { type KerberosOptions, ServerTickets } from './kerberos.ts'
import { SYSTEM_PORTS } from './ports.ts'
import { ServerChoice } from './server-choice.ts'
import type { TlsOptions } from './sockets.ts'
import { SocketTransport } from './transport.ts'

export interface ConnectOptions {
  /**
   * The session timeout. A session expires when no server has heard from the client for this long.
   * Every request is answered or fails within this time. Servers raise or lower the value to fit
   * their allowed range, which is usually 4 to 40 seconds. Default: 20,000.
   */
  readonly sessionTimeoutMs?: number | undefined
  /**
   * How long `connect` tries to find a server that accepts the session. Default:
   * `sessionTimeoutMs`.
   */
  readonly connectTimeoutMs?: number | undefined
  /**
   * How the client chooses a server: the name of a strategy, or a function that sorts the servers.
   * Default: `random`.
   */
  readonly strategy?: StrategyName | Choose | Strategy | undefined
  /**
   * How often the client checks whether its preferred server is available again. Each interval
   * varies at random by up to half, and 0 turns the checks off. Default: 60,000.
   */
  readonly rebalanceMs?: number | undefined
  /**
   * Reads the list of servers from /zookeeper/config, and updates the list when members join or
   * leave the ensemble.
   */
  readonly followConfig?: boolean | undefined
  /**
   * Allows the client to connect to a server that has lost its quorum, if that server supports
   * read-only mode. The client can then read, but not write.
   */
  readonly readOnly?: boolean | undefined
  /**
   * Opens a new session after the old one has expired. Ephemeral znodes are lost with the old
   * session, unless the `Ephemeral` recipe creates them again.
   */
  readonly renew?: boolean | undefined
  /**
   * Takes over the session of another client, which then loses its connection. Pass that client's
   * `session` property. `connect` rejects with `sessionExpired` if the session has ended.
   */
  readonly session?: Credentials | undefined
  /**
   * Credentials to send on every connection, such as `{ scheme: 'digest', auth: 'user:password' }`.
   */
  readonly auth?:
    | readonly { readonly scheme: string; readonly auth: string | Uint8Array }[]
    | undefined
  /** The user name and password for logging in with SASL DIGEST-MD5. */
  readonly sasl?: SaslUser | undefined
  /**
   * Logs in with Kerberos. `true` uses the user's ticket cache. This option needs the npm package
   * `koffi` and MIT's Kerberos library.
   */
  readonly kerberos?: boolean | KerberosOptions | undefined
  /**
   * Connects with TLS. `true` trusts the default CAs of Node.js. If you pass a function, it is
   * called for each connection, so that it can supply renewed certificates.
   */
  readonly tls?: boolean | TlsOptions | (() => TlsOptions) | undefined
  /**
   * The maximum size of a request. Longer requests fail without being sent. Default: 1,048,575,
   * which is also the servers' default for `jute.maxbuffer`.
   */
  readonly requestMaxBytes?: number | undefined
  /** Cancels `connect` while it waits for the first connection. */
  readonly signal?: Signal | undefined
}

const CONNECT: Asked = { operation: 'connect', path: undefined }
const RULES: Readonly<Record<keyof ConnectOptions, OptionRules[string]>> = {
  sessionTimeoutMs: CHECKED_LATER,
  connectTimeoutMs: CHECKED_LATER,
  strategy: CHECKED_LATER,
  rebalanceMs: CHECKED_LATER,
  followConfig: FLAG_RULE,
  readOnly: FLAG_RULE,
  renew: FLAG_RULE,
  session: CHECKED_LATER,
  auth: CHECKED_LATER,
  sasl: CHECKED_LATER,
  kerberos: CHECKED_LATER,
  tls: CHECKED_LATER,
  requestMaxBytes: CHECKED_LATER,
  signal: SIGNAL_RULE,
}
const INT_MAX = 0x7fff_ffff
const TIMEOUT_MS = 20_000
const REBALANCE_MS = 60_000
const REQUEST_MAX_BYTES = 0xfffff

/**
 * Counts the clients that this process creates, starting from a random number. The round-robin
 * strategy uses it so that each new client starts with a different server than the previous one.
 */
let turn: number = randomInt(2 ** 20)

/**
 * Opens a session with the ensemble at `host:port,host:port/chroot`. If no server accepts the
 * session in time, rejects with a ZkError that says why each server failed.
 */
export async function connect(addresses: string, options: ConnectOptions = {}): Promise<ZkClient> {
  checkOptions(options, RULES, CONNECT, arguments[2])
  return await open(addresses, options, 'exists')
}

/**
 * Like `connect`, for the tools that examine an ensemble. Their first request asks for an ACL, so
 * that a member doesn't report their refusals as those of an application.
 */
export function connectAsProbe(addresses: string, options: ConnectOptions): Promise<ZkClient> {
  return open(addresses, options, 'getAcl')
}

type FirstRequest = 'exists' | 'getAcl'

async function open(
  addresses: string,
  options: ConnectOptions,
  first: FirstRequest,
): Promise<ZkClient> {
  if (options.signal?.aborted === true) throw options.signal.reason
  const { servers, chroot } = parseAddresses(addresses)
  const timeoutMs = numberOf('sessionTimeoutMs', options.sessionTimeoutMs ?? TIMEOUT_MS, 1)
  const connectTimeoutMs = numberOf('connectTimeoutMs', options.connectTimeoutMs ?? timeoutMs, 1)
  const rebalanceMs = numberOf('rebalanceMs', options.rebalanceMs ?? REBALANCE_MS, 0)
  const { requestMaxBytes: givenBytes = REQUEST_MAX_BYTES } = options
  const requestMaxBytes = numberOf('requestMaxBytes', givenBytes, 1)
  const tls = tlsOf(options.tls)
  const seed = randomInt(2 ** 31)
  const choice = new ServerChoice(
    servers,
    strategyOf(options.strategy),
    { turn: turn++, seed },
    tls,
  )
  const transport = new SocketTransport(choice)
  const tickets = ticketsOf(options, transport)
  const driver = new SessionDriver(
    {
      timeoutMs,
      readOnly: options.readOnly ?? false,
      renew: options.renew ?? false,
      requestMaxBytes,
      session: sessionOf(options.session),
      sasl: saslOf(options.sasl),
      auth: authOf(options.auth),
    },
    { ...SYSTEM_PORTS, transport, tickets },
  )
  const client = new ZkClient(driver, chroot)
  driver.start()
  let isGivenUp = false
  const alarm = setTimeout(() => {
    isGivenUp = true
    void client.close()
  }, connectTimeoutMs)
  try {
    await firstAnswer(client, first, options.signal)
    // The answer may still arrive while the session is being closed.
    if (isGivenUp) throw new ZkError('closing', CONNECT)
  } catch (error) {
    // A server that demands a login or TLS would also refuse each attempt to close the session.
    if (hasErrorCode(error, 'sessionClosedRequireSaslAuth')) driver.abandon()
    await client.close()
    if (!(error instanceof ZkError)) throw error
    const isLate = ['requestTimeout', 'closing'].includes(error.code)
    if (!isLate) throw new ZkError(error.code, CONNECT, error)
    const failures = [...transport.failures, ...(tickets?.failures ?? [])]
    const reason = `could not open a session on any server: ${failures.join('; ')}`
    throw new ZkError('connectionLoss', CONNECT, { reason })
  } finally {
    clearTimeout(alarm)
  }
  const balance = new ConnectionBalancer(driver, transport, choice, rebalanceMs)
  if (options.followConfig) {
    void followConfig(client, servers, tls() !== undefined, found => {
      choice.found(found)
      balance.serversChanged()
    })
  }
  return client
}

/**
 * Waits for the first answer, which proves that a server has accepted the session and the
 * credentials.
 */
async function firstAnswer(
  client: ZkClient,
  first: FirstRequest,
  signal: Signal | undefined,
): Promise<void> {
  for (;;) {
    try {
      await client[first]('/', { signal })
      return
    } catch (error) {
      // Ignore `noAuth`. A client that may not read the root can still have access to the znodes
      // that it needs. A chroot needn't exist yet.
      if (hasErrorCode(error, 'noAuth', 'noNode')) return
      // Finding a server may take longer than the timeout of one request, so try again. The loop
      // ends when `connect` closes the client after `connectTimeoutMs`.
      if (!hasErrorCode(error, 'requestTimeout', 'connectionLoss') || client.isOver) throw error
    }
  }
}

function strategyOf(strategy: StrategyName | Choose | Strategy = 'random'): Strategy {
  if (typeof strategy === 'function') return { choose: strategy }
  if (typeof strategy === 'object') return strategy
  const found = STRATEGIES[strategy]
  if (found !== undefined) return found
  throw badOption(`strategy "${strategy}"; expected ${Object.keys(STRATEGIES).join(', ')}`)
}

function authOf(auth: ConnectOptions['auth'] = []): readonly AuthInfo[] {
  if (!Array.isArray(auth)) throw badOption("auth is no list of { scheme, auth: 'user:password' }")
  return auth.map(({ scheme, auth }) => authInfoOf(scheme, auth, CONNECT))
}

/**
 * Checks that the user and password in the option `sasl` are strings. They may be undefined, for
 * example if they come from an environment variable that isn't set.
 */
function saslOf(sasl: SaslUser | undefined): SaslUser | undefined {
  if (sasl === undefined) return undefined
  const wrong = (['user', 'password'] as const).find(name => typeof sasl[name] !== 'string')
  if (wrong === undefined) return sasl
  throw badOption(`the ${wrong} for SASL must be a string`)
}

function ticketsOf(
  { kerberos = false, sasl }: ConnectOptions,
  transport: SocketTransport,
): ServerTickets | undefined {
  if (kerberos === false) return undefined
  if (sasl !== undefined) throw badOption('both sasl and kerberos are set; use only one of them')
  return new ServerTickets(kerberos === true ? {} : kerberos, () => transport.host ?? '')
}

/**
 * Checks the option `session`. The id and password may have been stored as JSON, which doesn't
 * preserve a bigint or a Uint8Array.
 */
function sessionOf(session: Credentials | undefined): Credentials | undefined {
  if (session === undefined) return undefined
  try {
    const password = encodeZnodeData(session.password, CONNECT)
    if (password !== null) return { id: BigInt.asIntN(64, session.id), password }
  } catch {
    // Fall through to the error below, which covers a wrong id as well as a wrong password.
  }
  throw badOption('session must be { id, password } with a bigint and a Uint8Array')
}

function tlsOf(tls: ConnectOptions['tls']): () => TlsOptions | undefined {
  if (tls === undefined || tls === false) return () => undefined
  const ask = typeof tls === 'function' ? tls : () => (tls === true ? {} : tls)
  try {
    createSecureContext(ask())
  } catch (error) {
    throw badOption(`tls: ${errorMessageOf(error)}`)
  }
  return ask
}

/** Checks a numeric option. A timeout of NaN would either never expire or expire at once. */
function numberOf(name: string, value: number, min: number): number {
  if (Number.isInteger(value) && value >= min && value <= INT_MAX) return value
  throw badOption(`${name} is ${value}; expected whole numbers from ${min} to ${INT_MAX}`)
}

function badOption(reason: string): ZkError {
  return new ZkError('badArguments', CONNECT, { reason })
}
