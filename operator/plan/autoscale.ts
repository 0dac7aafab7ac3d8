/** Computes how many observers a pool needs, from connections and read latency. */
import type { ZkObservers } from '../api/objects.ts'
import { parseTime } from '../api/time.ts'
import { names } from '../desired/names.ts'
import type { Observed } from '../ports/observed.ts'

export interface Verdict {
  /** The new value of `replicas`. */
  readonly replicas: number
  /** How many observers would be enough now. */
  readonly wanted: number
  /** Since when fewer would be enough. */
  readonly lowSinceMs: number | undefined
  readonly connections: number
  readonly readLatencyMs: number | undefined
  readonly message: string
}

/** Below this fraction of the limit, latency no longer prevents a scale-down. */
const LOW_LATENCY_SHARE = 0.5

/** Undefined if the pool has no autoscaling. `status.autoscaling` is the only state. */
export function judge(observed: Observed, pool: ZkObservers): Verdict | undefined {
  const { autoscaling: limits, replicas: now } = pool.spec
  if (limits === undefined) return undefined
  const pods = observed.pods.filter(pod => pod.set === names.pool(pool.meta.name))
  const answers = pods.flatMap(pod => (pod.answer === undefined ? [] : [pod.answer]))
  const connections = answers.reduce((sum, answer) => sum + answer.connections, 0)
  const latencies = answers.flatMap(answer => answer.readLatencyMs ?? [])
  const readLatencyMs = latencies.length === 0 ? undefined : Math.max(...latencies)
  const clamp = (count: number): number =>
    Math.min(Math.max(count, limits.minReplicas), limits.maxReplicas)
  // Pods that wait for a node or for a quota have no clients.
  const running = pods.filter(pod => pod.address !== undefined)
  const isKnown =
    answers.length > 0 && running.every(pod => pod.isReady && pod.answer !== undefined)
  const isComplete = isKnown && answers.length === now
  const byConnections = Math.ceil(connections / limits.connectionsPerObserver)
  const latencyLimit = limits.readLatencyMs ?? Number.POSITIVE_INFINITY
  const isSlow = readLatencyMs !== undefined && readLatencyMs > latencyLimit
  const isLatencyLow =
    readLatencyMs === undefined || readLatencyMs <= latencyLimit * LOW_LATENCY_SHARE
  // Add no further observer for latency until the last one serves and its effect shows.
  const byLatency = isSlow && isComplete ? now + 1 : isLatencyLow ? 0 : now
  const wanted = clamp(Math.max(byConnections, byLatency))
  const facts = { wanted, connections, readLatencyMs }
  if (wanted > now) {
    const message =
      byLatency > byConnections
        ? `reads take ${readLatencyMs} ms`
        : `${connections} connections, ${limits.connectionsPerObserver} for each`
    return { ...facts, replicas: wanted, lowSinceMs: undefined, message }
  }
  if (now > limits.maxReplicas) {
    return { ...facts, replicas: limits.maxReplicas, lowSinceMs: undefined, message: 'maxReplicas' }
  }
  // A pool with silent members gives no load to judge by.
  if (wanted === now || !isKnown) {
    return { ...facts, replicas: now, lowSinceMs: undefined, message: 'enough' }
  }
  const since = parseTime(pool.status.autoscaling?.lowSince) ?? observed.nowMs
  const isLongEnough = observed.nowMs - since >= limits.scaleDownAfterSeconds * 1000
  return {
    ...facts,
    replicas: isLongEnough ? now - 1 : now,
    lowSinceMs: isLongEnough ? observed.nowMs : since,
    message: `${wanted} have sufficed for ${limits.scaleDownAfterSeconds} s`,
  }
}
