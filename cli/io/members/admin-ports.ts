/** Finds the members' AdminServers, so that users needn't list them. */
import { askFourLetterWord, type TlsOptions } from '../../../client/io/sockets.ts'
import { HTTPS_FALLBACK } from '../../../lib/base/io/https-fallback.ts'
import { LOOPBACK_ROUTES } from '../../../lib/base/io/loopback-routes.ts'
import { askAdminServer } from '../../../lib/base/io/query-member.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { type MemberIdentity, readIdentity } from '../../../lib/wire/member-identity.ts'
import {
  ADMIN_HTTPS_LINE,
  ADMIN_PORT_FIELD,
  ADMIN_PORT_WORD,
  saysNotServing,
  srvrField,
} from '../../../lib/wire/srvr.ts'
import { resolveToOwnAddresses } from '../report/local-machine.ts'

/** Servers that don't know the word log a warning each time, so they are asked only once. */
const withoutWord = new Set<string>()

export interface SelfDescription {
  readonly adminPort?: number | undefined
  readonly identity?: MemberIdentity | undefined
}

/**
 * Asks a member for the port of its AdminServer, its id and its voters. `srvr` is the member's answer
 * to that word, which names its version unless it doesn't serve.
 */
export async function askAboutItself(
  place: HostPort,
  tls: TlsOptions | undefined,
  srvr: string,
): Promise<SelfDescription> {
  const name = printHostPort(place)
  const knowsWord = srvr.includes('-zkcluster-')
  if (!knowsWord && (!saysNotServing(srvr) || withoutWord.has(name))) return {}
  const { text } = await askFourLetterWord(
    { ...place, address: place.host, name },
    ADMIN_PORT_WORD,
    tls,
  )
  if (text === '') withoutWord.add(name)
  const port = Number(srvrField(text, ADMIN_PORT_FIELD))
  const identity = readIdentity(text)
  if (!Number.isInteger(port) || port <= 0 || port > 0xffff) return { identity }
  // Trying plain HTTP first would make the member log a warning.
  if (text.includes(ADMIN_HTTPS_LINE)) HTTPS_FALLBACK.expectHttps(printHostPort({ ...place, port }))
  return { adminPort: port, identity }
}

/**
 * Looks on loopback for an AdminServer that hasn't answered at `admin`, if the member runs on this
 * machine. If it is there, later requests to `admin` go that way, and the result is true.
 */
export async function findOnLoopback(admin: HostPort, id: PeerId | undefined): Promise<boolean> {
  const address = printHostPort(admin)
  if (LOOPBACK_ROUTES.has(address) || (await resolveToOwnAddresses(admin.host)).length === 0)
    return false
  for (const loopback of ['127.0.0.1', '::1'].filter(each => each !== admin.host)) {
    LOOPBACK_ROUTES.set(address, loopback)
    // Another program or another member may have that port, and must get no password later.
    const myid = (await askAdminServer(address, 'ok_to_stop?cached=true'))?.['myid']
    if (myid !== undefined && myid === (id ?? myid)) return true
    LOOPBACK_ROUTES.delete(address)
  }
  return false
}
