/** Clock, random numbers and hashes from Node.js. */
import { createHash, randomInt } from 'node:crypto'
import type { ClientPorts } from '../driver.ts'
import { DIAGNOSTICS } from './diagnostics.ts'

export const SYSTEM_PORTS: Omit<ClientPorts, 'transport'> = {
  clock: { monotonicMs: () => performance.now() },
  timers: {
    after: (ms, callback) => {
      const timer = setTimeout(callback, ms)
      return { cancel: () => clearTimeout(timer) }
    },
    // Runs after the callbacks of all settled promises, and before the event loop continues.
    soon: callback => process.nextTick(callback),
  },
  // The random numbers must be cryptographically secure, because SASL nonces are made from them.
  random: { int: below => randomInt(below) },
  hash: { digest: (algorithm, bytes) => createHash(algorithm).update(bytes).digest() },
  diagnostics: DIAGNOSTICS,
}

/** Waits for the promise, but at most this long. */
export async function waitAtMost(ms: number, promise: Promise<unknown>): Promise<void> {
  let alarm: NodeJS.Timeout | undefined
  const late = new Promise(resolve => {
    alarm = setTimeout(resolve, ms)
  })
  await Promise.race([promise, late])
  clearTimeout(alarm)
}
