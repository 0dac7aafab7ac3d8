/** Puts verdicts into words. The text may quote files and other members, so callers escape it. */
import { type StopReason, stopSubject } from './reasons.ts'
import { isRefusedByFault, type StopVerdict, type StopVerdicts } from './verdict.ts'

const COSTS: Readonly<Record<StopVerdict['costs'][number], string>> = {
  data: 'data could be lost',
  writes: 'the others could not commit writes without it',
  member: 'it would not come back',
}

/** The answer in one sentence. `isAlone` is true if the ensemble has no other member. */
export function stopHeadline({ id, answer, costs }: StopVerdict, isAlone: boolean): string {
  const subject = stopSubject(id, isAlone)
  if (answer === 'yes') return `${subject} may stop.`
  if (answer === 'unknown') return `It is unknown whether ${subject.toLowerCase()} may stop.`
  const texts = costs.map(cost =>
    isAlone && cost === 'writes' ? 'writes would stop' : COSTS[cost],
  )
  return `${subject} may not stop, because ${texts.join(', and ')}.`
}

/** Lists the reasons, and gives a remedy after the last reason that it belongs to. */
export function reasonLines(reasons: readonly StopReason[]): readonly string[] {
  return [...new Set(reasons.map(({ remedy }) => remedy))].flatMap(remedy => [
    ...reasons.filter(reason => reason.remedy === remedy).map(({ text }) => text),
    `  ${remedy}`,
  ])
}

/** Names the members that a fault keeps from stopping, or returns undefined if there are none. */
export function refusalSummary({ members }: StopVerdicts): string | undefined {
  const ids = members.filter(isRefusedByFault).map(({ id }) => id)
  const [first, ...more] = ids
  if (first === undefined) return undefined
  const who =
    more.length === 0
      ? stopSubject(first, members.length === 1).toLowerCase()
      : `member ${ids.slice(0, -1).join(', ')} or ${ids.at(-1)}`
  return `It is not safe to stop ${who}.`
}
