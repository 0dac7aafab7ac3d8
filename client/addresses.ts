/** Parses connect strings such as `host:port,host:port/chroot`, as Java clients do. */
import { type HostPort, parseHostPort } from '../lib/wire/config-string.ts'
import { invalidPathReason } from '../lib/wire/paths.ts'
import { ZkError } from './errors.ts'

export interface ParsedConnectString {
  readonly servers: readonly HostPort[]
  /** The path after the last server, or '' if there is no chroot. */
  readonly chroot: string
}

const DEFAULT_PORT = 2181

/** Throws ZkError if the connect string is invalid. */
export function parseAddresses(text: string): ParsedConnectString {
  if (typeof text !== 'string') throw badAddress(String(text), 'expected a string')
  const slash = text.indexOf('/')
  const chroot = slash < 0 ? '' : text.slice(slash).replace(/(?<=.)\/$/, '')
  const fault = chroot === '' ? undefined : invalidPathReason(chroot)
  if (fault !== undefined) throw badAddress(text, `the chroot ${chroot} is invalid: the ${fault}`)
  const parts = (slash < 0 ? text : text.slice(0, slash)).split(',').map(part => part.trim())
  const servers = parts.filter(part => part !== '').map(part => parseServer(part, text))
  if (servers.length === 0) throw badAddress(text, 'expected at least one server')
  return { servers, chroot: chroot === '/' ? '' : chroot }
}

function parseServer(part: string, text: string): HostPort {
  const hasPort = /^[^:]+:[^:]*$|\]:/.test(part)
  const server = parseHostPort(hasPort ? part : `${part}:${DEFAULT_PORT}`)
  if (server !== undefined && server.port > 0) return server
  throw badAddress(
    text,
    `"${part}" is not a valid address; expected host:port, or [host]:port for IPv6`,
  )
}

function badAddress(text: string, reason: string): ZkError {
  const asked = { operation: 'connect', path: undefined }
  return new ZkError('badArguments', asked, { reason: `"${text}": ${reason}` })
}
