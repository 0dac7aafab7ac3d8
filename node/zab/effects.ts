/**
 * The effects are the actions that the consensus code asks its caller to perform. The caller
 * executes the effects of each consensus step in order. Actions that depend on each other are
 * combined in one effect. For example, an ack belongs to the same effect as the disk write that it
 * confirms, so it can't be sent before the data is durable (ZOOKEEPER-3911, 4646).
 */
import type { Membership } from '../../lib/wire/config-string.ts'
import type { Lineage } from '../../lib/wire/disk-report.ts'
import type { Notification } from '../../lib/wire/frames/notification.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { AlarmName, LinkId, TxnEntry } from './inputs.ts'

export type Role = 'looking' | 'leading' | 'following' | 'observing'

export interface AddressedPacket {
  readonly link: LinkId
  readonly packet: QuorumPacket
}

export type LogFacts = Readonly<Record<string, string | number | bigint | undefined>>

/**
 * One change to the disk, in a sequence where each change must be durable before the next one
 * begins.
 */
export type DiskStep =
  /**
   * Truncate the transaction log after the zxid `log`. The field `tree` is a second zxid, which is
   * never greater than `log`. Delete every snapshot that is newer than `tree` (ZOOKEEPER-4837). If
   * the data in memory is newer than `tree`, rebuild the data as of that zxid. Each of the two
   * zxids must belong to a transaction on disk. Otherwise the step fails and reports
   * `notTruncated`.
   */
  | { readonly step: 'truncate'; readonly log: Zxid; readonly tree: Zxid }
  /**
   * Replace disk and memory with the received snapshot. Every older log and snapshot becomes
   * invalid.
   */
  | { readonly step: 'install'; readonly zxid: Zxid }
  /** Reset disk and memory to those of an empty member. */
  | { readonly step: 'reset' }
  /**
   * Replace the files with a snapshot of the tree in memory, which has failed its digest and was
   * accepted by an administrator. The tree gets the new `zxid`, so that every learner needs a
   * snapshot. Otherwise a learner with the same transactions would keep its own, different tree.
   */
  | { readonly step: 'acceptTree'; readonly zxid: Zxid }
  | { readonly step: 'append'; readonly entries: readonly TxnEntry[] }
  | { readonly step: 'acceptedEpoch'; readonly epoch: number }
  | { readonly step: 'currentEpoch'; readonly epoch: number }
  /** Records the ensemble that the data belongs to. */
  | { readonly step: 'ensembleId'; readonly id: bigint }
  /**
   * Record a recovery, in which an administrator has declared one member's history to be the right
   * one. If this member's log had lost transactions before the recovery, the log now counts as
   * complete again.
   */
  | { readonly step: 'lineage'; readonly lineage: Lineage }
  /**
   * Copy the transaction logs and snapshots to a folder next to them, and log that folder's name.
   * The copy is needed because the next steps truncate or replace data that the rest of the
   * ensemble doesn't have.
   */
  | { readonly step: 'setAside'; readonly reason: string }
  /**
   * Copy the transactions after the zxid `after`, which the next steps remove, and of which this
   * member doesn't know that they were committed.
   */
  | { readonly step: 'keepTail'; readonly after: Zxid }
  /**
   * Mark the disk as incomplete until the last step has been carried out. An empty member may have
   * lost writes that it acknowledged, and a part of its leader's history wouldn't show that. And a
   * member must not vote with the history or the voters of a recovery before it has the decision,
   * which ends the old sessions.
   */
  | { readonly step: 'refill' }
  /** Make the configuration files say this (see `StoredConfigs`). */
  | ({ readonly step: 'config' } & StoredConfigs)

/**
 * The configurations whose quorums a member counts after a restart. The files are their only
 * source, so they are written before the log or a snapshot gets the reconfig.
 */
export interface StoredConfigs {
  readonly committed: Membership
  /** The newest configuration. It is `committed` unless a reconfig is open. */
  readonly lastSeen: Membership
}

/** A connection to the port where a member accepts learners. */
export interface QuorumPortCall {
  readonly to: PeerId
  /** The number of the attempt, which comes back with `connected` or `connectFailed`. */
  readonly attempt: number
  readonly port: 'quorum' | 'observerMaster'
  /**
   * If true, the connection only tests whether the other member's machine is reachable. That
   * machine's kernel accepts connections even while the member's process is paused.
   */
  readonly isProof: boolean
}

export type Effect =
  | { readonly do: 'notify'; readonly to: readonly PeerId[]; readonly notification: Notification }
  /**
   * Open a connection to the quorum port of the elected leader, or to an observer master's port.
   */
  | ({ readonly do: 'connect' } & QuorumPortCall)
  | {
      readonly do: 'send'
      readonly to: readonly LinkId[]
      readonly packets: readonly QuorumPacket[]
    }
  /**
   * Send a PROPOSAL and a COMMIT for each entry to a zkcluster learner that accepts compression.
   * The link compresses them if that saves time. Later sends are queued behind them.
   */
  | { readonly do: 'sendHistory'; readonly to: LinkId; readonly entries: readonly TxnEntry[] }
  /**
   * Send SNAP with this zxid, then a fuzzy snapshot of the tree, and then the signature string that
   * ends a snapshot. Anything that is sent later is queued behind the snapshot.
   */
  | {
      readonly do: 'sendSnapshot'
      readonly to: LinkId
      readonly zxid: Zxid
      /** True if the learner is a zkcluster member that accepts compression. */
      readonly isCompressed: boolean
    }
  /**
   * Read committed transactions from the log on disk, starting after the zxid `after` and ending at
   * `upTo`. If `after` isn't in the log, start after the newest transaction below it. Read at most
   * `maxEntries`, and stop after the entry that takes the total above `maxBytes`.
   *
   * Report the result as the input `logRead`, with the same token. Before reporting, wait until
   * `link` has accepted all packets that were sent to it earlier. Report nothing if the link is
   * closed. If `isLimited` is true and sending a snapshot would be cheaper, report a result without
   * transactions (quorum.md "DIFF, TRUNC or SNAP").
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
      /** Set if the member at the other end is a learner that is too slow. */
      readonly hasFallenBehind?: true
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
      readonly entries: readonly TxnEntry[]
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
      readonly steps: readonly DiskStep[]
      readonly thenSend: readonly AddressedPacket[]
    }
  /**
   * Record on disk that all transactions up to `committed` were committed. Wait until those
   * transactions are durable in this member's log before recording it. The write happens in the
   * background, so a crash may lose the latest values.
   */
  | { readonly do: 'remember'; readonly committed: Zxid; readonly lineage: Lineage }
  /**
   * Apply committed transactions to the tree, in order. They may not be on this member's disk yet.
   */
  | { readonly do: 'deliver'; readonly entries: readonly TxnEntry[] }
  /**
   * Apply uncommitted transactions to the tree, in order. No client may get an answer that is based
   * on them.
   */
  | { readonly do: 'deliverEarly'; readonly entries: readonly TxnEntry[] }
  /**
   * This member's role has ended. Let the running disk writes finish, begin no new ones, and
   * release the log. Drop any snapshot that was received but not applied. If `reload` is set, or
   * the tree is ahead of the log, rebuild the tree from disk. Then report the input `settled`, with
   * the same `generation`. Without these steps, the member's next vote could carry the zxid of a
   * transaction that isn't on its disk (ZOOKEEPER-2845, 4712).
   */
  | { readonly do: 'settle'; readonly generation: number; readonly reload: boolean }
  | { readonly do: 'setAlarm'; readonly name: AlarmName; readonly afterMs: number }
  | { readonly do: 'clearAlarm'; readonly name: AlarmName }
  /**
   * Ask the oracle, the external tie-breaker for two voters, whether this member may continue
   * without the other voter, which is unreachable. Don't reuse an earlier answer from the oracle.
   * Report the result as the input `oracle`, with the same token. No answer counts as a refusal.
   */
  | { readonly do: 'askOracle'; readonly token: number }
  /**
   * This member takes on a new role. Don't serve clients until the effect `serve` follows. If the
   * role is `looking`, stop serving them at once.
   */
  | {
      readonly do: 'become'
      readonly role: Role
      readonly leader: PeerId | undefined
      readonly reason: string
      /** True if the former role has ended because its leader appointed a successor. */
      readonly isHandOver?: boolean
    }
  /**
   * This member is now synchronised in `epoch`, and may serve clients. `isHistoryWhole` is true if
   * the tree already has all transactions of earlier epochs, so that only transactions of `epoch`
   * will follow.
   */
  | {
      readonly do: 'serve'
      readonly role: Role
      readonly epoch: number
      readonly isHistoryWhole: boolean
    }
  /** Stop serving clients in read-only mode, because this member's data is now in doubt. */
  | { readonly do: 'endReadOnly'; readonly reason: string }
  /** The recovery that was requested with the input `recover` is now durable. */
  | { readonly do: 'recovered' }
  /**
   * This leader is about to hand over the leadership, and will accept no further `propose` input.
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
  /** On the leader, report that the `sync` input with this token is complete. */
  | { readonly do: 'synced'; readonly token: number }
  /**
   * On a learner, answer the leader's PING. The answer carries `zxid` and the list of sessions that
   * have been active. Then clear that list.
   */
  | { readonly do: 'answerPing'; readonly link: LinkId; readonly zxid: Zxid }
  /**
   * On a learner, pass on the leader's answer to the oldest unanswered sync or session
   * revalidation.
   */
  | { readonly do: 'answered'; readonly packet: QuorumPacket }
  /**
   * This configuration is in force now: update addresses, links and `/zookeeper/config`. If
   * `isProven` is false, we know the configuration only from another member's report, so update
   * only the addresses. The step `config` stores it.
   */
  | { readonly do: 'activate'; readonly membership: Membership; readonly isProven: boolean }
  /**
   * Count an event for the metrics. `diff` and `snap` mean that the leader has started to
   * synchronise a learner in that way. `running` is then the number of such synchronisations in
   * progress. `voterLost` means that this leader stepped down because voters were missing.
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
  | { readonly do: 'acked'; readonly by: PeerId; readonly entry: TxnEntry }
  /**
   * Write a line to the member's log. `event` is a constant name, and `facts` holds the values that
   * vary.
   */
  | {
      readonly do: 'note'
      readonly event: string
      readonly facts: LogFacts
      /** True if something is wrong that an administrator must decide about. */
      readonly isWarning?: boolean
    }
