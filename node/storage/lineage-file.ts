/** The text of the file `lineage` (disk.md "Files of zkcluster"). */
import { ADLER_START, adler32 } from '../../lib/base/adler32.ts'
import type { Lineage, Recovery, Term } from '../../lib/wire/disk-report.ts'
import { epochOf, hex, makeZxid, zxid } from '../../lib/wire/ids.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'

/** The log tells where the newest term ends, so its counter is written as 0. */
export function printLineage({ terms, recovery }: Lineage): string {
  const lines = terms.map(({ last, timeMs, checksum }, at) => {
    const end = at === terms.length - 1 ? makeZxid(epochOf(last), 0) : last
    return `term ${hex(end)} ${timeMs} ${checksum}`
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

/** Undefined if the text is damaged. Lines of another kind are skipped. */
export function parseLineage(text: string): Lineage | undefined {
  const lines = text.trim().split(/\r?\n/)
  if (lines.pop() !== sealOf(lines)) return undefined
  const terms: Term[] = []
  let recovery: Recovery | undefined
  for (const [kind, first = '', time = '', ...rest] of lines.map(line => line.split(' '))) {
    const timeMs = Number(time)
    const [one = [], two = [], three = []] = rest.map(list => (list === '-' ? [] : list.split(',')))
    if (kind === 'term') terms.push({ last: zxid(BigInt(first)), timeMs, checksum: Number(one[0]) })
    if (kind === 'scope' && recovery !== undefined) {
      const scope = { cutOffAt: zxid(BigInt(time)), closings: Number(first) }
      recovery = {
        ...recovery,
        scope: one.length === 0 ? scope : { ...scope, heard: Number(one[0]) },
      }
    }
    if (kind !== 'recovery') continue
    const roles = { voters: two.map(Number), observers: three.map(Number) }
    recovery = { epoch: Number(first), timeMs, replaced: one.map(BigInt), ...roles }
  }
  return { terms, recovery }
}

function sealOf(lines: readonly string[]): string {
  const bytes = utf8Bytes(lines.join('\n'))
  return `adler32 ${adler32(ADLER_START, bytes, 0, bytes.length) >>> 0}`
}
