/** Where clients had a worse day on zkcluster than on Apache. */
import type { Report } from './clients.ts'

export interface Step
  extends Pick<Report, 'bystanders' | 'disconnected' | 'expired' | 'longestWaitMs'> {
  readonly name: string
  readonly failedProbes: number
  readonly failedReaders: number
}

export interface Outcome {
  readonly steps: readonly Step[]
  /** Why the day ended early: a refused request, lost data, a crash or a lasting outage. */
  readonly failure?: string
}

/** The Java client sleeps at random for up to a second per attempt, and once more per round. */
const WAIT_TOLERANCE_MS = 3000
const WAIT_TOLERANCE_FACTOR = 1.5

/** Compares the steps that both sides have finished. */
export function worseThan(apache: Outcome, ours: Outcome): readonly string[] {
  return ours.steps.flatMap((own, i) => {
    const theirs = apache.steps[i]
    return theirs === undefined ? [] : shortfalls(theirs, own).map(text => `${own.name}: ${text}`)
  })
}

function shortfalls(apache: Step, ours: Step): readonly string[] {
  const allowedWaitMs = apache.longestWaitMs * WAIT_TOLERANCE_FACTOR + WAIT_TOLERANCE_MS
  const measures = {
    'more disconnected clients': disconnectedShare(ours) > disconnectedShare(apache),
    'more expired sessions': ours.expired > apache.expired,
    'more failed probes': ours.failedProbes > apache.failedProbes,
    'more failed readers': ours.failedReaders > apache.failedReaders,
    'a longer wait': ours.longestWaitMs > allowedWaitMs,
  }
  return Object.entries(measures).flatMap(([text, isWorse]) => (isWorse ? [text] : []))
}

/** A share, because clients choose their member at random, so the sides differ in bystanders. */
function disconnectedShare({ disconnected, bystanders }: Step): number {
  return disconnected / Math.max(1, bystanders)
}

export function tableOf(apache: Outcome, ours: Outcome): readonly string[] {
  const { steps } = ours.steps.length > apache.steps.length ? ours : apache
  const row = (name: string, own: string, theirs: string): string =>
    `${name.padEnd(38)} ${own.padEnd(58)} ${theirs}`
  return [
    row('step', 'zkcluster', 'Apache'),
    ...steps.map(({ name }, i) => row(name, cellOf(ours.steps[i]), cellOf(apache.steps[i]))),
  ]
}

function cellOf(step: Step | undefined): string {
  if (step === undefined) return 'not finished'
  return [
    `${step.disconnected} of ${step.bystanders} disconnected`,
    `wait ${(step.longestWaitMs / 1000).toFixed(1)} s`,
    ...(step.expired > 0 ? [`${step.expired} expired`] : []),
    ...(step.failedProbes > 0 ? [`${step.failedProbes} probes failed`] : []),
    ...(step.failedReaders > 0 ? [`${step.failedReaders} readers failed`] : []),
  ].join(', ')
}
