/**
 * The accepted differences from Apache, with their reasons. Any other difference is a failure.
 * docs/reference/differences.md lists each of them under "Unusual requests". That page also has
 * many differences that the comparison doesn't exercise.
 */
import type { Entry } from './transcript.ts'

interface Allowed {
  readonly reason: string
  readonly applies: (apache: Entry, ours: Entry) => boolean
}

const ALLOWED: readonly Allowed[] = [
  {
    reason:
      'Apache answers a multiRead that contains a write with -5 and a body; we answer with -5 only',
    applies: (apache, ours) =>
      apache.step.includes('"multiRead"') &&
      withoutBody(apache.outcome[0]) === withoutBody(ours.outcome[0]),
  },
  {
    reason:
      'Apache accepts a null path in watch operations; we refuse it, because no node can have it',
    applies: (apache, ours) =>
      /"do":"(add|check|remove)Watch(es)?","path":null/.test(apache.step) &&
      (ours.outcome[0] ?? '').endsWith(' -5 '),
  },
]

function isAccepted(apache: Entry | undefined, ours: Entry | undefined): boolean {
  if (apache === undefined || ours === undefined) return false
  if (JSON.stringify(apache) === JSON.stringify(ours)) return true
  return ALLOWED.some(allowed => allowed.applies(apache, ours))
}

/** Describes the first difference that is not accepted. It often causes the later ones. */
export function firstDifference(
  apache: readonly Entry[],
  ours: readonly Entry[],
): string | undefined {
  const length = Math.max(apache.length, ours.length)
  const pairs = Array.from({ length }, (_, i) => ({ apache: apache[i], ours: ours[i] }))
  const found = pairs.filter(pair => !isAccepted(pair.apache, pair.ours))
  const [first] = found
  if (first === undefined) return undefined
  return (
    `${found.length} of ${apache.length} steps differ; the first:\n${first.apache?.step}\n` +
    `apache:\n  ${first.apache?.outcome.join('\n  ')}\nours:\n  ${first.ours?.outcome.join('\n  ')}`
  )
}

function withoutBody(outcome: string | undefined): string | undefined {
  return outcome?.replace(/^(\S+ \S+ -5) .*$/, '$1')
}
