/**
 * Every user of a machine can connect to the watchdog's socket. If the log isn't open to all, the
 * watchdog therefore encrypts it with the administrator's secret.
 */
import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto'

const CIPHER = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16

export function sealLog(lines: readonly string[], secret: string): string {
  const nonce = randomBytes(NONCE_BYTES)
  const cipher = createCipheriv(CIPHER, keyOf(secret), nonce)
  const body = [cipher.update(lines.join('\n')), cipher.final()]
  return Buffer.concat([nonce, ...body, cipher.getAuthTag()]).toString('base64')
}

/** Returns undefined if none of the secrets fits. */
export function unsealLog(text: string, secrets: readonly string[]): readonly string[] | undefined {
  const bytes = Buffer.from(text, 'base64')
  for (const secret of secrets) {
    try {
      const cipher = createDecipheriv(CIPHER, keyOf(secret), bytes.subarray(0, NONCE_BYTES))
      cipher.setAuthTag(bytes.subarray(-TAG_BYTES))
      const body = [cipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), cipher.final()]
      return Buffer.concat(body).toString().split('\n')
    } catch {
      // That secret belongs to another member.
    }
  }
  return undefined
}

function keyOf(secret: string): Buffer {
  return createHash('sha256').update(`log ${secret}`).digest()
}
