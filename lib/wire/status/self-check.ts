/**
 * What a member has found out about itself (docs/reference/ok-to-stop.md). Members send these
 * self-checks to each other, and their AdminServers serve them in the same JSON form.
 */
import { omitUndefined } from '../../base/omit-undefined.ts'
import { type Membership, printMembership, tryParseMembership } from '../config-string.ts'
import type { PeerId } from '../ids.ts'
import { readVoterList, type VoterList, voterListFields } from '../voter-list.ts'
import { type AdminAnswer, asList, asNumber, asText } from './admin-answers.ts'
import { kindIn, LINK_FAILURES, type LinkFailure } from './failure-kinds.ts'
import {
  START_FAILURES,
  START_GAPS,
  type StartFailure,
  type StartGap,
  WRITE_FAILURES,
  type WriteFailure,
} from './self-check-codes.ts'

const ROLES = ['leader', 'follower', 'observer', 'standalone', 'none'] as const
/** A member has the role `none` while it isn't part of a working ensemble. */
export type ServingRole = (typeof ROLES)[number]

/** The outcome of a test connection: true, the reason why it failed, or null if it wasn't tried. */
export type Reach = true | string | null

/** Whether new connections to a voter's two ports work. */
export interface PortsReach {
  readonly election: Reach
  readonly quorum: Reach
  /** The kinds of the failures. Read them with `linkFailureOf`. */
  readonly electionCode?: LinkFailure
  readonly quorumCode?: LinkFailure
}

export interface PeerCheck {
  readonly id: PeerId
  /** Whether the existing election connection carries messages, or null if that is unknown. */
  readonly isLinked: boolean | null
  /** With the certificates, passwords and addresses that the running process has. */
  readonly now: PortsReach
  /** With those that the member would have after a restart. */
  readonly afterRestart: PortsReach
}

/** A voter that is synchronised with the leader, as the leader sees it. */
export interface FollowerCheck {
  readonly id: PeerId
  /** The number of transactions that it still lacks, or 0 if it keeps up with the leader. */
  readonly behind: number
  readonly hasSpace: boolean
}

/**
 * Each problem is a clause without a full stop, which also says what to do about it. Decide by the
 * code beside it.
 */
export interface SelfCheck {
  readonly id: PeerId
  readonly role: ServingRole
  /** The last applied transaction. */
  readonly zxid: bigint
  /** The number of committed transactions that it has yet to apply, or 0 if it keeps up. */
  readonly unapplied: number
  /** Set while the member's disk no longer holds the data that is in its memory. */
  readonly lostFiles?: string
  /** Why it can't append to its transaction log. */
  readonly logProblem?: string
  readonly logCode?: WriteFailure
  /** Why it can't create files, which it needs for each new leader. */
  readonly createProblem?: string
  readonly createCode?: WriteFailure
  /** Why it wouldn't start again. */
  readonly startProblem?: string
  readonly startCode?: StartFailure
  /** The other errors, if its configuration has several. They have the same code. */
  readonly furtherStartProblems?: readonly string[]
  /** Why it couldn't find out whether it would start again. */
  readonly startUnchecked?: string
  readonly uncheckedCode?: StartGap
  /** The oracle's present answer, if `oraclePath` is set. */
  readonly oracle?: boolean
  /** The voters that it counts. Absent on a standalone server. */
  readonly list?: VoterList
  /** The server list in its zoo.cfg, if a restart would replace the one in use with that. */
  readonly nextMembership?: Membership
  /**
   * True for an observer with `observerMasterPort`. In `peers`, `quorum` then stands for that port
   * of a follower. The leader's quorum port is tested only if no follower answers.
   */
  readonly usesObserverMasters?: boolean
  /** Empty unless the member is the leader. */
  readonly followers: readonly FollowerCheck[]
  /** One entry for each other voter, including those that only `nextMembership` has. */
  readonly peers: readonly PeerCheck[]
}

/** A self-check may have to wait for an earlier one, and both for ports that don't answer. */
export const EXAMINATION_MS = 20_000

/** Limits what another member can make us keep and print. */
const TEXT_MAX = 2000
export const FURTHER_PROBLEMS_MAX = 20

type Json = string | number | boolean | null | readonly Json[] | JsonFields
type JsonFields = { readonly [name: string]: Json }

export function selfCheckFields(check: SelfCheck): JsonFields {
  const ports = ({ election, quorum, electionCode, quorumCode }: PortsReach): JsonFields => {
    const codes = omitUndefined({ election_code: electionCode, quorum_code: quorumCode })
    return { election, quorum, ...codes }
  }
  return {
    id: check.id,
    role: check.role,
    zxid: `0x${check.zxid.toString(16)}`,
    unapplied: check.unapplied,
    lost_files: check.lostFiles ?? null,
    log_problem: check.logProblem ?? null,
    create_problem: check.createProblem ?? null,
    start_problem: check.startProblem ?? null,
    start_unchecked: check.startUnchecked ?? null,
    ...omitUndefined({
      log_code: check.logCode,
      create_code: check.createCode,
      start_code: check.startCode,
      further_start_problems: check.furtherStartProblems,
      unchecked_code: check.uncheckedCode,
      list: check.list && voterListFields(check.list),
      next_membership: check.nextMembership && printMembership(check.nextMembership),
      uses_observer_masters: check.usesObserverMasters,
    }),
    oracle: check.oracle ?? null,
    followers: check.followers.map(({ id, behind, hasSpace }) => {
      return { id, behind, has_space: hasSpace }
    }),
    peers: check.peers.map(({ id, isLinked, now, afterRestart }) => {
      return { id, is_linked: isLinked, now: ports(now), after_restart: ports(afterRestart) }
    }),
  }
}

/** Reads what `selfCheckFields` has written. Returns undefined for anything else. */
export function readSelfCheck(value: unknown): SelfCheck | undefined {
  const fields = fieldsOf(value)
  const id = asNumber(fields['id'])
  const role = ROLES.find(each => each === fields['role'])
  const zxid = asText(fields['zxid']) ?? ''
  if (id === undefined || role === undefined || !/^0x[0-9a-f]{1,16}$/.test(zxid)) return undefined
  const further = asList(fields['further_start_problems'], shortText).slice(0, FURTHER_PROBLEMS_MAX)
  return {
    id,
    role,
    zxid: BigInt(zxid),
    unapplied: asNumber(fields['unapplied']) ?? 0,
    ...omitUndefined({
      lostFiles: shortText(fields['lost_files']),
      logProblem: shortText(fields['log_problem']),
      createProblem: shortText(fields['create_problem']),
      startProblem: shortText(fields['start_problem']),
      startUnchecked: shortText(fields['start_unchecked']),
      logCode: kindIn(WRITE_FAILURES, fields['log_code']),
      createCode: kindIn(WRITE_FAILURES, fields['create_code']),
      startCode: kindIn(START_FAILURES, fields['start_code']),
      furtherStartProblems: further.length === 0 ? undefined : further,
      uncheckedCode: kindIn(START_GAPS, fields['unchecked_code']),
      oracle: asBoolean(fields['oracle']),
      list: readVoterList(fields['list']),
      nextMembership: tryParseMembership(asText(fields['next_membership'])),
      usesObserverMasters: asBoolean(fields['uses_observer_masters']),
    }),
    followers: asList(fields['followers'], readFollower),
    peers: asList(fields['peers'], readPeer),
  }
}

/** Reads the self-checks in an answer to the AdminServer's command `ok_to_stop`. */
export function readSelfChecks(answer: AdminAnswer | undefined): readonly SelfCheck[] {
  return asList(answer?.['checks'], readSelfCheck)
}

function readFollower(value: unknown): FollowerCheck | undefined {
  const fields = fieldsOf(value)
  const id = asNumber(fields['id'])
  if (id === undefined) return undefined
  return { id, behind: asNumber(fields['behind']) ?? 0, hasSpace: fields['has_space'] !== false }
}

function readPeer(value: unknown): PeerCheck | undefined {
  const fields = fieldsOf(value)
  const id = asNumber(fields['id'])
  if (id === undefined) return undefined
  return {
    id,
    isLinked: asBoolean(fields['is_linked']) ?? null,
    now: readPorts(fields['now']),
    afterRestart: readPorts(fields['after_restart']),
  }
}

function readPorts(value: unknown): PortsReach {
  const { election, quorum, election_code: electionCode, quorum_code: quorumCode } = fieldsOf(value)
  const reach = (given: unknown): Reach => (given === true ? true : (shortText(given) ?? null))
  return {
    election: reach(election),
    quorum: reach(quorum),
    ...omitUndefined({
      electionCode: kindIn(LINK_FAILURES, electionCode),
      quorumCode: kindIn(LINK_FAILURES, quorumCode),
    }),
  }
}

function fieldsOf(value: unknown): AdminAnswer {
  return Object(value) as AdminAnswer
}

function shortText(value: unknown): string | undefined {
  return asText(value)?.slice(0, TEXT_MAX)
}

function asBoolean(value: unknown): boolean | undefined {
  return typeof value === 'boolean' ? value : undefined
}

/** Whether the disk has no room for a new file. A restart may cure a hang, but not this. */
export function isFullToLastByte(check: SelfCheck | undefined): boolean {
  return check?.createCode === 'full'
}

/** Why the test connection to a port has failed. Undefined if it has worked or wasn't tried. */
export function linkFailureOf(
  ports: PortsReach | undefined,
  port: 'election' | 'quorum',
): LinkFailure | undefined {
  const reach = ports?.[port]
  if (typeof reach !== 'string') return undefined
  return ports?.[`${port}Code`] ?? 'other'
}
