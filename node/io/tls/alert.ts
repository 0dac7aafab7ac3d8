/**
 * Tells a client what is wrong with its certificate. Node.js lets OpenSSL finish the handshake
 * with any certificate, and has no function to send an alert. Without one, the client only sees a
 * closed connection. So this module builds the record itself.
 */
import { createCipheriv, createHmac } from 'node:crypto'

/** Alerts about a client's certificate (RFC 8446, 6.2). */
export const Alert = {
  badCertificate: 42,
  unsupportedCertificate: 43,
  certificateExpired: 45,
  unknownCa: 48,
} as const
export type AlertNumber = (typeof Alert)[keyof typeof Alert]

interface Suite {
  readonly hash: string
  readonly cipher: 'aes-128-gcm' | 'aes-256-gcm' | 'chacha20-poly1305'
  readonly keyBytes: number
}

const SUITES: ReadonlyMap<string, Suite> = new Map([
  ['TLS_AES_128_GCM_SHA256', { hash: 'sha256', cipher: 'aes-128-gcm', keyBytes: 16 }],
  ['TLS_AES_256_GCM_SHA384', { hash: 'sha384', cipher: 'aes-256-gcm', keyBytes: 32 }],
  ['TLS_CHACHA20_POLY1305_SHA256', { hash: 'sha256', cipher: 'chacha20-poly1305', keyBytes: 32 }],
])
const [ALERT, APPLICATION_DATA, FATAL] = [21, 23, 2]
const [IV_BYTES, TAG_BYTES] = [12, 16]

const SECRET_LINE = /^SERVER_TRAFFIC_SECRET_0 \S+ ([\da-f]+)/

/**
 * The secret that protects the server's data, from a line of a key log; undefined for other lines.
 */
export function serverSecretIn(line: Buffer): Buffer | undefined {
  const [, hex] = SECRET_LINE.exec(line.toString('latin1')) ?? []
  return hex === undefined ? undefined : Buffer.from(hex, 'hex')
}

/** A fatal alert as a record of TLS 1.2, before encryption begins (RFC 5246, 6.2.1 and 7.2). */
export function plainAlertRecord(alert: AlertNumber): Buffer {
  return Buffer.from([ALERT, 3, 3, 0, 2, FATAL, alert])
}

/**
 * A fatal alert as a record of TLS 1.3 (RFC 8446, 5.2 and 7.3). `sequence` is the number of server
 * records before it, below 256. Undefined for an unknown cipher suite.
 */
export function alertRecord(
  alert: AlertNumber,
  secret: Buffer,
  suiteName: string,
  sequence: number,
): Buffer | undefined {
  const suite = SUITES.get(suiteName)
  if (suite === undefined) return undefined
  const iv = expand(secret, suite.hash, 'iv', IV_BYTES)
  iv.writeUInt8(iv.readUInt8(IV_BYTES - 1) ^ sequence, IV_BYTES - 1)
  const content = Buffer.from([FATAL, alert, ALERT])
  const head = Buffer.from([APPLICATION_DATA, 3, 3, 0, content.length + TAG_BYTES])
  const key = expand(secret, suite.hash, 'key', suite.keyBytes)
  // The types of Node.js allow a tag length for only one kind of cipher.
  const cipher = createCipheriv(suite.cipher as 'chacha20-poly1305', key, iv, {
    authTagLength: TAG_BYTES,
  })
  cipher.setAAD(head, { plaintextLength: content.length })
  const sealed = Buffer.concat([cipher.update(content), cipher.final()])
  return Buffer.concat([head, sealed, cipher.getAuthTag()])
}

/** HKDF-Expand-Label without a context, for at most one block. */
function expand(secret: Buffer, hash: string, label: string, length: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`)
  const info = Buffer.concat([Buffer.from([0, length, name.length]), name, Buffer.from([0, 1])])
  return createHmac(hash, secret).update(info).digest().subarray(0, length)
}
