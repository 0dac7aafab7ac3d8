/** A connection to a server, plain or with TLS. */
import { connect as connectTcp, isIP, type OnReadOpts, type Socket } from 'node:net'
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect as connectTls,
  type TLSSocket,
} from 'node:tls'
import { plainErrorText } from '../../lib/base/tls-failure.ts'
import { type LinkFailure, linkFailureOfError } from '../../lib/wire/status/failure-kinds.ts'
import { saysNotAllowed, srvrMode } from '../../lib/wire/status/srvr.ts'
import type { Server, ServerMode } from '../strategy.ts'

/**
 * The TLS options of Node.js, such as `ca`, `cert`, `key`, `pfx`, `passphrase` and
 * `rejectUnauthorized`.
 */
export interface TlsOptions extends ConnectionOptions {
  /**
   * Called if Node.js does not trust the server's certificate. To refuse the certificate, return
   * the reason as a string. To accept it, return undefined. The client still checks that the
   * certificate was issued for the server's name.
   */
  readonly objectionTo?: ((socket: TLSSocket) => string | undefined) | undefined
}

/** The address of a server. */
type Place = Pick<Server, 'host' | 'port' | 'address' | 'name'>

export interface SocketHandler {
  readonly opened: (socket: Socket) => void
  /** The bytes are valid only during the call. */
  readonly received: (bytes: Uint8Array) => void
  /** Called exactly once, also after an error. */
  readonly closed: (reason: string, kind: LinkFailure) => void
}

/**
 * All sockets read into this one buffer. Reading them as Node.js streams would allocate a new
 * buffer for each read.
 */
const READ_BYTES = new Uint8Array(64 * 1024)

export function openSocket(
  server: Place,
  tls: TlsOptions | undefined,
  { opened, received, closed }: SocketHandler,
): Socket {
  const { address, port, name } = server
  const onread: OnReadOpts = {
    buffer: READ_BYTES,
    callback: length => {
      received(READ_BYTES.subarray(0, length))
      return true
    },
  }
  const to = { host: address, port, onread }
  const socket =
    tls === undefined
      ? connectTcp(to).once('connect', () => opened(socket))
      : openSecure(server, { ...tls, onread }, () => opened(socket))
  let reason = 'the server ended the connection'
  let kind: LinkFailure = 'closed'
  socket.setNoDelay(true)
  socket.on('error', error => {
    reason = plainErrorText(error)
    kind = linkFailureOfError(error)
  })
  socket.once('close', () => closed(`${name}: ${reason}`, kind))
  return socket
}

function openSecure(
  { host, address, port }: Place,
  tls: TlsOptions & { readonly onread: OnReadOpts },
  opened: () => void,
): Socket {
  const { objectionTo, ...options } = tls
  // Verify the certificate against the host name, because it isn't issued for the current IP
  // address.
  const name = isIP(host) === 0 ? { servername: host } : {}
  const to = { ...name, ...options, host: address, port }
  if (objectionTo === undefined) return connectTls(to).once('secureConnect', opened)
  const socket = connectTls({ ...to, rejectUnauthorized: false })
  return socket.once('secureConnect', () => {
    const error = socket.authorized ? undefined : errorOf(socket, tls, to.servername ?? address)
    if (error === undefined) opened()
    else socket.destroy(error)
  })
}

/**
 * Returns the reason to refuse a server's certificate, if any. It also checks the host name,
 * because Node.js skips that check for a certificate that it doesn't trust itself.
 */
function errorOf(
  socket: TLSSocket,
  { objectionTo, checkServerIdentity: check = checkServerIdentity }: TlsOptions,
  name: string,
): Error | undefined {
  const reason = objectionTo?.(socket)
  return reason === undefined
    ? check(name, socket.getPeerCertificate())
    : Object.assign(new Error(`certificate: ${reason}`), { code: 'CERT_REJECTED' })
}

const PROBE_MS = 2000
/**
 * The size limit for the answer to a four-letter word. It is enough for `mntr`, and for `cons` with
 * thousands of clients.
 */
const ANSWER_MAX_BYTES: number = 4 << 20

/**
 * The state that a server reports. `isServing` is also true if the server does not allow the
 * four-letter word `srvr`.
 */
export interface ServerProbeResult {
  readonly isServing: boolean
  readonly mode: ServerMode | undefined
}

/** Sends `srvr`, the four-letter word that servers answer by default. */
export async function probeServer(
  server: Place,
  tls: TlsOptions | undefined,
): Promise<ServerProbeResult> {
  const { text } = await askFourLetterWord(server, 'srvr', tls)
  const mode = srvrMode(text)
  return { isServing: mode !== undefined || saysNotAllowed(text), mode }
}

/**
 * Returns a server's answer to a four-letter word. If the server can't be reached, `text` is empty
 * and `reason` and `kind` say why.
 */
export async function askFourLetterWord(
  server: Place,
  word: string,
  tls: TlsOptions | undefined,
): Promise<{ readonly text: string; readonly reason: string; readonly kind: LinkFailure }> {
  return new Promise(resolve => {
    let text = ''
    const socket = openSocket(server, tls, {
      opened: socket => socket.write(word),
      received: bytes => {
        text += Buffer.from(bytes).toString('latin1')
        if (text.length > ANSWER_MAX_BYTES) socket.destroy()
      },
      closed: (reason, kind) => {
        clearTimeout(alarm)
        resolve({ text, reason, kind })
      },
    })
    const alarm = setTimeout(() => {
      const error = new Error(`no answer within ${PROBE_MS / 1000} seconds`)
      socket.destroy(Object.assign(error, { code: 'ETIMEDOUT' }))
    }, PROBE_MS)
  })
}
