/**
 * What consensus asks of its caller, which executes the effects of one step in order. Actions that
 * must happen in order are one effect: an ack is part of the write that it confirms, so it cannot
 * leave before the data is durable (ZOOKEEPER-3911, 4646).
 */
import type { Membership } from '../../lib/wire/config-string.ts'
import type { Lineage } from '../../lib/wire/disk-report.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { Notification } from '../../lib/wire/notification.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { Disks } from './disks/verdict.ts'
import type { AlarmName, Entry, LinkId } from './inputs.ts'

export type Role = 'looking' | 'leading' | 'following' | 'observing'

export interface Envelope {
  readonly link: LinkId
  readonly packet: QuorumPacket
}

export type Facts = Readonly<Record<string, string | number | bigint | undefined>>

/** A change that must be durable before the next one begins. */
export type Step =
  /**
   * Truncate the log after `log` and delete every snapshot above `tree` (ZOOKEEPER-4837). `tree` is
   * at most `log`. If the tree in memory is ahead of `tree`, rebuild it as it was there. Fails with
   * `notTruncated` unless both name the end of a transaction on disk.
   */
  | { readonly step: 'truncate'; readonly log: Zxid; readonly tree: Zxid }
  /** The received snapshot replaces disk and memory; every older log and snapshot is void. */
  | { readonly step: 'install'; readonly zxid: Zxid }
  /** Disk and memory become those of an empty member. */
  | { readonly step: 'reset' }
  | { readonly step: 'append'; readonly entries: readonly Entry[] }
  | { readonly step: 'acceptedEpoch'; readonly epoch: number }
  | { readonly step: 'currentEpoch'; readonly epoch: number }
  /** Records the ensemble that the data belongs to. */
  | { readonly step: 'ensembleId'; readonly id: bigint }
  /** Records a recovery. What the log has lost before it is no longer missing. */
  | { readonly step: 'lineage'; readonly lineage: Lineage }
  /**
   * Copies log and snapshots to a folder beside them and names that folder in the member's log. The
   * next steps truncate or replace data that the ensemble does not have.
   */
  | { readonly step: 'setAside'; readonly reason: string }
  /** The configuration last seen: `.dynamic.next`. */
  | { readonly step: 'nextConfig'; readonly membership: Membership }

/** A connection to the port where a member accepts learners. */
export interface Call {
  readonly to: PeerId
  /** Returned with the outcome, `connected` or `connectFailed`. */
  readonly attempt: number
  readonly port: 'quorum' | 'observerMaster'
  /** Only tests whether the machine is reachable; a paused process must not matter. */
  readonly isProof: boolean
}

export type Effect =
  | {
      readonly do: 'notify'
      readonly to: readonly PeerId[]
      readonly notification: Notification
      /** The reports of the recipients, to which the report in the notification is adapted. */
      readonly heard: Disks
    }
  /**
   * Open a connection to the quorum port of the elected leader, or to an observer master's port.
   */
  | ({ readonly do: 'connect' } & Call)
  | {
      readonly do: 'send'
      readonly to: readonly LinkId[]
      readonly packets: readonly QuorumPacket[]
    }
  /**
   * PROPOSAL and COMMIT of each entry for a zkcluster learner that accepts compression. The link
   * compresses them if that saves time. Later sends stay behind them.
   */
  | { readonly do: 'sendHistory'; readonly to: LinkId; readonly entries: readonly Entry[] }
  /**
   * Send SNAP with this zxid, a fuzzy snapshot of the tree, and the signature. Later sends stay
   * behind it.
   */
  | {
      readonly do: 'sendSnapshot'
      readonly to: LinkId
      readonly zxid: Zxid
      /** The learner is a zkcluster member that accepts compression. */
      readonly isCompressed: boolean
    }
  /**
   * Read the committed transactions after `after`, up to `upTo`, from the log on disk. Read at most
   * `maxEntries`, and stop after the entry that exceeds `maxBytes`. If `after` is not in the log,
   * start after the newest transaction below it. Answer with `logRead` and the same token once the
   * link has accepted everything that was sent before. If the link is closed, do not answer.
   * `isLimited`: refuse when a snapshot is cheaper (quorum.md "DIFF, TRUNC or SNAP").
   */
  | {
      readonly do: 'readLog'
      readonly token: number
      readonly link: LinkId
      readonly after: Zxid
      readonly upTo: Zxid
      readonly isLimited: boolean
      readonly maxEntries: number
      readonly maxBytes: number
    }
  /**
   * Close after everything that was sent before. No input of this link follows, not even
   * `linkDown`.
   */
  | {
      readonly do: 'close'
      readonly link: LinkId
      readonly reason: string
      /** The member at the other end, if it has introduced itself; negative: it has no id. */
      readonly member?: PeerId | undefined
    }
  /**
   * Append to the log. When durable, send one ACK per entry to `ackTo`, if that link still stands,
   * and report `durable`. In a run the ACK of the last durable entry is enough.
   */
  | {
      readonly do: 'append'
      readonly entries: readonly Entry[]
      readonly ackTo: LinkId | undefined
      readonly isRun: boolean
    }
  /** After all earlier appends: the steps in order, then the packets, then `persisted`. */
  | {
      readonly do: 'persist'
      readonly token: number
      readonly steps: readonly Step[]
      readonly thenSend: readonly Envelope[]
    }
  /**
   * Record beside the data that everything up to here was committed, once it is durable here too.
   * Nothing waits for this record; a crash may lose the newest ones.
   */
  | { readonly do: 'remember'; readonly committed: Zxid; readonly lineage: Lineage }
  /** Committed: apply to the tree, in order. May come before the same entries are durable. */
  | { readonly do: 'deliver'; readonly entries: readonly Entry[] }
  /**
   * Apply uncommitted transactions to the tree, in order. No client may get an answer from them.
   */
  | { readonly do: 'deliverEarly'; readonly entries: readonly Entry[] }
  /**
   * The role has ended. Let running writes end, begin no new ones, and release the log. Drop a
   * snapshot that was received but not applied. If `reload` is set, or the tree is ahead of the
   * log, rebuild the tree from disk. Then answer `settled` with the same generation. Without all
   * this, the next vote could name transactions that are not on disk (ZOOKEEPER-2845, 4712).
   */
  | { readonly do: 'settle'; readonly generation: number; readonly reload: boolean }
  | { readonly do: 'setAlarm'; readonly name: AlarmName; readonly afterMs: number }
  | { readonly do: 'clearAlarm'; readonly name: AlarmName }
  /**
   * The other of two voters is away: ask the oracle whether this one may continue alone. Do not use
   * an earlier verdict. Answer with `oracle` and the same token. No answer means no.
   */
  | { readonly do: 'askOracle'; readonly token: number }
  /** A role begins. Clients are not served until `serve`; `looking` ends all service at once. */
  | {
      readonly do: 'become'
      readonly role: Role
      readonly leader: PeerId | undefined
      readonly reason: string
    }
  /**
   * The role is established in `epoch`: the tree is synchronised, clients may be served.
   * `isHistoryWhole`: every transaction of earlier epochs that will ever be committed has been
   * delivered.
   */
  | {
      readonly do: 'serve'
      readonly role: Role
      readonly epoch: number
      readonly isHistoryWhole: boolean
    }
  /** The tree of this member may be the wrong one, so clients must not read it. */
  | { readonly do: 'endReadOnly'; readonly reason: string }
  /** The recovery that an input `recover` ordered is durable. */
  | { readonly do: 'recovered' }
  /** Leader: no further `propose` will be accepted; a hand-over is about to happen. */
  | { readonly do: 'stopProposing' }
  /** Leader: REQUEST or REVALIDATE of a learner, for the pipeline. */
  | {
      readonly do: 'forwarded'
      readonly link: LinkId
      readonly from: PeerId
      readonly packet: QuorumPacket
    }
  /**
   * Sessions that a learner has heard from (data of its PING reply). A follower that is an observer
   * master adds them to those that it has heard from itself.
   */
  | {
      readonly do: 'touch'
      readonly link: LinkId
      readonly from: PeerId
      readonly touches: Uint8Array
    }
  /** Leader: a `sync` input is answered. */
  | { readonly do: 'synced'; readonly token: number }
  /** Learner: answer PING with this zxid and the sessions heard from, then forget those. */
  | { readonly do: 'answerPing'; readonly link: LinkId; readonly zxid: Zxid }
  /** Learner: the leader's answer to the oldest open sync or revalidation. */
  | { readonly do: 'answered'; readonly packet: QuorumPacket }
  /**
   * This configuration is in force now: update files, addresses, links and `/zookeeper/config`.
   * Unless it `isProven`, only another member says so, and only the addresses are updated.
   */
  | { readonly do: 'activate'; readonly membership: Membership; readonly isProven: boolean }
  /**
   * For metrics: the synchronisation of a learner by `diff` or `snap` begins, and `running` of them
   * are in progress. Or this leader stepped down because voters had left it (`voterLost`).
   */
  | {
      readonly do: 'count'
      readonly what: 'diff' | 'snap' | 'voterLost'
      readonly running: number
    }
  /** For metrics: a member, possibly this one, has acknowledged a proposal before its commit. */
  | { readonly do: 'acked'; readonly by: PeerId; readonly entry: Entry }
  /** For the log of the member: a constant event and its facts. */
  | {
      readonly do: 'note'
      readonly event: string
      readonly facts: Facts
      /** Something is wrong that an administrator must decide about. */
      readonly isWarning?: boolean
    }
