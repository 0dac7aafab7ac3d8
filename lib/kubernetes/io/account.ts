/**
 * Finds the API server and the credentials for it. In a pod, we read them from the mounted files
 * ourselves. The Kubernetes client library handles all other cases, but needs more memory than the
 * rest of the operator.
 */
import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import type { RequestOptions } from 'node:https'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'
import type { KubeConfig } from '@kubernetes/client-node'
import { proxyFor } from './proxy.ts'

export interface KubeAccount {
  readonly server: URL
  /**
   * Headers and certificates that authenticate a call. They may change between two calls. They may
   * include an HTTP agent, for example one that uses a proxy.
   */
  readonly credentials: () => Promise<RequestOptions>
}

export const SERVICE_ACCOUNT_DIR = '/var/run/secrets/kubernetes.io/serviceaccount'

/**
 * Kubernetes renews a pod's token long before it expires, so reading the file this
 * often is enough.
 */
const READ_AGAIN_MS = 60_000

type Environment = Readonly<Record<string, string | undefined>>

/** Uses KUBECONFIG if it is set, else the pod's own account, else ~/.kube/config. */
export async function findAccount(
  env: Environment,
  nowMs: () => number,
  folder: string = SERVICE_ACCOUNT_DIR,
): Promise<KubeAccount> {
  return podAccount(env, nowMs, folder) ?? (await configuredAccount(env))
}

/**
 * Returns the pod's service account. Returns undefined outside a pod, or if KUBECONFIG is set. The
 * account ignores HTTPS_PROXY, because a pod reaches the API server directly and uses a proxy only
 * for servers outside the cluster.
 */
export function podAccount(
  env: Environment,
  nowMs: () => number,
  folder: string,
): KubeAccount | undefined {
  const host = env['KUBERNETES_SERVICE_HOST']
  const token = join(folder, 'token')
  if (env['KUBECONFIG'] || host === undefined || !existsSync(token)) return undefined
  const port = env['KUBERNETES_SERVICE_PORT'] ?? '443'
  let known: RequestOptions = {}
  let readMs = Number.NEGATIVE_INFINITY
  return {
    server: new URL(`https://${host.includes(':') ? `[${host}]` : host}:${port}`),
    credentials: () => {
      if (nowMs() - readMs >= READ_AGAIN_MS) {
        const bearer = readFileSync(token, 'utf8').trim()
        const ca = readFileSync(join(folder, 'ca.crt'))
        known = { ca, headers: { authorization: `Bearer ${bearer}` } }
        readMs = nowMs()
      }
      return Promise.resolve(known)
    },
  }
}

/**
 * Loads an account from a kubeconfig, with everything that kubectl supports: files, certificates,
 * login programs and proxies.
 */
async function configuredAccount(env: Environment): Promise<KubeAccount> {
  const { KubeConfig } = await import('@kubernetes/client-node')
  const config = new KubeConfig()
  config.loadFromDefault()
  const cluster = config.getCurrentCluster()
  const server = new URL(cluster?.server ?? 'https://127.0.0.1')
  const proxyUrl = cluster?.proxyUrl ?? proxyFor(server, env)
  const agents = new ProxyAgents(KubeConfig, server, proxyUrl)
  const certificate = new ClientCertificate()
  return {
    server,
    credentials: async () => {
      // Like kubectl, send no credentials over plaintext.
      const options: RequestOptions = {}
      if (server.protocol === 'https:') await config.applyToHTTPSOptions(options)
      Object.assign(options, certificate.usable(options))
      // Don't use the agent that the library has set, because it would keep using the certificate
      // of the first call even after a renewal.
      delete options.agent
      const agent = await agents.agentFor(options)
      return agent === undefined ? options : { ...options, agent }
    },
  }
}

type Pair = Pick<RequestOptions, 'cert' | 'key'>

/**
 * A client certificate that may be renewed. A renewal writes the certificate file and the key file
 * one after the other. Like kubectl, we use the old certificate until the new certificate and its
 * key match.
 */
class ClientCertificate {
  #last: Pair = {}

  /**
   * Returns the given certificate and key if they match each other, and otherwise the last pair
   * that did. Throws an Error if they don't match and there is no earlier certificate that is still
   * valid.
   */
  usable({ cert, key }: Pair): Pair {
    const isKnown = isSame(cert, this.#last.cert) && isSame(key, this.#last.key)
    if (cert === undefined || key === undefined || isKnown) return this.#last
    try {
      createSecureContext({ cert, key })
    } catch (error) {
      if (this.#last.cert !== undefined && !hasEnded(this.#last.cert)) return this.#last
      const reason = String(error)
      throw new Error(`the client certificate of the kubeconfig is unusable: ${reason}`, {
        cause: error,
      })
    }
    this.#last = { cert, key }
    return this.#last
  }
}

function isSame(one: unknown, other: unknown): boolean {
  return String(one) === String(other)
}

function hasEnded(certificate: unknown): boolean {
  return Date.parse(new X509Certificate(String(certificate)).validTo) < Date.now()
}

type Agent = Exclude<RequestOptions['agent'], boolean | undefined>

/**
 * Creates HTTP agents with the Kubernetes client library, because that library supports all kinds
 * of proxies. A new agent is created whenever the certificate changes.
 */
class ProxyAgents {
  readonly #library: typeof KubeConfig
  readonly #server: URL
  readonly #proxyUrl: string | undefined
  #agent: Agent | undefined
  #identity = ''

  constructor(library: typeof KubeConfig, server: URL, proxyUrl: string | undefined) {
    this.#library = library
    this.#server = server
    this.#proxyUrl = proxyUrl
  }

  /** The agent that connects through the proxy. Undefined if there is no proxy. */
  async agentFor(options: RequestOptions): Promise<Agent | undefined> {
    if (this.#proxyUrl === undefined) return undefined
    const identity = connectionIdentityOf(options)
    if (this.#agent !== undefined && identity === this.#identity) return this.#agent
    const config = new this.#library()
    const { ca, cert, key, servername, rejectUnauthorized } = options
    const cluster = {
      name: 'cluster',
      server: this.#server.href,
      proxyUrl: this.#proxyUrl,
      skipTLSVerify: rejectUnauthorized === false,
      ...(ca === undefined ? {} : { caData: inBase64(ca) }),
      ...(servername === undefined ? {} : { tlsServerName: servername }),
    }
    const user = {
      name: 'user',
      ...(cert === undefined ? {} : { certData: inBase64(cert) }),
      ...(key === undefined ? {} : { keyData: inBase64(key) }),
    }
    config.loadFromClusterAndUser(cluster, user)
    const made: RequestOptions = {}
    await config.applyToHTTPSOptions(made)
    // The library has no setting for keep-alive. Without keep-alive, every call would open a new
    // connection.
    this.#agent = Object.assign(made.agent as Agent, { keepAlive: true })
    this.#identity = identity
    return this.#agent
  }
}

function inBase64(pem: unknown): string {
  return Buffer.from(String(pem)).toString('base64')
}

/** The options that a connection depends on. When they change, new connections are made. */
export function connectionIdentityOf(options: RequestOptions): string {
  const { ca, cert, key, servername, rejectUnauthorized } = options
  return JSON.stringify([ca, cert, key, servername, rejectUnauthorized].map(String))
}
