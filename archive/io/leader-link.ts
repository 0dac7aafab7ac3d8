/** Finds the leader of an ensemble, and runs a Follower on the connection. */
import { randomInt } from 'node:crypto'
import { type HostPort, printHostPort } from '../../lib/wire/config-string.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import { encodeQuorumPacket } from '../../lib/wire/records/quorum.ts'
import type { LinkSecurity } from '../../node/io/links/link-security.ts'
import { QuorumReceiver } from '../../node/io/links/quorum-receiver.ts'
import { ArchiveFollower, type ReceivedTree, type TimelineTip } from '../follower.ts'
import { newDatabase } from '../replay.ts'

/** How to reach an ensemble. */
export interface EnsembleAccess {
  /** Returns the currently known quorum addresses of the members. */
  readonly addresses: () => readonly HostPort[]
  readonly security: LinkSecurity
  /**
   * How long the leader may be silent before the link is closed: this is `syncLimit` ticks. A
   * leader pings every half tick.
   */
  readonly silentMs: number
}

export interface LeaderLinkEvents {
  transaction(zxid: Zxid, entry: Uint8Array): void
  upToDate(link: LeaderLink, tree: ReceivedTree | undefined): void
  /**
   * Called each time the messages received from the leader have been handled. It is not called
   * before UPTODATE, which shows that the leader has a quorum.
   */
  heard(link: LeaderLink): void
}

/** What the archiver tells the leader when it connects as a learner. */
export interface LearnerRequest {
  /** A server id that no other open link uses. */
  readonly serverId: bigint
  /**
   * The last position that the archive already has. The leader should send the transactions after
   * it. If it is undefined, the archiver asks for the whole tree.
   */
  readonly tip: TimelineTip | undefined
}

export function newServerId(): bigint {
  return BigInt(-randomInt(2, 2 ** 31))
}

/** The size limit of a field, which is larger than any realistic jute.maxbuffer. */
const FIELD_MAX_BYTES: number = 256 << 20

/** A connection to one quorum port. Only the leader accepts such a connection and answers. */
export class LeaderLink {
  readonly address: HostPort
  readonly follower: ArchiveFollower
  /** Resolves with the reason when the connection has ended. */
  readonly ended: Promise<Error>
  /** Closes the link. No events follow. */
  readonly close: (cause: Error) => void

  constructor(
    address: HostPort,
    { security, silentMs }: EnsembleAccess,
    { serverId, tip }: LearnerRequest,
    events: LeaderLinkEvents,
    onAnswer: (link: LeaderLink) => void = () => {},
  ) {
    this.address = address
    const receiver = new QuorumReceiver(FIELD_MAX_BYTES, newDatabase)
    const follower = new ArchiveFollower(tip, {
      send: packet => socket.write(encodeQuorumPacket(packet)),
      transaction: (zxid, entry) => events.transaction(zxid, entry),
      upToDate: tree => events.upToDate(this, tree),
    })
    this.follower = follower
    const take = (chunk: Buffer): void => {
      if (follower.epoch < 0) onAnswer(this)
      // Use a plain Uint8Array, because the parsers expect `slice` to copy and a Buffer's doesn't.
      const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)
      for (const arrival of receiver.push(bytes)) {
        if (socket.destroyed) return
        if (arrival.kind === 'snapshot') follower.onSnapshot(arrival.zxid, arrival.database)
        if (arrival.kind !== 'packets') continue
        for (const packet of arrival.packets) if (!socket.destroyed) follower.onPacket(packet)
      }
      if (follower.isUpToDate && !socket.destroyed) events.heard(this)
    }
    const socket = security.open(address, true, () => {
      socket.on('data', (chunk: Buffer) => {
        try {
          take(chunk)
        } catch (error) {
          this.close(error as Error)
        }
      })
      follower.open(serverId)
    })
    let reason: Error | undefined
    this.close = cause => {
      reason ??= cause
      socket.destroy()
    }
    socket.setTimeout(silentMs, () => this.close(new Error(`silent for ${silentMs} ms`)))
    socket.on('error', this.close)
    this.ended = new Promise(resolve => {
      socket.once('close', () => resolve(reason ?? new Error('it has closed the connection')))
    })
  }
}

/**
 * The pause between attempts to connect. It is short, because the archiver must reconnect soon
 * after an election. Apache's leader keeps only its last 500 transactions in memory. If the
 * archiver reconnects too late, it can no longer get the transactions that it has missed.
 */
const REDIAL_MS = 200
/**
 * After this many attempts at each address, the archiver waits ten times as long between attempts.
 * A leader that refuses the archiver logs every attempt, and fast retries would flood its log.
 */
const QUICK_ROUNDS = 50

/**
 * Dials all addresses again and again, until one member answers as the leader. `onFailure` is told
 * why the last attempt at each address has failed. Resolves with undefined when `signal` is
 * aborted.
 */
export function findLeader(
  ensemble: EnsembleAccess,
  learner: LearnerRequest,
  events: LeaderLinkEvents,
  onFailure: (reasons: string) => void,
  signal: AbortSignal,
): Promise<LeaderLink | undefined> {
  const dialled = new Map<string, LeaderLink>()
  const reasons = new Map<string, string>()
  return new Promise(resolve => {
    const finish = (leader?: LeaderLink): void => {
      clearInterval(alarm)
      signal.removeEventListener('abort', giveUp)
      for (const link of dialled.values()) if (link !== leader) link.close(new Error('not needed'))
      dialled.clear()
      resolve(leader)
    }
    const giveUp = (): void => finish()
    let rounds = 0
    const dial = (): void => {
      if (++rounds > QUICK_ROUNDS && rounds % 10 !== 0) return
      for (const address of ensemble.addresses()) {
        const name = printHostPort(address)
        if (dialled.has(name)) continue
        const link = new LeaderLink(address, ensemble, learner, events, finish)
        dialled.set(name, link)
        void link.ended.then(error => {
          if (!dialled.delete(name)) return
          reasons.set(name, `${name}: ${error.message || (error as NodeJS.ErrnoException).code}`)
          onFailure([...reasons.values()].join('; '))
        })
      }
    }
    const alarm = setInterval(dial, REDIAL_MS)
    signal.addEventListener('abort', giveUp)
    if (signal.aborted) giveUp()
    else dial()
  })
}

/** Fetches the whole tree over a second link to the same leader. */
export async function fetchTree(
  { address, follower }: LeaderLink,
  ensemble: EnsembleAccess,
  serverId: bigint,
): Promise<ReceivedTree> {
  let taken: ReceivedTree | undefined
  const learner = { serverId, tip: undefined }
  const second: LeaderLink = new LeaderLink(address, ensemble, learner, {
    transaction: () => {},
    heard: () => {},
    upToDate: (_link, tree) => {
      if (second.follower.epoch === follower.epoch) taken = tree
      second.close(new Error('the leader has changed'))
    },
  })
  const error = await second.ended
  if (taken === undefined) throw new Error(`the leader sent no tree: ${error.message}`)
  return taken
}
