/**
 * Measures this member's CPU and disk delays, and the round trips to other members. It also stores
 * the measurements that the other members report (decision 20). Voters ping each other, and an
 * observer pings its leader.
 */
import {
  type DelayFrame,
  type DelayReport,
  encodeDelayFrame,
} from '../../lib/wire/frames/delay-frame.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { type DelayReports, linkBetween, NEAR_MS } from './estimate.ts'
import { DELAY_WINDOW_MS, LinkMeter, type RecentRoundTrips } from './link-meter.ts'
import { PortCheck } from './port-check.ts'
import { meanOf, RecentSamples } from './samples.ts'
import { TrafficMeter } from './traffic.ts'

export const PING_EVERY_MS = 1000
/**
 * How long a member's report stays valid. On a link that loses many packets, reports can be this
 * far apart.
 */
const REPORT_KEPT_MS = 30_000
/**
 * If the election connection to a member is missing, we try to open it once per this many pings.
 */
const REOPEN_EVERY = 5
/** The maximum number of members to track. No real ensemble has this many. */
const PEERS_MAX = 1024
/** A process whose timers are this late on average can delay a ping as much as a lost packet. */
const PAUSING_FROM_MS = 25

/** The network operations that are needed to measure the links between members. */
export interface DelayNetwork {
  /**
   * Sends a frame on the election connection. The frame is dropped if there is no connection, or if
   * its send buffer is full.
   */
  tell(to: PeerId, content: Uint8Array): void
  /** Opens the election connection if there is none. A failure isn't logged. */
  keepOpen(to: PeerId): void
  /**
   * Sets whether other members can test this member's quorum port with `checkPort`. While this is
   * on and this member isn't the leader, the port accepts connections and closes them at once.
   */
  answerChecks(isOn: boolean): void
  /** Tries to connect to a member's quorum port. `done` is never called synchronously. */
  checkPort(to: PeerId, done: (isOpen: boolean) => void): void
  /** The bytes that the quorum links have sent and received since the last call. */
  takeMovedBytes(): number
}

/** This member's current view of the leader and the voters. */
export interface LeaderAndVoters {
  readonly voters: readonly PeerId[]
  /** The leader's id. Undefined while this member isn't serving clients. */
  readonly leader: PeerId | undefined
  readonly hasYielded: boolean
  /** How long the running write to the transaction log has taken so far. */
  readonly writingForMs: number
}

interface Peer {
  readonly meter: LinkMeter
  readonly port: PortCheck
  heard: { readonly report: DelayReport; readonly atMs: number } | undefined
}

export class DelayMeasurements {
  readonly #me: PeerId
  readonly #network: DelayNetwork
  readonly #peers = new Map<PeerId, Peer>()
  /**
   * Members that are known to understand delay frames, the messages that carry these measurements.
   * A member must show this again on each new connection.
   */
  readonly #readers = new Set<PeerId>()
  /**
   * Members that don't understand delay frames, because they run Apache or an earlier zkcluster
   * version.
   */
  readonly #unable = new Set<PeerId>()
  readonly #lateness = new RecentSamples(DELAY_WINDOW_MS)
  readonly #logWrites = new RecentSamples(DELAY_WINDOW_MS)
  readonly #traffic = new TrafficMeter()
  #writtenMs = 0
  #writes = 0
  #sequence = 0
  #own: DelayReport = {
    cpuMs: 0,
    diskMs: 0,
    answersChecks: false,
    hasYielded: false,
    hasHeavyTraffic: false,
    links: [],
    areAllNear: false,
  }

  constructor(me: PeerId, network: DelayNetwork) {
    this.#me = me
    this.#network = network
  }

  /** Whether the member's pings, or its answers to ours, are arriving right now. */
  isHeard(id: PeerId, nowMs: number): boolean {
    const heard = this.#peers.get(id)?.heard
    return heard !== undefined && nowMs - heard.atMs < 1.5 * PING_EVERY_MS
  }

  /** Whether the member is known to run Apache or a version that measures nothing. */
  isUnable(id: PeerId): boolean {
    return this.#unable.has(id)
  }

  /** This member's report, and the recent ones of the others. */
  reports(nowMs: number, keptMs: number = REPORT_KEPT_MS): DelayReports {
    const reports = new Map([[this.#me, this.#own]])
    for (const [id, { heard }] of this.#peers) {
      if (heard !== undefined && nowMs - heard.atMs < keptMs) reports.set(id, heard.report)
    }
    return reports
  }

  /**
   * The reports that may blame a member or link. The last one of a member that is no longer heard
   * may be about a single pause, after which an observer has moved on to another leader.
   */
  currentReports(nowMs: number): DelayReports {
    return this.reports(nowMs, DELAY_WINDOW_MS)
  }

  /** Unlike a report, this includes everything that has been measured up to this moment. */
  roundTripsTo(id: PeerId, nowMs: number): RecentRoundTrips | undefined {
    return this.#peers.get(id)?.meter.recent(nowMs)
  }

  /** The members to which some packets get lost. */
  lossyLinks(nowMs: number): readonly PeerId[] {
    return [...this.#peers].flatMap(([id, { meter }]) => (meter.loss.isLossy(nowMs) ? [id] : []))
  }

  /** Records whether a member understands delay frames. Its election notification tells us that. */
  onVote(from: PeerId, readsFrames: boolean): void {
    const [into, outOf] = readsFrames
      ? [this.#readers, this.#unable]
      : [this.#unable, this.#readers]
    if (into.size < PEERS_MAX) into.add(from)
    outOf.delete(from)
  }

  /**
   * Forgets whether the member understands delay frames, because the new connection may lead to a
   * different process.
   */
  onPeerUp(id: PeerId): void {
    this.#readers.delete(id)
  }

  /**
   * Forgets the measurements of a member. If its quorum port was unreachable, we keep that result,
   * because a firewall would still block the port after the member restarts.
   */
  onPeerDown(id: PeerId): void {
    this.#readers.delete(id)
    const port = this.#peers.get(id)?.port
    if (port?.isClosed === true) this.#peers.set(id, { ...newPeer(), port })
    else this.#peers.delete(id)
  }

  /** Records whether this member is synchronising a learner, which may fill its line. */
  onLearners(isSynchronising: boolean): void {
    this.#traffic.isTransferring = isSynchronising
  }

  onLogWritten(durationMs: number): void {
    this.#writtenMs += durationMs
    this.#writes++
  }

  onFrame(from: PeerId, { isAnswer, report, sequence }: DelayFrame, nowMs: number): void {
    if (!this.#readers.has(from)) return
    const peer = this.#peer(from)
    peer.heard = { report, atMs: nowMs }
    peer.meter.heard(nowMs)
    if (explainsDelays(report) || explainsDelays(this.#own))
      peer.meter.loss.doubt(DELAY_WINDOW_MS, nowMs)
    if (isAnswer) peer.meter.answered(sequence, nowMs)
    else this.#network.tell(from, encodeDelayFrame({ isAnswer: true, sequence, report: this.#own }))
  }

  /**
   * Pings the other members. Call this from a timer every `PING_EVERY_MS`. `lateMs` says how much
   * later than planned the timer fired.
   */
  ping(
    { hasYielded, leader, voters, writingForMs }: LeaderAndVoters,
    lateMs: number,
    nowMs: number,
  ): void {
    const isVoter = voters.includes(this.#me)
    const watched = (isVoter ? voters : voters.filter(id => id === leader)).filter(
      id => id !== this.#me && !this.#unable.has(id),
    )
    this.#lateness.add(lateMs, nowMs)
    if (this.#writes > 0) this.#logWrites.add(this.#writtenMs / this.#writes, nowMs)
    this.#writes = this.#writtenMs = 0
    const reports = this.reports(nowMs)
    const links = [...reports.keys()].flatMap(id => linkBetween(reports, this.#me, id) ?? [])
    const bytesPerSecond = (1000 * this.#network.takeMovedBytes()) / (PING_EVERY_MS + lateMs)
    const isQueued = links.every(({ jitterMs }) => jitterMs > 0)
    const hasHeavyTraffic = this.#traffic.isHeavy(bytesPerSecond, isQueued, nowMs)
    const answersChecks = isVoter && leader !== undefined && leader !== this.#me
    this.#network.answerChecks(answersChecks)
    this.#own = {
      cpuMs: meanOf(this.#lateness.since(nowMs - DELAY_WINDOW_MS)),
      // A disk that hangs finishes no write, and must not look like the fastest one.
      diskMs: Math.max(writingForMs, meanOf(this.#logWrites.since(nowMs - DELAY_WINDOW_MS))),
      answersChecks,
      hasYielded,
      hasHeavyTraffic,
      links: watched.flatMap(to => {
        const { meter, port } = this.#peers.get(to) ?? {}
        meter?.updateDistance(hasHeavyTraffic, nowMs)
        const link = meter?.read(nowMs)
        return link === undefined ? [] : [{ to, ...link, isPortClosed: port?.isClosed === true }]
      }),
      areAllNear:
        !voters.some(id => this.#unable.has(id)) &&
        links.every(({ distanceMs }) => distanceMs <= NEAR_MS),
    }
    const sequence = ++this.#sequence
    const frame = encodeDelayFrame({ isAnswer: false, sequence, report: this.#own })
    for (const id of watched) {
      if (this.#readers.has(id)) {
        this.#peer(id).meter.pinged(sequence, nowMs)
        this.#network.tell(id, frame)
        if (isVoter && leader !== undefined) this.#checkPort(id, leader, nowMs)
      } else if (sequence % REOPEN_EVERY === 0) this.#network.keepOpen(id)
    }
  }

  #checkPort(id: PeerId, leader: PeerId, nowMs: number): void {
    const { heard, meter, port } = this.#peer(id)
    if (id === leader) port.confirm()
    // Check the member's quorum port only if the link to it is fast. On a slow link the check could
    // time out although the port is open, and a slow link is already reported as a problem of its
    // own.
    const isHeard = heard !== undefined && (meter.read(nowMs)?.meanMs ?? 0) < PING_EVERY_MS / 2
    if (id === leader || !isHeard || !heard.report.answersChecks) return
    port.run(nowMs, done => this.#network.checkPort(id, done))
  }

  #peer(id: PeerId): Peer {
    let peer = this.#peers.get(id)
    if (peer === undefined) this.#peers.set(id, (peer = newPeer()))
    return peer
  }
}

function explainsDelays({ cpuMs, hasHeavyTraffic }: DelayReport): boolean {
  return hasHeavyTraffic || cpuMs >= PAUSING_FROM_MS
}

function newPeer(): Peer {
  return { meter: new LinkMeter(), port: new PortCheck(), heard: undefined }
}
