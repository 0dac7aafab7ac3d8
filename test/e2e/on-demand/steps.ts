/** Judges the autoscaler's steps under a steady load, by the figures that the members reported. */

export interface Sample {
  readonly seconds: number
  /** The mean utilization of the voters, and that of the busier StatefulSet. */
  readonly voterPercent: number
  readonly busiestPercent: number
  /** The number of observers that the pool asks for. */
  readonly replicas: number
}

/** The operator waits for 30 seconds, so a cause must have lasted for at least this long. */
const CAUSE_SECONDS = 20

/**
 * Describes each step that had no cause, or that went back the way the pool had come. A steady
 * load may need steps, because the machine's speed decides how much CPU time that load takes.
 */
export function wrongSteps(
  samples: readonly Sample[],
  { targetPercent, voters }: { readonly targetPercent: number; readonly voters: number },
): readonly string[] {
  const wrong: string[] = []
  let direction = 0
  for (const [i, { replicas: to, seconds }] of samples.entries()) {
    const from = samples[i - 1]?.replicas ?? to
    if (from === to) continue
    const before = samples.slice(0, i).filter(each => each.seconds >= seconds - CAUSE_SECONDS)
    const sum = before.reduce(
      (total, each) => total + (to > from ? each.busiestPercent : each.voterPercent),
      0,
    )
    const percent = Math.round(sum / before.length)
    const hasCause =
      to > from
        ? percent > targetPercent
        : (percent * (voters + from)) / (voters + to) < targetPercent
    const step = `the step from ${from} to ${to} observers at ${seconds} s`
    if (!hasCause) wrong.push(`${step} had no cause at ${percent} %`)
    if (Math.sign(to - from) === -direction) wrong.push(`${step} reverses the one before`)
    direction = Math.sign(to - from)
  }
  return wrong
}
