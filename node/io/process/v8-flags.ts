/** How V8 is tuned for a member. */

/**
 * Returns the V8 flags for a member. `limitCores` is the container's CPU limit, or Infinity if
 * there is none.
 */
export function v8Flags(limitCores: number): readonly string[] {
  return [
    // In a member, few objects survive a young-generation collection. Waking helper threads for
    // such a collection costs more than it saves (7% of the CPU time of a `setData`).
    '--no-parallel-scavenge',
    // While the young generation is small, the objects of pending writes look long-lived to V8.
    // Without this flag, V8 would then allocate the objects of later writes directly in the old
    // generation. Those objects would keep alive any young objects that they refer to.
    // Young-generation collections would take 20 ms instead of 1 ms.
    '--no-allocation-site-pretenuring',
    `--invocation-count-for-turbofan=${callsBeforeOptimizing(limitCores)}`,
  ]
}

/**
 * Returns how many times a function is called before V8 optimizes it. Much of the code for writes
 * runs just once per batch of writes. With V8's default of 3,000 calls, that code is optimized
 * late. In the benchmark, this delay accounts for about a tenth of a write's CPU time.
 *
 * However, early optimization needs a spare core. Without one, the compiler's threads use up the
 * container's CPU quota while clients are waiting. Compiling then takes half of the CPU time during
 * a traffic spike.
 */
function callsBeforeOptimizing(limitCores: number): number {
  return limitCores > 1 ? 500 : 30_000
}
