/** Serves the built files of the dashboard. They are read at the first request. */
import { readdir, readFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { extname, join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import type { Log } from '../../../lib/base/ports.ts'
import { sendWholeAnswer } from '../http/http-answers.ts'

const PREFIX = '/dashboard'
/**
 * The redirect to the page. It is relative, because a proxy may serve the member under a path
 * prefix.
 */
export const PAGE_LOCATION = 'dashboard/'

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.ico': 'image/x-icon',
  '.js': 'text/javascript; charset=utf-8',
  '.json': 'application/json',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
  '.webmanifest': 'application/manifest+json',
  '.woff2': 'font/woff2',
}

/**
 * Builds the Content-Security-Policy. The policy lets the browser run only the dashboard's own
 * files, because any client could put a script into the name or value of a znode. The page may
 * connect to the other members, to switch to one of them if its own member fails.
 */
const policy = (hosts: readonly string[]): string =>
  [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    "font-src 'self'",
    ["connect-src 'self'", ...new Set(hosts.flatMap(sourcesOf))].join(' '),
    "manifest-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; ')

/**
 * Returns the Content-Security-Policy sources that allow connections to a host. A policy can't name
 * an IPv6 address or a host with an underscore, so for such a host the result allows all of HTTP
 * and HTTPS. The result is empty for a host with other special characters, because they could end
 * the policy's directive.
 */
function sourcesOf(host: string): readonly string[] {
  if (/^[a-z\d.-]+$/i.test(host)) return [`http://${host}:*`, `https://${host}:*`]
  return /^\[?[\w.:-]+\]?$/.test(host) ? ['http:', 'https:'] : []
}

interface Page {
  readonly type: string
  readonly bytes: Buffer
  readonly zipped: Buffer
}

export class DashboardPages {
  readonly #folder: string
  readonly #log: Log
  readonly #hosts: () => readonly string[]
  #pages: Promise<ReadonlyMap<string, Page>> | undefined = undefined

  /**
   * `hosts` returns the hosts of the members that the dashboard may switch to if its own member
   * fails.
   */
  constructor(folder: URL, log: Log, hosts: () => readonly string[] = () => []) {
    this.#hosts = hosts
    this.#folder = fileURLToPath(folder)
    this.#log = log
  }

  isFor(path: string): boolean {
    return path === PREFIX || path.startsWith(`${PREFIX}/`)
  }

  answer(path: string, request: IncomingMessage, response: ServerResponse): void {
    request.resume()
    response.setHeader('Referrer-Policy', 'no-referrer')
    response.setHeader('X-Content-Type-Options', 'nosniff')
    response.setHeader('Content-Security-Policy', policy([...new Set(this.#hosts())]))
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      sendWholeAnswer(response, 405, { Allow: 'GET, HEAD' })
    } else if (path === PREFIX) {
      sendWholeAnswer(response, 302, { Location: PAGE_LOCATION })
    } else void this.#send(path.slice(PREFIX.length + 1) || 'index.html', request, response)
  }

  async #send(name: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.#pages ??= readPages(this.#folder)
    const pages = await this.#pages.catch((error: unknown) => {
      // Try again at the next request: the files may exist by then.
      this.#pages = undefined
      this.#log.warn('the dashboard cannot be read', { error: String(error) })
      return undefined
    })
    const page = pages?.get(name)
    if (page === undefined) {
      const isBuilt = pages !== undefined
      response.writeHead(isBuilt ? 404 : 503, { 'Content-Type': 'text/plain; charset=utf-8' })
      response.end(isBuilt ? 'no such page\n' : 'the dashboard is not built\n')
      return
    }
    const isZipped = /\bgzip\b/.test(request.headers['accept-encoding'] ?? '')
    const body = isZipped ? page.zipped : page.bytes
    response.writeHead(200, {
      'Content-Type': page.type,
      'Content-Length': body.length,
      // Assets may be cached indefinitely, because their names contain a hash of their content.
      'Cache-Control': name.startsWith('assets/') ? 'max-age=31536000, immutable' : 'no-cache',
      Vary: 'Accept-Encoding',
      ...(isZipped ? { 'Content-Encoding': 'gzip' } : {}),
    })
    response.end(request.method === 'HEAD' ? undefined : body)
  }
}

async function readPages(folder: string): Promise<ReadonlyMap<string, Page>> {
  const pages = new Map<string, Page>()
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue
    const path = join(entry.parentPath, entry.name)
    const bytes = await readFile(path)
    const type = TYPES[extname(path)] ?? 'application/octet-stream'
    const name = relative(folder, path).replaceAll(sep, '/')
    pages.set(name, { type, bytes, zipped: await promisify(gzip)(bytes) })
  }
  return pages
}
