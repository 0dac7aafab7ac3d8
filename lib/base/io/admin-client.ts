/**
 * Talks to one AdminServer. Its scheme comes from the user's URL or from the member. If neither
 * names one, as with Apache's servers, the first request without a login finds it out.
 */
import type { RequestOptions } from 'node:https'
import type { AdminRequest, AdminServer, HttpAnswer } from '../admin-server.ts'
import { plainErrorText } from '../tls-failure.ts'
import { findLoginRoute, type LoginRules, LoginWithheld } from './login-route.ts'
import { DEFAULT_AUTH, jsonOf, sendHttp } from './query-member.ts'

export const ADMIN_TIMEOUT_MS = 2000

export interface HttpsSettings {
  /** Loads the keys and CAs for HTTPS. Without it, an address without a scheme means plain HTTP. */
  readonly httpsOptions?: (() => Promise<RequestOptions> | RequestOptions) | undefined
  /** Set if the user has TLS settings, which are then binding for requests with a login. */
  readonly loginRules?: LoginRules | undefined
}

export interface AdminRoute {
  readonly isHttps?: boolean | undefined
  /** Options for every request, which can lead it to another address of the same machine. */
  readonly via?: RequestOptions | undefined
  readonly commandPath?: string
}

type Send = (url: string, tls: RequestOptions) => Promise<HttpAnswer>

/** How an HTTPS port answers plain HTTP: it closes the connection, or sends a TLS alert. */
const REFUSES_HTTP = /^(ECONNRESET|EPIPE|HPE_)/
const UNTRUSTED = /^UNABLE_TO_|SELF_SIGNED/
const TLS_FAILURE = /^UNABLE_TO_|CERT|^ERR_(SSL|TLS)_/
/** These say that nothing answers in HTTPS, so the TLS settings aren't to blame. */
const NO_HTTPS = /^(ECONNREFUSED|EPROTO|ABORT_ERR)$/

export class AdminClient implements AdminServer {
  readonly address: string
  /** Why the latest request over HTTPS has failed, if the port does speak HTTPS. */
  httpsFailure: string | undefined = undefined
  readonly #settings: HttpsSettings
  readonly #route: AdminRoute
  #scheme: string | undefined

  constructor(address: string, settings: HttpsSettings = {}, route: AdminRoute = {}) {
    this.address = address
    this.#settings = settings
    this.#route = route
    const named = route.isHttps === true ? 'https' : /^(\w+):\/\//.exec(address)?.[1]
    this.#scheme = named?.toLowerCase() ?? (settings.httpsOptions ? undefined : 'http')
  }

  toJSON(): string {
    return this.address
  }

  /** The same AdminServer, for a login that must not travel in plain text. */
  overHttps(): AdminClient {
    return new AdminClient(this.address, this.#settings, { ...this.#route, isHttps: true })
  }

  ask(command: string, limitMs: number = ADMIN_TIMEOUT_MS): ReturnType<AdminServer['ask']> {
    return jsonOf(this.send(command, limitMs))
  }

  async send(command: string, limitMs: number, request: AdminRequest = {}): Promise<HttpAnswer> {
    const { httpsOptions, loginRules } = this.#settings
    const sender =
      (what: AdminRequest): Send =>
      (url, tls) =>
        sendHttp(url, limitMs, what, { ...tls, ...this.#route.via })
    if ((request.auth ?? DEFAULT_AUTH) === DEFAULT_AUTH)
      return await this.#sendWithoutLogin(command, sender(request))
    // The command `ruok` changes nothing, and every AdminServer has it.
    if (this.#scheme === undefined && loginRules === undefined) await this.send('ruok', limitMs)
    const url = this.#url(command)
    const tls = await Promise.resolve(httpsOptions?.() ?? {}).catch(({ message }: Error) => {
      throw new LoginWithheld(new URL(url).host, `your TLS settings cannot be used: ${message}`)
    })
    if (loginRules === undefined) return await sender(request)(url, tls)
    const route = await findLoginRoute(url, tls, loginRules, async (at, options) => {
      return (await sender({})(new URL('ruok', at).href, options)).status
    })
    return await sender(request)(route.url, route.options)
  }

  #url(command: string, scheme: string = this.#scheme ?? 'http'): string {
    const place = this.address.replace(/^\w+:\/\//, '')
    return `${scheme}://${place}${this.#route.commandPath ?? '/commands'}/${command}`
  }

  async #sendWithoutLogin(command: string, send: Send): Promise<HttpAnswer> {
    const known = this.#scheme
    if (known !== 'https') {
      try {
        const answer = await send(this.#url(command), {})
        this.#scheme ??= 'http'
        return answer
      } catch (error) {
        if (known !== undefined || !REFUSES_HTTP.test(codeOf(error))) throw error
      }
    }
    try {
      const tls = (await this.#settings.httpsOptions?.()) ?? {}
      const answer = await sendWithEitherTrust(this.#url(command, 'https'), tls, send)
      this.#scheme = 'https'
      return answer
    } catch (error) {
      const code = codeOf(error)
      if (known === 'https' ? !NO_HTTPS.test(code) : TLS_FAILURE.test(code))
        this.httpsFailure = plainErrorText(error as Error)
      throw error
    }
  }
}

/** A proxy in front of the AdminServer may have a certificate from one of the system's CAs. */
async function sendWithEitherTrust(
  url: string,
  tls: RequestOptions,
  send: Send,
): Promise<HttpAnswer> {
  const { ca, ...withSystemCas } = tls
  try {
    return await send(url, tls)
  } catch (error) {
    if (ca === undefined || !UNTRUSTED.test(codeOf(error))) throw error
    return await send(url, withSystemCas)
  }
}

function codeOf(error: unknown): string {
  return String((error as NodeJS.ErrnoException).code)
}
