/** How V8 is tuned for a member. */

/** Returns the flags. `limitCores` is the container's CPU limit, or Infinity if there is none. */
export function v8Flags(limitCores: number): readonly string[] {
  return [
    // Few objects survive a young collection here. Waking helper threads costs more than they save
    // (7% of the CPU time of a `setData`).
    '--no-parallel-scavenge',
    // While the young generation is small, the writes in flight look long-lived to V8. V8 would
    // then allocate later writes in the old generation, where they keep the young objects that they
    // refer to alive. Young collections would take 20 ms instead of 1.
    '--no-allocation-site-pretenuring',
    `--invocation-count-for-turbofan=${callsBeforeOptimizing(limitCores)}`,
  ]
}

/**
 * Returns how often a function is called before V8 optimizes it. Much of the write path runs only
 * once for a batch. V8's default of 3,000 calls optimizes that code late, which costs about a tenth
 * of the CPU time of a write in the benchmark.
 *
 * But without a spare core, the compiler's threads use up the container's CPU quota while clients
 * are waiting. Early optimization then takes half of the CPU time of a traffic spike.
 */
function callsBeforeOptimizing(limitCores: number): number {
  return limitCores > 1 ? 500 : 30_000
}
