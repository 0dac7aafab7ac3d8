/** The first file of a report, which says what is wrong and what is missing. */
import { formatDuration } from '../../lib/base/amounts.ts'
import { escapeName, escapeText } from '../../lib/base/escape-text.ts'
import {
  type CheckName,
  capitalize,
  type Finding,
  linesOf,
} from '../../lib/verdicts/findings/finding.ts'
import { describeRefusals } from '../../lib/verdicts/findings/refusals.ts'
import { type AdminAnswer, asList, asNumber, asText } from '../../lib/wire/status/admin-answers.ts'
import { isRoutineElection } from '../../lib/wire/status/apache-sentences.ts'
import { nameOf } from '../status/status-findings.ts'
import type { ReportEvidence, ReportSubject } from './evidence.ts'
import { redactText } from './redact.ts'

const RECENT_MS: number = 15 * 60_000
const EVENTS_MAX = 5
const FACTS_MAX = 300
const FRAMES_MAX = 3
const CLOCK_SKEW_MS: number = 2 * 60_000
/** The rates per second from which a single client is worth mentioning. */
const HEAVY = { requests: 500, bytes: 250_000 }
/** The warnings of `zk doctor` that are about a lasting setup, and don't explain an incident. */
const ADVICE: ReadonlySet<CheckName> = new Set(['purging', 'root-acl', 'root-create', 'force-sync'])

const CONTENTS = `This archive has no passwords, keys, audit log or znode data, and sessions have aliases
instead of their ids. It does have host names, IP addresses, file paths and user names, and the
paths of busy, large and slow znodes. In the logs of other programs, only obvious secrets can be
hidden. Read the archive before you publish it.`

export function summaryText(evidence: ReportEvidence, title: string, nowMs: number): string {
  const { diagnosis, gaps, history, overview, subjects } = evidence
  const isAdvice = ({ level, check }: Finding): boolean => level === 'warning' && ADVICE.has(check)
  const wrong = [
    ...diagnosis.findings
      .filter(each => !isAdvice(each))
      .map(finding => [...linesOf(finding), finding.remedy].filter(Boolean)),
    ...(evidence.isLate ? ['The time limit was reached, so this list may be incomplete.'] : []),
  ]
  const missing = [...gaps, ...diagnosis.unchecked.map(text => `zk doctor left out ${text}`)]
  const sorted = [...subjects].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
  const incomplete = gaps.length === 0 ? '' : ', but some parts could not be collected'
  const sections = [
    title,
    listOf(
      'What is wrong',
      wrong,
      overview === undefined
        ? 'Nothing could be checked.'
        : `Nothing was found in what could be checked${incomplete}.`,
    ),
    listOf('The last 15 minutes', [
      ...sorted.flatMap(each => recentEvents(each, nowMs)),
      ...recentCrashes(evidence),
      ...recentRefusals(evidence),
      ...history,
    ]),
    listOf('What could not be collected', missing, 'Everything was collected.'),
    listOf(
      'Other warnings',
      diagnosis.findings.filter(isAdvice).map(({ text }) => text),
    ),
    overview === undefined ? '' : escapeText(overview),
    CONTENTS,
  ]
  return redactText(sections.filter(Boolean).join('\n\n'))
}

/** An item is one line, or several. */
function listOf(
  heading: string,
  items: readonly (string | readonly string[])[],
  ifEmpty?: string,
): string {
  if (items.length === 0 && ifEmpty === undefined) return ''
  const texts = items.map(item =>
    [item]
      .flat()
      .map(line => escapeName(line))
      .join('\n  '),
  )
  const lines = [...new Set(texts)].map(text => `- ${text}`)
  return [`${heading}:`, ...(lines.length === 0 ? [`- ${ifEmpty}`] : lines)].join('\n')
}

function recentCrashes({ status }: ReportEvidence): readonly string[] {
  return (status?.members ?? []).flatMap(member => {
    const { length } = (member.troubles?.crashes ?? []).filter(({ agoMs }) => agoMs < RECENT_MS)
    const times = length === 1 ? 'once' : `${length} times`
    return length === 0 ? [] : [`${capitalize(nameOf(member))} crashed or was killed ${times}.`]
  })
}

function recentRefusals({ status }: ReportEvidence): readonly string[] {
  return (status?.members ?? []).flatMap(member =>
    (member.troubles?.refusals ?? []).flatMap(
      series => describeRefusals(nameOf(member), series) ?? [],
    ),
  )
}

/** Parses a line of a member or the operator. The journal's priority may precede it. */
export function logEntry(line: string): AdminAnswer | undefined {
  const text = line.replace(/^<\d>/, '')
  try {
    return text.startsWith('{"ts"') ? (JSON.parse(text) as AdminAnswer) : undefined
  } catch {
    return undefined
  }
}

/** Judge times by the member's own clock, which may differ from ours. */
function clockOf({ process }: ReportSubject, nowMs: number): number {
  return Date.parse(asText(process?.['time']) ?? '') || nowMs
}

function entriesSince({ logLines }: ReportSubject, sinceMs: number): AdminAnswer[] {
  return [...logLines]
    .map(logEntry)
    .filter(entry => entry !== undefined)
    .filter(({ ts }) => Date.parse(String(ts)) >= sinceMs)
    .sort((a, b) => String(a['ts']).localeCompare(String(b['ts'])))
}

function recentEvents(subject: ReportSubject, nowMs: number): string[] {
  const { name, process, busiest, logLines, expiries, folder } = subject
  const ownMs = clockOf(subject, nowMs)
  const isRecent = (atMs: number): boolean => ownMs - atMs < RECENT_MS
  const entries = entriesSince(subject, ownMs - RECENT_MS)
  const [load = 0] = asList(process?.['machine_load'], asNumber)
  const cores = Number(process?.['machine_cores'])
  const left = entries.findLast(
    ({ event, role, reason }) =>
      event === 'role' && role === 'looking' && !isRoutineElection(reason),
  )
  const upMs = 1000 * (asNumber(process?.['uptime_seconds']) ?? Number.POSITIVE_INFINITY)
  const starts = entries.filter(({ event }) => event === 'starting').length
  const expired = expiries.filter(({ time }) => isRecent(Number(time)))
  const fatal = [...logLines].findLast(line => line.startsWith('FATAL ERROR'))
  const skewMs = Math.abs(ownMs - nowMs)
  return [
    starts > 1 && `${name} has started ${starts} times.`,
    starts <= 1 && upMs < RECENT_MS && `${name} started ${formatDuration(upMs)} ago.`,
    fatal !== undefined && `${name} has this crash in its log (${folder}): ${fatal}`,
    left !== undefined &&
      `${name} last lost its role at ${String(left['ts']).slice(11, 19)}: ${String(left['reason'])}`,
    load > 2 * cores &&
      `${name} is on a machine with a load of ${Math.round(load)} on ${cores} cores.`,
    skewMs > CLOCK_SKEW_MS && `${name} has a clock that differs by ${formatDuration(skewMs)}.`,
    isHeavy(busiest) &&
      `${name} has a busy client (${folder}/top.json): ${JSON.stringify(busiest)}`,
    expired.length > 0 &&
      `${name} expired ${expired.length} sessions (${folder}/expiries.json). The latest: ${asText(
        expired
          .slice()
          .sort((a, b) => Number(a['time']) - Number(b['time']))
          .at(-1)?.['why'],
      )}`,
    ...warningsOf(entries).map(text => `${name} logged ${text}`),
  ].filter(text => text !== false)
}

function isHeavy(client: AdminAnswer | undefined): boolean {
  return Number(client?.['requests']) >= HEAVY.requests || Number(client?.['bytes']) >= HEAVY.bytes
}

/** Describes the latest kinds of warnings and errors, each with its last example. */
function warningsOf(entries: readonly AdminAnswer[]): string[] {
  const kinds = new Map<unknown, { readonly count: number; readonly last: AdminAnswer }>()
  for (const last of entries) {
    if (last['level'] !== 'warn' && last['level'] !== 'error') continue
    // All warnings about zoo.cfg have the same event.
    const kind = last['warning'] ?? last['event']
    const count = (kinds.get(kind)?.count ?? 0) + 1
    kinds.delete(kind)
    kinds.set(kind, { count, last })
  }
  const all = [...kinds.values()].reverse()
  const errorsFirst = ['error', 'warn'].flatMap(level =>
    all.filter(each => each.last['level'] === level),
  )
  return errorsFirst.slice(0, EVENTS_MAX).map(({ count, last }) => {
    const { ts, level: _level, event, stack, ...facts } = last
    const when = `${count > 1 ? `${count} times, last ` : ''}at ${String(ts).slice(11, 19)}`
    const details = JSON.stringify(facts).slice(0, FACTS_MAX)
    return `"${String(event)}" ${when}${details === '{}' ? '' : `: ${details}`}${formatStackFrames(stack)}`
  })
}

/** Formats the innermost frames of a stack, which is a list of frames or the text of an error. */
export function formatStackFrames(stack: unknown): string {
  const all = typeof stack === 'string' ? stack.split(/\n +at /).slice(1) : asList(stack, asText)
  return all.length === 0 ? '' : ` in ${all.slice(0, FRAMES_MAX).join(', called by ')}`
}
