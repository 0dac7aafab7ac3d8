/**
 * Chooses a proxy as Go programs like kubectl do, from HTTPS_PROXY, HTTP_PROXY and NO_PROXY
 * (golang.org/x/net/http/httpproxy).
 */
import { BlockList, isIP } from 'node:net'

type Environment = Readonly<Record<string, string | undefined>>

/** The proxy for this server. Undefined if it is reached directly. */
export function proxyFor(server: URL, env: Environment): string | undefined {
  const isSecure = server.protocol === 'https:'
  const proxy = isSecure
    ? env['HTTPS_PROXY'] || env['https_proxy']
    : env['HTTP_PROXY'] || env['http_proxy']
  if (!proxy) return undefined
  const host = server.hostname.replace(/^\[|\]$/g, '').toLowerCase()
  const port = server.port || (isSecure ? '443' : '80')
  if (isHere(host) || isExcepted(host, port, env['NO_PROXY'] || env['no_proxy'] || '')) {
    return undefined
  }
  return /^(https?|socks5h?):\/\//.test(proxy) ? proxy : `http://${proxy}`
}

const LOOPBACK = new BlockList()
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4')
LOOPBACK.addAddress('::1', 'ipv6')

function isHere(host: string): boolean {
  return host === 'localhost' || isWithin(LOOPBACK, host)
}

function isWithin(list: BlockList, host: string): boolean {
  const version = isIP(host)
  return version !== 0 && list.check(host, version === 4 ? 'ipv4' : 'ipv6')
}

function isExcepted(host: string, port: string, exceptions: string): boolean {
  return exceptions
    .split(',')
    .map(each => each.trim().toLowerCase())
    .filter(each => each !== '')
    .some(each => each === '*' || isInRange(host, each) || isNamed(host, port, each))
}

/** Whether a host is in a CIDR range such as `10.0.0.0/8`. */
function isInRange(host: string, range: string): boolean {
  const [address = '', bits = ''] = range.split('/')
  const version = isIP(address)
  if (version === 0 || !/^\d{1,3}$/.test(bits) || Number(bits) > (version === 4 ? 32 : 128)) {
    return false
  }
  const list = new BlockList()
  list.addSubnet(address, Number(bits), version === 4 ? 'ipv4' : 'ipv6')
  return isWithin(list, host)
}

/** A name matches itself and its subdomains. With a leading dot or `*.`, only subdomains match. */
function isNamed(host: string, port: string, exception: string): boolean {
  const [, name = '', onPort] = /^\[(.*)\](?::(\d+))?$/.exec(exception) ??
    (isIP(exception) === 0 ? /^(.*?)(?::(\d+))?$/.exec(exception) : undefined) ?? [
      exception,
      exception,
    ]
  if (name === '' || (onPort !== undefined && onPort !== port)) return false
  if (isIP(name) !== 0) return name === host
  const below = name.replace(/^\*\./, '.')
  return below.startsWith('.') ? host.endsWith(below) : host === name || host.endsWith(`.${name}`)
}
