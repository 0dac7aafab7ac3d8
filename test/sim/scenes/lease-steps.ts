/** What the scenes about leases have in common. Every client holds a lock. */
import { sessionId } from '../../../lib/wire/ids.ts'
import type { Client } from '../clients/client.ts'
import { EPHEMERALS } from '../clients/workload.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Scene } from './scene-definition.ts'
import { others, scene, serve } from './shared-steps.ts'

export const DIRECT: readonly string[] = ['observerMasterPort=0']
export const MASTERS: readonly string[] = ['observerMasterPort=2889']
export const LONG_SYNC_LIMIT = 'syncLimit=30'
/**
 * A silent leader is replaced after two ticks, but never within less than a second. With a shorter
 * tick than this, a lease would be over before a new leader exists, unlike in production.
 */
export const TICK_MS = 500
export const SYNC_LIMIT_MS: number = 5 * TICK_MS
/**
 * From the shortest timeout to half of the longest. Their number divides no size of an ensemble.
 */
const TIMEOUTS_MS = [2, 2, 2.5, 3, 4.5, 6, 10].map(ticks => ticks * TICK_MS)
/** Every session that can expire has done so by then. */
export const LONG_MS: number = 22.5 * TICK_MS

export function size(voters: number, observers: number, areAtHome: boolean): Scene['size'] {
  const clients = 3 * (voters + observers)
  return { voters, observers, clients, areAtHome, timeoutsMs: TIMEOUTS_MS }
}

export function expect(holds: boolean, what: string): void {
  if (!holds) throw new Violation('sessions in a partition', what)
}

export function cutOff(
  ensemble: Ensemble,
  some: readonly Machine[],
  ways: readonly string[] = ['in', 'out'],
): void {
  for (const one of some) {
    for (const other of others(ensemble, ...some)) {
      if (ways.includes('out')) ensemble.net.cut(one.id, other.id)
      if (ways.includes('in')) ensemble.net.cut(other.id, one.id)
    }
  }
}

export function isAlive({ machines }: Pick<Ensemble, 'machines'>, session: bigint): boolean {
  return machines.some(({ serving }) => serving?.pipeline.database.sessions.has(sessionId(session)))
}

/** The client and its member hear nothing of each other, and the client reaches no other member. */
export function vanish(client: Client): void {
  client.canConnect = false
  client.socket?.silence()
}

export async function calmDown(ensemble: Ensemble): Promise<void> {
  for (const client of ensemble.clients) client.canConnect = true
  ensemble.heal()
  await serve(ensemble, ...ensemble.machines)
  await takeLocks(ensemble)
  await ensemble.run(SYNC_LIMIT_MS + ensemble.world.random.int(SYNC_LIMIT_MS))
}

async function takeLocks(ensemble: Ensemble): Promise<void> {
  const { clients, world } = ensemble
  await ensemble.until('all hold a lock', () => {
    for (const client of clients) {
      if (!client.isConnected || client.hasLock || client.waiting > 0) continue
      const path = `${EPHEMERALS}/lock-${client.id}-${world.nowMs}`
      client.ask({ kind: 'createEphemeral', path, value: '' })
    }
    return clients.every(({ hasLock, isConnected }) => hasLock && isConnected)
  })
}

export const withLocks: typeof scene = (name, play, rest) => {
  const locked = async (ensemble: Ensemble): Promise<void> => {
    await takeLocks(ensemble)
    await play(ensemble)
  }
  const settings = [`tickTime=${TICK_MS}`, ...(rest?.settings ?? [])]
  return scene(name, locked, { ...rest, settings })
}
