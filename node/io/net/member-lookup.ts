/**
 * Resolves the host names of members with the system's resolver. The whole process shares one cache
 * of the answers (`node/links/name-cache.ts`).
 */
import dns from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import { NameCache } from '../../links/name-cache.ts'
import type { HostLookup } from '../../links/ports.ts'
import { systemTimers } from '../clock.ts'

/** `java.net.preferIPv4Stack`. As in Java, it is set once at the start, for the whole process. */
export const IP_STACK: { isIpv4Only: boolean } = { isIpv4Only: false }

const failures = new Map<string, string>()

/** The error code for each name whose latest lookup has failed. Undefined if there is none. */
export function failedLookups(): Readonly<Record<string, string>> | undefined {
  return failures.size === 0 ? undefined : Object.fromEntries(failures)
}

const NAMES = new NameCache((name, done) => {
  dns.lookup(name, { all: true, family: IP_STACK.isIpv4Only ? 4 : 0 }, (error, found) => {
    if (error === null) failures.delete(name)
    else failures.set(name, error.code ?? error.message)
    done(error ?? found.map(({ address }) => address))
  })
}, systemTimers)

export const resolveHost: HostLookup = (host, done) => {
  if (isIP(host) === 0) NAMES.resolve(host, done)
  else done([host])
}

/**
 * Resolves a member's host name to its IP addresses. The member listens on the first of them.
 * Earlier answers are remembered, so this rejects only if no lookup of the name has ever succeeded.
 */
export function resolveMember(name: string): Promise<readonly string[]> {
  return new Promise((resolve, reject) => {
    resolveHost(name, found => ('message' in found ? reject(found) : resolve(found)))
  })
}

/**
 * Looks up a name as a new process would, without the remembered addresses. Resolves to the error
 * code, or to undefined if the lookup succeeds.
 */
export function freshLookupFailure(host: string): Promise<string | undefined> {
  if (isIP(host) !== 0) return Promise.resolve(undefined)
  return new Promise(resolve => NAMES.afterLookup(host, () => resolve(failures.get(host))))
}

/** The names of members that led to this address when they were last resolved. */
export function memberNamesAt(ip: string): readonly string[] {
  return NAMES.namesAt(ip)
}

/** The `lookup` option for sockets that connect to a host name, such as the archiver's socket. */
export const lookupMember: LookupFunction = (name, { all }, callback) => {
  resolveMember(name).then(
    ips => {
      const found = ips.map(address => ({ address, family: isIP(address) }))
      if (all === true) callback(null, found)
      else callback(null, found[0]?.address ?? '', found[0]?.family)
    },
    (error: NodeJS.ErrnoException) => callback(error, []),
  )
}
