/** Asks members for the ports of their AdminServers, so that users needn't list them. */
import { askFourLetterWord, type TlsOptions } from '../../../client/io/sockets.ts'
import { HTTPS_FALLBACK } from '../../../lib/base/io/https-fallback.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import {
  ADMIN_HTTPS_LINE,
  ADMIN_PORT_FIELD,
  ADMIN_PORT_WORD,
  saysNotServing,
  srvrField,
} from '../../../lib/wire/srvr.ts'

/** Servers that don't know the word log a warning each time, so they are asked only once. */
const withoutWord = new Set<string>()

/**
 * Returns the port of a member's AdminServer, or undefined if the member doesn't tell it. `srvr` is
 * the member's answer to that word, which names its version unless it doesn't serve.
 */
export async function askAdminPort(
  place: HostPort,
  tls: TlsOptions | undefined,
  srvr: string,
): Promise<number | undefined> {
  const name = printHostPort(place)
  const knowsWord = /-zkcluster-(?!0\.[0-5]\.)/.test(srvr)
  if (!knowsWord && (!saysNotServing(srvr) || withoutWord.has(name))) return undefined
  const { text } = await askFourLetterWord(
    { ...place, address: place.host, name },
    ADMIN_PORT_WORD,
    tls,
  )
  if (text === '') withoutWord.add(name)
  const port = Number(srvrField(text, ADMIN_PORT_FIELD))
  if (!Number.isInteger(port) || port <= 0 || port > 0xffff) return undefined
  // Trying plain HTTP first would make the member log a warning.
  if (text.includes(ADMIN_HTTPS_LINE)) HTTPS_FALLBACK.expectHttps(printHostPort({ ...place, port }))
  return port
}
