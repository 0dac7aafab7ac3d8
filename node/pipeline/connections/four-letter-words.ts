/**
 * Answers four-letter words. An answer can be long, because its size depends on the number of
 * watches and sessions.
 */
import { InvariantError } from '../../../lib/base/invariant.ts'
import type { TextPieces } from '../../../lib/base/time-slicer.ts'
import { PROBE_PROTOCOL, SIZE_PROBE_PATH } from '../../../lib/wire/status/refusals.ts'
import { ADMIN_PORT_WORD } from '../../../lib/wire/status/srvr.ts'
import { decodeUtf8, encodeUtf8, utf8MaxLength } from '../../../lib/wire/utf8.ts'
import { hasTooMuchUnreadOutput } from '../limits/unread-replies.ts'
import type { Pipeline } from '../pipeline.ts'
import { ARGUMENT_MISSING } from '../ports.ts'
import { describeOversizedRequest } from '../requests/oversized-request.ts'
import { type Connection, ConnectionPhase } from './connection.ts'

const TLS_HANDSHAKE = 0x16

function isTls(bytes: Uint8Array): boolean {
  return bytes[0] === TLS_HANDSHAKE && bytes[1] === 3
}

function refusalReason(pipeline: Pipeline, length: number, bytes: Uint8Array): string {
  if (isTls(bytes)) return 'it speaks TLS, and this port does not'
  return `a message of ${length} bytes, jute.maxbuffer is ${pipeline.config.limits.maxBufferBytes}`
}

const WORD_BYTES = 4
const ARGUMENT_BYTES = 8
/**
 * The bytes that telnet sends when its user interrupts it. The member closes the connection when it
 * receives them.
 */
const TELNET_BREAK = 0xfff4fffd | 0

/**
 * Handles an invalid frame length. At the start of a connection, those four bytes may be a
 * four-letter word instead of a length (client.md "Frames").
 */
export function onBadFrameLength(
  pipeline: Pipeline,
  connection: Connection,
  length: number,
  bytes: Uint8Array,
): boolean {
  if (connection.phase !== ConnectionPhase.fresh || length === TELNET_BREAK) {
    const request = length > 0 ? describeOversizedRequest(bytes) : undefined
    const reason = refusalReason(pipeline, length, bytes)
    if (request?.startsWith(`exists ${SIZE_PROBE_PATH}`) === true) {
      // No application has failed, so this must not count as a reason to raise the limit.
      const facts = { client: connection.client, reason: `${reason}: ${request}` }
      pipeline.ports.log.info('zk has tested jute.maxbuffer', facts)
      connection.close(reason)
      return false
    }
    const ofClient = length > 0 ? 'tooLarge' : 'malformed'
    const kind = length === TELNET_BREAK ? 'notZookeeper' : ofClient
    connection.refuse(request === undefined ? reason : `${reason}: ${request}`, kind)
    return false
  }
  const word = decodeUtf8(bytes, 0, WORD_BYTES)
  const answer = pipeline.ports.fourLetterWord(word, argumentOf(bytes))
  if (answer === ARGUMENT_MISSING) return true
  connection.stats.received++
  pipeline.stats.packetsReceived++
  if (answer === undefined) {
    if (isTls(bytes) && decodeUtf8(bytes, 0, bytes.length).includes(PROBE_PROTOCOL)) {
      const reason = refusalReason(pipeline, length, bytes)
      pipeline.refusals.note('unexpectedTls', connection.remote.address, reason, true)
      connection.close(reason)
      return false
    }
    // Browsers, probes and scanners send text. If we reported their text as a frame that is too
    // long, administrators would wrongly conclude that they should raise a limit.
    const isText = /^[ -~]+$/.test(word)
    const what = `it begins with "${word}", which is neither a request nor a four-letter word`
    const kind = isTls(bytes) ? 'unexpectedTls' : 'notZookeeper'
    connection.refuse(isText ? what : refusalReason(pipeline, length, bytes), kind)
    return false
  }
  if (word !== ADMIN_PORT_WORD && pipeline.ports.allowsWord?.(word) === false) {
    pipeline.refusals.note('fourLetterWord', connection.remote.address, `it has sent ${word}`)
  }
  answerWord(pipeline, connection, word, answer)
  return false
}

function argumentOf(bytes: Uint8Array): bigint | undefined {
  if (bytes.length < WORD_BYTES + ARGUMENT_BYTES) return undefined
  return new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(WORD_BYTES)
}

/**
 * An answer is encoded in parts of this length, so that its buffers stay small enough to be reused.
 */
const PART_LENGTH: number = 16 << 10
/** How long to wait before checking again whether a slow client has read its answer. */
const SLOW_READER_MS = 20

/**
 * Sends the answer a part at a time, and then ends the connection. The member reads no more frames
 * from that connection.
 */
function answerWord(
  pipeline: Pipeline,
  connection: Connection,
  word: string,
  answer: TextPieces,
): void {
  const { slices, timers } = pipeline.ports
  const pieces = answer[Symbol.iterator]()
  connection.stopFrames()
  const step = (): boolean => {
    if (!connection.isOpen) return false
    if (hasTooMuchUnreadOutput(connection)) {
      timers.after(SLOW_READER_MS, () => slices.run(step))
      return false
    }
    pipeline.cycle(() => sendSlice(pipeline, connection, word, pieces))
    return connection.isOpen
  }
  slices.run(step)
}

function sendSlice(
  pipeline: Pipeline,
  connection: Connection,
  word: string,
  pieces: Iterator<string>,
): void {
  try {
    const { text, isLast } = pipeline.ports.slices.take(pieces)
    for (let from = 0; from < text.length; from += PART_LENGTH) {
      const part = text.slice(from, from + PART_LENGTH)
      const out = connection.out()
      const at = out.reserve(utf8MaxLength(part))
      out.length = encodeUtf8(part, out.bytes, at)
      connection.output.flushIfLarge()
    }
    // The client is still reading its answer, so treat it as active and don't let the connection
    // time out.
    connection.heardAtMs = pipeline.time.nowMs
    if (!isLast) return
    pipeline.stats.packetsSent++
    connection.endAfterFlush(`answered ${word}`)
  } catch (error) {
    // An error here needn't be a bug. Clients choose the length of paths, so a line of the answer
    // may exceed the maximum length of a JavaScript string.
    if (error instanceof InvariantError) throw error
    connection.refuse(`${word} has no answer: ${String(error)}`)
  }
}
