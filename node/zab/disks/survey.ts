/**
 * Holds what this member knows about the disks of the other members, and any question that an
 * administrator has to decide. `verdict.ts` uses this knowledge to decide who may lead.
 */
import { isAnyHost, type Membership, memberOf } from '../../../lib/wire/config-string.ts'
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { Notification } from '../../../lib/wire/notification.ts'
import { type Members, parseConfig } from '../members.ts'
import type { Decision, Vote } from '../vote.ts'
import { isForeign } from './ensemble-id.ts'
import { haveCommonTerm } from './terms.ts'
import { type Disks, replaces } from './verdict.ts'

/** The maximum number of members whose reports are kept. No ensemble is this large. */
const REPORTS_MAX = 1024

/** A problem that makes this member wait for an administrator's decision. */
export interface AdminQuestion {
  /** The kind of problem. It is used as the event name in the log. */
  readonly kind: 'stays out' | 'histories conflict' | 'data is lost' | 'id is in use'
  readonly text: string
}

interface Refusal {
  readonly decision: Decision
  /**
   * True if the leader's history has diverged from this member's, rather than just being shorter.
   */
  readonly isDifferent: boolean
}

export class DiskSurvey {
  readonly #members: Members
  /**
   * The latest disk report of each member. A report is kept even after its sender has stopped. That
   * matters when the members have conflicting histories. Without the report, the remaining members
   * would forget the stopped member's data, and elect a leader that lacks it.
   */
  readonly #reports = new Map<PeerId, DiskReport>()
  /**
   * The leaders that this member has refused. Without this record, it would keep connecting to
   * them.
   */
  readonly #refusals = new Map<PeerId, Refusal>()
  /**
   * The members that certainly still have the disk that was last synchronised, either by this
   * member or by its leader. Their election connections have stayed open since then. So they
   * haven't restarted, and their disks can't have been replaced.
   */
  readonly #sameDisks = new Set<PeerId>()
  readonly #foreignMembers = new Set<PeerId>()
  #question: AdminQuestion | undefined = undefined
  #isStarting = true

  constructor(members: Members) {
    this.#members = members
  }

  get reports(): Disks {
    return this.#reports
  }

  get question(): AdminQuestion | undefined {
    return this.#question
  }

  /** Whether this member has refused a leader, or has met a member of another ensemble. */
  get hasConflicts(): boolean {
    return this.#refusals.size > 0 || this.#foreignMembers.size > 0
  }

  /**
   * The fields of this member's disk report that aren't read from the disk. They say whether the
   * member is still starting, and whether it has refused leaders.
   */
  get standing(): Pick<DiskReport, 'differsFrom' | 'isStarting' | 'staysOut'> {
    const refusals = [...this.#refusals]
    const differsFrom = refusals
      .filter(([id, { decision, isDifferent }]) => {
        return isDifferent && this.#reports.get(id)?.last === decision.zxid
      })
      .map(([id]) => id)
    const staysOut = refusals.some(([, { decision }]) => decision.isEstablished)
    return { differsFrom, isStarting: this.#isStarting, staysOut }
  }

  /**
   * Checks whether the sender of a vote belongs to another ensemble, and only reaches us because of
   * a wrong address in a configuration. Returns false for one of our own members that has a disk
   * from another ensemble, because that case is handled as a conflict of histories.
   *
   * Version 0.1.0 sends no disk report, so its ensemble id alone decides. That version itself
   * ignores every member with another ensemble id.
   */
  isForeignMember({ config, disk, ensembleId }: Notification, own: DiskReport): boolean {
    if (!isForeign(ensembleId, own.ensembleId)) return false
    if (disk === undefined) return true
    if (haveCommonTerm(disk.terms, own.terms)) return false
    const theirs = parseConfig(config ?? '')
    return theirs !== undefined && hasOtherAddresses(theirs, this.#members.known)
  }

  addForeignMember(id: PeerId): void {
    if (this.#foreignMembers.size < REPORTS_MAX) this.#foreignMembers.add(id)
  }

  knowsForeignMember(id: PeerId): boolean {
    return this.#foreignMembers.has(id)
  }

  /**
   * Stores a member's disk report. If `report` is undefined, the member now runs Apache, and its
   * earlier report is deleted.
   */
  hear(from: PeerId, report: DiskReport | undefined): void {
    this.#foreignMembers.delete(from)
    // If the sender reports a new recovery (`zk recover`), this member no longer refuses it as a
    // leader. The refusal must be deleted here. It normally ends when the sender's last zxid
    // changes, but a recovery doesn't change that zxid.
    const known = this.#reports.get(from)?.recovery?.epoch ?? 0
    if ((report?.recovery?.epoch ?? 0) > known) this.#refusals.delete(from)
    if (report === undefined) this.#reports.delete(from)
    else if (this.#reports.has(from) || this.#reports.size < REPORTS_MAX) {
      this.#reports.set(from, report)
    }
  }

  refuse(decision: Decision, isDifferent: boolean): void {
    this.#refusals.set(Number(decision.leader), { decision, isDifferent })
  }

  /**
   * Checks whether a vote names a leader that this member has refused, and that hasn't changed
   * since. An established leader has changed if it has a new epoch. A candidate has changed if it
   * has a new last zxid.
   */
  hasRefused({ leader, peerEpoch, zxid }: Vote, isLeading: boolean): boolean {
    const refused = this.#refusals.get(Number(leader))?.decision
    if (refused === undefined) return false
    return isLeading ? refused.peerEpoch === peerEpoch : refused.zxid === zxid
  }

  /**
   * Checks whether this member must keep refusing the established leader that `vote` names. That is
   * the case if the leader already had a quorum when this member refused it. If the leader had no
   * quorum at that time, this member tries it again as soon as it has one.
   */
  staysOutOf(vote: Vote): boolean {
    const refused = this.#refusals.get(Number(vote.leader))?.decision
    return this.hasRefused(vote, true) && refused?.isEstablished === true
  }

  /** Records the question that an administrator has to decide. Pass undefined to withdraw it. */
  ask(question: AdminQuestion | undefined): void {
    this.#question = question
  }

  /**
   * Records that an administrator has chosen a history with `zk recover`. This method is also
   * called if the command was sent to another member, because the decision is passed on to all
   * members.
   */
  onRecovery(): void {
    this.#refusals.clear()
    this.#question = undefined
    this.#isStarting = true
  }

  /**
   * Records that this member has begun to serve clients, which proves that its data belongs to its
   * ensemble.
   */
  onServing(): void {
    this.#refusals.clear()
    this.#question = undefined
    this.#isStarting = false
  }

  /**
   * Forgets the reports of the members that followed the leader, because their disks have changed
   * since they reported. `own` is this member's own disk report. Another member's report is kept if
   * it shows that a recovery (`zk recover`) has made this member's data obsolete. Otherwise, if
   * this member is the only voter, it would at once elect itself again and use the obsolete data.
   */
  forgetFollowers(own: DiskReport): void {
    for (const [id, report] of this.#reports) {
      if (!report.staysOut && !replaces(report, own)) this.#reports.delete(id)
    }
  }

  hasSameDisk(id: PeerId): boolean {
    return this.#sameDisks.has(id)
  }

  trustDisk(id: PeerId): void {
    this.#sameDisks.add(id)
  }

  /**
   * Stops assuming that a member still has the disk that was last synchronised. If `id` is
   * undefined, this applies to all members.
   */
  doubtDisk(id: PeerId | undefined): void {
    if (id === undefined) this.#sameDisks.clear()
    else this.#sameDisks.delete(id)
  }
}

/**
 * Whether two configurations give a member different addresses. A wildcard matches any host,
 * because a member may use it for itself.
 */
function hasOtherAddresses(theirs: Membership, ours: Membership): boolean {
  return theirs.members.some(({ id, addresses }) => {
    const known = memberOf(ours, id)?.addresses ?? addresses
    return !addresses.some(a =>
      known.some(b => {
        const isSameHost = a.host === b.host || isAnyHost(a.host) || isAnyHost(b.host)
        return isSameHost && a.quorumPort === b.quorumPort
      }),
    )
  })
}
