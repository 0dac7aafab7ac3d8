/**
 * A test ensemble with a leader and learners. Each link delivers its packets in order, but only
 * when the test asks it to. A simple queue replaces consensus: the leader's proposals are committed
 * oldest first.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { TestRandom } from '../../../lib/base/testing/random.ts'
import { makeZxid, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { PacketType, type QuorumPacket, UNUSED_ZXID } from '../../../lib/wire/records/quorum.ts'
import { onForwardedPacket, onSessionTouches, syncConfirmed } from '../forwarding/leader.ts'
import { onLeaderAnswer } from '../forwarding/learner.ts'
import type { EnsemblePort } from '../ports.ts'
import type { WriteRequest } from '../requests/request.ts'
import { assumeRole, loseRole, startServing, suspendRequests } from '../role-change.ts'
import { adoptSessions } from '../sessions/expiry.ts'
import { deliverEntry } from '../writes/commit.ts'
import { type Keys, TestMember, type TestMemberSettings } from './member.ts'

/**
 * A message from the leader to a learner. Commits and packets share one queue, so that they stay in
 * order as on a real link.
 */
type ToLearner =
  | { readonly is: 'commit'; readonly entry: WriteRequest }
  | { readonly is: 'packet'; readonly packet: QuorumPacket }

type ToLeader =
  | { readonly is: 'packet'; readonly packet: QuorumPacket }
  | { readonly is: 'touches'; readonly data: Uint8Array }

interface OpenSync {
  readonly after: Zxid
  readonly token: number
  readonly link: number | undefined
}

export class TestEnsemble {
  /** The members. The first one is the initial leader. */
  readonly members: TestMember[] = []
  /** Everything that was committed. */
  readonly history: WriteRequest[] = []
  #leading = 0
  readonly #toLearner: ToLearner[][] = []
  readonly #toLeader: ToLeader[][] = []
  /**
   * The ids under which the leader knows the links to its learners. A learner gets a new id
   * whenever it reconnects.
   */
  readonly #linkIds: number[] = []
  #nextLinkId = 100
  #syncs: OpenSync[] = []
  #epoch = 0

  constructor(
    learners: number,
    config: Keys = {},
    more: Pick<TestMemberSettings, 'hash' | 'superDigest'> = {},
  ) {
    for (let i = 0; i <= learners; i++) {
      this.#toLearner.push([])
      this.#toLeader.push([])
      this.#linkIds.push(this.#nextLinkId++)
      const ports = { ensemble: this.#port(i) }
      const member = new TestMember({ ...more, config, serverId: i + 1, ports })
      this.members.push(member)
      member.pipeline.isServing = false
      this.#assume(member)
      member.pipeline.isServing = true
    }
  }

  get leader(): TestMember {
    return this.members[this.#leading]!
  }

  /**
   * The links to the learners. Each link is identified by the index of its learner in `members`.
   */
  get #links(): number[] {
    return [...this.members.keys()].filter(i => i !== this.#leading)
  }

  #port(own: number): EnsemblePort {
    const mustLead = (): void => invariant(own === this.#leading, 'only a leader does that')
    return {
      onWrongTree: () => invariant(false, 'all members have the same tree'),
      mayExpire: () => true,
      forward: packet => {
        invariant(own !== this.#leading, 'a leader forwards nothing')
        this.#toLeader[own]!.push({ is: 'packet', packet })
      },
      state: () => invariant(false, 'no reconfig here') as never,
      answer: (id, packet) => {
        mustLead()
        this.#toLearnerOn(id)?.push({ is: 'packet', packet })
      },
      sync: (token, link) => {
        mustLead()
        const after = this.leader.log.entries.at(-1)?.zxid ?? NO_ZXID
        this.#syncs.push({ after, token, link })
      },
    }
  }

  /** The leader commits the oldest proposals and sends them to the learners. */
  commit(count: number): void {
    const { leader } = this
    invariant(leader.isFlushed, 'what a turn proposes is flushed at its end')
    for (let i = 0; i < count && leader.undelivered > 0; i++) {
      const entry = leader.log.entries[leader.durableCount++]!
      this.history.push(entry)
      for (const link of this.#links) this.#toLearner[link]!.push({ is: 'commit', entry })
      this.#deliver(leader, entry)
    }
  }

  #deliver(member: TestMember, entry: WriteRequest): void {
    member.durableZxid = entry.zxid
    const { zxid, bytes } = entry
    const own = member === this.leader
    member.pipeline.cycle(() => deliverEntry(member.pipeline, own ? entry : { zxid, bytes }))
  }

  /**
   * Confirms each sync whose earlier proposals have all been committed. A test may commit later
   * proposals before it calls this method. That is realistic, because a real leader confirms a sync
   * only after a quorum has answered.
   */
  confirmSyncs(): void {
    const { database, pipeline } = this.leader
    const due = this.#syncs.filter(({ after }) => after <= database.lastZxid)
    this.#syncs = this.#syncs.filter(sync => !due.includes(sync))
    for (const { token, link } of due) {
      if (link === undefined) {
        pipeline.cycle(() => syncConfirmed(pipeline, token))
      } else {
        const packet = { type: PacketType.sync, zxid: UNUSED_ZXID, data: null, authinfo: null }
        this.#toLearnerOn(link)?.push({ is: 'packet', packet })
      }
    }
  }

  /** Delivers the next `count` queued packets from the leader to a learner. */
  pump(link: number, count: number): void {
    const member = this.members[link]!
    const { pipeline } = member
    for (const what of this.#toLearner[link]!.splice(0, count)) {
      if (what.is === 'commit') this.#deliver(member, what.entry)
      else pipeline.cycle(() => onLeaderAnswer(pipeline, what.packet))
    }
  }

  /** The leader receives `count` packets from a learner. */
  pumpLeader(link: number, count: number): void {
    const { pipeline } = this.leader
    for (const what of this.#toLeader[link]!.splice(0, count)) {
      pipeline.cycle(() => {
        if (what.is === 'packet') onForwardedPacket(pipeline, this.#linkIds[link]!, what.packet)
        else onSessionTouches(pipeline, this.#linkIds[link]!, what.data)
      })
    }
  }

  /** A learner answers a ping, which tells the leader which sessions are alive. */
  ping(link: number): void {
    const data = this.members[link]!.pipeline.sentToLeader.takeTouches()
    this.#toLeader[link]!.push({ is: 'touches', data })
  }

  /** Advances the ensemble by one random step. */
  stir(random: TestRandom): void {
    const link = random.pick(this.#links)
    switch (random.int(7)) {
      case 0:
      case 1:
        this.commit(random.int(4))
        return
      case 2:
      case 3:
        this.pump(link, random.int(4))
        return
      case 4:
        this.pumpLeader(link, random.int(4))
        return
      case 5:
        this.confirmSyncs()
        return
      default:
        this.ping(link)
    }
  }

  /** Time passes on all members; the leader expires sessions. */
  advance(ms: number): void {
    for (const member of this.members) member.clock.nowMs += ms
    this.leader.advance(0)
  }

  /**
   * Makes the leader hand its role over to `to`, which may be the leader itself. All proposals are
   * committed on every member. Forwarded requests that the leader hasn't proposed yet are lost. So
   * are the leader's answers that are still in flight.
   */
  handOver(to: number = this.#leading): void {
    suspendRequests(this.leader.pipeline)
    this.commit(Number.POSITIVE_INFINITY)
    this.#changeLeader(0, to)
  }

  /**
   * Makes the leader lose its role. `next` becomes the leader, and may be the same member. The
   * first `kept` uncommitted proposals survive. The other proposals are lost, and so are the
   * packets in flight.
   */
  killLeader(kept: number, next: number = this.#leading): void {
    this.#changeLeader(Math.min(kept, this.leader.undelivered), next)
  }

  #changeLeader(kept: number, next: number): void {
    const { leader } = this
    this.#epoch++
    this.#syncs = []
    for (const { pipeline } of this.members) loseRole(pipeline, 'the leader is gone')
    const { entries } = leader.log
    entries.length = leader.durableCount + kept
    leader.log.flush()
    for (const link of this.#links) this.#lose(link)
    for (const entry of entries.slice(leader.durableCount)) {
      this.history.push(entry)
      for (const member of this.members) this.#deliver(member, entry)
    }
    leader.durableCount = entries.length
    this.#leading = next
    for (const member of this.members) {
      this.#assume(member)
      if (member === this.leader) {
        member.pipeline.lastProposed = makeZxid(this.#epoch, 0)
        adoptSessions(member.pipeline)
      }
      startServing(member.pipeline)
    }
  }

  /** Drops the packets in flight between the leader and a learner. Commits are still delivered. */
  #lose(link: number): void {
    const commits = this.#toLearner[link]!.filter(({ is }) => is === 'commit')
    this.#toLearner[link] = commits
    this.pump(link, commits.length)
    this.#toLeader[link] = []
    const id = this.#linkIds[link]!
    this.#syncs = this.#syncs.filter(sync => sync.link !== id)
    this.#linkIds[link] = this.#nextLinkId++
  }

  #toLearnerOn(id: number): ToLearner[] | undefined {
    return this.#toLearner[this.#linkIds.indexOf(id)]
  }

  #assume({ pipeline }: TestMember): void {
    const role = pipeline === this.leader.pipeline ? 'leader' : 'learner'
    assumeRole(pipeline, role, { epoch: this.#epoch, isHistoryWhole: true })
  }

  /**
   * Breaks a learner's link, and reconnects the learner to the same leader. The leader still
   * receives the first `taken` packets that the learner had queued.
   */
  breakLink(link: number, taken: number): void {
    this.pumpLeader(link, taken)
    const { pipeline } = this.members[link]!
    loseRole(pipeline, 'the link broke')
    this.#lose(link)
    this.#assume(this.members[link]!)
    startServing(pipeline)
  }

  /** Runs until nothing is in flight. */
  settle(): void {
    for (;;) {
      const busy = [...this.#toLearner, ...this.#toLeader].some(queue => queue.length > 0)
      if (!busy && this.leader.undelivered === 0 && this.#syncs.length === 0) return
      for (const link of this.#links) this.pumpLeader(link, Number.POSITIVE_INFINITY)
      this.commit(Number.POSITIVE_INFINITY)
      this.confirmSyncs()
      for (const link of this.#links) this.pump(link, Number.POSITIVE_INFINITY)
    }
  }
}
