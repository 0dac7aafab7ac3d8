/**
 * Runs the ZooKeeper client from `client/` in a browser. Its session uses the WebSocket at `/zk`.
 */
import md5 from 'node-forge/lib/md5.js'
import { ZkClient } from '../../client/client.ts'
import {
  type ClientPorts,
  type LinkEvents,
  SessionDriver,
  type Transport,
} from '../../client/driver.ts'
import { authInfoOf, type SaslUser } from '../../client/login.ts'
import { hasErrorCode, raceWithAbort } from '../../client/retry.ts'
import { splitIntoMessages } from '../state/frames.ts'
import { findPasswordDoubt } from './login-check.ts'

const SESSION_MS = 20_000

/** Where the page's sessions connect to, and how large their requests may currently be. */
export interface Endpoint {
  readonly url: string
  readonly requestMaxBytes: () => number
}

class WebSocketTransport implements Transport {
  readonly server: string
  readonly #url: string
  #socket: WebSocket | undefined = undefined

  constructor(url: string) {
    this.#url = url
    this.server = new URL(url).host
  }

  dial(link: LinkEvents): void {
    const socket = new WebSocket(this.#url)
    socket.binaryType = 'arraybuffer'
    const isCurrent = (): boolean => socket === this.#socket
    socket.addEventListener('open', () => {
      if (isCurrent()) link.opened()
    })
    socket.addEventListener('message', ({ data }) => {
      if (isCurrent()) link.received(new Uint8Array(data as ArrayBuffer))
    })
    socket.addEventListener('close', () => {
      if (!isCurrent()) return
      this.#socket = undefined
      link.lost('the connection broke')
    })
    this.#socket = socket
  }

  hangUp(): void {
    const socket = this.#socket
    this.#socket = undefined
    socket?.close()
  }

  send(bytes: Uint8Array): void {
    for (const frame of splitIntoMessages(bytes))
      this.#socket?.send(frame as Uint8Array<ArrayBuffer>)
  }
}

const PORTS: Omit<ClientPorts, 'transport'> = {
  clock: { monotonicMs: () => performance.now() },
  timers: {
    after: (ms, callback) => {
      const timer = setTimeout(callback, ms)
      return { cancel: () => clearTimeout(timer) }
    },
    soon: callback => void setTimeout(callback, 0),
  },
  random: {
    int: below => Math.floor((crypto.getRandomValues(new Uint32Array(1))[0]! / 2 ** 32) * below),
  },
  hash: {
    // The algorithm is always MD5, because the client needs a hash only for SASL DIGEST-MD5.
    digest: (_algorithm, bytes) => {
      const text = Array.from(bytes, byte => String.fromCharCode(byte)).join('')
      const digest = md5.create().update(text).digest().getBytes()
      return Uint8Array.from(digest, each => each.charCodeAt(0))
    },
  },
}

export interface Login extends SaslUser {
  readonly isSasl: boolean
}

/** Thrown if the server has accepted a login whose password may nevertheless be wrong. */
export class DoubtError extends Error {}

/** Opens a session, which is renewed automatically when it expires. */
function openSession(endpoint: Endpoint, login?: Login): ZkClient {
  const { user = '', password = '', isSasl } = login ?? {}
  const asked = { operation: 'addAuth', path: undefined }
  const options = {
    timeoutMs: SESSION_MS,
    readOnly: true,
    renew: true,
    // A getter, because the members may report their limit after the session has opened.
    get requestMaxBytes(): number {
      return endpoint.requestMaxBytes()
    },
    sasl: isSasl === true ? { user, password } : undefined,
    auth: isSasl === false ? [authInfoOf('digest', `${user}:${password}`, asked)] : [],
  }
  const driver = new SessionDriver(options, {
    ...PORTS,
    transport: new WebSocketTransport(endpoint.url),
  })
  driver.start()
  return new ZkClient(driver)
}

/** The page's session. It is opened when a view first needs it. */
export class PageSession {
  readonly #endpoint: Endpoint
  #client: ZkClient | undefined = undefined
  #login: Login | undefined = undefined
  #endedLogins = 0

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
    // Close the session when the user leaves, so that its ephemeral znodes are deleted at once
    // instead of after the session timeout.
    addEventListener('pagehide', () => void this.#client?.close())
  }

  get client(): ZkClient {
    // Open a new session if the old one has ended for good, which happens when a server refuses its
    // credentials.
    if (this.#client === undefined || this.#client.isOver) {
      this.logOut()
      this.#client = openSession(this.#endpoint)
    }
    return this.#client
  }

  /** The user's name, or undefined without a login. */
  get user(): string | undefined {
    return this.#login?.user
  }

  /** The login in the form of an Authorization header. A SASL login has no such form. */
  get authorization(): string | undefined {
    const login = this.#login
    return login?.isSasl === false ? `digest ${login.user}:${login.password}` : undefined
  }

  /** Counts the logins that have ended. A view must forget all that it knows when this changes. */
  get endedLogins(): number {
    return this.#endedLogins
  }

  /**
   * Opens a new session as this user. If the login is refused or `signal` aborts, the current
   * session stays in use.
   *
   * Servers accept a digest login with any password. So if the path `selected` is given, this
   * method tests such a login by reading znodes, starting at that path. It rejects with DoubtError
   * unless the new session can see more than an anonymous session.
   */
  async logIn(login: Login, selected: string | undefined, signal: AbortSignal): Promise<void> {
    const client = openSession(this.#endpoint, login)
    try {
      await client.whoAmI({ signal })
      if (!login.isSasl && selected !== undefined)
        await raceWithAbort(this.#check(login, client, selected), signal)
    } catch (error) {
      void client.close()
      if (hasErrorCode(error, 'sessionClosedRequireSaslAuth') && !login.isSasl) {
        throw new Error('The servers rejected this login. They may require SASL.', { cause: error })
      }
      if (!hasErrorCode(error, 'authFailed', 'sessionClosedRequireSaslAuth')) throw error
      throw new Error('Wrong user or password.', { cause: error })
    }
    this.logOut()
    this.#client = client
    this.#login = login
  }

  async #check({ user }: Login, client: ZkClient, selected: string): Promise<void> {
    const anonymous = openSession(this.#endpoint)
    const doubt = await findPasswordDoubt(user, client, anonymous, selected).finally(
      () => void anonymous.close(),
    )
    if (doubt !== undefined) throw new DoubtError(doubt)
  }

  /** Logs out by ending the session, because a session can't drop an identity. */
  logOut(): void {
    if (this.#login !== undefined) this.#endedLogins++
    void this.#client?.close()
    this.#client = undefined
    this.#login = undefined
  }
}
