/**
 * The messages with which members test new connections and exchange their self-checks (quorum.md
 * "Self-checks"). They go only to members that have announced that they understand them.
 */

import type { PeerId } from '../ids.ts'
import { Reader } from '../reader.ts'
import { decodeUtf8, utf8Bytes } from '../utf8.ts'
import { Writer } from '../writer.ts'
import { type AdminAnswer, asList, asNumber } from './admin-answers.ts'
import { readSelfCheck, type SelfCheck, selfCheckFields } from './self-check.ts'

/**
 * The id under which a member opens a test connection to an election port. With its own id, it
 * would replace the connection that carries the votes.
 */
export const PORT_TEST_ID = -1_000_001

/** Begins the question on a quorum port, and the answer. No packet type has this first byte. */
const PORT_TEST_MARK = 0x7a6b_7074
/** The answer is padded to more than a jumbo frame, so that it fails if large packets get lost. */
const PORT_ANSWER_BYTES = 10_000

/** A member with optional SASL waits for eight bytes, to see whether they begin a login. */
export function quorumPortQuestion(): Uint8Array {
  return new Writer(8).int(PORT_TEST_MARK).int(0).written()
}

export function isQuorumPortQuestion(firstBytes: Uint8Array): boolean {
  return firstBytes[0] === PORT_TEST_MARK >>> 24
}

/** Proves that the member itself has accepted a connection, and not only a proxy in front of it. */
export interface PortAnswer {
  readonly id: PeerId
  /** False while the member has no reason to listen on its quorum port, as in an election. */
  readonly isQuorumPortOpen: boolean
  /** Whether the connections that this member opens use TLS. */
  readonly callsWithTls: boolean
  readonly callsWithSasl: boolean
  /** Whether its `observerMasterPort` is open and answers test connections. */
  readonly isMasterPortOpen?: boolean
}

export function encodePortAnswer(answer: PortAnswer): Uint8Array {
  const writer = new Writer(PORT_ANSWER_BYTES).int(PORT_TEST_MARK).int(answer.id)
  writer.boolean(answer.isQuorumPortOpen).boolean(answer.callsWithTls)
  const fields = writer
    .boolean(answer.callsWithSasl)
    .boolean(answer.isMasterPortOpen === true)
    .written()
  const padded = new Uint8Array(PORT_ANSWER_BYTES)
  padded.set(fields)
  return padded
}

/** Later versions may put further fields into the padding. */
export function readPortAnswer(bytes: Uint8Array): PortAnswer | 'incomplete' | 'foreign' {
  const reader = new Reader(bytes)
  if (bytes.length >= 4 && reader.int() !== PORT_TEST_MARK) return 'foreign'
  if (bytes.length < PORT_ANSWER_BYTES) return 'incomplete'
  return {
    id: reader.int(),
    isQuorumPortOpen: reader.boolean(),
    callsWithTls: reader.boolean(),
    callsWithSasl: reader.boolean(),
    isMasterPortOpen: reader.boolean(),
  }
}

/** Stands where an election notification has its state. JSON follows. */
const FRAME_MARK = 0x7a6b_7363

/**
 * A message on an existing election connection. A `ping` is answered at once by a `pong`. If it
 * wants a fresh self-check, a `check` with the same token follows.
 */
export interface SelfCheckFrame {
  readonly kind: 'ping' | 'pong' | 'check'
  /** The number of the ping, or 0 for a self-check that no ping has asked for. */
  readonly token: number
  readonly wantsFresh?: boolean
  /** In a pong, the members of which the sender knows that they answer test connections. */
  readonly testable?: readonly PeerId[]
  /** The sender's latest self-check, if it has one. */
  readonly check?: SelfCheck | undefined
}

export function encodeSelfCheckFrame({ check, ...frame }: SelfCheckFrame): Uint8Array {
  const text = JSON.stringify({ ...frame, check: check && selfCheckFields(check) })
  return new Writer().int(FRAME_MARK).raw(utf8Bytes(text)).written()
}

/** Returns undefined for any other content. Never throws. */
export function readSelfCheckFrame(content: Uint8Array): SelfCheckFrame | undefined {
  if (content.length < 4 || new Reader(content).int() !== FRAME_MARK) return undefined
  const fields = parseObject(decodeUtf8(content, 4, content.length))
  const kind = (['ping', 'pong', 'check'] as const).find(each => each === fields['kind'])
  if (kind === undefined) return undefined
  return {
    kind,
    token: asNumber(fields['token']) ?? 0,
    wantsFresh: fields['wantsFresh'] === true,
    testable: asList(fields['testable'], asNumber),
    check: readSelfCheck(fields['check']),
  }
}

function parseObject(text: string): AdminAnswer {
  try {
    return Object(JSON.parse(text)) as AdminAnswer
  } catch {
    return {}
  }
}
