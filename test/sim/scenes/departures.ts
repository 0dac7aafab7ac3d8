/** Members stop, crash and come back. How long do the locks of their dead clients last? */
import type { Client } from '../clients/client.ts'
import { REGISTERS } from '../clients/workload.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import {
  calmDown,
  cutOff,
  DIRECT,
  isAlive,
  LONG_MS,
  LONG_SYNC_LIMIT,
  MASTERS,
  TICK_MS,
  vanish,
  withLocks,
} from './lease-steps.ts'
import type { Scene } from './scene-definition.ts'
import { anotherLeads, leaderOf, members, others, serve, within } from './shared-steps.ts'

const TIMEOUT_MS = 3 * TICK_MS
const LEASE_MS = 5.5 * TICK_MS
/** Apache needs the timeout, a tick, and half a tick for each member that passes a report on. */
const AS_APACHE_MS = TIMEOUT_MS + 2 * TICK_MS

/** The member's client sends a last request, and is gone. */
async function loseClient(ensemble: Ensemble, { id }: Machine): Promise<Client> {
  const client = ensemble.clients[id - 1]!
  client.ask({ kind: 'read', path: REGISTERS[0]! })
  await ensemble.until('the client has its reply', () => client.waiting === 0)
  vanish(client)
  return client
}

function endsWithin(ensemble: Ensemble, { id, session }: Client, ms: number): Promise<void> {
  return within(ensemble, ms, `the session of client ${id} ends`, () => {
    // An observer whose master has vanished hears nothing for at least a second, whatever the tick.
    const gone = ensemble.machines.filter(({ isRunning }) => !isRunning)
    const machines = ensemble.machines.filter(({ peer }) =>
      gone.every(each => each.id !== peer?.observerMaster),
    )
    return machines.some(({ isLeading }) => isLeading) && !isAlive({ machines }, session)
  })
}

async function stop(ensemble: Ensemble, machine: Machine): Promise<void> {
  machine.stop()
  await ensemble.until(`${machine.id} has stopped`, () => !machine.isRunning)
  machine.keepOff(false)
}

async function remove(ensemble: Ensemble, machine: Machine): Promise<void> {
  const rest = others(ensemble, machine)
  ensemble.clients[rest[0].id - 1]!.reconfigure(null, String(machine.id))
  await ensemble.until(`${machine.id} has no server line`, () =>
    rest.every(({ peer }) => peer?.committedConfig.members.every(({ id }) => id !== machine.id)),
  )
  await serve(ensemble, ...ensemble.machines)
}

function serveAll(ensemble: Ensemble): Promise<void> {
  return serve(ensemble, ...ensemble.machines.filter(({ isRunning }) => isRunning))
}

/** Each member stops as soon as the one before is back. The leader comes last. */
async function rollingRestart(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  for (const machine of [...others(ensemble, leader), leader]) {
    const client = await loseClient(ensemble, machine)
    await stop(ensemble, machine)
    await serveAll(ensemble)
    await endsWithin(ensemble, client, AS_APACHE_MS)
    machine.start()
    await serveAll(ensemble)
  }
}

async function handOverWithoutMember(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  await stop(ensemble, others(ensemble, leader)[0])
  const client = await loseClient(ensemble, leader)
  leader.server?.ensemble?.handOver(undefined)
  await anotherLeads(ensemble, leader)
  await serveAll(ensemble)
  await endsWithin(ensemble, client, AS_APACHE_MS)
}

async function removals(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  for (const machine of [others(ensemble, leader)[0], leader]) {
    await calmDown(ensemble)
    const client = await loseClient(ensemble, machine)
    await remove(ensemble, machine)
    await endsWithin(ensemble, client, AS_APACHE_MS)
  }
}

/** The client misses the close, so only the member's last report keeps its session long enough. */
async function stopAfterRequest(ensemble: Ensemble): Promise<void> {
  const [follower] = others(ensemble, leaderOf(ensemble))
  const client = ensemble.clients[follower.id - 1]!
  client.pingsAfter = 0.6
  client.ask({ kind: 'read', path: REGISTERS[0]! })
  await ensemble.run(0.49 * client.timeoutMs)
  await loseClient(ensemble, follower)
  await stop(ensemble, follower)
  await endsWithin(ensemble, client, 2 * client.timeoutMs)
}

/** `limitMs` counts from the moment when the members that run serve again. */
function crashes(then: 'rejoins' | 'stays away', limitMs: number): Scene['play'] {
  return async ensemble => {
    const leader = leaderOf(ensemble)
    for (const machine of [...others(ensemble, leader), leader]) {
      await calmDown(ensemble)
      const client = await loseClient(ensemble, machine)
      // A host that dies closes no link.
      if (then === 'stays away') cutOff(ensemble, [machine])
      machine.keepOff(false)
      if (then === 'rejoins') machine.start()
      else if (machine === leader) await anotherLeads(ensemble, leader)
      await serveAll(ensemble)
      await endsWithin(ensemble, client, limitMs)
      machine.start()
    }
  }
}

/** The observer serves on, while the grantor of its lease stops or crashes, and rejoins. */
async function grantorRestarts(ensemble: Ensemble): Promise<void> {
  const observer = ensemble.machines.at(-1)!
  for (const isPlanned of [true, false]) {
    await calmDown(ensemble)
    await ensemble.run(LONG_MS)
    const masterId = observer.peer?.observerMaster
    const grantor = ensemble.machines.find(({ id }) => id === masterId) ?? leaderOf(ensemble)
    for (const { socket } of ensemble.clients) socket?.loseClose()
    cutOff(ensemble, [observer])
    if (isPlanned) await stop(ensemble, grantor)
    else grantor.keepOff(false)
    grantor.start()
    await ensemble.run(LONG_MS)
  }
}

async function grantorOfUnlistedRestarts(ensemble: Ensemble): Promise<void> {
  await remove(ensemble, ensemble.machines.at(-1)!)
  await grantorRestarts(ensemble)
}

function setting(voters: number, ...settings: readonly string[]): Partial<Scene> {
  const size = { ...members(voters, 1), timeoutsMs: [TIMEOUT_MS] }
  return { size, settings: [LONG_SYNC_LIMIT, ...settings], seeds: 3 }
}

export const DEPARTURES: readonly Scene[] = [
  withLocks('members stop one after the other', rollingRestart, setting(3)),
  withLocks('a leader hands over while a member is stopped', handOverWithoutMember, setting(3)),
  withLocks('a follower and the leader are removed', removals, setting(5)),
  withLocks('a member stops right after a request', stopAfterRequest, {
    size: { ...members(3, 0), timeoutsMs: [40_000] },
    settings: ['tickTime=2000'],
    seeds: 2,
  }),
  withLocks('members crash and rejoin', crashes('rejoins', AS_APACHE_MS), setting(3)),
  withLocks('hosts die', crashes('stays away', LEASE_MS + AS_APACHE_MS), setting(3)),
  withLocks(
    'hosts die, without the lock guarantee',
    crashes('stays away', AS_APACHE_MS),
    setting(3, 'session.lockGuarantee=false'),
  ),
  withLocks(
    'an observer misses the restart of its grantor',
    grantorRestarts,
    setting(3, ...MASTERS),
  ),
  withLocks(
    'an unlisted observer misses the restart of its grantor',
    grantorOfUnlistedRestarts,
    setting(3, ...DIRECT),
  ),
]
