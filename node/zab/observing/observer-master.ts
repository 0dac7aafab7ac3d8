/**
 * An observer master is a follower that serves observers in place of the leader (quorum.md
 * "Observer masters"). It synchronises the observers from its own history, sends them each
 * committed transaction, and forwards their requests to the leader.
 *
 * The master takes the transactions from the member's `LogHistory`, which also holds the proposals
 * from before the member began to serve observers. So an observer doesn't miss a proposal that was
 * still uncommitted at that time (ZOOKEEPER-5088).
 */
import { epochOf, NO_ZXID, type PeerId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, Reader } from '../../../lib/wire/reader.ts'
import {
  encodeDesignatedLeader,
  encodeLeaderInfo,
  isTooOldPeer,
  PacketType,
  PEER_IS_TOO_OLD,
  packetName,
  type QuorumPacket,
  readForwardedRequest,
  readRevalidate,
} from '../../../lib/wire/records/quorum.ts'
import { epochZxid, type PeerCore, quorumPacket } from '../core.ts'
import type { LinkId, LogSlice, TxnEntry } from '../inputs.ts'
import {
  ID_IS_CONNECTED,
  LearnerHandle,
  readLearnerIntroduction,
} from '../leading/learner-handle.ts'
import { type Lag, LearnerSync } from '../synchronisation/leader-sync.ts'
import { type SessionRoute, SessionRoutes } from './session-routes.ts'

/**
 * Packets that are held back from an Apache observer until its pending sync requests are answered.
 */
interface Held {
  syncs: number
  informs: QuorumPacket[]
}

export class ObserverMaster {
  readonly #core: PeerCore
  readonly #epoch: number
  readonly #leaderLink: LinkId
  readonly #handles = new Map<LinkId, LearnerHandle>()
  readonly #learnerSync: LearnerSync
  /**
   * Who sent each forwarded request that the leader hasn't answered yet, oldest first. An entry is
   * the link of an observer, or undefined for one of this member's own clients.
   */
  readonly #syncs: SessionRoute[] = []
  readonly #revalidations: SessionRoute[] = []
  /**
   * The packets that are held back from each observer that runs Apache ZooKeeper. If such an
   * observer has sent a sync, it must get the answer before the commit of any later write (see
   * `SyncRequests`). But a zkcluster leader may commit later writes before it answers the sync.
   * Those commits wait in this map until the leader's answer arrives.
   */
  readonly #held = new Map<LinkId, Held>()
  readonly #routes = new SessionRoutes()

  constructor(core: PeerCore, epoch: number, leaderLink: LinkId) {
    this.#core = core
    this.#epoch = epoch
    this.#leaderLink = leaderLink
    this.#learnerSync = new LearnerSync(core, this.#handles, {
      epoch: () => epoch,
      committedTo: () => core.history.delivered,
      close: (handle, reason, lag) => this.#close(handle, reason, lag),
      onSyncing: () => undefined,
    })
  }

  /** The observers that are connected to this member. */
  get learners(): Iterable<LearnerHandle> {
    return this.#handles.values()
  }

  stop(): void {
    for (const [link, { id }] of this.#handles) {
      this.#core.emit({ do: 'close', link, reason: 'the role ended', member: id })
    }
    this.#handles.clear()
    this.#held.clear()
  }

  onAccepted(link: LinkId): void {
    this.#handles.set(link, new LearnerHandle(link, this.#core.options.initLimitTicks))
  }

  onLinkDown(link: LinkId): void {
    this.#handles.delete(link)
    this.#held.delete(link)
    this.#routes.linkDown(link)
  }

  onProgress(link: LinkId): void {
    this.#handles.get(link)?.silence.reset()
  }

  onPacket(link: LinkId, received: QuorumPacket): void {
    const handle = this.#handles.get(link)
    if (handle === undefined) return
    handle.silence.reset()
    try {
      this.#dispatch(handle, received)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      this.#close(handle, `${packetName(received.type)} cannot be read: ${error.message}`)
    }
  }

  /** Passes an answer of the leader to the observer that asked, or to this member. */
  onAnswer(received: QuorumPacket): void {
    const waiting = received.type === PacketType.sync ? this.#syncs : this.#revalidations
    const origin = waiting.shift()
    if (origin === undefined) this.#core.emit({ do: 'answered', packet: received })
    else if (this.#handles.has(origin)) {
      if (received.type === PacketType.sync) this.#answerSync(origin, received)
      else this.#core.send([origin], received)
    }
  }

  #answerSync(origin: LinkId, received: QuorumPacket): void {
    const held = this.#held.get(origin)
    if (held === undefined) {
      this.#core.send([origin], received)
      return
    }
    // Send the observer the held commits that must precede the answer to its sync. A zkcluster
    // leader's answer carries a zxid, and these are the commits up to that zxid. An Apache leader's
    // answer carries none. It already arrives at the right point among the commits, so all commits
    // that are held so far precede it.
    const isBefore = ({ zxid }: QuorumPacket): boolean =>
      received.zxid === NO_ZXID || zxid <= received.zxid
    for (const inform of held.informs.filter(isBefore)) this.#core.send([origin], inform)
    held.informs = held.informs.filter(inform => !isBefore(inform))
    this.#core.send([origin], { ...received, zxid: NO_ZXID })
    held.syncs--
    if (held.syncs > 0) return
    for (const inform of held.informs) this.#core.send([origin], inform)
    this.#held.delete(origin)
  }

  /** Sends a request of this member or of an observer to the leader. */
  forward(request: QuorumPacket, origin: SessionRoute): void {
    const data = request.data ?? new Uint8Array(0)
    if (request.type === PacketType.revalidate) {
      this.#revalidations.push(origin)
      const { session, isMove } = readRevalidate(data)
      if (isMove) this.#routes.attached(session, origin)
    } else {
      const { session, opcode } = readForwardedRequest(new Reader(data))
      if (opcode === OpCode.sync) {
        this.#syncs.push(origin)
        if (origin !== undefined) this.#hold(origin)
      } else if (opcode === OpCode.createSession) {
        this.#routes.attached(session, origin)
      } else if (this.#routes.hasMoved(session, origin)) {
        // Drop the request, because its client has since reconnected elsewhere. If it were
        // forwarded, it could be executed after newer requests of the same session.
        return
      }
    }
    this.#core.send([this.#leaderLink], request)
  }

  #hold(origin: LinkId): void {
    if (this.#handles.get(origin)?.features !== 0) return
    const held = this.#held.get(origin)
    if (held === undefined) this.#held.set(origin, { syncs: 1, informs: [] })
    else held.syncs++
  }

  /**
   * Sends a committed transaction to the observers. If the transaction is a reconfig, `designated`
   * is the leader of the new configuration.
   */
  inform(entry: TxnEntry, designated: PeerId | undefined): void {
    const { zxid, bytes } = entry
    this.#routes.delivered(bytes)
    const inform =
      designated === undefined
        ? quorumPacket(PacketType.inform, zxid, bytes)
        : quorumPacket(
            PacketType.informAndActivate,
            zxid,
            encodeDesignatedLeader(designated, bytes),
          )
    const to: LinkId[] = []
    for (const handle of this.#handles.values()) {
      if (!handle.isAtLeast('syncing')) continue
      const held = this.#held.get(handle.link)
      if (held === undefined) to.push(handle.link)
      else held.informs.push(inform)
    }
    this.#core.send(to, inform)
  }

  /** Called every half tick. */
  onTick(): void {
    const to: LinkId[] = []
    for (const handle of this.#handles.values()) {
      if (handle.silence.tick()) this.#close(handle, `silent too long (${handle.phase})`)
      else if (handle.isAtLeast('syncing')) to.push(handle.link)
    }
    this.#core.send(to, quorumPacket(PacketType.ping, this.#core.history.last))
  }

  /** Sends the next batch of missed transactions to each observer that is catching up. */
  onCatchUp(): void {
    this.#learnerSync.onCatchUp()
  }

  onLogRead(token: number, slice: LogSlice | undefined): void {
    this.#learnerSync.onLogRead(token, slice)
  }

  #dispatch(handle: LearnerHandle, received: QuorumPacket): void {
    const { history, options } = this.#core
    switch (received.type) {
      case PacketType.observerInfo:
        this.#onInfo(handle, received)
        return
      case PacketType.ackEpoch:
        if (handle.phase !== 'offered') break
        // Refuse an observer that is ahead of this member in the current epoch. The observer got
        // its extra transactions from another observer master, so they are committed. Synchronising
        // the observer with this member would truncate them.
        if (epochOf(received.zxid) === this.#epoch && received.zxid > history.delivered) {
          this.#close(handle, 'is ahead of this member')
          return
        }
        handle.epochAcked(received.zxid)
        this.#learnerSync.begin(handle)
        return
      case PacketType.ack:
        if (handle.phase !== 'syncing' || received.zxid !== epochZxid(this.#epoch)) return
        handle.newLeaderAcked()
        this.#learnerSync.onSynced(handle)
        handle.upToDateSent(options.syncLimitTicks)
        this.#core.send([handle.link], quorumPacket(PacketType.upToDate))
        return
      case PacketType.ping:
        if (received.data !== null && received.data.length > 0) {
          this.#core.emit({
            do: 'touch',
            link: handle.link,
            from: handle.id,
            touches: received.data,
          })
        }
        return
      case PacketType.request:
      case PacketType.revalidate:
        if (handle.phase === 'upToDate') this.forward(received, handle.link)
        return
      default:
    }
    this.#close(handle, `unexpected ${packetName(received.type)}`)
  }

  #onInfo(handle: LearnerHandle, received: QuorumPacket): void {
    const introduction = readLearnerIntroduction(handle.link, received)
    const { members, options } = this.#core
    if (handle.phase !== 'connected') {
      this.#close(handle, 'introduced itself twice')
    } else if (
      members.isReconfigEnabled &&
      introduction.configVersion > members.committed.version
    ) {
      this.#close(handle, 'knows a newer configuration')
    } else if (isTooOldPeer(introduction.features)) {
      this.#close(handle, PEER_IS_TOO_OLD)
    } else {
      handle.register(introduction)
      const former = [...this.#handles.values()].find(
        each => each !== handle && each.id === handle.id,
      )
      if (former !== undefined && handle.mayBeDuplicateOf(former)) {
        if (former.isAliveBeside(handle))
          this.#core.send([handle.link], quorumPacket(PacketType.idInUse))
        this.#close(handle, ID_IS_CONNECTED)
        return
      }
      if (former !== undefined) this.#close(former, 'replaced by a newer link')
      handle.leaderInfoSent()
      // Send feature flags to a zkcluster observer, so that it knows that this observer master runs
      // zkcluster too. The observer can then rely on a guarantee of zkcluster: the master has
      // applied all transactions of earlier epochs before it began to serve.
      const features = handle.features === 0 ? 0 : options.features
      const data = encodeLeaderInfo(features)
      this.#core.send(
        [handle.link],
        quorumPacket(PacketType.leaderInfo, epochZxid(this.#epoch), data),
      )
    }
  }

  #close(handle: LearnerHandle, reason: string, lag?: Lag): void {
    this.#core.emit({ do: 'close', link: handle.link, reason, member: handle.id, ...lag })
    this.onLinkDown(handle.link)
  }
}
