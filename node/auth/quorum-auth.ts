/**
 * Members authenticate each other by exchanging QuorumAuthPackets before they use a connection
 * (quorum.md "Authentication between members"). This module does no I/O: it takes the received
 * bytes, and returns the bytes to send.
 */

import { parsePrincipal } from '../../lib/kerberos/names.ts'
import { type PrincipalAdmission, TOKEN_MAX_BYTES } from '../../lib/kerberos/sasl-gssapi.ts'
import type { SaslSide } from '../../lib/wire/digest-md5.ts'
import { intAt, JuteError, Reader } from '../../lib/wire/reader.ts'
import {
  QUORUM_AUTH_MAGIC,
  type QuorumAuthPacket,
  QuorumAuthStatus,
  readQuorumAuthPacket,
  writeQuorumAuthPacket,
} from '../../lib/wire/records/quorum.ts'
import { Writer } from '../../lib/wire/writer.ts'

/**
 * The result of handling received bytes. The caller must send the bytes in `send` to the other
 * side, even if the authentication has failed.
 */
export type AuthStep =
  | { readonly state: 'open'; readonly send: Uint8Array }
  | {
      readonly state: 'done'
      readonly send: Uint8Array
      /**
       * Received bytes that aren't part of the authentication. They arrived after it ended, or the
       * other side sent them without authenticating.
       */
      readonly rest: Uint8Array
      /**
       * The authenticated user, or undefined if the other side was accepted without authenticating.
       */
      readonly user: string | undefined
    }
  | { readonly state: 'failed'; readonly send: Uint8Array; readonly reason: string }

/** One side of the exchange on one connection. It ends with `done` or `failed`. */
export interface AuthExchange {
  /**
   * The bytes that this side sends first. They are empty on the side that accepted the connection.
   */
  readonly opening: Uint8Array
  /** Handles received bytes, which may be split into chunks anywhere. */
  push(chunk: Uint8Array): AuthStep
  /**
   * Ends the exchange. Call this when no more bytes will arrive, or when the member gives up
   * waiting for them.
   */
  end(reason: string): AuthStep
}

const NOTHING: Uint8Array = new Uint8Array(0)
const MAGIC_BYTES = 8
/** The size of the magic number, the status and the length of the token. */
const PACKET_FIXED_BYTES = 16

/** The reason that the connecting side gives when the accepting side has reported a failure. */
export const AUTH_REFUSED_REASON = 'refused'

/** The Kerberos principals from which a member learns who its peers are. All have their realm. */
export interface MemberPrincipals {
  /** The principal that this member logs in as, if that is known yet. */
  readonly learner: string | undefined
  /** The principal under which this member accepts logins. */
  readonly server: string
  /** The value of `quorum.auth.kerberos.memberPrincipals`. */
  readonly listed: readonly string[]
}

/**
 * Checks whether a Kerberos principal belongs to a member. Its host must be one of `hosts`, and its
 * service and realm must be those of one of this member's own principals. Apache ZooKeeper checks
 * only the host, which admits every other service on a member's machine.
 *
 * A peer with this member's own login is admitted whatever its host, because it has proved that it
 * holds this member's key.
 */
export function admitMember(
  principal: string,
  { learner, server, listed }: MemberPrincipals,
  hosts: readonly string[],
): PrincipalAdmission {
  const own = [learner ?? server, server].flatMap(each => parsePrincipal(each) ?? [])
  const patterns = new Set([
    ...own.map(({ service, realm }) => `${service}/_HOST@${realm}`),
    ...listed,
  ])
  const { service, host, realm } = parsePrincipal(principal) ?? {}
  const isOnMemberHost = hosts.some(each => each.toLowerCase() === host?.toLowerCase())
  const isAdmitted = isOnMemberHost && patterns.has(`${service}/_HOST@${realm}`)
  const isNamed = principal === learner || (host !== '_HOST' && listed.includes(principal))
  if (isAdmitted || isNamed) return { user: principal }
  return {
    reason:
      `${principal} is no member; expected ${[...patterns].join(' or ')}, where _HOST is the ` +
      'host of a server line. To admit it, add it to quorum.auth.kerberos.memberPrincipals',
  }
}

/** The side that connected. */
export class ConnectingExchange implements AuthExchange {
  readonly opening: Uint8Array
  readonly #side: SaslSide
  #bytes: Uint8Array = NOTHING

  constructor(side: SaslSide, firstToken: Uint8Array = NOTHING) {
    this.opening = packet(QuorumAuthStatus.inProgress, firstToken)
    this.#side = side
  }

  push(chunk: Uint8Array): AuthStep {
    this.#bytes = joined(this.#bytes, chunk)
    try {
      const next = takePacket(this.#bytes)
      if (next === undefined) return { state: 'open', send: NOTHING }
      this.#bytes = next.rest
      return this.#answer(next.packet, next.rest)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      return failed(`an unreadable answer: ${error.message}`)
    }
  }

  end(reason: string): AuthStep {
    return failed(reason)
  }

  #answer({ status, token }: QuorumAuthPacket, rest: Uint8Array): AuthStep {
    const isLast = status === QuorumAuthStatus.success
    if (!isLast && status !== QuorumAuthStatus.inProgress) return failed(AUTH_REFUSED_REASON)
    const answer = this.#side.answer(token ?? NOTHING)
    if (answer.outcome === 'failed') return failed(answer.reason)
    // The other side must set the status `success` on exactly the packet whose token completes the
    // SASL exchange. Fail if that status comes earlier or later.
    if (isLast !== (answer.outcome === 'done')) return failed(`status ${status} at the wrong time`)
    if (answer.outcome === 'done') return { state: 'done', send: NOTHING, rest, user: answer.user }
    return { state: 'open', send: packet(QuorumAuthStatus.inProgress, answer.token) }
  }
}

/** The side that accepted the connection. */
export class AcceptingExchange implements AuthExchange {
  readonly opening: Uint8Array = NOTHING
  readonly #side: SaslSide
  readonly #isRequired: boolean
  #bytes: Uint8Array = NOTHING
  /** True once the other side has begun to authenticate. */
  #hasBegun = false

  /**
   * If `isRequired` is false, the connecting member is accepted even if it skips or fails
   * authentication.
   */
  constructor(side: SaslSide, isRequired: boolean) {
    this.#side = side
    this.#isRequired = isRequired
  }

  push(chunk: Uint8Array): AuthStep {
    this.#bytes = joined(this.#bytes, chunk)
    if (!this.#hasBegun) {
      if (this.#bytes.length < MAGIC_BYTES) return { state: 'open', send: NOTHING }
      if (new Reader(this.#bytes).long() !== QUORUM_AUTH_MAGIC) {
        return this.#without('it does not authenticate itself', NOTHING)
      }
      this.#hasBegun = true
    }
    try {
      const next = takePacket(this.#bytes)
      if (next === undefined) return { state: 'open', send: NOTHING }
      this.#bytes = next.rest
      return this.#answer(next.packet, next.rest)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      return this.#refuse(`an unreadable packet: ${error.message}`)
    }
  }

  /**
   * Ends the exchange because no more bytes will arrive. This is normal in an election: the member
   * with the smaller id connects only to ask the other member to connect back, and may send nothing
   * after its id.
   */
  end(reason: string): AuthStep {
    return this.#without(reason, NOTHING)
  }

  #answer({ token }: QuorumAuthPacket, rest: Uint8Array): AuthStep {
    const answer = this.#side.answer(token ?? NOTHING)
    if (answer.outcome === 'failed') return this.#refuse(answer.reason)
    if (answer.outcome === 'done') {
      const last = packet(QuorumAuthStatus.success, answer.token)
      return { state: 'done', send: last, rest, user: answer.user }
    }
    if (rest.length > 0) return this.#refuse('a response before there was a challenge')
    return { state: 'open', send: packet(QuorumAuthStatus.inProgress, answer.token) }
  }

  #refuse(reason: string): AuthStep {
    return this.#without(reason, packet(QuorumAuthStatus.error, NOTHING))
  }

  #without(reason: string, send: Uint8Array): AuthStep {
    if (this.#isRequired) return { state: 'failed', send, reason }
    return { state: 'done', send, rest: this.#bytes, user: undefined }
  }
}

function failed(reason: string): AuthStep {
  return { state: 'failed', send: NOTHING, reason }
}

function packet(status: number, token: Uint8Array | null): Uint8Array {
  const writer = new Writer(PACKET_FIXED_BYTES + (token?.length ?? 0))
  writeQuorumAuthPacket(writer, { magic: QUORUM_AUTH_MAGIC, status, token })
  return writer.copy()
}

/** Returns the first packet and the bytes after it, or undefined while the packet is incomplete. */
function takePacket(
  bytes: Uint8Array,
): { readonly packet: QuorumAuthPacket; readonly rest: Uint8Array } | undefined {
  if (bytes.length < PACKET_FIXED_BYTES) return undefined
  const reader = new Reader(bytes, TOKEN_MAX_BYTES)
  const length = intAt(bytes, PACKET_FIXED_BYTES - 4)
  // Reject a token that is too long without waiting for it to arrive.
  if (length <= TOKEN_MAX_BYTES && bytes.length < PACKET_FIXED_BYTES + length) return undefined
  const next = readQuorumAuthPacket(reader)
  return { packet: next, rest: bytes.slice(reader.position) }
}

function joined(a: Uint8Array, b: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(a.length + b.length)
  bytes.set(a)
  bytes.set(b, a.length)
  return bytes
}
