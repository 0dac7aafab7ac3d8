import type { Hash } from '../../../lib/base/ports.ts'

/**
 * Logins all have the same hash. Session passwords use SHA256, and must differ between secrets and
 * between sessions.
 */
export const SIMULATED_HASH: Hash = {
  digest: (algorithm, bytes) => {
    const digest = new Uint8Array(20)
    if (algorithm === 'SHA256') for (const [at, byte] of bytes.entries()) digest[at % 16]! ^= byte
    return digest
  },
}
