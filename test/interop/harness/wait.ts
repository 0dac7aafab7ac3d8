/** Waiting with a timeout, so that a test that hangs fails with a reason. */
import { setTimeout as pause } from 'node:timers/promises'

/** Only for tests whose subject is the passing of time. */
export { pause }

/** How long a test waits for something that should happen at once. */
export const WAIT_MS = 10_000
/** An emulated machine gets so many times as long for everything. */
const SLOWNESS = Number(process.env['ZKCLUSTER_SLOWNESS'] ?? 1)

/**
 * Resolves like the promise. After `timeoutMs`, rejects with an error that names what did not
 * happen.
 */
export async function within<T>(
  promise: Promise<T>,
  what: string,
  timeoutMs: number = WAIT_MS,
): Promise<T> {
  const { promise: late, reject } = Promise.withResolvers<never>()
  const alarm = setTimeout(
    () => reject(new Error(`${what}: not within ${timeoutMs} ms`)),
    timeoutMs * SLOWNESS,
  )
  try {
    return await Promise.race([promise, late])
  } finally {
    clearTimeout(alarm)
  }
}

/**
 * Repeats `ask` until it returns a value. Only for states that are not announced: messages from a
 * server are awaited, not polled.
 */
export async function poll<T>(
  what: string,
  ask: () => Promise<T | undefined>,
  timeoutMs: number = WAIT_MS,
  intervalMs: number = 20,
): Promise<T> {
  const endMs = performance.now() + timeoutMs * SLOWNESS
  for (;;) {
    const answer = await ask()
    if (answer !== undefined) return answer
    if (performance.now() > endMs) throw new Error(`${what}: not within ${timeoutMs} ms`)
    await pause(intervalMs)
  }
}

/** Polls until `isSo` returns true. */
export async function until(
  what: string,
  isSo: () => boolean | Promise<boolean>,
  timeoutMs?: number,
  intervalMs?: number,
): Promise<void> {
  await poll(what, async () => (await isSo()) || undefined, timeoutMs, intervalMs)
}
