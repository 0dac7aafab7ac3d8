/**
 * The voters that one member counts. Members and tools compare these lists. They have no addresses,
 * because those differ harmlessly between members, for example behind NAT.
 */

import type { Membership } from './config-string.ts'
import { hexDigits, type PeerId } from './ids.ts'
import { type QuorumRule, quorumRule } from './quorum-rule.ts'
import { type AdminAnswer, asList, asNumber, asText } from './status/admin-answers.ts'

export interface VoterList {
  readonly rule: QuorumRule
  /** The zxid of the reconfig that made the list, or 0 if it comes from zoo.cfg. */
  readonly version: bigint
  /** True if the member has reconfig turned off. Absent if that is unknown. */
  readonly isStatic?: boolean
}

/** The list of each member whose list is known. */
export type VoterLists = ReadonlyMap<PeerId, VoterList>

export function voterListOf(membership: Membership, isStatic?: boolean): VoterList {
  const list = { rule: quorumRule(membership), version: membership.version }
  return isStatic === undefined ? list : { ...list, isStatic }
}

/** Whether two rules have the same voters, weights and groups. */
export function isSameRule(a: QuorumRule, b: QuorumRule): boolean {
  return a === b || keyOf(a) === keyOf(b)
}

function keyOf({ voters, weights, groups }: QuorumRule): string {
  const parts = groups.map(group => group.join(':')).sort()
  return [voters.map(id => `${id}=${weights.get(id)}`), ...parts].join(' ')
}

export type VoterListFields = {
  readonly voters: readonly number[]
  /** One for each voter, in the same order. Like `groups`, it is absent for a simple majority. */
  readonly weights?: readonly number[]
  readonly groups?: readonly (readonly number[])[]
  readonly version: string
  readonly reconfig: boolean | null
}

export function voterListFields({ rule, version, isStatic }: VoterList): VoterListFields {
  const { voters, weights, groups, isHierarchical } = rule
  return {
    voters,
    ...(isHierarchical && { weights: voters.map(id => weights.get(id) ?? 1), groups }),
    version: hexDigits(version),
    reconfig: isStatic === undefined ? null : !isStatic,
  }
}

/** Reads what `voterListFields` has written. Returns undefined for anything else. */
export function readVoterList(value: unknown): VoterList | undefined {
  const fields = Object(value) as AdminAnswer
  const numbers = (list: unknown): readonly number[] => asList(list, asNumber)
  const [voters, weights] = [numbers(fields['voters']), numbers(fields['weights'])]
  const version = asText(fields['version']) ?? ''
  if (voters.length === 0 || !/^[0-9a-f]{1,16}$/.test(version)) return undefined
  const { reconfig } = fields
  return {
    rule: {
      voters,
      weights: new Map(voters.map((id, i) => [id, weights[i] ?? 1])),
      isHierarchical: Array.isArray(fields['groups']),
      groups: asList(fields['groups'], numbers),
    },
    version: BigInt.asIntN(64, BigInt(`0x${version}`)),
    ...(typeof reconfig === 'boolean' && { isStatic: !reconfig }),
  }
}

export type MemberListFields = VoterListFields & { readonly id: PeerId }

export function voterListsFields(lists: VoterLists): readonly MemberListFields[] {
  return [...lists].map(([id, list]) => ({ id, ...voterListFields(list) }))
}

/** Reads a member's id and its list from one entry of `voterListsFields`. */
export function readMemberList(value: unknown): readonly [PeerId, VoterList] | undefined {
  const [id, list] = [asNumber((Object(value) as AdminAnswer)['id']), readVoterList(value)]
  return id === undefined || list === undefined ? undefined : [id, list]
}

/** Reads the lists in an answer to the AdminServer's command `ok_to_stop`. */
export function readVoterLists(answer: AdminAnswer | undefined): VoterLists {
  return new Map(asList(answer?.['lists'], readMemberList))
}
