import { generateKeyPairSync } from 'node:crypto'

/**
 * The key file of a made-up service account. Outside Google's own domain, the library signs its
 * tokens itself, so this key never leads to a token service.
 */
export function googleKey(name: string): string {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  return JSON.stringify({
    type: 'service_account',
    client_email: `${name}@example.test`,
    private_key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    universe_domain: 'example.test',
  })
}
