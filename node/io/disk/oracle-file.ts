/** Reads the answer of an external oracle from a file (`oraclePath`). */
import { open } from 'node:fs/promises'
import type { Timers } from '../../../lib/base/ports.ts'

const YES = '1'.charCodeAt(0)

/**
 * Returns a function that reads the file and tells whether its first character is `1`. The function
 * never rejects. It returns false if the file is missing, or if its mount doesn't respond within
 * `limitMs`.
 */
export function fileOracle(path: string, timers: Timers, limitMs: number): () => Promise<boolean> {
  let isReading = false
  return async () => {
    // Allow only one read at a time. Each hanging read blocks a thread of Node.js's thread pool,
    // which writes to the transaction log need too.
    if (isReading) return false
    isReading = true
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const alarm = timers.after(limitMs, () => resolve(false))
    startsWithYes(path)
      .finally(() => (isReading = false))
      .then(resolve, () => resolve(false))
    return promise.finally(() => alarm.cancel())
  }
}

async function startsWithYes(path: string): Promise<boolean> {
  const file = await open(path)
  try {
    const { bytesRead, buffer } = await file.read(new Uint8Array(1), 0, 1, 0)
    return bytesRead === 1 && buffer[0] === YES
  } finally {
    await file.close()
  }
}
