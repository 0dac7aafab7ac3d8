/**
 * What consensus asks of its caller, which executes the effects of one step in order. Actions that
 * depend on each other form one effect. For example, an ack is part of the write that it confirms,
 * so it cannot leave before the data is durable (ZOOKEEPER-3911, 4646).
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

/**
 * One change to the disk, in a sequence where each change must be durable before the next one
 * begins.
 */
export type Step =
  /**
   * Truncate the transaction log after the zxid `log`, and delete every snapshot that is newer than
   * the zxid `tree` (ZOOKEEPER-4837). `tree` is at most `log`. If the tree in memory is ahead of
   * `tree`, rebuild it as of that zxid. Fails with `notTruncated` unless both zxids are
   * transactions on disk.
   */
  | { readonly step: 'truncate'; readonly log: Zxid; readonly tree: Zxid }
  /**
   * Replace disk and memory with the received snapshot. Every older log and snapshot becomes
   * invalid.
   */
  | { readonly step: 'install'; readonly zxid: Zxid }
  /** Reset disk and memory to those of an empty member. */
  | { readonly step: 'reset' }
  | { readonly step: 'append'; readonly entries: readonly Entry[] }
  | { readonly step: 'acceptedEpoch'; readonly epoch: number }
  | { readonly step: 'currentEpoch'; readonly epoch: number }
  /** Records the ensemble that the data belongs to. */
  | { readonly step: 'ensembleId'; readonly id: bigint }
  /**
   * Records a recovery. Transactions that the log lost before the recovery no longer count as
   * missing.
   */
  | { readonly step: 'lineage'; readonly lineage: Lineage }
  /**
   * Copies the transaction logs and snapshots to a folder next to them, and logs that folder's
   * name. The next steps truncate or replace data that the ensemble does not have.
   */
  | { readonly step: 'setAside'; readonly reason: string }
  /** Store the configuration last seen in `.dynamic.next`. */
  | { readonly step: 'nextConfig'; readonly membership: Membership }

/** A connection to the port where a member accepts learners. */
export interface Call {
  readonly to: PeerId
  /** The number of the attempt, which comes back with `connected` or `connectFailed`. */
  readonly attempt: number
  readonly port: 'quorum' | 'observerMaster'
  /**
   * If true, the connection is only a probe of whether the other machine is reachable. The kernel
   * accepts it even while the member's process is paused.
   */
  readonly isProof: boolean
}

export type Effect =
  | {
      readonly do: 'notify'
      readonly to: readonly PeerId[]
      readonly notification: Notification
      /**
       * The disk reports that the recipients have sent. The report in the notification is adapted
       * to each recipient (`reportFor`).
       */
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
   * Send a PROPOSAL and a COMMIT for each entry to a zkcluster learner that accepts compression.
   * The link compresses them if that saves time. Later sends are queued behind them.
   */
  | { readonly do: 'sendHistory'; readonly to: LinkId; readonly entries: readonly Entry[] }
  /**
   * Send SNAP with this zxid, a fuzzy snapshot of the tree, and the signature. Later sends are
   * queued behind it.
   */
  | {
      readonly do: 'sendSnapshot'
      readonly to: LinkId
      readonly zxid: Zxid
      /** True if the learner is a zkcluster member that accepts compression. */
      readonly isCompressed: boolean
    }
  /**
   * Read the committed transactions after `after`, up to `upTo`, from the log on disk. Read at most
   * `maxEntries`, and stop after the entry that exceeds `maxBytes`. If `after` is not in the log,
   * start after the newest transaction below it. Answer with `logRead` and the same token once the
   * link has accepted everything that was sent before. If the link is closed, do not answer. With
   * `isLimited`, answer without transactions if sending a snapshot would be cheaper
   * (quorum.md "DIFF, TRUNC or SNAP").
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
   * Close the link once everything queued on it has been sent. No further input comes from this
   * link, not even `linkDown`.
   */
  | {
      readonly do: 'close'
      readonly link: LinkId
      readonly reason: string
      /**
       * The member at the other end, if it has introduced itself. The number is negative if it has
       * no id.
       */
      readonly member?: PeerId | undefined
    }
  /**
   * Append the entries to the transaction log. Once they are durable, report `durable`, and send
   * one ACK per entry to `ackTo` if that link is still open. With `isRun`, send only one ACK, for
   * the last durable entry.
   */
  | {
      readonly do: 'append'
      readonly entries: readonly Entry[]
      readonly ackTo: LinkId | undefined
      readonly isRun: boolean
    }
  /**
   * After all earlier appends, carry out the steps in order, then send the packets, and then report
   * `persisted`.
   */
  | {
      readonly do: 'persist'
      readonly token: number
      readonly steps: readonly Step[]
      readonly thenSend: readonly Envelope[]
    }
  /**
   * Record on disk that all transactions up to `committed` were committed, once they are durable in
   * this member's log. The record is written in the background, so a crash may lose its latest
   * updates.
   */
  | { readonly do: 'remember'; readonly committed: Zxid; readonly lineage: Lineage }
  /** Apply committed transactions to the tree, in order. They may not be durable here yet. */
  | { readonly do: 'deliver'; readonly entries: readonly Entry[] }
  /**
   * Apply uncommitted transactions to the tree, in order. No client may get an answer that is based
   * on them.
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
   * Ask the oracle whether this member may continue alone, because the other of the two voters is
   * unreachable. Do not reuse an earlier answer. Answer with `oracle` and the same token. If no
   * answer comes, the member may not continue.
   */
  | { readonly do: 'askOracle'; readonly token: number }
  /**
   * A role begins. Clients must not be served until the effect `serve` follows. If the role is
   * `looking`, stop serving them at once.
   */
  | {
      readonly do: 'become'
      readonly role: Role
      readonly leader: PeerId | undefined
      readonly reason: string
    }
  /**
   * The role is established in `epoch`, so the tree is synchronised and clients may be served. If
   * `isHistoryWhole` is true, the tree has all transactions of earlier epochs, and no more of them
   * can arrive.
   */
  | {
      readonly do: 'serve'
      readonly role: Role
      readonly epoch: number
      readonly isHistoryWhole: boolean
    }
  /** Stop serving reads, because this member's tree may be the wrong one. */
  | { readonly do: 'endReadOnly'; readonly reason: string }
  /** The recovery that was requested with the input `recover` is now durable. */
  | { readonly do: 'recovered' }
  /**
   * On the leader, no further `propose` will be accepted, because a hand-over is about to happen.
   */
  | { readonly do: 'stopProposing' }
  /** On the leader, pass a learner's REQUEST or REVALIDATE to the pipeline. */
  | {
      readonly do: 'forwarded'
      readonly link: LinkId
      readonly from: PeerId
      readonly packet: QuorumPacket
    }
  /**
   * Report the sessions that a learner has heard from, as listed in its reply to a PING. If this
   * member is an observer master, it adds them to the sessions that it reports to the leader.
   */
  | {
      readonly do: 'touch'
      readonly link: LinkId
      readonly from: PeerId
      readonly touches: Uint8Array
    }
  /** On the leader, the answer to a `sync` input. */
  | { readonly do: 'synced'; readonly token: number }
  /**
   * On a learner, answer the PING with this zxid and the list of sessions that have been active,
   * then clear that list.
   */
  | { readonly do: 'answerPing'; readonly link: LinkId; readonly zxid: Zxid }
  /**
   * On a learner, pass on the leader's answer to the oldest unanswered sync or session
   * revalidation.
   */
  | { readonly do: 'answered'; readonly packet: QuorumPacket }
  /**
   * This configuration is in force now: update files, addresses, links and `/zookeeper/config`. If
   * `isProven` is false, we know the configuration only from another member's report, so update
   * only the addresses.
   */
  | { readonly do: 'activate'; readonly membership: Membership; readonly isProven: boolean }
  /**
   * Count an event for the metrics. `diff` and `snap` mean that the synchronisation of a learner
   * begins, and `running` is the number of such synchronisations in progress. `voterLost` means
   * that this leader stepped down because voters had left it.
   */
  | {
      readonly do: 'count'
      readonly what: 'diff' | 'snap' | 'voterLost'
      readonly running: number
    }
  /**
   * Tell the metrics that a member, possibly this one, has acknowledged a proposal before its
   * commit.
   */
  | { readonly do: 'acked'; readonly by: PeerId; readonly entry: Entry }
  /** Write a line to the member's log, with a constant event name and its facts. */
  | {
      readonly do: 'note'
      readonly event: string
      readonly facts: Facts
      /** True if something is wrong that an administrator must decide about. */
      readonly isWarning?: boolean
    }
