/** Presents the faults that would show at the next restart or crash as findings of `zk doctor`. */
import { isRefusedByFault, type StopVerdicts } from '../../lib/wire/ok-to-stop/verdict.ts'
import { hiddenFaults, type MemberStatus, stopGaps } from '../status.ts'
import type { DoctorFinding, DoctorReport } from './report.ts'

export function checkRestarts(
  stops: StopVerdicts | undefined,
  members: readonly MemberStatus[],
): DoctorReport {
  if (stops === undefined) return { findings: [], unchecked: [] }
  const findings = hiddenFaults(stops, members).map(({ kind, text, remedy }): DoctorFinding => {
    const held = stops.members
      .filter(member => isRefusedByFault(member) && member.reasons.some(each => each.text === text))
      .map(({ id }) => id)
    const isSaid = held.length === 0 || kind === 'start' || kind === 'lastCopy'
    return {
      // A member that is behind usually catches up by itself.
      level: held.length > 0 && kind !== 'behind' ? 'problem' : 'warning',
      check: 'restart',
      text: isSaid ? text : `${text} So member ${held.join(' or ')} must not stop.`,
      remedy,
    }
  })
  return { findings, unchecked: stopGaps(stops, members) }
}
