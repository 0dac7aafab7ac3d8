/** The option `--rate` of the commands that change many znodes. */
import type { SubtreeJob } from '../client/subtree/job.ts'
import { type PaceClock, WritePace } from '../client/subtree/write-pace.ts'
import { parseIntegerArgument } from './argument-values.ts'
import type { CommandArgs } from './command.ts'
import { type CommandOptions, valueOption } from './options.ts'

export const RATE_USAGE = '[--rate changes]'

/**
 * Without `--rate`, a subtree is copied or deleted at this many znodes per second. `zk` could go
 * several times as fast, but a member with 200 watchers of that subtree would then fall behind and
 * disconnect some of them (test/bench/results/imports.md).
 */
export const USUAL_RATE = 50_000
/** The number of znodes before that limit applies. Even a small member can keep so many events. */
export const UNPACED_COUNT = 50_000

export const RATE_OPTION: CommandOptions = {
  rate: valueOption(
    'changes',
    'makes at most this many changes per second, so that watchers can keep up; default: about 50,000',
  ),
}

/** Returns the job with the pace that `--rate` asks for. Throws CommandError if it is invalid. */
export function atRate<Job extends SubtreeJob & { readonly clock: PaceClock }>(
  job: Job,
  { values }: CommandArgs,
): Job {
  const rate = values.get('rate')
  if (rate === undefined) {
    return { ...job, usualPace: new WritePace(USUAL_RATE, job.clock, UNPACED_COUNT) }
  }
  return { ...job, pace: new WritePace(parseIntegerArgument('--rate', rate, 1), job.clock) }
}
