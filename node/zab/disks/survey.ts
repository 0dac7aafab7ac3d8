/**
 * What this member knows about the disks of the others, and the question that it has for an
 * administrator. `verdict.ts` draws the conclusions.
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

/** Limit of members whose reports are kept; larger than any ensemble. */
const REPORTS_MAX = 1024

/** Why this member waits. */
export interface Question {
  /** The event in the log. */
  readonly kind: 'stays out' | 'histories conflict' | 'data is lost' | 'id is in use'
  readonly text: string
}

interface Refusal {
  readonly decision: Decision
  /** The leader has another history, and not only a shorter one. */
  readonly isDifferent: boolean
}

export class Survey {
  readonly #members: Members
  /**
   * A report outlives its sender. Otherwise a member that stops during a conflict would leave the
   * decision to the others.
   */
  readonly #reports = new Map<PeerId, DiskReport>()
  /** Without this record the member would connect to a leader that it refuses again and again. */
  readonly #refusals = new Map<PeerId, Refusal>()
  /**
   * Members that are known to have the same disk as when this member or its leader synchronised
   * them. Their election connection has lasted since then, so they have not restarted.
   */
  readonly #sameDisks = new Set<PeerId>()
  readonly #foreignMembers = new Set<PeerId>()
  #question: Question | undefined = undefined
  #isStarting = true

  constructor(members: Members) {
    this.#members = members
  }

  get reports(): Disks {
    return this.#reports
  }

  get question(): Question | undefined {
    return this.#question
  }

  /** This member has refused a leader, or has met a member of another ensemble. */
  get hasConflicts(): boolean {
    return this.#refusals.size > 0 || this.#foreignMembers.size > 0
  }

  /** This member's part of a report that does not come from its disk. */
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
   * Whether the sender is a member of another ensemble, which a wrong address has reached. A
   * foreign disk in one of our own members is not: that is a conflict of histories. Version 0.1.0
   * sends no report, and ignores every member with another identity.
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

  /** Undefined: an Apache member has that id now. */
  hear(from: PeerId, report: DiskReport | undefined): void {
    this.#foreignMembers.delete(from)
    // A recovery leaves the end of the log as it is, by which a refused candidate is known.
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
   * Whether a vote is for a leader that was refused and has not changed since. An established
   * leader is recognised by its epoch, a candidate by the end of its log.
   */
  hasRefused({ leader, peerEpoch, zxid }: Vote, isLeading: boolean): boolean {
    const refused = this.#refusals.get(Number(leader))?.decision
    if (refused === undefined) return false
    return isLeading ? refused.peerEpoch === peerEpoch : refused.zxid === zxid
  }

  /**
   * Whether this leader was refused although it had a quorum without this member. A leader that was
   * refused while it needed this member gets another try once a quorum follows it.
   */
  staysOutOf(vote: Vote): boolean {
    const refused = this.#refusals.get(Number(vote.leader))?.decision
    return this.hasRefused(vote, true) && refused?.isEstablished === true
  }

  /** Records the question that an administrator has to decide. Pass undefined to withdraw it. */
  ask(question: Question | undefined): void {
    this.#question = question
  }

  /** A person has decided, here or at another member. Every member gets to hear of it. */
  onRecovery(): void {
    this.#refusals.clear()
    this.#question = undefined
    this.#isStarting = true
  }

  /** This member serves, so its data is that of its ensemble. */
  onServing(): void {
    this.#refusals.clear()
    this.#question = undefined
    this.#isStarting = false
  }

  /**
   * The members that followed the leader have other disks by now than they reported. A recovery
   * that replaces `own` stays known, or a lone voter would elect itself again at once.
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

  /** Undefined: those of all members. */
  doubtDisk(id: PeerId | undefined): void {
    if (id === undefined) this.#sameDisks.clear()
    else this.#sameDisks.delete(id)
  }
}

/** A member may name itself by the address of all interfaces. */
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
