/**
 * Requests that a member's leader had not answered when the member lost that leader. Each scene
 * shows what goes wrong when a member cannot tell whether a write is decided
 * (node/pipeline/role-change.ts).
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { sessionId } from '../../../lib/wire/ids.ts'
import { REGISTERS } from '../clients/workload.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import { ask, epoch, leaderOf, others, scene, serve, slowLog, write } from './shared-steps.ts'

const SLOW_MS = 400

function shown({ server }: Machine): bigint {
  return server?.pipeline.database.lastZxid ?? 0n
}

/**
 * The link breaks, and the member returns to the same leader. That leader has proposed the member's
 * writes and waits for slow disks. The member must not send them again.
 */
async function sameLeader(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [member, third] = others(ensemble, leader)
  const before = epoch(leader)
  slowLog(leader, SLOW_MS)
  slowLog(third!, SLOW_MS)
  ask(ensemble, member, 3)
  await ensemble.run(8)
  ensemble.net.breakLinks(member.id, leader.id)
  await serve(ensemble, member)
  invariant(epoch(member) === before, 'no epoch ended')
  await ensemble.run(1000)
  await ensemble.rest()
}

/**
 * The leader dies before its proposals are on its own disk. The member becomes leader and has to
 * apply them before it is established, because the third member needs a snapshot. Then it dies as
 * well, and the others continue without these writes. No client may have been told that they are
 * done.
 */
async function appliedEarly(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const [member, third] = others(ensemble, leader) as [Machine, Machine]
  third.keepOff(false)
  await write(ensemble, 8)
  await ensemble.run(20)
  slowLog(leader, SLOW_MS)
  ask(ensemble, member, 3)
  await ensemble.run(12)
  const before = shown(member)
  invariant(member.lastLogged > before, 'they are proposed and not committed')
  leader.keepOff(true)
  third.device.slowestMs = 100
  third.start()
  await ensemble.until('it applies them early', () => shown(member) > before)
  // An answer would arrive by now.
  await ensemble.run(5)
  invariant(member.serving === undefined, 'it is not established')
  member.keepOff(true)
  leader.device.heal()
  leader.start()
  third.device.heal()
  await serve(ensemble, leader, third)
  await write(ensemble, 2)
  await ensemble.rest()
}

/** The leader dies and the others live on. Writes that were sent to them are executed once. */
async function leaderKilled(ensemble: Ensemble): Promise<void> {
  const { clients, world } = ensemble
  const leader = leaderOf(ensemble)
  const rest = others(ensemble, leader)
  for (let i = 0; i < 5; i++) for (const member of rest) ask(ensemble, member, 1)
  await ensemble.run(world.random.int(8))
  leader.keepOff(false)
  await serve(ensemble, ...rest)
  await ensemble.run(200)
  const waiting = rest.filter(({ id }) => (clients[id - 1]?.waiting ?? 0) > 0)
  invariant(waiting.length === 0, 'all is answered')
  await ensemble.rest()
}

/**
 * A client leaves a member that is paused, and writes at another one. The member then wakes up and
 * sends the client's earlier write to the leader, which must refuse it.
 */
async function moved(ensemble: Ensemble): Promise<void> {
  const client = ensemble.clients[0]!
  const member = await moveTo(ensemble, ({ isLeading }) => !isLeading)
  const [path = ''] = REGISTERS
  member.process?.pause()
  client.ask({ kind: 'set', path, value: 'earlier' })
  await ensemble.until('it has moved', () => client.isConnected && client.waiting === 0)
  client.ask({ kind: 'set', path, value: 'later' })
  await ensemble.until('it has written', () => client.waiting === 0)
  member.process?.resume()
  await ensemble.run(100)
  client.ask({ kind: 'read', path })
  await ensemble.rest()
}

/**
 * An observer cannot send to the follower that serves it. Its client leaves it for that follower,
 * and writes there. The earlier write then arrives through the follower, like the later one. It
 * must not be executed any more.
 */
async function movedToMaster(ensemble: Ensemble): Promise<void> {
  const { machines, net } = ensemble
  const client = ensemble.clients[0]!
  const observer = machines.at(-1)!
  await moveTo(ensemble, machine => machine === observer)
  const master = machines.find(({ id }) => id === observer.peer?.observerMaster)
  invariant(master !== undefined, 'a follower serves the observer')
  const [path = ''] = REGISTERS
  net.cut(observer.id, master.id)
  client.ask({ kind: 'set', path, value: 'earlier' })
  await ensemble.run(10)
  await moveTo(ensemble, machine => machine === master)
  client.ask({ kind: 'set', path, value: 'later' })
  await ensemble.until('it has written', () => client.waiting === 0)
  net.heal()
  await ensemble.run(100)
  client.ask({ kind: 'read', path })
  await ensemble.rest()
}

/**
 * A client loses its connection while its write waits for slow disks, and reads on its next
 * connection. The read must not overtake the write.
 */
async function readAfterReconnect(ensemble: Ensemble): Promise<void> {
  const client = ensemble.clients[0]!
  const [path = ''] = REGISTERS
  for (const machine of ensemble.machines) slowLog(machine, 2 * SLOW_MS)
  for (let i = 0; i < 6; i++) {
    client.ask({ kind: 'set', path, value: `in flight ${i}` })
    await ensemble.run(20)
    const written = leaderOf(ensemble).server!.pipeline.lastProposed
    client.socket?.break()
    await ensemble.until('it has left', () => !client.isConnected)
    await ensemble.until('it is back', () => client.isConnected)
    client.ask({ kind: 'read', path })
    await ensemble.until('it has read', () => client.waiting === 0)
    invariant(shown(client.machine!) >= written, 'the read follows the write')
  }
  await ensemble.rest()
}

/** The only client changes members until it has reached a suitable one, and waits for no answer. */
async function moveTo(ensemble: Ensemble, fits: (machine: Machine) => boolean): Promise<Machine> {
  const client = ensemble.clients[0]!
  for (;;) {
    const home = ensemble.machines.find(({ server }) => {
      return server?.pipeline.sessions.attached.has(sessionId(client.session))
    })
    if (client.waiting === 0 && client.isConnected && home !== undefined && fits(home)) return home
    client.socket?.break()
    await ensemble.run(300)
  }
}

export const IN_FLIGHT: readonly Scene[] = [
  scene('in flight when the session moves to the master of its observer', movedToMaster, {
    size: { voters: 3, observers: 1, clients: 1 },
    settings: ['syncLimit=100', 'observerMasterPort=2889'],
  }),
  scene('in flight when the session moves', moved, {
    size: { voters: 3, observers: 0, clients: 1 },
    settings: ['syncLimit=100'],
  }),
  scene('in flight when the client reconnects and reads', readAfterReconnect, {
    size: { voters: 3, observers: 1, clients: 1 },
    settings: ['syncLimit=100'],
  }),
  scene('in flight when the leader is killed', leaderKilled),
  scene('in flight when the link breaks', sameLeader),
  scene('in flight, and applied before it is committed', appliedEarly, {
    settings: ['forceSnapshotSync=true'],
  }),
]
