/**
 * Sessions in partitions. The property `told-first.ts` checks what clients believe. These scenes
 * bring sessions to the edge of their expiry, and check that they end neither too soon nor too
 * late.
 */
import type { Client } from '../clients/client.ts'
import { REGISTERS } from '../clients/workload.ts'
import type { Ensemble } from '../ensemble.ts'
import {
  calmDown,
  cutOff,
  DIRECT,
  expect,
  isAlive,
  LONG_MS,
  LONG_SYNC_LIMIT,
  MASTERS,
  SYNC_LIMIT_MS,
  size,
  TICK_MS,
  vanish,
  withLocks,
} from './lease-steps.ts'
import type { Scene } from './scene-definition.ts'
import {
  anotherLeads,
  breakLinks,
  leaderOf,
  members,
  others,
  serve,
  within,
} from './shared-steps.ts'

/** Each member in turn is cut off with its clients, which never learn of a close. */
async function cutOffWithClients(ensemble: Ensemble): Promise<void> {
  const { clients, machines, world } = ensemble
  for (const machine of machines) {
    await calmDown(ensemble)
    for (const { socket } of clients) socket?.loseClose()
    const company = machines.length > 5 ? [world.random.pick(machines)] : []
    cutOff(ensemble, [machine, ...company], world.random.pick([['in', 'out'], ['in'], ['out']]))
    // Otherwise a cut in one direction lets the close of a link pass.
    await ensemble.run(SYNC_LIMIT_MS - TICK_MS)
    cutOff(ensemble, [machine, ...company])
    await ensemble.run(LONG_MS)
  }
  await ensemble.rest()
}

/** The cut ends while the former leader still serves under its lease. */
async function leaderReturnsEarly(ensemble: Ensemble): Promise<void> {
  for (const ticks of [1, 1.5, 2, 2.5, 3]) {
    await calmDown(ensemble)
    for (const { socket } of ensemble.clients) socket?.loseClose()
    const former = leaderOf(ensemble)
    cutOff(ensemble, [former])
    await anotherLeads(ensemble, former)
    await ensemble.run(ticks * TICK_MS)
    ensemble.heal()
    await ensemble.run(2 * SYNC_LIMIT_MS)
  }
}

/** The same for any two members, which may also miss a hand-over. */
async function membersReturnEarly(ensemble: Ensemble): Promise<void> {
  const { clients, machines, world } = ensemble
  for (const machine of machines) {
    await calmDown(ensemble)
    for (const { socket } of clients) socket?.loseClose()
    const leader = leaderOf(ensemble)
    cutOff(ensemble, [machine, world.random.pick(machines)])
    if (world.random.int(2) === 0) leader.server?.ensemble?.handOver(undefined)
    await ensemble.run(world.random.between(2 * TICK_MS, SYNC_LIMIT_MS + TICK_MS))
    ensemble.heal()
    await ensemble.run(2 * SYNC_LIMIT_MS)
  }
}

/** Members count silence in their own ticks, so these two keep their roles after the pause. */
async function minorityWakesUp(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const minority = [leader, others(ensemble, leader)[0]]
  cutOff(ensemble, minority)
  for (const { process } of minority) process?.pause()
  await ensemble.run(LONG_MS)
  for (const { process } of minority) process?.resume()
  await ensemble.run(2 * TICK_MS)
  const isReady = minority.some(({ server }) => server?.view.isServing())
  expect(!isReady, 'a member without a lease reports that it serves')
  await ensemble.run(2 * SYNC_LIMIT_MS)
  await ensemble.rest()
}

/** The leader has had no report yet of the sessions that stayed on the follower. */
async function cutOffAfterJoining(ensemble: Ensemble): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await calmDown(ensemble)
    for (const { socket } of ensemble.clients) socket?.loseClose()
    const former = leaderOf(ensemble)
    former.server?.ensemble?.handOver(undefined)
    const leader = await anotherLeads(ensemble, former)
    await serve(ensemble, ...ensemble.machines)
    cutOff(ensemble, [others(ensemble, leader)[0]])
    await ensemble.run(LONG_MS)
  }
}

/** No configuration tells the next leader of the observer that still serves. */
async function unlistedObserver(ensemble: Ensemble): Promise<void> {
  const observer = ensemble.machines.at(-1)!
  ensemble.clients[0]!.reconfigure(null, String(observer.id))
  await ensemble.until('the observer has no server line', () =>
    ensemble.machines.every(({ peer }) => peer?.committedConfig.members.length === 3),
  )
  await calmDown(ensemble)
  await calmDown(ensemble)
  cutOff(ensemble, [observer])
  leaderOf(ensemble).server?.ensemble?.handOver(undefined)
  await ensemble.run(LONG_MS)
}

async function requestsStall(ensemble: Ensemble): Promise<void> {
  const { clients, world } = ensemble
  const [writer, ...watchers] = clients as [Client, ...Client[]]
  const path = REGISTERS[0]!
  for (let round = 0; round < 6; round++) {
    await calmDown(ensemble)
    for (const client of watchers) {
      client.ask({ kind: 'read', path, isWatched: true })
      client.socket?.loseClose()
      client.socket?.stallRequests(client.timeoutMs + world.random.between(-TICK_MS, TICK_MS))
      client.canConnect = false
    }
    await ensemble.run(world.random.between(0.65 * TICK_MS, 3.5 * TICK_MS))
    writer.ask({ kind: 'set', path, value: `stalled-${round}` })
    await ensemble.run(LONG_MS / 2)
  }
}

/** A follower has reported a client as silent. It gets a request when it cannot report any more. */
async function lateRequest(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [follower] = others(ensemble, leader)
  const client = ensemble.clients[follower.id - 1]!
  const { session, timeoutMs } = client
  const path = REGISTERS[0]!
  client.ask({ kind: 'read', path, isWatched: true })
  client.socket?.stallRequests(0.9 * timeoutMs)
  await ensemble.run(0.3 * timeoutMs)
  // The notification keeps the client connected until then.
  ensemble.clients[leader.id - 1]!.ask({ kind: 'set', path, value: 'late' })
  await ensemble.run(0.5 * timeoutMs)
  cutOff(ensemble, [follower])
  await ensemble.until('the session ends', () => !isAlive(ensemble, session))
}

async function silenceIsMissed(ensemble: Ensemble): Promise<void> {
  const { clients, machines } = ensemble
  for (const client of clients) client.noticesSilence = false
  for (const machine of machines) {
    await calmDown(ensemble)
    cutOff(ensemble, [machine])
    await ensemble.run(LONG_MS)
  }
  await calmDown(ensemble)
  for (const client of clients) {
    client.socket?.stallRequests(LONG_MS)
    client.canConnect = false
  }
  await ensemble.run(LONG_MS)
}

async function clientsMove(ensemble: Ensemble): Promise<void> {
  const { clients, machines } = ensemble
  const sessions = clients.map(({ session }) => session)
  for (const machine of machines) {
    await calmDown(ensemble)
    cutOff(ensemble, [machine])
    await within(ensemble, SYNC_LIMIT_MS + 2 * TICK_MS, `the clients leave ${machine.id}`, () =>
      clients.every(client => client.machine !== machine || !client.isConnected),
    )
    await ensemble.run(LONG_MS)
    const lost = clients.filter(({ session }, i) => session !== sessions[i]).map(({ id }) => id)
    expect(lost.length === 0, `clients ${lost.join(' ')} lost their sessions`)
  }
}

/** A session that has seen no zxid is not kept from a member that is behind. */
async function unknownSession(ensemble: Ensemble): Promise<void> {
  const { clients } = ensemble
  const former = leaderOf(ensemble)
  cutOff(ensemble, [former])
  await anotherLeads(ensemble, former)
  for (const client of clients) client.restart()
  await ensemble.run(TICK_MS)
  const moving = clients.filter(({ isConnected }) => isConnected)
  const sessions = moving.map(({ session }) => session)
  expect(former.isLeading && moving.length > 0, 'sessions begin while the former leader serves')
  for (const client of moving) {
    client.seen = 0n
    client.socket?.break()
  }
  await ensemble.run(SYNC_LIMIT_MS)
  const isKept = moving.every(({ session }, i) => session === sessions[i])
  expect(isKept, 'a client was told that its session had expired')
}

/**
 * Clients don't notice a cut that is shorter than syncLimit. The second follower also loses its
 * link during the cut, so it has no leader for a while.
 */
async function shortCut(ensemble: Ensemble): Promise<void> {
  for (const [i, follower] of others(ensemble, leaderOf(ensemble)).entries()) {
    await calmDown(ensemble)
    const sockets = ensemble.clients.map(({ socket }) => socket)
    cutOff(ensemble, [follower])
    await ensemble.run(2 * TICK_MS)
    if (i === 1) breakLinks(ensemble, follower)
    await ensemble.run(SYNC_LIMIT_MS - 3 * TICK_MS)
    await calmDown(ensemble)
    const isKept = ensemble.clients.every(({ socket }, at) => socket === sockets[at])
    expect(isKept, 'a client lost its connection')
  }
}

/** The lease of the followers ends at about the moment when they give the leader up. */
async function leaderHangs(ensemble: Ensemble): Promise<void> {
  await ensemble.run(ensemble.world.random.between(3000, 5000))
  const leader = leaderOf(ensemble)
  const clients = ensemble.clients.filter(({ machine }) => machine !== leader)
  const sockets = clients.map(({ socket }) => socket)
  leader.process?.pause()
  // Timers of a busy machine are late, so a follower counts its ticks slowly.
  for (const { process } of others(ensemble, leader)) {
    process?.pause()
    ensemble.world.after(1200, () => process?.resume())
  }
  await anotherLeads(ensemble, leader)
  await serve(ensemble, ...others(ensemble, leader))
  expect(
    clients.every(({ socket }, i) => socket === sockets[i]),
    'a client lost its connection',
  )
}

/** Apache needs the timeout, a tick, and half a tick for each member that passes a report on. */
async function deadClients(ensemble: Ensemble): Promise<void> {
  for (const isHandedOver of [false, true]) {
    await calmDown(ensemble)
    const { clients, world } = ensemble
    for (const client of clients) vanish(client)
    const leader = leaderOf(ensemble)
    if (isHandedOver) {
      leader.server?.ensemble?.handOver(undefined)
      await anotherLeads(ensemble, leader)
      await serve(ensemble, ...ensemble.machines)
    }
    const startMs = world.nowMs
    for (const { id, session, timeoutMs } of clients.toSorted(
      (a, b) => a.timeoutMs - b.timeoutMs,
    )) {
      const leftMs = startMs + timeoutMs + 2 * TICK_MS - world.nowMs
      await within(ensemble, leftMs, `session of ${id} ends`, () => !isAlive(ensemble, session))
    }
  }
}

/** A client that pings late gets a notification at once, and is still told in time. */
async function latePings(ensemble: Ensemble): Promise<void> {
  const { clients, world } = ensemble
  const [writer, ...watchers] = clients as [Client, ...Client[]]
  const { timeoutMs } = writer
  const path = REGISTERS[0]!
  for (const client of watchers) client.pingsAfter = 0.64
  for (let round = 0; round < 3; round++) {
    await calmDown(ensemble)
    await ensemble.run(timeoutMs)
    const counts = watchers.map(({ notifications }) => notifications)
    for (const client of watchers) {
      client.ask({ kind: 'read', path, isWatched: true })
      client.socket?.loseClose()
      client.socket?.stallRequests(2 * timeoutMs)
      client.canConnect = false
    }
    await ensemble.run(world.random.between(0.4 * timeoutMs, 0.58 * timeoutMs))
    writer.ask({ kind: 'set', path, value: `late-${round}` })
    await within(ensemble, 1.5 * TICK_MS, 'all are notified', () =>
      watchers.every(({ notifications }, i) => notifications > counts[i]!),
    )
    await within(ensemble, timeoutMs + TICK_MS, 'the silent sessions end', () =>
      watchers.every(({ session }) => !isAlive(ensemble, session)),
    )
    await ensemble.run(timeoutMs)
  }
}

/** The leader pauses for longer than a lease, but not for syncLimit or `leader.timeoutMs`. */
async function pauseBeyondLease(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const clients = ensemble.clients.filter(({ machine }) => machine !== leader)
  const pauseFor = async (ms: number): Promise<void> => {
    const sockets = clients.map(({ socket }) => socket)
    leader.process?.pause()
    await ensemble.run(ms)
    leader.process?.resume()
    await ensemble.run(LONG_MS)
    const isKept = clients.every(({ socket }, i) => socket === sockets[i])
    expect(isKept, `a client lost its connection in a pause of ${ms} ms`)
  }
  await pauseFor(10 * TICK_MS)
  // The new sessions hold no lock.
  for (const client of clients) client.closeSession()
  await ensemble.run(SYNC_LIMIT_MS)
  await pauseFor(25 * TICK_MS)
}

/** Links come back at about the time when the leader stops waiting for their leases. */
async function healsAfterLease(ensemble: Ensemble): Promise<void> {
  const { clients, machines, world } = ensemble
  for (const machine of [...machines, ...machines]) {
    await calmDown(ensemble)
    for (const { socket } of clients) socket?.loseClose()
    if (world.random.chance(50)) machine.process?.pause()
    else cutOff(ensemble, [machine], world.random.pick([['in'], ['out']]))
    await ensemble.run(world.random.between(SYNC_LIMIT_MS, 3 * SYNC_LIMIT_MS))
    machine.process?.resume()
  }
  await ensemble.rest()
}

export const LEASES: readonly Scene[] = [
  withLocks('members are cut off with their clients', cutOffWithClients, {
    size: size(5, 1, true),
    settings: DIRECT,
    seeds: 2,
  }),
  withLocks('observers and their masters are cut off with their clients', cutOffWithClients, {
    size: size(3, 2, true),
    settings: MASTERS,
    seeds: 2,
  }),
  withLocks('a leader returns before its lease ends', leaderReturnsEarly, {
    size: size(3, 0, true),
  }),
  withLocks('members return before their leases end', membersReturnEarly, {
    size: size(3, 2, true),
    settings: MASTERS,
    seeds: 2,
  }),
  withLocks('a paused minority wakes up', minorityWakesUp, { size: size(5, 0, true), seeds: 2 }),
  withLocks('a follower is cut off after joining', cutOffAfterJoining, { size: size(3, 0, true) }),
  withLocks('an unlisted observer misses a hand-over', unlistedObserver, {
    size: size(3, 1, true),
    settings: DIRECT,
  }),
  withLocks('requests stall while notifications arrive', requestsStall, {
    size: size(3, 1, true),
    seeds: 2,
  }),
  withLocks('a late request meets a cut', lateRequest, {
    size: { ...members(3, 0), timeoutsMs: [10 * TICK_MS] },
  }),
  withLocks('clients do not notice silence', silenceIsMissed, { size: size(3, 1, true), seeds: 2 }),
  withLocks('clients move away from a cut', clientsMove, { size: size(3, 1, false), seeds: 2 }),
  withLocks('clients stay through a short cut', shortCut, {
    size: size(3, 0, true),
    settings: ['forceSnapshotSync=false'],
  }),
  withLocks('a deposed leader meets a newer session', unknownSession, {
    size: { voters: 3, observers: 0, clients: 9, timeoutsMs: [10 * TICK_MS] },
    settings: ['syncLimit=10'],
  }),
  withLocks('clients stay while a leader that hangs is replaced', leaderHangs, {
    size: { ...members(3, 0), timeoutsMs: [18_000] },
    settings: ['tickTime=2000', 'forceSnapshotSync=false'],
  }),
  withLocks('clients ping late', latePings, {
    size: { ...members(3, 1), clients: 5, timeoutsMs: [20 * TICK_MS] },
  }),
  withLocks('members are cut off, and syncLimit is long', cutOffWithClients, {
    size: size(3, 2, true),
    settings: [LONG_SYNC_LIMIT],
    seeds: 2,
  }),
  withLocks('clients do not notice silence, and syncLimit is long', silenceIsMissed, {
    size: size(3, 1, true),
    settings: [LONG_SYNC_LIMIT],
    seeds: 2,
  }),
  withLocks('a link heals after its lease', healsAfterLease, {
    size: size(3, 1, true),
    settings: [LONG_SYNC_LIMIT],
    seeds: 2,
  }),
  withLocks('clients stay through a pause that outlasts the lease', pauseBeyondLease, {
    size: { ...members(3, 1), timeoutsMs: [20 * TICK_MS] },
    settings: [LONG_SYNC_LIMIT, `leader.timeoutMs=${30 * TICK_MS}`],
  }),
  withLocks('sessions of dead clients end in time', deadClients, { size: size(3, 1, true) }),
]
