/**
 * Plans how an undo or a copy raises the sequence counters of parents to their original values. No
 * request can set a counter, so raising one takes many writes. But if a counter stays too low, new
 * sequential children sort before the restored ones, which breaks the order of a queue.
 */
import { ignoreErrorCode } from '../../client/retry.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { mapConcurrently } from '../../client/subtree/requests.ts'
import { logBytesPerStep, sequenceCounterOf } from '../../client/subtree/sequence.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { CommandError } from '../errors.ts'
import { hasSequenceSuffix } from './transfer.ts'
import { parentOrRoot, type TransferPlan } from './transfer-plan.ts'

export interface CounterChange {
  readonly path: string
  readonly from: number
  readonly to: number
  /** An estimate of what raising the counter adds to the transaction log of each member. */
  readonly logBytes: number
  /**
   * Whether the undo raises this counter. It doesn't if the counter must rise by more than the
   * limit that `--counters` sets.
   */
  readonly isRaised: boolean
  /**
   * The highest sequence number among the znode's children in the state being restored, or -1 if it
   * had no sequential children.
   */
  readonly highest: number
}

/**
 * The undo plan lists the raised counters only if raising them adds at least this many bytes to the
 * transaction log. Nearly every parent znode needs its counter raised by a little, so listing them
 * all would bury the rest of the plan.
 */
const NOTABLE_BYTES = 100_000

/**
 * Returns the sequence counters that are lower now than in the state that the undo restores. The
 * counters that are most expensive to raise come first.
 */
export function counterChanges(
  plan: TransferPlan,
  chroot: string,
  stepsMax: number,
): readonly CounterChange[] {
  const highest = new Map<string, number>()
  for (const path of plan.states.paths) {
    if (!hasSequenceSuffix(path)) continue
    const parent = parentOrRoot(path)
    const number = Number(path.slice(-10))
    // Skip a name whose number is at or above the parent's sequence counter. The counter can't have
    // produced that number, so it is probably a timestamp or an id.
    if (number >= (plan.counters.get(parent)?.wanted ?? 0)) continue
    highest.set(parent, Math.max(number, highest.get(parent) ?? -1))
  }
  return [...plan.counters]
    .filter(([, { wanted, reached }]) => wanted > reached)
    .map(([path, { wanted, reached }]) => ({
      path,
      from: reached,
      to: wanted,
      logBytes: (wanted - reached) * logBytesPerStep(chroot + path),
      isRaised: wanted - reached <= stepsMax,
      highest: highest.get(path) ?? -1,
    }))
    .sort((a, b) => b.logBytes - a.logBytes)
}

export function breaksSequenceOrder({ isRaised, from, highest }: CounterChange): boolean {
  return !isRaised && from <= highest
}

function logBytesOf(changes: readonly CounterChange[]): number {
  return changes.reduce((sum, { logBytes }) => sum + logBytes, 0)
}

function costOf(changes: readonly CounterChange[]): string {
  const megabytes = logBytesOf(changes) / 1e6
  const amount = megabytes < 0.1 ? 'less than 0.1' : `about ${megabytes.toFixed(1)}`
  return `writes ${amount} MB to the transaction log of each member`
}

/**
 * Returns the lines that describe the counter changes in the undo plan that is shown to the user.
 */
export function describeCounterChanges(
  changes: readonly CounterChange[],
  listedMax: number,
): readonly string[] {
  const raised = changes.filter(each => each.isRaised)
  const isNotable = logBytesOf(raised) >= NOTABLE_BYTES
  const lines = changes
    .filter(each => isNotable || !each.isRaised)
    .map(each => {
      const counter = `the sequence counter of ${escapeName(each.path)}`
      if (each.isRaised) return `raise ${counter} from ${each.from} to ${each.to}`
      const effect = breaksSequenceOrder(each)
        ? 'new sequential znodes will sort before the restored ones'
        : 'its numbers will be used again'
      return `restart ${counter} at ${each.from} instead of ${each.to}  (${effect})`
    })
  return [
    ...lines.slice(0, listedMax),
    ...(lines.length > listedMax ? [`and ${lines.length - listedMax} more counters`] : []),
    ...(isNotable ? [`Raising counters ${costOf(raised)}.`] : []),
  ]
}

export const DRY_RUN_REFUSAL =
  'A real run would change nothing, unless you raise --counters or add --restart-counters.'

/**
 * Refuses a plan after which new sequential znodes would sort before the restored ones. The user
 * can override this with an option. An interactive question wouldn't be enough, because `zk` asks
 * no questions when a script runs it.
 */
export function refuseBrokenOrder(changes: readonly CounterChange[]): void {
  const broken = changes.filter(breaksSequenceOrder)
  if (broken[0] === undefined) return
  const steps = broken.reduce((most, { from, to }) => Math.max(most, to - from), 0)
  const cost = costOf(changes.filter(({ from, to }) => to - from <= steps))
  throw new CommandError(
    `Nothing was changed, because restarting the sequence counter of ${escapeName(broken[0].path)} would break the order of its children`,
    `add --counters ${steps} to keep the order, which ${cost}, or accept the new order with --restart-counters`,
  )
}

/**
 * Checks afterwards that the sequence counters were raised. An ACL or a quota can forbid the writes
 * that raise a counter, and the plan can't foresee that. `howToRepeat` ends the advice.
 */
export async function verifySequenceOrder(
  { zk }: SubtreeJob,
  changes: readonly CounterChange[],
  howToRepeat: string,
): Promise<void> {
  const queues = changes.filter(({ from, highest }) => from <= highest)
  await mapConcurrently(queues, async ({ path, highest }) => {
    const stat = await ignoreErrorCode('noAuth', zk.exists(path))
    if (stat === undefined || sequenceCounterOf(stat) > highest) return
    throw new CommandError(
      `The znodes are written, but new children of ${escapeName(path)} will sort before them`,
      `let its ACL and quota permit creating and deleting a child, and repeat the command ${howToRepeat}`,
    )
  })
}
