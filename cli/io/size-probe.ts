/**
 * Finds out which request sizes the members accept. The client protocol has no way to ask for
 * `jute.maxbuffer`, and the AdminServer is often out of reach. So the probe sends a harmless read
 * of the size in question, in its own session. A member closes the connection if that is too much.
 */
import { parseAddresses } from '../../client/addresses.ts'
import { ZkError } from '../../client/errors.ts'
import { clientAddressesInConfig } from '../../client/io/balance.ts'
import { connectAsProbe } from '../../client/io/connect.ts'
import type { ConnectOptions, ZkClient } from '../../client/io/index.ts'
import { hasErrorCode, ignoreErrorCode } from '../../client/retry.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { parseMembership, printHostPort } from '../../lib/wire/config-string.ts'
import { CONFIG_PATH } from '../../lib/wire/paths.ts'
import { SIZE_PROBE_PATH } from '../../lib/wire/status/refusals.ts'
import { CommandError } from '../errors.ts'
import { DEFAULT_MAX_BUFFER, type SizedWrite } from '../request-size.ts'

/** The most that `zk` sends in one request, unless the user has set `jute.maxbuffer`. */
export const REQUEST_MAX_BYTES: number = 128 << 20

/** An `exists` request has a header, the length of its path, and the watch flag. */
const EXISTS_BYTES: number = 8 + 4 + 1
/** How long to wait for the members other than the one that the command is connected to. */
const OTHER_MEMBER_MS = 2000
/** Probes grow by at most this factor, so that none is much larger than the limit. */
const GROWTH = 4
/** `measure` finds the limit to within this fraction. */
const PRECISION = 0.01

/** The ensemble to probe: a client that is connected to it, and how that client was opened. */
export interface ProbedEnsemble {
  readonly zk: ZkClient
  readonly addresses: string
  readonly options: ConnectOptions
  readonly note: (line: string) => void
}

/** Rejects with CommandError if a write is too large for the user's limit or for any member. */
export async function checkSize(
  ensemble: ProbedEnsemble,
  { path, bytes, isLowerBound }: SizedWrite,
): Promise<void> {
  const size = `${isLowerBound === true ? 'at least ' : ''}${formatCount(bytes)}`
  const need = `${escapeName(path)} needs a request of ${size} bytes`
  const own = ensemble.options.requestMaxBytes
  if (bytes > (own ?? REQUEST_MAX_BYTES)) {
    throw new CommandError(
      `${need}, but this client's jute.maxbuffer is ${formatCount(own ?? REQUEST_MAX_BYTES)}`,
      'nothing was changed; raise jute.maxbuffer in CLIENT_JVMFLAGS, JVMFLAGS or -client-configuration',
    )
  }
  if (bytes <= DEFAULT_MAX_BUFFER) return
  const [refusing, unreached] = await withProbe(
    ensemble,
    async (probe, ids) => [await probe.refusing(bytes), ids] as const,
  )
  if (refusing.length === 0) {
    if (unreached.length > 0) ensemble.note(unreachedText(need, unreached))
    return
  }
  throw new CommandError(
    `${need}, which is more than jute.maxbuffer allows on ${refusing.join(', ')}`,
    'nothing was changed; raise jute.maxbuffer on all members (maxBufferBytes in a ZkCluster), and repeat the command. ' +
      `Its default is ${formatCount(DEFAULT_MAX_BUFFER)} bytes`,
  )
}

function unreachedText(need: string, ids: readonly number[]): string {
  const members = `${ids.length === 1 ? 'member' : 'members'} ${ids.join(', ')}`
  return (
    `Warning: ${need}, and zk cannot reach ${members} to test that size. ` +
    'A member with a lower jute.maxbuffer cannot follow the leader until you raise it.'
  )
}

/** Whether all members that can be reached accept a request of this size. */
export async function acceptsSize(ensemble: ProbedEnsemble, bytes: number): Promise<boolean> {
  return (await withProbe(ensemble, probe => probe.refusing(bytes))).length === 0
}

/**
 * Estimates the lowest `jute.maxbuffer` of the members, assuming that it is at least the default.
 * Returns `enoughBytes` if they accept that much. `storedBytes` is tried exactly, so that the result
 * tells whether a value of that size is above the limit.
 */
export async function measureMaxBuffer(
  ensemble: ProbedEnsemble,
  storedBytes: number,
  enoughBytes: number,
): Promise<number> {
  return await withProbe(ensemble, async probe => {
    const accepts = async (bytes: number): Promise<boolean> =>
      (await probe.refusing(bytes)).length === 0
    let [low, high] = [DEFAULT_MAX_BUFFER + 1, Math.min(enoughBytes, REQUEST_MAX_BYTES)]
    if (!(await accepts(low))) return DEFAULT_MAX_BUFFER
    if (await accepts(high)) return Math.max(low, high)
    while (high - low > low * PRECISION || (low < storedBytes && storedBytes < high)) {
      const isStoredOpen = low < storedBytes && storedBytes < high
      const middle = isStoredOpen ? storedBytes : Math.floor((low + high) / 2)
      if (await accepts(middle)) low = middle
      else high = middle
    }
    return low
  })
}

/**
 * Probes every member that can be reached. One member isn't enough while the limit is being raised:
 * it would accept a write that the others can't replicate. `work` also gets the ids of the members
 * that couldn't be reached.
 */
async function withProbe<T>(
  ensemble: ProbedEnsemble,
  work: (probe: SizeProbe, unreached: readonly number[]) => Promise<T>,
): Promise<T> {
  const { zk, options } = ensemble
  const znode = await ignoreErrorCode(
    'noAuth',
    ignoreErrorCode('noNode', zk.withChroot('').getData(CONFIG_PATH)),
  )
  const config = znode?.text ?? ''
  const opened = await Promise.allSettled(
    membersOf(ensemble, config).map(server =>
      connectAsProbe(server, {
        ...options,
        requestMaxBytes: Math.max(REQUEST_MAX_BYTES, options.requestMaxBytes ?? 0),
        ...(server !== zk.server && { connectTimeoutMs: OTHER_MEMBER_MS }),
      }),
    ),
  )
  const clients = opened.flatMap(each => (each.status === 'fulfilled' ? [each.value] : []))
  try {
    const [first] = opened
    if (clients.length === 0 && first?.status === 'rejected') throw first.reason
    // The highest byte of a session id is the id of the member that has created the session.
    const reached = clients.map(({ session }) => Number(((session?.id ?? 0n) >> 56n) & 0xffn))
    const ids = parseMembership(config, true).members.map(({ id }) => id)
    const unreached = ids.filter(id => !reached.includes(id % 256))
    return await work(new SizeProbe(clients, options.signal), unreached)
  } finally {
    await Promise.all(clients.map(client => client.close()))
  }
}

/** The addresses of the connect string, and those in the ensemble's configuration. */
function membersOf({ addresses, options }: ProbedEnsemble, config: string): readonly string[] {
  const { servers } = parseAddresses(addresses)
  const stated = options.tls ? [] : clientAddressesInConfig(config, servers, false)
  // A configuration has no TLS ports, and no client ports that were set with `clientPort`. For such
  // members, assume the port of the connect string.
  const assumed = clientAddressesInConfig(config, servers, true)
  const listed = stated.length === assumed.length ? stated : [...stated, ...assumed]
  return [...new Set([...servers, ...listed].map(printHostPort))]
}

class SizeProbe {
  readonly #clients: readonly ZkClient[]
  readonly #signal: ConnectOptions['signal']
  #acceptedBytes = DEFAULT_MAX_BUFFER

  constructor(clients: readonly ZkClient[], signal: ConnectOptions['signal']) {
    this.#clients = clients
    this.#signal = signal
  }

  /** Returns members that refuse a request of this size. The list is empty if all accept it. */
  async refusing(bytes: number): Promise<readonly string[]> {
    while (this.#acceptedBytes < bytes) {
      if (this.#signal?.aborted === true) throw this.#signal.reason
      const next = Math.min(bytes, this.#acceptedBytes * GROWTH)
      const refusing: string[] = []
      for (const client of this.#clients) {
        const { server = '' } = client
        if (!(await isAccepted(client, next))) refusing.push(server)
      }
      if (refusing.length > 0) return refusing
      this.#acceptedBytes = next
    }
    return []
  }
}

async function isAccepted(client: ZkClient, bytes: number): Promise<boolean> {
  // An earlier probe may have broken the connection, so wait until the client is back. The
  // request for an ACL also marks the new connection as a probe.
  await ignoreErrorCode('noNode', ignoreErrorCode('noAuth', client.getAcl('/')))
  // Give up at the first lost connection, because the client would send a read again.
  const lost = new AbortController()
  const off = client.on('state', () => lost.abort())
  try {
    await client.exists(SIZE_PROBE_PATH.padEnd(bytes - EXISTS_BYTES, '-'), { signal: lost.signal })
    return true
  } catch (error) {
    if (lost.signal.aborted || hasErrorCode(error, 'connectionLoss')) return false
    // An answer such as noAuth also proves that the member has read the request.
    if (error instanceof ZkError && error.code !== 'requestTimeout') return true
    throw error
  } finally {
    off()
  }
}
