/**
 * Prints and parses the file `lineage`, which records a member's recent epochs and its last
 * recovery (disk.md "Files of zkcluster").
 */
import { ADLER_START, adler32 } from '../../../lib/base/adler32.ts'
import type {
  Lineage,
  RecoveryDecision,
  RecoveryScope,
  Term,
} from '../../../lib/wire/disk-report.ts'
import { epochOf, hex, makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'

/**
 * Returns the text of the file `lineage`. Each `term` line holds the last zxid of one epoch. For
 * the newest epoch, the zxid is written with the counter 0, because the real last zxid can be read
 * from the transaction log. The field after the time is unused.
 */
export function printLineage({ terms, recovery }: Lineage): string {
  const lines = terms.map(({ last, timeMs, headerChecksum = '' }, at) => {
    const end = at === terms.length - 1 ? makeZxid(epochOf(last), 0) : last
    return `term ${hex(end)} ${timeMs} 0 ${headerChecksum}`.trimEnd()
  })
  if (recovery !== undefined) {
    const { epoch, timeMs, replaced, voters, observers, scope } = recovery
    const lists = [replaced.map(hex), voters, observers].map(list => list.join(',') || '-')
    lines.push(`recovery ${epoch} ${timeMs} ${lists.join(' ')}`)
    if (scope !== undefined) {
      lines.push(`scope ${scope.closings} ${scope.cutOffAt} ${scope.heard ?? '-'}`)
    }
  }
  return [...lines, sealOf(lines)].join('\n')
}

/** Parses the file, and skips unknown kinds of lines. Returns undefined if the text is damaged. */
export function parseLineage(text: string): Lineage | undefined {
  const lines = text.trim().split(/\r?\n/)
  if (lines.pop() !== sealOf(lines)) return undefined
  const terms: Term[] = []
  let recovery: RecoveryDecision | undefined
  for (const [kind, ...fields] of lines.map(line => line.split(' '))) {
    if (kind === 'term') terms.push(parseTerm(fields))
    else if (kind === 'recovery') recovery = parseRecovery(fields)
    else if (kind === 'scope' && recovery !== undefined) {
      recovery = { ...recovery, scope: parseScope(fields) }
    }
  }
  return { terms, recovery }
}

function parseTerm([last = '', timeMs, , headerChecksum]: readonly string[]): Term {
  const term = { last: zxid(BigInt(last)), timeMs: Number(timeMs) }
  return headerChecksum === undefined ? term : { ...term, headerChecksum: Number(headerChecksum) }
}

function parseRecovery([
  epoch,
  timeMs,
  replaced,
  voters,
  observers,
]: readonly string[]): RecoveryDecision {
  return {
    epoch: Number(epoch),
    timeMs: Number(timeMs),
    replaced: parseList(replaced).map(BigInt),
    voters: parseList(voters).map(Number),
    observers: parseList(observers).map(Number),
  }
}

function parseScope([closings, cutOffAt = '', heard = '-']: readonly string[]): RecoveryScope {
  const scope = { cutOffAt: zxid(BigInt(cutOffAt)), closings: Number(closings) }
  return heard === '-' ? scope : { ...scope, heard: Number(heard) }
}

function parseList(text = '-'): readonly string[] {
  return text === '-' ? [] : text.split(',')
}

function sealOf(lines: readonly string[]): string {
  const bytes = utf8Bytes(lines.join('\n'))
  return `adler32 ${adler32(ADLER_START, bytes, 0, bytes.length) >>> 0}`
}
