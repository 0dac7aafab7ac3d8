/**
 * `zk backups` shows which states an archive can restore, and fails if the archive's newest state
 * can't be restored.
 */
import { writeFileSync } from 'node:fs'
import {
  type ArchiveCatalog,
  CLOCK_SKEW_MS,
  describeRestorableWindow,
  type Timeline,
} from '../../../archive/catalog.ts'
import {
  continuesTimeline,
  findReplacingTimeline,
  headTimelines,
} from '../../../archive/descent.ts'
import { ArchiveError, isDamageError } from '../../../archive/errors.ts'
import { verifyChain } from '../../../archive/io/archive-history.ts'
import { ChainCheck, findFaultInListing } from '../../../archive/io/chain-check.ts'
import { readHeader } from '../../../archive/io/objects.ts'
import { openStore } from '../../../archive/io/open-store.ts'
import { readCatalog } from '../../../archive/io/read-catalog.ts'
import { type ArchiveObject, objectKeyOf, snapshotOfCopy } from '../../../archive/object-names.ts'
import { futureDatesAdvice, lostOldestBackupsText } from '../../../archive/retention.ts'
import type { ObjectStore } from '../../../archive/store.ts'
import { timeText } from '../../../archive/target.ts'
import {
  matchingTimelines,
  newestTimeline,
  type TimelineChoice,
  timelineOwnerText,
} from '../../../archive/timeline-choice.ts'
import { formatDuration } from '../../../lib/base/amounts.ts'
import { escapeName, escapeText } from '../../../lib/base/escape-text.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import { memoryGuardedScope } from '../memory-guard.ts'
import { historyLocation, parseDurationOption, timelineChoiceOf } from './history-source.ts'

export async function runBackups(given: CommandArgs): Promise<CommandResult> {
  const maxAge = given.values.get('max-age')
  const verifies = given.flags.has('verify')
  const sinceMs =
    maxAge === undefined ? undefined : Date.now() - parseDurationOption('--max-age', maxAge)
  if (given.values.has('report') && (verifies || maxAge !== undefined)) {
    throw new CommandError('--report checks nothing', 'use --verify and --max-age without it')
  }
  const store = await openStore(given.words[0] ?? historyLocation(given), process.env)
  const catalog = await readCatalog(store)
  const choice = timelineChoiceOf(given)
  const report = given.values.get('report')
  if (report !== undefined) return reportLatest(catalog, choice, report)
  const lines: string[] = []
  const timelines = []
  for (const timeline of matchingTimelines(catalog, { timeline: choice.timeline })) {
    const problems = await problemsOf(store, catalog, timeline, verifies)
    timelines.push({ ...jsonOf(timeline), problems })
    lines.push(...linesOf(catalog, timeline), ...problems.map(problem => `  DAMAGED ${problem}`))
  }
  const { strays } = catalog
  const isDamaged = timelines.some(({ problems }) => problems.length > 0)
  lines.push(...strays.map(key => `no part of the archive: ${escapeName(key)}`))
  if (verifies && !isDamaged) lines.push('Every chain gives the right digests')
  const newest = await checkNewest(store, catalog, choice, sinceMs)
  return {
    text: escapeText([...lines, newest.message].join('\n')),
    json: { timelines, strays, newest },
    exitCode: isDamaged || !newest.healthy ? 1 : 0,
  }
}

/**
 * Writes which backup this owner could restore. It isn't checked, because a damaged backup still
 * shows that the ensemble had data.
 */
function reportLatest(
  { location, timelines }: ArchiveCatalog,
  { owner }: TimelineChoice,
  file: string,
): CommandResult {
  const isOwn = ({ header }: Timeline): boolean =>
    owner === undefined || (header?.owner ?? owner) === owner
  const head = headTimelines(timelines).findLast(isOwn)
  const json = { timeline: head?.name, time: head?.untilMs ? timeText(head.untilMs) : undefined }
  writeFileSync(file, JSON.stringify(json))
  const found = head === undefined ? 'no backup of this ensemble' : `the timeline ${head.name}`
  return { text: escapeName(`${location} holds ${found}`), json }
}

async function checkNewest(
  store: ObjectStore,
  catalog: ArchiveCatalog,
  choice: TimelineChoice,
  sinceMs: number | undefined,
): Promise<{ readonly healthy: boolean; readonly message: string }> {
  try {
    const head = newestTimeline(catalog, choice)
    const { owner = head.header?.owner } = choice
    if (choice.timeline === undefined && owner !== (head.header?.owner ?? owner)) {
      throw new ArchiveError(
        'target',
        `the archive belongs to ${timelineOwnerText(head)}, not to ${owner}`,
      )
    }
    const { timeline, untilMs: namedMs } = await new ChainCheck(store).run(catalog, head)
    // `namedMs` comes from the name of the newest object, and was read from the leader's clock. If
    // it is well after that object's upload time, the leader's clock was ahead, so use the upload
    // time instead. Otherwise the backup would look recent even after the uploads have stopped.
    const writtenMs = head.writtenMs || namedMs
    const untilMs = namedMs > writtenMs + CLOCK_SKEW_MS ? writtenMs : namedMs
    const state = `newest state is that of ${timeText(untilMs)}, in timeline ${timeline}`
    // If the store's clock was ahead too, no date shows whether the uploads have stopped.
    if (sinceMs !== undefined && untilMs > Date.now() + CLOCK_SKEW_MS) {
      return { healthy: false, message: `AGE UNKNOWN: ${futureDatesAdvice(untilMs)}` }
    }
    if (sinceMs === undefined || untilMs >= sinceMs)
      return { healthy: true, message: `The ${state}` }
    return {
      healthy: false,
      message: `TOO OLD: the ${state}; expected ${timeText(sinceMs)} or later`,
    }
  } catch (error) {
    if (!(error instanceof ArchiveError) || error.kind === 'store') throw error
    return { healthy: false, message: `NOT HEALTHY: ${error.message}` }
  }
}

function jsonOf({ name, header, windows, bytes }: Timeline): object {
  return {
    ...header,
    kind: header && 'timeline',
    timeline: name,
    bytes,
    windows: windows.map(({ copies, segments, last, fromMs, untilMs }) => ({
      from: timeText(fromMs),
      until: timeText(untilMs),
      fromZxid: hex(copies[0].zxid),
      untilZxid: hex(last),
      copies: copies.map(({ zxid, timeMs }) => ({ zxid: hex(zxid), time: timeText(timeMs) })),
      segments: segments.length,
    })),
  }
}

function linesOf(catalog: ArchiveCatalog, timeline: Timeline): readonly string[] {
  const { name, header, windows, objects, bytes } = timeline
  const cold = objects.filter(each => isCold(catalog, each)).length
  const replacement = findReplacingTimeline(catalog.timelines, name)
  const ending =
    replacement && !continuesTimeline(replacement, timeline) ? ', until a take-over' : ''
  const retention = header?.retentionMs ? `; retention ${formatDuration(header.retentionMs)}` : ''
  return [
    `timeline ${name}${originText(timeline)}`,
    ...windows.map(
      each =>
        `  ${describeRestorableWindow(each)}: ${each.copies.length} full copies, ${each.segments.length} segments`,
    ),
    `  ${bytes} bytes from ${timelineOwnerText(timeline)}${ending}${retention}`,
    ...(cold > 0 ? [`  ${cold} objects are in a cold storage class`] : []),
  ]
}

function isCold({ listed }: ArchiveCatalog, named: ArchiveObject): boolean {
  return listed.get(objectKeyOf(named))?.isCold === true
}

function originText({ header, follows }: Timeline): string {
  if (header?.parent === undefined) return ''
  const { cause, parent, began, firstZxid = parent.zxid } = header
  if (cause === 'gap') return `, after a GAP from ${parent.time} (${parent.zxid}) to ${began}`
  if (!follows.has(parent.timeline)) return `, of another history than ${parent.timeline}`
  const isBack = BigInt(firstZxid) < BigInt(parent.zxid)
  const dropped = isBack ? `; the ensemble WENT BACK from ${parent.zxid} to ${firstZxid}` : ''
  return `, the successor of ${parent.timeline}${dropped}`
}

async function problemsOf(
  store: ObjectStore,
  catalog: ArchiveCatalog,
  timeline: Timeline,
  verifies: boolean,
): Promise<readonly string[]> {
  const { name, header, windows, holes, objects } = timeline
  const faults = [
    ...objects,
    ...windows.flatMap(({ copies }) => copies.map(snapshotOfCopy)),
  ].flatMap(each =>
    isCold(catalog, each) ? [] : (findFaultInListing(catalog, each)?.message ?? []),
  )
  const problems = new Set([...holes, ...faults])
  const loss = lostOldestBackupsText(timeline, header, Date.now())
  if (loss !== undefined && headTimelines(catalog.timelines).includes(timeline)) problems.add(loss)
  const note = (error: unknown): void => {
    if (!isDamageError(error)) throw error
    problems.add(error.message)
  }
  if (header === undefined) await readHeader(store, { kind: 'header', timeline: name }).catch(note)
  for (const window of verifies ? windows : []) {
    for (const copy of window.copies) {
      await verifyChain(store, window, copy, memoryGuardedScope()).catch(note)
    }
  }
  return [...problems]
}
