/** Prints the result of `zk status`. */
import { escapeName } from '../../lib/base/escape-text.ts'
import { isLossOfQuorumCertain } from '../../lib/verdicts/findings/diagnose.ts'
import type { Finding } from '../../lib/verdicts/findings/finding.ts'
import { membersText } from '../../lib/verdicts/lists.ts'
import { formatFinding, formatGap } from '../doctor/report.ts'
import { formatTable } from '../table.ts'
import type { EnsembleStatus } from './status.ts'
import { diagnoseStatus, signsOf } from './status-findings.ts'

const HEAD = ['MEMBER', 'SERVER', 'ROLE', 'BEHIND', 'ZXID', 'CLIENTS', 'VERSION']

export function statusTable({ members }: EnsembleStatus): readonly string[] {
  const rows = members.map(({ id, server, role, behind, zxid, connections, version }) => {
    const cells = [id, server, role, behind, zxid, connections, version]
    return cells.map(cell => escapeName(String(cell ?? '-')))
  })
  return formatTable([HEAD, ...rows])
}

export function statusText(status: EnsembleStatus): string {
  const { findings, unchecked, outage } = diagnoseStatus(status)
  // The last line has the outage, and says if the list of members is incomplete.
  const gaps = unchecked.slice(status.gap === undefined ? 0 : 1)
  const isSaid = (finding: Finding): boolean => finding === outage && status.split === undefined
  return [
    ...statusTable(status),
    '',
    ...findings.filter(finding => !isSaid(finding)).map(formatFinding),
    ...gaps.map(formatGap),
    escapeName(quorumText(status, outage)),
  ].join('\n')
}

export function quorumText(status: EnsembleStatus, outage: Finding | undefined): string {
  const { voters, servingVoters, hasQuorum, margin, gap, split, members, stops } = status
  if (status.separate !== undefined) return 'These servers are not one ensemble.'
  if (split !== undefined) return 'The members are split into two ensembles.'
  if (hasQuorum && outage !== undefined) {
    if (members.length === 1) return outage.text
    return 'There is a quorum, but writes fail, because too few of its voters can write to their disks.'
  }
  if (!hasQuorum && !isLossOfQuorumCertain(signsOf(status))) {
    return `It is unknown whether there is a quorum, because too few members answer${gap === undefined ? '' : `; ${gap}`}.`
  }
  if (gap !== undefined)
    return `${hasQuorum ? 'There is a quorum' : 'No quorum was found'}; ${gap}.`
  const count = `${servingVoters} of ${voters} voters serve`
  if (!hasQuorum) {
    const missing = margin === undefined ? 'others' : `${-margin} more`
    return `No quorum: ${count}; writes need ${missing}. ${outage?.remedy}`
  }
  const hasUnreached = stops?.unreached.some(id => stops.voters.includes(id)) === true
  if (hasUnreached && servingVoters <= voters / 2)
    return `There is a quorum, although zk reaches only ${servingVoters} of ${voters} voters.`
  const isObserver = (id: number): boolean => members.some(each => each.id === id && !each.isVoter)
  const answers = stops?.members.filter(({ id }) => !isObserver(id)) ?? []
  const isCertain =
    !hasUnreached &&
    (status.sessionFailure ?? status.uncompared ?? status.unknownLists) === undefined &&
    members.every(({ unchecked }) => unchecked === undefined) &&
    answers.every(({ answer }) => answer !== 'unknown')
  const scope = isCertain ? '' : ', as far as could be checked'
  if (margin === undefined) return `Quorum: ${count}${scope}.`
  if (voters === 1) return `Quorum: ${count}${scope}; there is no other voter to replace it.`
  // Writes would continue without these, but "may fail" alone would contradict "must not stop".
  const lost = answers.flatMap(({ id, costs }) => (costs.includes('member') ? [id] : []))
  const but = lost.length === 0 ? '' : `, but ${membersText(lost)} would not come back`
  if (margin > 0) return `Quorum: ${count}; ${margin} of them may fail${scope}${but}.`
  // With weights or hidden faults, the ensemble may need only some of its voters.
  const spare = answers.filter(({ id, answer }) => answer === 'yes' && isServing(status, id))
  if (spare.length === 0)
    return `Quorum: ${count}; none of them may fail${hasUnreached ? scope : ''}.`
  return `Quorum: ${count}; only member ${spare.map(({ id }) => id).join(' or ')} may fail.`
}

function isServing({ members }: EnsembleStatus, id: number): boolean {
  return members.some(member => member.id === id && member.isServing)
}
