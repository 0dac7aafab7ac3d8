/**
 * Combines the members' self-checks with what the caller has seen of them. Every question here has
 * three answers, and `undefined` stands for "unknown".
 */
import type { Membership } from '../../wire/config-string.ts'
import type { PeerId } from '../../wire/ids.ts'
import {
  isQuorum,
  majorityRule,
  type QuorumRule,
  quorumRule,
  voterWeight,
} from '../../wire/quorum-rule.ts'
import type { LinkFailure } from '../../wire/status/failure-kinds.ts'
import {
  type FollowerCheck,
  linkFailureOf,
  type PeerCheck,
  type Reach,
  type SelfCheck,
  type ServingRole,
} from '../../wire/status/self-check.ts'
import type { VoterLists } from '../../wire/voter-list.ts'
import { compareLists, type ListDifference, type ListInUse, listsInUse } from '../lists.ts'

export interface MemberEvidence {
  readonly id: PeerId
  /**
   * The role that the caller has seen for itself, if it has asked. `serving` is a member that hides
   * its role, and `silent` one that the caller can't reach and no other member vouches for.
   */
  readonly seen?: ServingRole | 'serving' | 'silent' | undefined
  /** Absent for Apache's servers, and if it couldn't be fetched. */
  readonly check?: SelfCheck | undefined
  /**
   * True if the member will start with other files or on another machine than it has now, as a pod
   * does that has a new template. Its present start problems then don't count.
   */
  readonly startsAnew?: boolean | undefined
}

export interface EnsembleEvidence {
  /** The configuration in force, or undefined if it is unknown or the server is standalone. */
  readonly membership: Membership | undefined
  readonly members: readonly MemberEvidence[]
  /** The voters, if there is no `membership`. A majority of them is then a quorum. */
  readonly voters?: readonly PeerId[] | undefined
  /** The voters that members count, as far as that is known without their self-checks. */
  readonly lists?: VoterLists | undefined
}

export type Known = boolean | undefined

export class EnsembleFacts {
  /** The rule by which writes are committed. If the members' lists differ, it is the leader's. */
  readonly rule: QuorumRule
  /** The members that are voters in any list that is in use. */
  readonly electors: readonly PeerId[]
  readonly difference: ListDifference | undefined
  readonly leader: PeerId | undefined
  /** True if several members say that they lead. */
  readonly hasRivals: boolean
  readonly #members: ReadonlyMap<PeerId, MemberEvidence>
  readonly #differing: readonly ListInUse[]

  constructor(evidence: EnsembleEvidence) {
    const { membership, members, voters = members.map(({ id }) => id), lists = [] } = evidence
    this.#members = new Map(members.map(member => [member.id, member]))
    const checked = members.flatMap(({ id, check }) =>
      check?.list ? [[id, check.list] as const] : [],
    )
    const allLists = new Map([...lists, ...checked])
    this.difference = compareLists(allLists)
    this.#differing = this.difference === undefined ? [] : listsInUse(allLists)
    const given = membership === undefined ? majorityRule(voters) : quorumRule(membership)
    const others = this.#differing.flatMap(({ rule }) => rule.voters)
    this.electors = [...new Set([...given.voters, ...others])].sort((a, b) => a - b)
    const leaders = this.electors.filter(id => {
      return this.#role(id) === 'leader' || this.#role(id) === 'standalone'
    })
    this.hasRivals = leaders.length > 1
    this.leader = this.hasRivals ? undefined : leaders[0]
    this.rule = this.#differingRule(this.leader) ?? given
  }

  get ids(): readonly PeerId[] {
    return [...new Set([...this.rule.voters, ...this.#members.keys()])].sort((a, b) => a - b)
  }

  /** The rule by which the running member finds its leader. */
  ruleOf(id: PeerId): QuorumRule {
    return this.#differingRule(id) ?? this.rule
  }

  /** The same after its next start. */
  nextRuleOf(id: PeerId): QuorumRule {
    const next = this.check(id)?.nextMembership
    return next === undefined ? this.ruleOf(id) : quorumRule(next)
  }

  /** Whether the member only observes, although another member may count it as a voter. */
  onlyObserves(id: PeerId): boolean {
    return this.#role(id) === 'observer' && !this.ruleOf(id).voters.includes(id)
  }

  /**
   * Whether only its own list keeps a member with data from following the leader. It would still
   * take part in the next election.
   */
  isKeptOutByList(id: PeerId): boolean {
    const { leader, difference } = this
    const check = this.check(id)
    if (leader === undefined || difference === undefined || check === undefined) return false
    const rule = this.ruleOf(id)
    const hasQuorum = isQuorum(rule, each => each === id || this.serves(each) === true)
    return check.role === 'none' && check.zxid > 0n && !(voterWeight(rule, leader) > 0 && hasQuorum)
  }

  check(id: PeerId): SelfCheck | undefined {
    return this.#members.get(id)?.check
  }

  startsAnew(id: PeerId): boolean {
    return this.#members.get(id)?.startsAnew === true
  }

  /** Whether the member takes part in a working ensemble. */
  serves(id: PeerId): Known {
    const role = this.#role(id)
    const leading = this.leader === undefined ? undefined : this.check(this.leader)
    if (role === 'none' || this.isSilent(id)) return false
    if (id === this.leader) return true
    if (role === undefined && !this.rule.voters.includes(id) && this.#isUnlinked(id)) return false
    if (leading?.role !== 'leader' || !this.rule.voters.includes(id)) return role && true
    // A leader keeps a follower that hangs or is cut off until syncLimit has passed.
    const { isLinked, now } = this.peer(leading.id, id) ?? {}
    const isMute =
      isLinked === false && known(now?.election) === false && known(now?.quorum) === false
    return this.follower(id) !== undefined && !isMute
  }

  /** Whether the caller has tried in vain to reach the member. */
  isSilent(id: PeerId): boolean {
    return this.#members.get(id)?.seen === 'silent'
  }

  /**
   * Whether a silent member may be part of the quorum in which other members serve. It needs no
   * election connection for that, so only a quorum port that hangs as well speaks against it.
   */
  mayServeUnseen(id: PeerId): boolean {
    const hangs = ({ now }: PeerCheck): boolean =>
      known(now.quorum) === false && now.quorumCode !== 'refused'
    if (!this.isSilent(id) || (this.#isUnlinked(id) && this.#viewsOf(id).some(hangs))) return false
    const listsFollowers = this.leader !== undefined && this.check(this.leader)?.role === 'leader'
    if (listsFollowers && this.rule.voters.includes(id)) return this.follower(id) !== undefined
    return this.ids.some(other => this.serves(other) === true)
  }

  /** The leader's view of a follower. */
  follower(id: PeerId): FollowerCheck | undefined {
    const leading = this.leader === undefined ? undefined : this.check(this.leader)
    return leading?.followers.find(each => each.id === id)
  }

  /** How many transactions the member must log or apply before it is of use. */
  behind(id: PeerId): number {
    return Math.max(this.follower(id)?.behind ?? 0, this.check(id)?.unapplied ?? 0)
  }

  canLog(id: PeerId): Known {
    const check = this.check(id)
    if (check !== undefined) return (check.lostFiles ?? check.logProblem) === undefined
    return this.follower(id)?.hasSpace === false ? false : undefined
  }

  canCreateFiles(id: PeerId): Known {
    const check = this.check(id)
    return check && check.createProblem === undefined
  }

  /** What `from` has found out about its connections to `to`. */
  peer(from: PeerId, to: PeerId): PeerCheck | undefined {
    return this.check(from)?.peers.find(({ id }) => id === to)
  }

  /** Whether the running `follower` could begin to follow the running `leader`. */
  canFollow(follower: PeerId, leader: PeerId): Known {
    return all(
      this.canExchangeVotes(follower, leader),
      known(this.peer(follower, leader)?.now.quorum),
    )
  }

  /** Of two members, the one with the larger id opens the connection for their votes. */
  canExchangeVotes(a: PeerId, b: PeerId): Known {
    const [caller, called] = a > b ? [a, b] : [b, a]
    const views = [this.peer(caller, called), this.peer(called, caller)]
    return views.some(view => view?.isLinked === true) || known(views[0]?.now.election)
  }

  /** The result of a test connection, with the files in use or with those of the next start. */
  connection(from: PeerId, to: PeerId, port: Port, when: 'now' | 'afterRestart'): NeededConnection {
    const peer = this.peer(from, to)
    const reach = peer?.[when][port] ?? null
    const other = peer?.[when === 'now' ? 'afterRestart' : 'now'][port]
    const failure = linkFailureOf(peer?.[when], port)
    return { from, to, port, when, reach, failure, worksOtherwise: other === true }
  }

  /** The new connections that `id` needs in order to follow `leader` after a restart. */
  connectionsToRejoin(id: PeerId, leader: PeerId): readonly NeededConnection[] {
    const election = this.connection(id, leader, 'election', 'afterRestart')
    const needed = [election, ...this.#connectionsToLearn(id, leader)]
    // No member tests the ports of an observer.
    if (id > leader || !this.ruleOf(leader).voters.includes(id)) return needed
    const back = this.connection(leader, id, 'election', 'now')
    // If the member's own handshake works with its new files, so does the leader's, even if that
    // fails with the certificate or password which the member has now.
    const isCured =
      typeof this.peer(id, leader)?.now.election === 'string' && election.reach === true
    // A member that has moved names its new address when it asks the leader to call back.
    return isCured || hasOldAddress(back) ? needed : [...needed, back]
  }

  /** An observer with `observerMasterPort` needs any one follower, or else the leader. */
  #connectionsToLearn(id: PeerId, leader: PeerId): readonly NeededConnection[] {
    const direct = this.connection(id, leader, 'quorum', 'afterRestart')
    if (this.check(id)?.usesObserverMasters !== true) return [direct]
    const masters = this.rule.voters
      .filter(other => other !== leader && this.serves(other) !== false)
      .map(other => this.connection(id, other, 'quorum', 'afterRestart'))
    const ways = [...masters.map(each => ({ ...each, isToMaster: true })), direct]
    const best =
      ways.find(({ reach }) => reach === true) ?? ways.find(({ reach }) => reach === null)
    return best === undefined ? ways : [best]
  }

  /** A voter that runs has sent its vote to the others, over connections that stay open. */
  #isUnlinked(id: PeerId): boolean {
    const views = this.#viewsOf(id)
    return views.length > 0 && views.every(({ isLinked }) => isLinked === false)
  }

  #viewsOf(id: PeerId): readonly PeerCheck[] {
    return [...this.#members.keys()].flatMap(other => this.peer(other, id) ?? [])
  }

  #differingRule(id: PeerId | undefined): QuorumRule | undefined {
    return this.#differing.find(({ members }) => members.some(each => each === id))?.rule
  }

  #role(id: PeerId): ServingRole | 'serving' | undefined {
    const { seen, check } = this.#members.get(id) ?? {}
    if (seen === 'serving') return check?.role ?? seen
    return seen === undefined || seen === 'silent' ? check?.role : seen
  }
}

type Port = 'election' | 'quorum'

export interface NeededConnection {
  readonly from: PeerId
  readonly to: PeerId
  readonly port: Port
  /** True if the port is really the `observerMasterPort`. */
  readonly isToMaster?: boolean
  readonly when: 'now' | 'afterRestart'
  readonly reach: Reach
  readonly failure: LinkFailure | undefined
  /** Whether the same connection works at the other time: after a restart, or now. */
  readonly worksOtherwise: boolean
}

/** Whether the caller fails only because it hasn't yet read the new address in its zoo.cfg. */
export function hasOldAddress({ when, failure, worksOtherwise }: NeededConnection): boolean {
  const isOfAddress = failure !== undefined && failure !== 'tls' && failure !== 'sasl'
  return when === 'now' && worksOtherwise && isOfAddress
}

export function known(reach: Reach | undefined): Known {
  return reach === null || reach === undefined ? undefined : reach === true
}

export function all(...parts: readonly Known[]): Known {
  if (parts.includes(false)) return false
  return parts.includes(undefined) ? undefined : true
}
