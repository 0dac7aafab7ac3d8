/** Lets seeds lower the constants in `limits/table.ts`. */
import { registerHooks } from 'node:module'
import { withAdjustableLimits } from '../limits/small-limits.ts'
import { LIMITS } from '../limits/table.ts'

const DECLARING_URL = import.meta.resolve('../limits/small-limits.ts')
const limitsByUrl = Map.groupBy(LIMITS, ({ file }) => import.meta.resolve(`../../../${file}`))

/**
 * Call this before the member's code is loaded. Node.js reads all static imports before it runs any
 * module, so import the simulator afterwards with `await import`.
 */
export function allowSmallLimits(): void {
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context)
      const limits = limitsByUrl.get(url)
      if (limits === undefined) return loaded
      const { source } = loaded
      const text = typeof source === 'string' ? source : new TextDecoder().decode(source)
      return { ...loaded, source: withAdjustableLimits(text, limits, DECLARING_URL) }
    },
  })
}
