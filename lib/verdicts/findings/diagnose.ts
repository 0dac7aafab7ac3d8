/** Turns what a tool has seen into findings. A cause comes before its consequences. */

import {
  DELAY_REMEDIES,
  type DelayFinding,
  describeDelayFinding,
  isCutLink,
  mergedFindings,
} from '../../wire/status/slow-members.ts'
import type { StopReason } from '../ok-to-stop/reasons.ts'
import { isRefusedByFault, type StopVerdicts } from '../ok-to-stop/verdict.ts'
import { addressFindings, isFaultOfAddress, misaddressedMembers } from './addresses.ts'
import { listFindings, separateFinding } from './comparison.ts'
import {
  type Diagnosis,
  type Finding,
  inLines,
  isProblem,
  joinNames,
  mergeDiagnoses,
} from './finding.ts'
import {
  levelOfAbsence,
  loadFindings,
  memberFailures,
  memberWarnings,
  quotedWarnings,
} from './members.ts'
import { refusalFindings } from './refusals.ts'
import { crashFindings, roleLossFindings } from './setbacks.ts'
import type { EnsembleSigns } from './signs.ts'

export interface EnsembleDiagnosis extends Diagnosis {
  /** The one of the findings that says that writes fail, or that this is unknown. */
  readonly outage: Finding | undefined
}

export function diagnose(ensemble: EnsembleSigns): EnsembleDiagnosis {
  const { split, stops, difference = stops?.difference } = ensemble
  const faults = hiddenFaults(ensemble)
  const delays = delayFindings(ensemble, faults)
  const outage = split === undefined ? outageOf(ensemble) : splitFinding(split, ensemble)
  const crashes = crashFindings(ensemble)
  const causes = [
    ...addressFindings(ensemble, (out, replaced) =>
      restartFindings(replaced, ensemble.stops).some(isProblem)
        ? 'problem'
        : levelOfAbsence(out, ensemble),
    ),
    ...crashes,
    ...listFindings(difference, stops),
    ...memberFailures(ensemble),
    ...loadFindings(ensemble, delays.length > 0),
    ...delays,
    ...memberWarnings(ensemble),
    ...restartFindings(
      faults.filter(fault => !isFaultOfAddress(fault, ensemble)),
      ensemble.stops,
    ),
    // The followers of a leader that crashes lose their roles too.
    ...(crashes.length > 0 ? [] : roleLossFindings(ensemble)),
    ...refusalFindings(ensemble),
  ]
  const all = split === undefined ? [causes, outage ?? []] : [outage ?? [], causes]
  return { ...mergeDiagnoses([{ findings: all.flat(), unchecked: [] }]), outage }
}

export function reportedSplitText(witness: string, report: string): string {
  return `There are two ensembles. ${witness} says: ${report}.`
}

export function standaloneText(server: string): string {
  return (
    `The members are split into two ensembles: ${server} runs standalone, and accepts ` +
    'writes of its own. Stop it. Then see docs/troubleshooting/split-brain.md#a-standalone-server.'
  )
}

const SPLIT_REMEDY =
  'If both sides keep serving, you must choose one of them, and the other side loses its writes.'

function splitFinding(text: string, { separate }: EnsembleSigns): Finding {
  if (separate !== undefined) return separateFinding(separate)
  return { level: 'problem', check: 'quorum', text, remedy: SPLIT_REMEDY }
}

/** False if the voters that didn't answer may be a quorum that only we can't reach. */
export function isLossOfQuorumCertain({ members }: Pick<EnsembleSigns, 'members'>): boolean {
  const states = new Set(members.map(({ state }) => state))
  return states.has('out') || (states.has('serving') && !states.has('closing'))
}

function outageOf(ensemble: EnsembleSigns): Finding | undefined {
  const { hasQuorum, stops, members, isComplete } = ensemble
  const problem = (text: string, remedy: string): Finding => {
    return { level: 'problem', check: 'quorum', text, remedy }
  }
  if (hasQuorum) {
    const text =
      members.length === 1
        ? 'Writes fail, because the server cannot write to its disk.'
        : 'Writes fail, because too few of the voters can write to their disks.'
    return stops?.canCommit === false ? problem(text, '') : undefined
  }
  if (!isLossOfQuorumCertain(ensemble)) {
    return problem('It is unknown whether there is a quorum, because too few members answer.', '')
  }
  const voters = members.filter(({ isVoter }) => isVoter)
  const remedyIf = (isSo: boolean, remedy: string): string | undefined =>
    isSo ? remedy : undefined
  return problem(
    isComplete
      ? 'No quorum was found, so clients cannot write.'
      : 'No quorum was found among the members that are known.',
    remedyIf(stops?.faults.some(({ kind }) => kind === 'lastCopy') === true, '') ??
      remedyIf(
        voters.every(({ refusal }) => refusal !== undefined),
        'The members are waiting for you to recover the ensemble.',
      ) ??
      remedyIf(
        voters.some(({ diskTrouble }) => diskTrouble !== undefined),
        'Solve the disk problems before you restart any member.',
      ) ??
      remedyIf(
        voters.some(({ state }) => state === 'down' || state === 'silent'),
        'Bring back the members that are missing. If a majority of the disks is lost, run `zk recover` first.',
      ) ??
      remedyIf(misaddressedMembers(ensemble).length > 0, "Correct the members' addresses first.") ??
      [
        'The members are running, so check the connections between them, and read their logs.',
        // The finding about a member that cannot join has its quote.
        ...quotedWarnings(voters.filter(({ joinTrouble }) => joinTrouble === undefined)),
      ].join(' '),
  )
}

/** The faults that only the self-checks reveal, and not the members' roles or reports. */
function hiddenFaults({ stops, members, split }: EnsembleSigns): readonly StopReason[] {
  const isSaid = ({ kind, member }: StopReason): boolean => {
    const { diskTrouble, claimedId, state, isHeard } =
      members.find(({ id = 0 }) => id === member) ?? {}
    const isAboutDisk = kind === 'disk' || kind === 'lastCopy' || kind === 'behind'
    const isGone = ((state === 'down' || state === 'silent') && !isHeard) || claimedId !== undefined
    return kind === 'down' || isGone || (isAboutDisk && diskTrouble !== undefined)
  }
  return split === undefined ? (stops?.faults.filter(fault => !isSaid(fault)) ?? []) : []
}

/** Makes one finding of the faults that have the same remedy. */
function restartFindings(
  faults: readonly StopReason[],
  stops: StopVerdicts | undefined,
): readonly Finding[] {
  return [...new Set(faults.map(({ remedy }) => remedy))].map(remedy => {
    const own = faults.filter(fault => fault.remedy === remedy)
    const texts = own.map(({ text }) => text)
    const held = (stops?.members ?? [])
      .filter(
        each => isRefusedByFault(each) && each.reasons.some(({ text }) => texts.includes(text)),
      )
      .map(({ id }) => `member ${id}`)
    const { kind } = own[0]!
    const isPlain = held.length === 0 || kind === 'start' || kind === 'lastCopy'
    const lines = [...texts, ...(isPlain ? [] : [`So ${joinNames(held)} must not stop.`])]
    // A member that is behind usually catches up by itself.
    const level = held.length > 0 && kind !== 'behind' ? 'problem' : 'warning'
    return { level, check: 'restart', ...inLines(lines), remedy }
  })
}

function delayFindings(
  { members, stops }: EnsembleSigns,
  faults: readonly StopReason[],
): readonly Finding[] {
  const slow = mergedFindings(members.flatMap(member => member.slow ?? []))
  // The self-checks say more about a connection that can't be opened.
  const isTested = faults.some(({ kind }) => kind === 'connection')
  const isClosed = (finding: DelayFinding): boolean =>
    finding.kind === 'quorumPort' || isCutLink(finding)
  const findings = slow
    .filter(finding => !(isTested && isClosed(finding)))
    // A member keeps such a finding after its cause has gone, and the self-checks are newer.
    .filter(finding => !(isClosed(finding) && stops?.areQuorumPortsOpen === true))
    .map((finding): Finding => {
      const level = finding.kind === 'quorumPort' ? 'warning' : 'problem'
      const text = describeDelayFinding(finding)
      return { level, check: 'delays', text, remedy: DELAY_REMEDIES[finding.kind] }
    })
  const named = slow.filter(each => !isClosed(each)).map(({ member }) => member)
  const lossy = members.flatMap(({ id, lossyLinks = [] }) =>
    lossyLinks.map(other => [id ?? 0, other].sort((a, b) => a - b)),
  )
  return [...findings, ...lossFindings(lossy.filter(ends => !ends.some(id => named.includes(id))))]
}

function lossFindings(reported: readonly (readonly number[])[]): readonly Finding[] {
  const links = [...new Map(reported.map(ends => [ends.join(' and '), ends]))]
  if (links.length === 0) return []
  const common = links[0]![1].find(id => links.every(([, ends]) => ends.includes(id)))
  const isOfMember = links.length > 1 && common !== undefined
  const between = links.map(([name]) => `between members ${name}`).join(', and ')
  const text = isOfMember
    ? `The network of member ${common} loses packets.`
    : `Packets get lost ${between}.`
  return [
    {
      level: 'warning',
      check: 'delays',
      text: `${text} Each loss delays requests by 200 ms or more.`,
      remedy: DELAY_REMEDIES[isOfMember ? 'network' : 'link'],
    },
  ]
}
