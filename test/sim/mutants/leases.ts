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
    file: 'node/sessions/leader-leases.ts',
    find: 'isInherited && nowMs',
    replace: 'false && nowMs',
    scene: CUT_OFF,
  },
  {
    name: 'a new leader waits only for members with a server line',
    file: 'node/sessions/earlier-leases.ts',
    find: 'notes.holder ?? []',
    replace: 'this.#listed',
    scene: 'an unlisted observer misses a hand-over',
  },
  {
    name: 'a leader does not wait for the lease of a lost learner',
    file: 'node/sessions/leader-leases.ts',
    find: 'lostLeases.some(',
    replace: '[].some(',
    scene: CUT_OFF,
  },
  {
    name: 'a leader expires sessions without a report of their member',
    file: 'node/sessions/leader-leases.ts',
    find: 'return links.some(',
    replace: 'return [].some(',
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
    file: 'node/sessions/leader-leases.ts',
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
  {
 name: 'a member that stops keeps its lease', file: 'node/member/ensemble.ts', find: 'this.#leases.handBack()', replace: '', scene: 'members stop one after the other' },
  {
 name: 'a lease is handed back without the last report', file: 'node/member/network-inputs.ts', find: 'notice.data !== null', replace: 'false', scene: 'a member stops right after a request' },
  {
 name: 'a member that has rejoined keeps its old lease', file: 'node/sessions/lost-leases.ts', find: 'lease.holders.size === 0', replace: 'false', scene: 'members crash and rejoin' },
  {
 name: 'the return of a master ends the leases of its observers', file: 'node/sessions/leader-leases.ts', find: '[member, ...observers]', replace: '[member]', scene: 'an observer misses the restart of its grantor' },
  {
 name: 'a master hands the leases of its observers back', file: 'node/member/leases.ts', find: 'this.#observers.loseAll()', replace: '', scene: 'an observer misses the restart of its grantor' },
  {
 name: 'a restarted leader forgets the lease of an unlisted observer', file: 'node/sessions/earlier-leases.ts', find: "endOf(notes['unlisted-lease'])", replace: 'NEVER', scene: 'an unlisted observer misses the restart of its grantor' },
  {
 name: 'a learner extends its lease to a late ping without asking', file: 'node/pipeline/send-gate.ts', find: 'dueMs\n    connection.doubt = { isAsked: false }', replace: 'dueMs', scene: 'clients ping late' },
  {
 name: 'lock holders are served beyond the lease', file: 'node/pipeline/send-gate.ts', find: ' && !this.needsLease(session)', replace: '', scene: 'members are cut off, and syncLimit is long' },
  {
 name: 'lock holders stay connected long after the lease', file: 'node/member/client-service.ts', find: 'this.#disconnectOwners(-leftMs)', replace: '', scene: 'clients do not notice silence, and syncLimit is long' },
]
