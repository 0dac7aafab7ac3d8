/**
 * Resolves the names of members. A name that was resolved once stays known: members must reach
 * each other even when DNS fails, which happens when machines fail.
 */
import dns, { type LookupAddress } from 'node:dns'
import type { LookupFunction } from 'node:net'
import { withResolver } from '../../../lib/base/node-20.ts'

/**
 * If an earlier answer is known, DNS gets only this long. With several addresses, the whole
 * connection attempt has one second, and the name server may be on the failed network.
 */
const LOOKUP_WAIT_MS = 300

const known = new Map<string, readonly LookupAddress[]>()
/**
 * One lookup for each name at a time. Node.js runs only two lookups at once, and names of dead
 * machines would block the others.
 */
const open = new Map<string, Promise<readonly LookupAddress[]>>()

/** `java.net.preferIPv4Stack`. As in Java, it is set once at the start, for the whole process. */
export const IP_STACK: { isIpv4Only: boolean } = { isIpv4Only: false }

/** The `lookup` option for sockets to other members. */
export const lookupMember: LookupFunction = (name, { all }, callback) => {
  resolveMember(name).then(
    addresses => {
      if (all === true) callback(null, [...addresses])
      else callback(null, addresses[0]?.address ?? '', addresses[0]?.family)
    },
    (error: NodeJS.ErrnoException) => callback(error, []),
  )
}

/** Rejects only if the name has never been resolved. */
export function resolveMember(name: string): Promise<readonly LookupAddress[]> {
  const asked = ask(name)
  const before = known.get(name)
  if (before === undefined) return asked
  const { promise, resolve } = withResolver<readonly LookupAddress[]>()
  const limit = setTimeout(resolve, LOOKUP_WAIT_MS, before)
  asked.then(resolve, () => resolve(before))
  return promise.finally(() => clearTimeout(limit))
}

function ask(name: string): Promise<readonly LookupAddress[]> {
  const asked = open.get(name)
  if (asked !== undefined) return asked
  const question = new Promise<readonly LookupAddress[]>((resolve, reject) => {
    dns.lookup(name, { all: true, family: IP_STACK.isIpv4Only ? 4 : 0 }, (error, addresses) => {
      open.delete(name)
      if (error !== null) {
        reject(error)
        return
      }
      known.set(name, addresses)
      resolve(addresses)
    })
  })
  open.set(name, question)
  return question
}
