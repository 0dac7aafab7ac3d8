/**
 * Plans how an undo raises sequence counters. No request can set a counter, so raising one takes
 * many writes. But if a counter stays too low, the new entries of a queue sort before the restored
 * ones.
 */
import { unless } from '../client/persist.ts'
import type { Job } from '../client/subtree/job.ts'
import { mapMany } from '../client/subtree/requests.ts'
import { logBytesPerStep, sequenceOf } from '../client/subtree/sequence.ts'
import { shownName } from '../lib/base/shown.ts'
import { CommandError } from './errors.ts'
import { isNumbered } from './transfer.ts'
import { folderOf, type TransferPlan } from './transfer-plan.ts'

export interface CounterChange {
  readonly path: string
  readonly from: number
  readonly to: number
  /** An estimate of what raising the counter adds to the transaction log of each member. */
  readonly logBytes: number
  /** False if raising the counter would take more steps than the user allows. */
  readonly isRaised: boolean
  /** The highest number among the earlier sequential children, or -1 if there were none. */
  readonly highest: number
}

/**
 * If raising the counters adds fewer bytes than this to the transaction log, they aren't listed in
 * the plan. Nearly every parent has lost a few children, so listing all counters would bury the
 * rest of the plan.
 */
const NOTABLE_BYTES = 100_000

/**
 * Returns the counters that are lower now than in the earlier state. Those that are most expensive
 * to raise come first.
 */
export function counterChanges(
  plan: TransferPlan,
  chroot: string,
  stepsMax: number,
): readonly CounterChange[] {
  const highest = new Map<string, number>()
  for (const path of plan.states.keys()) {
    if (!isNumbered(path)) continue
    const parent = folderOf(path)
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

export function breaksOrder({ isRaised, from, highest }: CounterChange): boolean {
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

/** Describes the counters for the plan that the user sees. */
export function counterLines(
  changes: readonly CounterChange[],
  listedMax: number,
): readonly string[] {
  const raised = changes.filter(each => each.isRaised)
  const isNotable = logBytesOf(raised) >= NOTABLE_BYTES
  const lines = changes
    .filter(each => isNotable || !each.isRaised)
    .map(each => {
      const counter = `the sequence counter of ${shownName(each.path)}`
      if (each.isRaised) return `raise ${counter} from ${each.from} to ${each.to}`
      const effect = breaksOrder(each)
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

/**
 * Refuses an undo that would break the order of a queue. The user must allow that with an option
 * rather than by answering a question, because scripts are never asked.
 */
export function refuseBrokenOrder(changes: readonly CounterChange[]): void {
  const broken = changes.filter(breaksOrder)
  if (broken[0] === undefined) return
  const steps = broken.reduce((most, { from, to }) => Math.max(most, to - from), 0)
  const cost = costOf(changes.filter(({ from, to }) => to - from <= steps))
  throw new CommandError(
    `Nothing was changed, because restarting the sequence counter of ${shownName(broken[0].path)} would break the order of its children`,
    `add --counters ${steps} to keep the order, which ${cost}, or accept the new order with --restart-counters`,
  )
}

/**
 * Checks afterwards that the counters were raised. An ACL or a quota can keep a counter from being
 * raised, which the plan can't foresee.
 */
export async function verifyOrder({ zk }: Job, changes: readonly CounterChange[]): Promise<void> {
  const queues = changes.filter(({ from, highest }) => from <= highest)
  await mapMany(queues, async ({ path, highest }) => {
    const stat = await unless('noAuth', zk.exists(path))
    if (stat === undefined || sequenceOf(stat) > highest) return
    throw new CommandError(
      `The znodes are back, but new children of ${shownName(path)} will sort before the restored ones`,
      'let its ACL and quota permit creating and deleting a child, and repeat the command with --at and the zxid of this plan',
    )
  })
}
