/**
 * Holds what this member knows about the disks of the other members, and any question that an
 * administrator has to decide. `verdict.ts` uses this knowledge to decide who may lead.
 */
import { findMember, isAnyHost, type Membership } from '../../../lib/wire/config-string.ts'
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import type { Notification } from '../../../lib/wire/frames/notification.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { ElectionResult, Vote } from '../election/vote.ts'
import { type MembershipTracker, parseConfig } from '../membership/membership-tracker.ts'
import { isForeignEnsemble } from './ensemble-id.ts'
import { haveCommonTerm } from './terms.ts'
import { type DiskReports, replacesByRecovery } from './verdict.ts'

/** The maximum number of members whose reports are kept. No ensemble is this large. */
const REPORTS_MAX = 1024

/** A problem that makes this member wait for an administrator's decision. */
export interface AdminQuestion {
  /** The kind of problem. It is used as the event name in the log. */
  readonly kind: 'stays out' | 'histories conflict' | 'data is lost' | 'id is in use'
  readonly text: string
  /** `text` without its advice about `zk recover`, if it has any. */
  readonly cause?: string
}

interface Refusal {
  readonly decision: ElectionResult
  /**
   * True if the leader's history has diverged from this member's, rather than just being shorter.
   */
  readonly isDifferent: boolean
}

export class DiskSurvey {
  readonly #members: MembershipTracker
  /**
   * The latest disk report of each member. A report is kept even after its sender has stopped,
   * because the members may have conflicting histories. If the running members forgot what the
   * stopped member has on its disk, they would elect a leader that lacks that data.
   */
  readonly #reports = new Map<PeerId, DiskReport>()
  /**
   * The leaders that this member has refused to follow. It remembers them so that it doesn't keep
   * connecting to them.
   */
  readonly #refusals = new Map<PeerId, Refusal>()
  /**
   * The members whose disks are known not to have been replaced since a leader synchronised them.
   * That leader is either this member or the leader that it followed. Their election connections
   * have stayed open ever since, which shows that they haven't restarted.
   */
  readonly #sameDisks = new Set<PeerId>()
  readonly #foreignMembers = new Set<PeerId>()
  #question: AdminQuestion | undefined = undefined
  #isStarting = true

  constructor(members: MembershipTracker) {
    this.#members = members
  }

  get reports(): DiskReports {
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
   * The fields of this member's disk report that come from its memory rather than its disk. They
   * say whether the member is still starting, and whether it has refused to follow any leaders.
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
   * Checks whether the sender of a vote is a member of another ensemble, which has reached us
   * because of a wrong address in a configuration. Returns false for one of our own members whose
   * disk comes from another ensemble. That case is handled as a conflict of histories.
   */
  isForeignMember({ config, disk, ensembleId }: Notification, own: DiskReport): boolean {
    if (!isForeignEnsemble(ensembleId, own.ensembleId)) return false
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
    // If this member has refused to follow the sender, a new recovery (`zk recover`) in the
    // sender's report lifts that refusal. A refusal normally ends by itself when the sender's last
    // zxid changes. A recovery doesn't change that zxid, so delete the refusal explicitly.
    const known = this.#reports.get(from)?.recovery?.epoch ?? 0
    if ((report?.recovery?.epoch ?? 0) > known) this.#refusals.delete(from)
    if (report === undefined) this.#reports.delete(from)
    else if (this.#reports.has(from) || this.#reports.size < REPORTS_MAX) {
      this.#reports.set(from, report)
    }
  }

  refuse(decision: ElectionResult, isDifferent: boolean): void {
    this.#refusals.set(Number(decision.leader), { decision, isDifferent })
  }

  /**
   * Checks whether the vote is for a leader that this member has already refused to follow. For an
   * established leader (`isLeading`), the refusal lasts until the leader has a new epoch. For a
   * candidate, it lasts until the candidate's last zxid changes.
   */
  hasRefused({ leader, peerEpoch, zxid }: Vote, isLeading: boolean): boolean {
    const refused = this.#refusals.get(Number(leader))?.decision
    if (refused === undefined) return false
    return isLeading ? refused.peerEpoch === peerEpoch : refused.zxid === zxid
  }

  /**
   * Checks whether this member must keep refusing the established leader that `vote` names. A
   * refusal stays in force if the leader already had a quorum when it was refused. A leader that
   * was refused before it had a quorum gets another try once it has one.
   */
  staysOutOf(vote: Vote): boolean {
    const refused = this.#refusals.get(Number(vote.leader))?.decision
    return this.hasRefused(vote, true) && refused?.isEstablished === true
  }

  /** Records the problem on which an administrator has to decide. Pass undefined to clear it. */
  ask(question: AdminQuestion | undefined): void {
    this.#question = question
  }

  /**
   * Records that an administrator has run `zk recover` to choose whose data the ensemble keeps.
   * This method runs on every member, because the member that received the command passes the
   * decision on.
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
   * Forgets the disk reports of the members that followed the leader, because their disks have
   * changed since they sent those reports. `own` is this member's disk report.
   *
   * A report is kept if it shows that a recovery (`zk recover`) has made this member's data
   * obsolete. Without that report, a member that is the only voter would at once elect itself again
   * and use the obsolete data.
   */
  forgetFollowers(own: DiskReport): void {
    for (const [id, report] of this.#reports) {
      if (!report.staysOut && !replacesByRecovery(report, own)) this.#reports.delete(id)
    }
  }

  hasSameDisk(id: PeerId): boolean {
    return this.#sameDisks.has(id)
  }

  trustDisk(id: PeerId): void {
    this.#sameDisks.add(id)
  }

  /**
   * Records that a member's disk may have been replaced since a leader synchronised it. If `id` is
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
    const known = findMember(ours, id)?.addresses ?? addresses
    return !addresses.some(a =>
      known.some(b => {
        const isSameHost = a.host === b.host || isAnyHost(a.host) || isAnyHost(b.host)
        return isSameHost && a.quorumPort === b.quorumPort
      }),
    )
  })
}
