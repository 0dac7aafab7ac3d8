/** Mistakes in the session lease. */
import type { Mutant } from './mutant.ts'

const CUT_OFF = 'members are cut off with their clients'
const MASTERS = 'observers and their masters are cut off with their clients'
const PAUSE = 'a paused minority wakes up'
const STALL = 'requests stall while notifications arrive'
const DEAF = 'clients do not notice silence'

export const LEASES: readonly Mutant[] = [
  {
    name: 'a leader renews its lease without a quorum',
    file: 'node/member/leases.ts',
    find: 'peer.isQuorum(id => (followedAtMs.get(id) ?? NEVER) >= atMs)',
    replace: 'atMs > 0',
    scene: PAUSE,
  },
  {
    name: 'a leader renews the lease of a learner that it does not hear',
    file: 'node/sessions/learner-lease.ts',
    find: 'Math.min(ownEndMs, this.endMs)',
    replace: 'ownEndMs',
    scene: CUT_OFF,
  },
  {
    name: "a learner's lease outlasts that of its leader",
    file: 'node/sessions/learner-lease.ts',
    find: 'Math.min(ownEndMs, this.endMs)',
    replace: 'this.endMs',
    scene: PAUSE,
  },
  {
    name: 'a new leader does not wait for earlier leases',
    file: 'node/member/leases.ts',
    find: 'isInherited && nowMs',
    replace: 'false && nowMs',
    scene: CUT_OFF,
  },
  {
    name: 'a new leader waits only for members with a server line',
    file: 'node/sessions/earlier-leases.ts',
    find: 'let endMs = this.#knownEndMs',
    replace: 'let endMs = NEVER',
    scene: 'an unlisted observer misses a hand-over',
  },
  {
    name: 'a leader does not wait for the lease of a lost learner',
    file: 'node/member/leases.ts',
    find: 'if (nowMs < keptUntilMs) return false',
    replace: '',
    scene: CUT_OFF,
  },
  {
    name: 'a leader expires sessions without a report of their member',
    file: 'node/member/leases.ts',
    find: 'return links.every(',
    replace: 'return [].every(',
    scene: CUT_OFF,
  },
  {
    name: 'an observer master hides that an observer is silent',
    file: 'node/member/leases.ts',
    find: "notes['observer-lag'] ?? 0",
    replace: '0',
    scene: MASTERS,
  },
  {
    name: 'an observer master hides that it has lost an observer',
    file: 'node/member/leases.ts',
    find: 'if (lostMs !== undefined)',
    replace: 'if (false)',
    scene: MASTERS,
  },
  {
    name: 'a learner serves its sessions before a new leader knows of them',
    file: 'node/pipeline/role-change.ts',
    find: 'pipeline.gate.doubt(connection)',
    replace: '',
    scene: 'a follower is cut off after joining',
  },
  {
    name: 'notifications go to a client that is not heard',
    file: 'node/pipeline/send-gate.ts',
    find: 'return !config.sessions.holdsNotifications',
    replace: 'return true',
    scene: STALL,
  },
  {
    name: 'a learner answers a late request without asking the leader',
    file: 'node/pipeline/send-gate.ts',
    find: 'this.doubt(connection)',
    replace: '{}',
    scene: 'a late request meets a cut',
  },
  {
    name: 'a member without a lease only falls silent',
    file: 'node/member/client-service.ts',
    find: 'connection.reset(reason)',
    replace: '{}',
    scene: DEAF,
  },
  {
    name: 'the connection of a silent client ends only with its session',
    file: 'node/pipeline/expiry.ts',
    find: "sessions.attached.get(id)?.reset('no request within the session timeout')",
    replace: '',
    scene: DEAF,
  },
  {
    name: 'a deposed leader calls a session of its successor expired',
    file: 'node/pipeline/attach.ts',
    find: 'pipeline.ports.ensemble?.isLeaseOverdue === true',
    replace: 'false',
    scene: 'a deposed leader meets a newer session',
  },
  {
    name: 'a learner suspends its clients when it leaves an unreachable leader',
    file: 'node/member/client-service.ts',
    find: 'this.#leases.isRunningOut',
    replace: 'false',
    scene: 'clients stay through a short cut',
  },
]
