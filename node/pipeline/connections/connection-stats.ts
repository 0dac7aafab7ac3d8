/** The counters of one connection, which `cons` and the AdminServer show. */

export class ConnectionStats {
  received = 0
  sent = 0
  lastOperation: number | undefined = undefined
  lastCxid = -1
  lastZxid = 0n
  lastResponseAtMs = 0
  #latencyCount = 0
  #latencyTotalMs = 0
  #lastLatencyMs = 0
  #minLatencyMs = 0
  #maxLatencyMs = 0

  latencies(): Readonly<Record<`${'last' | 'min' | 'max' | 'average'}LatencyMs`, number>> {
    return {
      lastLatencyMs: this.#lastLatencyMs,
      minLatencyMs: this.#minLatencyMs,
      maxLatencyMs: this.#maxLatencyMs,
      averageLatencyMs: this.#latencyCount === 0 ? 0 : this.#latencyTotalMs / this.#latencyCount,
    }
  }

  reset(): void {
    Object.assign(this, new ConnectionStats(), { lastZxid: -1n })
    this.#latencyCount = 0
    this.#latencyTotalMs = 0
    this.#lastLatencyMs = 0
    this.#minLatencyMs = 0
    this.#maxLatencyMs = 0
  }

  observe(latencyMs: number): void {
    const whole = Math.max(0, Math.floor(latencyMs))
    if (this.#latencyCount === 0 || whole < this.#minLatencyMs) this.#minLatencyMs = whole
    if (whole > this.#maxLatencyMs) this.#maxLatencyMs = whole
    this.#latencyCount++
    this.#latencyTotalMs += whole
    this.#lastLatencyMs = whole
  }
}
