/** Keeps the cache up to date, and reports each cluster that a change affects. */
import { setTimeout as pause } from 'node:timers/promises'
import { Backoff } from '../../lib/base/backoff.ts'
import type { Log } from '../../lib/base/ports.ts'
import { hasErrorReason } from '../../lib/kubernetes/errors.ts'
import { type Wake, wakesOf } from '../cache/wakes.ts'
import type { Change, WatchedObjects } from '../cache/watched-objects.ts'
import type { KubeClient } from './kube-client.ts'

/** `forbidden` is for watches that only save requests, and that the operator can do without. */
const PAUSE_MS = { first: 500, max: 15_000, forbidden: 600_000 } as const
/** A stream that lasted this long was healthy, even if a proxy has cut it off. */
const HEALTHY_MS = 30_000

interface WatchOptions {
  readonly client: KubeClient
  readonly log: Log
  readonly caches: readonly WatchedObjects[]
  readonly onWake: (wake: Wake) => void
  readonly signal: AbortSignal
}

/**
 * Watches until `signal` is aborted. A stream that ends normally is resumed where it stopped. After
 * a failure, its resource version may have expired, so the watch starts again by listing all
 * objects.
 */
export async function watchAll(options: WatchOptions): Promise<void> {
  await Promise.all(options.caches.map(cached => watchOne(options, cached)))
}

async function watchOne(options: WatchOptions, cached: WatchedObjects): Promise<void> {
  const { client, log, signal, onWake } = options
  const { source, namespace } = cached
  const { selector, kind, wakes } = source
  const report = (change: Change): void => {
    for (const wake of wakesOf(source, change)) onWake(wake)
  }
  const list = async (): Promise<string> => {
    const { items, version } = await client.snapshot(source, namespace, selector)
    for (const change of cached.replace(items)) report(change)
    return version
  }
  const backoff = new Backoff(PAUSE_MS.first, PAUSE_MS.max)
  let since: string | undefined
  while (!signal.aborted) {
    const beganMs = performance.now()
    let retryMs: number = PAUSE_MS.first
    try {
      if (since === undefined) {
        const listing = list()
        cached.listing = listing.catch(() => undefined)
        since = await listing
      }
      since = await client.watch(
        source,
        namespace,
        selector,
        (type, object) => report(cached.update(type, object)),
        signal,
        { since },
      )
      backoff.reset()
    } catch (error) {
      since = undefined
      cached.isWatching = false
      if (performance.now() - beganMs > HEALTHY_MS) backoff.reset()
      const isSpared = wakes.length === 0 && hasErrorReason(error, 'Forbidden')
      // Add jitter, so that the watches don't all list their objects at once when the API server is
      // available again.
      retryMs = isSpared ? PAUSE_MS.forbidden : Math.round(backoff.nextMs() * (1 + Math.random()))
      const facts = { kind, namespace, error: String(error), retryMs }
      if (isSpared) log.info('reading without a watch', facts)
      else if (!signal.aborted) log.warn('watch', facts)
    }
    await pause(retryMs, undefined, { signal }).catch(() => undefined)
  }
}
