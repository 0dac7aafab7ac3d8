/**
 * The connections with which `zk` examines a server. They are marked, so that a member that refuses
 * them doesn't report a broken application.
 */
import type { ZkClient } from '../../../client/client.ts'
import { type ConnectOptions, connectAsProbe } from '../../../client/io/connect.ts'
import { askFourLetterWord, type TlsOptions } from '../../../client/io/sockets.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import { PROBE_TLS } from '../../../lib/wire/status/refusals.ts'

const CONNECT_MS = 3000

export function tlsOptionsOf({ tls }: ConnectOptions): TlsOptions | undefined {
  return typeof tls === 'object' ? { ...tls, ...PROBE_TLS } : undefined
}

/** If the server can't be reached, the answer is '' and comes with the reason. */
export function askWord(
  place: HostPort,
  word: string,
  tls: TlsOptions | undefined,
): ReturnType<typeof askFourLetterWord> {
  return askFourLetterWord({ ...place, address: place.host, name: printHostPort(place) }, word, tls)
}

export function openProbe(addresses: string, options: ConnectOptions): Promise<ZkClient> {
  const tls = tlsOptionsOf(options) ?? options.tls ?? false
  return connectAsProbe(addresses, { ...options, tls, connectTimeoutMs: CONNECT_MS })
}
