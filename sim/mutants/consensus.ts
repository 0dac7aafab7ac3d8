/** Mistakes in votes, epochs, quorums and synchronisation. */
import type { Mutant } from './mutant.ts'

export const CONSENSUS: readonly Mutant[] = [
  {
    name: 'votes are compared without their zxid',
    file: 'node/zab/election.ts',
    find: 'if (a.zxid !== b.zxid) return a.zxid > b.zxid ? 1 : -1',
    replace: '',
  },
  {
    name: 'a member that has lost its disk votes',
    file: 'node/zab/core.ts',
    find: 'return this.isIncomplete || (this.hasSeenHistory && this.isUnprovenEmpty)',
    replace: 'return false',
    scene: 'lost disk',
  },
  {
    name: 'an epoch is used twice',
    file: 'node/zab/epochs.ts',
    find: 'this.#epoch = ownAcceptedEpoch + 1',
    replace: 'this.#epoch = ownAcceptedEpoch',
  },
  {
    name: 'a member promises an epoch twice',
    file: 'node/zab/epochs.ts',
    find: "offered === acceptedEpoch ? 'known' : 'accept'",
    replace: "'accept'",
  },
  {
    name: 'a member forgets the epoch that it accepted',
    file: 'node/member/disk-duties.ts',
    find: 'writeEpoch(recovery.disk, dir, EPOCH_FILES.accepted, step.epoch)',
    replace: 'Promise.resolve()',
  },
  {
    name: 'currentEpoch is written before the history (ZOOKEEPER-4643)',
    file: 'node/zab/learner.ts',
    find: "steps.push({ step: 'currentEpoch', epoch: this.#epoch })",
    replace: "steps.unshift({ step: 'currentEpoch', epoch: this.#epoch })",
    scene: 'relay',
  },
  {
    name: 'NEWLEADER is acknowledged before the history is durable (ZOOKEEPER-3911)',
    file: 'node/zab/learner.ts',
    find: 'this.#token = this.#core.persist(steps, thenSend)',
    replace: `for (const { packet } of thenSend) this.#core.send([this.#link], packet)
    this.#token = this.#core.persist(steps, [])`,
    scene: 'unproven tail',
  },
  {
    name: 'a leader serves before a quorum has its history',
    file: 'node/zab/leader.ts',
    find: 'if (!isQuorumOfAll(members.rules, id => this.#isSynced(id))) return',
    replace: '',
    scene: 'unproven tail',
  },
  {
    name: 'a leader without followers goes on',
    file: 'node/zab/leadership.ts',
    find: "this.#core.leave('fewer than a quorum follow')",
    replace: '',
  },
  {
    name: 'a proposal is committed without a quorum',
    file: 'node/zab/broadcast.ts',
    find: 'if (!isQuorumOfAll(members.rules, this.#hasAcked)) break',
    replace: 'if (next.zxid > this.#ownDurable) break',
  },
  {
    name: 'half of the voters are a quorum',
    file: 'node/zab/quorum.ts',
    find: 'return count * 2 > rule.voters.length',
    replace: 'return count * 2 >= rule.voters.length',
  },
  {
    name: "the leader's own ack counts before its disk has the proposal",
    file: 'node/zab/broadcast.ts',
    find: 'if (id === core.me) return this.#ownDurable >= this.#asked',
    replace: 'if (id === core.me) return true',
  },
  {
    name: 'TRUNC leaves one transaction too many',
    file: 'node/zab/sync-plan.ts',
    find: "return { kind: 'trunc', zxid: max, from: history.indexAfter(max) }",
    replace: "return { kind: 'trunc', zxid: max + 1n, from: history.indexAfter(max) }",
    scene: 'deposed leader',
  },
  {
    name: 'a learner with a transaction that the leader lacks gets a DIFF',
    file: 'node/zab/sync-plan.ts',
    find: "if (history.has(peer)) return { kind: 'diff', zxid: max, from }",
    replace: "return { kind: 'diff', zxid: max, from }",
  },
  {
    name: 'a DIFF does not compare the histories',
    file: 'node/zab/ancestry.ts',
    find: "if (common === UNUSED_ZXID) return { kind: 'same' }",
    replace: "return { kind: 'same' }",
    scene: 'an old majority, and zxids are used again',
  },
  {
    name: 'the disk of another ensemble is accepted',
    file: 'node/zab/ensemble-id.ts',
    find: 'return isConfirmed(a) && isConfirmed(b) && a !== b',
    replace: 'return false',
    scene: 'foreign disk',
  },
  {
    name: 'sync is answered without asking a quorum (ZOOKEEPER-1675)',
    file: 'node/zab/sync-requests.ts',
    find: 'const isConfirmed = this.#core.options.isSyncConfirmed',
    replace: 'const isConfirmed = false',
    scene: 'unaware leader',
  },
  {
    name: 'a reconfig is committed by the old quorum alone',
    file: 'node/zab/members.ts',
    find: 'if (lastSeen.version > committed.version) rules.push(quorumRule(lastSeen))',
    replace: '',
  },
  {
    name: 'two reconfigs are open at the same time',
    file: 'node/member/ensemble.ts',
    find: 'this.#waitingConfig() ?? lastSeenConfig',
    replace: 'lastSeenConfig',
    scene: 'two reconfigs wait for a new leader',
  },
]
