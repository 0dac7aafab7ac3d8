/**
 * Lowers the limits of `table.ts` for one run. They are constants in the production code, so
 * `io/adjustable-limits.ts` turns them into variables while their modules are loaded.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { SeededRandom } from '../event-scheduler.ts'
import { LIMITS, type Limit } from './table.ts'

export type SmallLimits = ReadonlyMap<Limit, number>

/** The other files keep their limits, because a small limit can hide the path behind another. */
const LOWERED_PERCENT = 75

/** Each function sets a limit, and returns its previous value. */
const setters = new Map<string, (value: number) => number>()

/** Called by the code that `withAdjustableLimits` adds to a module. */
export function declareLimit(key: string, set: (value: number) => number): void {
  setters.set(key, set)
}

export function drawSmallLimits(random: SeededRandom): SmallLimits {
  const files = [...new Set(LIMITS.map(({ file }) => file))]
  const chosen = new Set(files.filter(() => random.chance(LOWERED_PERCENT)))
  const lowered = LIMITS.filter(({ file }) => chosen.has(file))
  return new Map(lowered.map(limit => [limit, random.pick(limit.small)]))
}

/** The limits apply to the whole thread, so it must play nothing else meanwhile. */
export async function withLimits<T>(limits: SmallLimits, play: () => Promise<T>): Promise<T> {
  const usual = setLimits(limits)
  try {
    return await play()
  } finally {
    setLimits(usual)
  }
}

function setLimits(limits: SmallLimits): SmallLimits {
  const previous = new Map<Limit, number>()
  for (const [limit, value] of limits) {
    const set = setters.get(keyOf(limit))
    invariant(set !== undefined, 'allowSmallLimits was called in time', () => ({
      limit: keyOf(limit),
    }))
    previous.set(limit, set(value))
  }
  return previous
}

/**
 * Returns the source of a module in which these constants are variables. All other code keeps its
 * position, so stack traces and coverage still match the file. `ownUrl` is the URL of this module.
 */
export function withAdjustableLimits(
  source: string,
  limits: readonly Limit[],
  ownUrl: string,
): string {
  let adjustable = `${source}\nimport { declareLimit } from '${ownUrl}'\n`
  for (const limit of limits) {
    const { name } = limit
    const declaration = new RegExp(`(?<=^(?:export )?)const(?= ${name}\\b)`, 'm')
    if (!declaration.test(source)) throw new Error(`${limit.file} has no constant ${name}`)
    const set = `value => { const old = ${name}; ${name} = value; return old }`
    adjustable = `${adjustable.replace(declaration, 'let  ')}declareLimit('${keyOf(limit)}', ${set})\n`
  }
  return adjustable
}

function keyOf({ file, name }: Limit): string {
  return `${file} ${name}`
}
