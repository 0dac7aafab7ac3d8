/** Sends HTTP answers: short ones at once, long ones as fast as the client reads them. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http'
import type { TextPieces, TimeSlicer } from '../../../lib/base/time-slicer.ts'

interface Answer {
  readonly contentType: string
  readonly pieces: TextPieces
}

/**
 * Sends a complete response with a Content-Length header. Node.js leaves out the body for a HEAD
 * request.
 */
export function sendWholeAnswer(
  response: ServerResponse,
  status: number,
  headers: OutgoingHttpHeaders = {},
  body: Buffer = Buffer.alloc(0),
): void {
  // An unread body would block the next request on this connection.
  response.req.resume()
  response.writeHead(status, { ...headers, 'Content-Length': body.length }).end(body)
}

/**
 * A response that is shorter than this is sent in one piece with a Content-Length header, as Apache
 * ZooKeeper does.
 */
const SHORT_LENGTH = 64 << 10

/**
 * Sends a long answer piece by piece. Resolves when everything is sent or the connection has
 * closed. Rejects if a piece throws.
 */
export function sendAnswerInPieces(
  slices: TimeSlicer,
  response: ServerResponse,
  { contentType, pieces }: Answer,
): Promise<void> {
  // An unread body would block the next request on this connection.
  response.req.resume()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const text = pieces[Symbol.iterator]()
  const hasBody = response.req.method !== 'HEAD'
  const headers = { 'Content-Type': contentType }
  let made = ''
  const sendSlice = (): boolean => {
    if (response.destroyed) return false
    const slice = slices.take(text)
    made += slice.text
    if (!slice.isLast && !response.headersSent && made.length < SHORT_LENGTH) return true
    const bytes = Buffer.from(made)
    made = ''
    if (slice.isLast) {
      if (!response.headersSent) {
        response.writeHead(200, { ...headers, 'Content-Length': bytes.length })
      }
      response.end(hasBody ? bytes : undefined)
      return false
    }
    if (!response.headersSent) response.writeHead(200, headers)
    if (!hasBody) {
      response.end()
      return false
    }
    if (response.write(bytes)) return true
    response.once('drain', run)
    return false
  }
  const step = (): boolean => {
    try {
      return sendSlice()
    } catch (error) {
      reject(error)
      return false
    }
  }
  const run = (): void => slices.run(step)
  response.once('close', resolve)
  run()
  return promise
}
