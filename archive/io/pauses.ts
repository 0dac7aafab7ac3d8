/** Waiting between attempts. */
import { setTimeout } from 'node:timers/promises'

/** Resolves early at `signal`. */
export async function pause(ms: number, signal?: AbortSignal): Promise<void> {
  await setTimeout(ms, undefined, { signal }).catch(() => undefined)
}
