/**
 * Finds the ports on which the local member listens. It is used by commands that only query the
 * member's state.
 */
import { resolve } from 'node:path'
import {
  ANY_HOST,
  addMembershipLine,
  completeMembership,
  emptyMembershipDraft,
  type HostPort,
  printHostPort,
} from '../../../lib/wire/config-string.ts'
import { parseProperties } from '../../config/properties.ts'
import { readText } from '../disk/text-file.ts'
import { readMemberConfig } from './member-config.ts'

export interface OwnPorts {
  readonly configPath: string | undefined
  readonly plain: HostPort | undefined
  readonly secure: HostPort | undefined
  /** The AdminServer's address. Undefined if it is disabled, or if its port is not known. */
  readonly admin?: HostPort | undefined
  /** The permission error that kept the current user from loading the whole configuration. */
  readonly denied?: string
}

/**
 * Reads the ports of the local member. A monitoring user can often read zoo.cfg, but not `myid` or
 * the JAAS file. In that case, the client ports are taken from zoo.cfg alone. If zoo.cfg isn't
 * enough to determine them, this rethrows the error from `readMemberConfig`.
 */
export function ownPorts(
  args: readonly string[],
  environment: ReadonlyMap<string, string>,
): OwnPorts {
  try {
    const { configPath, client, admin } = readMemberConfig(args, environment)
    const { plain, secure } = client
    return { configPath, plain, secure, admin: admin.enabled ? admin.address : undefined }
  } catch (error) {
    const { code, message, path } = error as NodeJS.ErrnoException
    const configPath = resolve(args[0] ?? '')
    if (code !== 'EACCES' || args.length !== 1 || path === configPath) throw error
    const { entries } = parseProperties(readText(configPath))
    const plain = addressOf(entries, 'clientPort')
    const secure = plain ? undefined : addressOf(entries, 'secureClientPort')
    if (plain === undefined && secure === undefined) throw error
    return { configPath, plain, secure, denied: message }
  }
}

/**
 * Returns the address that zoo.cfg configures with `key` and the matching address key, for example
 * `clientPort` and `clientPortAddress`. If `key` isn't set, returns the client address that all
 * `server.N` lines have in common.
 */
function addressOf(
  entries: ReadonlyMap<string, string>,
  key: 'clientPort' | 'secureClientPort',
): HostPort | undefined {
  const port = Number(entries.get(key))
  const host = entries
    .get(`${key}Address`)
    ?.trim()
    .replace(/^\[(.*)\]$/, '$1')
  if (port > 0) return { host: host ?? ANY_HOST, port }
  const dynamic = entries.get('dynamicConfigFile')?.trim()
  const lines = dynamic === undefined ? entries : parseProperties(readText(dynamic)).entries
  const draft = emptyMembershipDraft()
  for (const [name, line] of lines)
    if (name.startsWith('server.')) addMembershipLine(draft, name, line, true)
  const addresses = completeMembership(draft).members.map(member =>
    key === 'clientPort' ? member.clientAddress : member.secureClientAddress,
  )
  const distinct = new Set(addresses.map(address => address && printHostPort(address)))
  return distinct.size === 1 ? addresses[0] : undefined
}
