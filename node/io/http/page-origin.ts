/** Decides which web pages may send requests to a member: only its own. */
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import type { AdminView } from '../../admin/view.ts'
import { parseUrl } from './parse-url.ts'

/** Returns the host names that belong to members of this ensemble. */
export type OwnHostNames = () => readonly string[]

/** The hosts of the `server.N` lines, and those of `dashboard.hosts`. */
export function ownHostNames(view: AdminView, hostNames: readonly string[] = []): OwnHostNames {
  return () => {
    const members = view.quorum()?.members ?? []
    return [
      ...hostNames,
      ...members.flatMap(({ quorumAddresses }) => quorumAddresses.map(({ host }) => host)),
    ]
  }
}

/**
 * Names that cannot be registered on the internet: single labels, and domains reserved for
 * internal use.
 */
const INTERNAL = /^[^.]+$|\.(?:localhost|local|internal|svc)$/

/**
 * Returns the reason for refusing a request, or undefined if the request is allowed. A request is
 * allowed if it doesn't come from a web page, or if the page has the same host and port as the
 * request. Pages from the proxies in `proxyNames` are allowed too, because a proxy may replace the
 * Host header.
 */
export function originRefusal(
  { headers, socket }: { readonly headers: IncomingMessage['headers']; readonly socket: object },
  names: OwnHostNames,
  hasLogin: boolean = false,
  proxyNames: readonly string[] = [],
): string | undefined {
  const at = parseUrl(`http://${headers.host ?? ''}`)
  if (at === null) return 'the Host header names no host'
  const name = at.hostname.replace(/\.$/, '')
  // Guard against DNS rebinding. In that attack, the attacker makes their own host name resolve to
  // this member, so that their pages pass the origin check. TLS prevents the attack, because the
  // browser compares the name with the certificate. Requiring a log-in prevents it too, because
  // browsers don't send a user's credentials to another host name.
  const isProven = hasLogin || 'encrypted' in socket || isIP(name.replace(/^\[|\]$/g, '')) !== 0
  const isOwn = (): boolean => names().some(own => own.toLowerCase() === name)
  if (!isProven && !INTERNAL.test(name) && !isOwn()) {
    return `${name} is not known as a name of this member; dashboard.hosts in zoo.cfg lists them`
  }
  const { origin } = headers
  // Also check `Sec-Fetch-Site`, because cross-site requests for images and scripts have no Origin
  // header. Following a link is harmless, and is allowed.
  if (headers['sec-fetch-site'] === 'cross-site' && headers['sec-fetch-mode'] !== 'navigate') {
    return 'a page of another site may not send requests to this member'
  }
  if (origin === undefined) return undefined
  const [forwarded = ''] = String(headers['x-forwarded-host'] ?? '').split(',')
  const page = parseUrl(origin)
  const isPage = (host: string): boolean => {
    return page !== null && parseUrl(`${page.protocol}//${host.trim()}`)?.host === page.host
  }
  if (page?.host === at.host || proxyNames.some(isPage)) return undefined
  // Behind a proxy, `X-Forwarded-Host` is the host name that the browser used. Repeat the checks
  // with that name, because it could be the result of DNS rebinding too.
  if (isPage(forwarded)) {
    return originRefusal({ headers: { host: forwarded.trim() }, socket: {} }, names, hasLogin)
  }
  return `a page of ${origin} may not send requests to this member`
}

/**
 * Whether the request was triggered by a web page from another host or port, for example through a
 * link or a hidden frame. Such a request may read data, but must not change anything.
 */
export function isFromOtherOrigin({ headers }: Pick<IncomingMessage, 'headers'>): boolean {
  const site = headers['sec-fetch-site']
  return site === 'cross-site' || site === 'same-site'
}

/**
 * Whether a request might come from a web page. The check looks for headers that browsers send. A
 * page's scripts can change some of these headers, but can't remove them. Node.js sends some of
 * them too, but can be recognised: it sends `Sec-Fetch-Mode` without `Sec-Fetch-Site`, whereas
 * browsers send both or neither.
 */
export function mayComeFromWebPage({ headers }: Pick<IncomingMessage, 'headers'>): boolean {
  if ('sec-fetch-mode' in headers && !('sec-fetch-site' in headers)) return false
  const isNamed = headers['user-agent']?.startsWith('Mozilla/') === true
  return isNamed || ['accept-language', 'origin', 'sec-fetch-site'].some(name => name in headers)
}
