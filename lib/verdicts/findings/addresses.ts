/** The findings about members whose own addresses keep the other members from connecting. */
import type { AddressTroubleKind, JoinTroubleKind } from '../../wire/status/failure-kinds.ts'
import type { StopReason } from '../ok-to-stop/reasons.ts'
import { capitalize, type Finding, inLines, joinNames } from './finding.ts'
import { distinctMembers, type EnsembleSigns, type MemberSigns } from './signs.ts'

export const ADDRESS_REMEDIES: Readonly<Record<AddressTroubleKind, string>> = {
  loopback:
    "Make the member's server.N line lead to its machine's real address, usually by correcting /etc/hosts, or set quorumListenOnAllIPs=true. Then restart that member.",
  ownPort:
    'If another program uses that port, stop it or choose another port. Otherwise correct the address in the server.N line.',
  other: 'Its log says more.',
}

/** What a member concludes if it merely sees that a port doesn't answer. */
const SYMPTOMS: ReadonlySet<JoinTroubleKind | undefined> = new Set([
  'loopback',
  'ownPort',
  'electionPort',
  'quorumPort',
])

/**
 * The members that are known to be unreachable because of their own addresses. A loopback address
 * counts only if something fails, because a tunnel or a sidecar may forward to it.
 */
export function misaddressedMembers(ensemble: EnsembleSigns): readonly MemberSigns[] {
  const { stops } = ensemble
  const members = distinctMembers(ensemble)
  const isAnyOut = members.some(({ joinTroubleKind }) => SYMPTOMS.has(joinTroubleKind))
  return members.filter(({ id, addressTrouble, addressTroubleKind }) => {
    if (addressTrouble === undefined) return false
    const isCalledInVain = stops?.faults.some(fault => isCallTo(fault, id)) === true
    return addressTroubleKind !== 'loopback' || isAnyOut || isCalledInVain
  })
}

function isCallTo({ kind, peer }: StopReason, id: number | undefined): boolean {
  return kind === 'connection' && peer === id
}

/** Whether a finding about addresses gives the real cause of a failed connection. */
export function isFaultOfAddress(fault: StopReason, ensemble: EnsembleSigns): boolean {
  return misaddressedMembers(ensemble).some(({ id }) => isCallTo(fault, id))
}

/** Whether a finding about addresses gives the real reason why a member cannot join. */
export function isOutByAddress(member: MemberSigns, ensemble: EnsembleSigns): boolean {
  return SYMPTOMS.has(member.joinTroubleKind) && misaddressedMembers(ensemble).length > 0
}

/** `levelOf` returns the level of the findings that this one replaces. */
export function addressFindings(
  ensemble: EnsembleSigns,
  levelOf: (out: readonly MemberSigns[], faults: readonly StopReason[]) => Finding['level'],
): readonly Finding[] {
  const members = misaddressedMembers(ensemble)
  if (members.length === 0) return []
  const out = distinctMembers(ensemble).filter(member => isOutByAddress(member, ensemble))
  const faults = ensemble.stops?.faults.filter(fault => isFaultOfAddress(fault, ensemble)) ?? []
  const names = capitalize(joinNames(out.map(({ name }) => name)))
  const lines = [
    ...members.map(
      ({ name, addressTrouble }) =>
        `The other members cannot connect to ${name}: ${addressTrouble}.`,
    ),
    ...members
      .filter(({ state, isVoter }) => state === 'serving' && isVoter)
      .map(
        ({ name }) =>
          `${capitalize(name)} still serves, but if it were elected, the other members could not follow it.`,
      ),
    ...(out.length === 0 ? [] : [`${names} cannot join the ensemble.`]),
  ]
  const remedies = new Set(
    members.map(each => ADDRESS_REMEDIES[each.addressTroubleKind ?? 'other']),
  )
  return [
    {
      level: levelOf(out, faults),
      check: 'quorum',
      ...inLines(lines),
      remedy: [...remedies].join(' '),
    },
  ]
}
