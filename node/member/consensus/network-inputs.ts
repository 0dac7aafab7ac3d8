/**
 * Converts the events of the election and quorum connections into inputs for the consensus
 * protocol.
 */

import type { Log } from '../../../lib/base/ports.ts'
import { WarningLimiter } from '../../../lib/base/warning-limiter.ts'
import { readDelayFrame } from '../../../lib/wire/frames/delay-frame.ts'
import { readNotification, understandsSelfChecks } from '../../../lib/wire/frames/notification.ts'
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import { readClientNotes } from '../../../lib/wire/records/client-notes.ts'
import { type PingNotes, readPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import type { HandshakeFailure } from '../../../lib/wire/status/failure-kinds.ts'
import { readSelfCheckFrame } from '../../../lib/wire/status/self-check-messages.ts'
import { onSessionTouches } from '../../pipeline/forwarding/leader.ts'
import { TreeComparison } from '../../tree/continuation.ts'
import type { Database } from '../../tree/database.ts'
import type { LinkId } from '../../zab/inputs.ts'
import { concernsLeases } from '../clients/leases.ts'
import { type EnsembleParts, memberOnLink } from '../ensemble-parts.ts'
import { warnOfDroppedLearner } from '../health/dropped-learners.ts'
import { LACKS_SESSION_SECRET } from '../passwords/password-exchange.ts'
import type { LinkEnd, NetworkEvents } from '../ports.ts'
import { inputFromPackets } from './input-queue.ts'

export class NetworkInputs implements NetworkEvents {
  readonly #parts: EnsembleParts
  readonly #log: Log
  readonly #close: (link: LinkId) => void
  #warnings: WarningLimiter | undefined = undefined
  /**
   * Checks whether the incoming snapshot can be a later state of this member's former tree. The
   * field is set only if the former tree was freed to make room for the snapshot.
   */
  #comparison: TreeComparison | undefined = undefined

  constructor(parts: EnsembleParts, log: Log, close: (link: LinkId) => void) {
    this.#close = close
    this.#parts = parts
    this.#log = log
  }

  /** Drops a partly received snapshot when the role ends. */
  onRoleChange(): void {
    this.#comparison = undefined
  }

  onNotification(from: PeerId, content: Uint8Array): void {
    const notification = readNotification(content)
    const { checks, measurements, pipeline } = this.#parts
    if (notification === undefined) {
      const frame = readDelayFrame(content)
      if (frame !== undefined) measurements.onFrame(from, frame, pipeline.ports.clock.monotonicMs())
      const checkFrame = readSelfCheckFrame(content)
      if (checkFrame !== undefined) checks.onFrame(from, checkFrame)
      return
    }
    checks.onVote(from, understandsSelfChecks(notification, content), notification.config)
    measurements.onVote(from, notification.stance !== undefined)
    this.#parts.leases.onVote(from)
    this.#parts.input({ on: 'vote', from, notification })
  }

  onPeerUp(peer: PeerId): void {
    this.#parts.join.onPeerUp(peer)
    this.#parts.measurements.onPeerUp(peer)
    this.#parts.checks.forget(peer)
    this.#parts.onChange()
    this.#parts.input({ on: 'peerUp', peer })
  }

  onPeerDown(peer: PeerId, failure?: HandshakeFailure): void {
    this.#parts.join.onPeerDown(peer, failure)
    this.#parts.measurements.onPeerDown(peer)
    this.#parts.checks.forget(peer)
    this.#parts.onChange()
    this.#parts.input({ on: 'peerDown', peer })
  }

  onAccepted(link: LinkId): void {
    this.#parts.input({ on: 'accepted', link })
  }

  onConnected(attempt: number, link: LinkId): void {
    this.#parts.join.onConnected(attempt, link)
    this.#parts.input({ on: 'connected', attempt, link })
  }

  onConnectFailed(attempt: number, reason: string): void {
    this.#parts.join.onConnectFailed(attempt, reason)
    this.#parts.input({ on: 'connectFailed', attempt })
  }

  onPackets(link: LinkId, packets: readonly QuorumPacket[]): void {
    this.#parts.join.onData(link)
    this.#parts.pipeline.cycle(() => {
      this.#parts.leases.heard(link, this.#parts.pipeline.time.nowMs)
      for (let at = 0; at < packets.length; ) {
        const first = packets[at]!
        const notes = concernsLeases(first) ? readPingNotes(first.authinfo) : undefined
        if (notes?.notice !== undefined && first.type === PacketType.ping) {
          this.#onNotice(link, first, notes)
          at++
          continue
        }
        if (notes !== undefined && !this.#parts.isStopped()) {
          if (!this.#parts.passwords.received(link, first)) {
            this.#close(link)
            this.onLinkDown(link, LACKS_SESSION_SECRET)
            return
          }
          if (first.type === PacketType.ping) this.#onPing(link, first, notes)
          this.#parts.leases.received(link, first, notes)
        }
        const input = inputFromPackets(link, packets, at)
        at += input.packets.length
        this.#parts.input(input)
      }
    })
  }

  #onPing(link: LinkId, { authinfo }: QuorumPacket, notes: PingNotes): void {
    const { leases, pipeline, shared } = this.#parts
    shared.onPing(link, notes)
    if (leases.isAdmitted(link)) pipeline.whereabouts.hear(link, readClientNotes(authinfo))
  }

  /**
   * Handles a notice, which is a PING packet that a learner sends on its own initiative. The notice
   * isn't passed to the consensus protocol, which would mistake it for the answer to a ping.
   */
  #onNotice(link: LinkId, notice: QuorumPacket, notes: PingNotes): void {
    const { leases, pipeline } = this.#parts
    if (this.#parts.isStopped() || !leases.isAdmitted(link)) return
    if (notice.data !== null) onSessionTouches(pipeline, link, notice.data)
    leases.received(link, notice, notes)
  }

  onSnapshot(link: LinkId, zxid: Zxid, database: Database): void {
    database.lastZxid = zxid
    this.#parts.disk.staged = database
    const continues = (this.#comparison ?? this.#compareWith(database)).result()
    this.#comparison = undefined
    this.#parts.input({ on: 'snapshot', link, zxid, continues })
  }

  onProgress(link: LinkId, incoming?: Database): void {
    if (incoming !== undefined && this.#comparison === undefined) this.#releaseTreeFor(incoming)
    this.#parts.pipeline.limits.pace.renew()
    this.#parts.join.onData(link)
    this.#parts.input({ on: 'progress', link })
  }

  onPartOfPacket(link: LinkId): void {
    this.#parts.join.onData(link)
    this.#parts.input({ on: 'progress', link })
  }

  /**
   * Releases the current tree for an incoming one, because a member has memory for only one large
   * tree.
   */
  #releaseTreeFor(incoming: Database): void {
    const disk = this.#parts.disk
    if (!disk.isLarge(incoming) || !disk.isLarge(this.#parts.pipeline.database)) return
    if (this.#parts.peer.describe().phase !== 'promised') return
    this.#comparison = this.#compareWith(incoming)
    disk.releaseTreeFor(incoming)
  }

  #compareWith(incoming: Database): TreeComparison {
    const isThorough = this.#parts.peer.describe().hasUnprovenVoters
    return new TreeComparison(
      incoming,
      this.#parts.pipeline.database,
      this.#parts.disk.committed,
      isThorough,
    )
  }

  /** A link also breaks if the other member has accepted a write that is too large for this one. */
  #warnTooLarge(member: PeerId, sizeBytes: number): void {
    const { config, ports } = this.#parts.pipeline
    this.#warnings ??= new WarningLimiter(this.#log, ports.clock)
    this.#warnings.warn('another member sent more than jute.maxbuffer allows here', {
      member,
      sizeBytes,
      maxBufferBytes: config.limits.maxBufferBytes,
      remedy: 'restart this member with the highest jute.maxbuffer of the ensemble',
    })
  }

  onLinkDown(link: LinkId, reason: string, end?: LinkEnd): void {
    const { limits, memory } = this.#parts.pipeline
    const member = memberOnLink(this.#parts.peer, link)
    this.#log.info('quorum link down', { member, at: this.#parts.join.addressOf(link), reason })
    const isOfLearner = this.#parts.peer.describe().learners.some(each => each.link === link)
    const isStuck = end?.kind === 'backlogFull' || end?.kind === 'notReading'
    if (isOfLearner && isStuck) warnOfDroppedLearner(this.#log, member, reason)
    this.#parts.join.onLinkDown(link, reason, end)
    if (typeof member === 'number' && end?.kind === 'tooLarge')
      this.#warnTooLarge(member, end.sizeBytes)
    if (
      end?.kind === 'backlogFull' &&
      this.#parts.shared.onBacklogFull(link, memory.backlogMaxBytes)
    ) {
      const { bytesPerSecond } = limits.pace
      this.#log.warn('heavy writers are slowed down until a voter has caught up', {
        member,
        bytesPerSecond,
      })
    }
    this.#parts.onChange()
    this.#parts.shared.onLinkClosed(link)
    this.#parts.passwords.onLinkClosed(link)
    this.#parts.pipeline.whereabouts.onLinkLost(link)
    this.#parts.leases.onLinkDown(link)
    this.#parts.input({ on: 'linkDown', link })
  }
}
