/** Opens a new connection to a member as an election or a follower would, and reads its answer. */
import type { Socket } from 'node:net'
import { explainTlsError, plainErrorText } from '../../../lib/base/tls-failure.ts'
import type { Member } from '../../../lib/wire/config-string.ts'
import { encodeInitialMessage, InitialVersion } from '../../../lib/wire/records/quorum.ts'
import {
  type Failure,
  type LinkFailure,
  linkFailureOfError,
} from '../../../lib/wire/status/failure-kinds.ts'
import {
  PORT_TEST_ID,
  type PortAnswer,
  quorumPortQuestion,
  readPortAnswer,
} from '../../../lib/wire/status/self-check-messages.ts'
import type { QuorumConfig } from '../../config/config.ts'
import { printAddresses } from '../../links/addresses.ts'
import { dial } from '../../links/dialer.ts'
import type { ConnectFailure, HostLookup, Transport } from '../../links/ports.ts'
import type { LinkAuth } from '../links/link-auth.ts'
import type { LinkSecurity } from '../links/link-security.ts'
import { SYSTEM_DIALER, socketTransport } from '../links/transport.ts'
import { freshLookupFailure } from '../net/member-lookup.ts'
import { within } from './within.ts'

/** How a member opens its connections. */
export interface Caller {
  readonly quorum: QuorumConfig
  readonly security: LinkSecurity
  readonly auth: LinkAuth
}

/**
 * The dialer tries five times within this limit. It is shorter than `cnxTimeout`, because an
 * administrator is waiting, and a firewall that drops packets never answers.
 */
const CONNECT_LIMIT_MS = 2500
/** A starting member gives up an attempt to connect after this long by default. */
const LOOKUP_LIMIT_MS = 5000

export type PortFailure = Failure<LinkFailure>

const CLOSED: PortFailure = {
  kind: 'closed',
  text: 'the connection was closed without an answer, and the log of that member may say why',
}
const SILENT: PortFailure = { kind: 'silent', text: 'it connected, but got no answer in time' }
const FOREIGN: PortFailure = {
  kind: 'foreignProgram',
  text: 'another program answers on that port',
}
/** If a member's addresses fail in several ways, the first of these says the most. */
const MOST_TELLING: readonly LinkFailure[] = ['tls', 'refused', 'unresolved', 'unreachable']

/** Resolves to the member's answer, or to the reason why there is none. */
export function testPort(
  { quorum, security, auth }: Caller,
  to: Member,
  port: 'electionPort' | 'quorumPort',
): Promise<PortAnswer | PortFailure> {
  const { connectTimeoutMs } = quorum.election
  const addresses = to.addresses.map(each => ({ host: each.host, port: each[port] }))
  const failures = new DialFailures()
  const options = {
    ...SYSTEM_DIALER,
    resolve: failures.ofLookups(SYSTEM_DIALER.resolve),
    connectTimeoutMs,
    multiAddress: quorum.multiAddress,
  }
  return new Promise(resolve => {
    const onConnected = (socket: Socket): void => {
      let isLoggingIn = true
      const end = (result: PortAnswer | PortFailure): void => {
        clearTimeout(limit)
        socket.destroy()
        if ('kind' in result || result.id === to.id) return resolve(result)
        const text = `member ${result.id} answers at ${printAddresses(addresses)}`
        resolve({ kind: 'wrongMember', text })
      }
      const limit = setTimeout(end, connectTimeoutMs, SILENT)
      socket.on('error', (error: NodeJS.ErrnoException) => {
        // The system and OpenSSL give their errors a code, and a failed login has none.
        const kind = isLoggingIn && error.code === undefined ? 'sasl' : linkFailureOfError(error)
        end({ kind, text: plainErrorText(error) })
      })
      socket.once('close', () => end(CLOSED))
      if (port === 'electionPort') socket.write(electionPortQuestion(quorum))
      auth.opened(socket, addresses[0]?.host ?? '', () => {
        isLoggingIn = false
        if (port === 'quorumPort') socket.write(quorumPortQuestion())
        readAnswer(socket, end)
      })
    }
    dial(options, {
      candidates: [addresses],
      transport: failures.ofConnections(socketTransport(security)),
      timeoutMs: Math.min(connectTimeoutMs, CONNECT_LIMIT_MS),
      onConnected,
      onFailed: ({ message }) => {
        resolve({ kind: failures.kind, text: `${message} (${printAddresses(addresses)})` })
      },
    })
  })
}

/** Notes how each attempt of the dialer fails, because the dialer only joins their messages. */
class DialFailures {
  readonly #kinds: LinkFailure[] = []

  get kind(): LinkFailure {
    return MOST_TELLING.find(kind => this.#kinds.includes(kind)) ?? this.#kinds[0] ?? 'timedOut'
  }

  ofLookups(resolve: HostLookup): HostLookup {
    return (name, done) =>
      resolve(name, found => {
        if ('message' in found) this.#kinds.push('unresolved')
        done(found)
      })
  }

  ofConnections(transport: Transport<Socket>): Transport<Socket> {
    return (target, events) => {
      let isAccepted = false
      return transport(target, {
        onAccepted: () => {
          isAccepted = true
          events.onAccepted()
        },
        onReady: socket => events.onReady(socket),
        onFailed: (failure: ConnectFailure) => {
          // Only the TLS handshake lies between an accepted connection and a ready one.
          this.#kinds.push(isAccepted ? 'tls' : linkFailureOfError(failure))
          const message = explainTlsError(failure)?.text ?? failure.message
          events.onFailed({ message, code: failure.code })
        },
      })
    }
  }
}

function electionPortQuestion({ sasl }: QuorumConfig): Uint8Array {
  const { oneAddress: version } = InitialVersion
  const serverId = BigInt(PORT_TEST_ID)
  const greeting = encodeInitialMessage({ version, serverId, address: '0.0.0.0:0' })
  // A member with optional SASL answers only once it has seen that no login follows the greeting.
  // On a real connection, the first vote shows that.
  const logsIn = sasl.enabled && sasl.learnerRequired
  return logsIn ? greeting : Buffer.concat([greeting, quorumPortQuestion()])
}

function readAnswer(socket: Socket, end: (result: PortAnswer | PortFailure) => void): void {
  let received = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk])
    const answer = readPortAnswer(received)
    if (answer === 'foreign') end(FOREIGN)
    else if (answer !== 'incomplete') end(answer)
  })
}

/** Returns why a new process couldn't find a host. The running one remembers earlier answers. */
export async function lookupProblem(host: string): Promise<string | undefined> {
  const failure = await within(LOOKUP_LIMIT_MS, freshLookupFailure(host), 'no answer from DNS')
  return failure && `the name ${host} cannot be resolved (${failure})`
}
