/** What the scenes have in common. Each member has a client of its own. */
import { invariant } from '../../../lib/base/invariant.ts'
import type { Ensemble } from '../ensemble.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Scene } from './scene-definition.ts'

type Play = (ensemble: Ensemble) => Promise<void>

/** A scene with three voters that all are synchronised and wait for requests. */
export function scene(
  name: string,
  play: Play,
  rest: Partial<Omit<Scene, 'name' | 'play'>> = {},
): Scene {
  const quiet: Play = async ensemble => {
    await ensemble.settle(ensemble.machines)
    await connected(ensemble)
    await play(ensemble)
  }
  return { name, size: members(3, 0), ...rest, play: quiet }
}

/** Waits until all clients are connected. A client that begins a session causes a transaction. */
export function connected(ensemble: Ensemble): Promise<void> {
  const { clients } = ensemble
  return ensemble.until('all have a session', () => clients.every(({ canAsk }) => canAsk))
}

export function members(voters: number, observers: number): Scene['size'] {
  return { voters, observers, clients: voters + observers, areAtHome: true }
}

/** If two members lead, the one with the later epoch. */
export function leaderOf({ machines }: Ensemble): Machine {
  const [leader] = machines.filter(({ isLeading }) => isLeading).sort((a, b) => epoch(b) - epoch(a))
  invariant(leader !== undefined, 'a member leads')
  return leader
}

export function epoch({ peer }: Machine): number {
  return peer?.epoch ?? -1
}

/** All other machines. There is at least one. */
export function others({ machines }: Ensemble, ...some: Machine[]): [Machine, ...Machine[]] {
  const [first, ...rest] = machines.filter(machine => !some.includes(machine))
  invariant(first !== undefined, 'there are others')
  return [first, ...rest]
}

export function isolate(ensemble: Ensemble, one: Machine): void {
  for (const other of others(ensemble, one)) {
    ensemble.net.cut(one.id, other.id)
    ensemble.net.cut(other.id, one.id)
  }
}

/** Resets the links of this member: packets on their way are lost with it. */
export function breakLinks(ensemble: Ensemble, one: Machine): void {
  for (const other of others(ensemble, one)) ensemble.net.breakLinks(one.id, other.id)
}

export function stopAll({ machines }: Ensemble, isPowerLost = true): void {
  for (const machine of machines) machine.keepOff(isPowerLost)
}

export function start(...machines: Machine[]): void {
  for (const machine of machines) machine.start()
}

/** The client of this member writes. Without a connection it does not. */
export function ask({ clients, workload }: Ensemble, at: Machine, count: number): void {
  const client = clients[at.id - 1]
  if (client?.isConnected !== true) return
  for (let i = 0; i < count; i++) workload.write(client)
}

export async function within(
  ensemble: Ensemble,
  ms: number,
  what: string,
  holds: () => boolean,
): Promise<void> {
  if (await ensemble.run(ms, holds)) return
  throw new Violation('liveness', `not within ${ms} ms: ${what}`)
}

/** Clients write at the leader until `count` more writes are acknowledged. */
export async function write(ensemble: Ensemble, count: number): Promise<void> {
  const target = ensemble.writes + count
  const isDone = (): boolean => ensemble.writes >= target
  for (let turn = 0; turn < 300; turn++) {
    const leader = ensemble.machines.find(({ isLeading }) => isLeading)
    if (leader !== undefined) ask(ensemble, leader, target - ensemble.writes)
    if (await ensemble.run(200, isDone)) return
  }
  throw new Violation('liveness', `${count} writes are not answered`)
}

/** Resolves with the new leader. */
export async function anotherLeads(ensemble: Ensemble, former: Machine): Promise<Machine> {
  const next = (): Machine | undefined =>
    others(ensemble, former).find(({ isLeading }) => isLeading)
  await ensemble.until('another member leads', () => next() !== undefined)
  return next()!
}

export async function serve(ensemble: Ensemble, ...machines: Machine[]): Promise<void> {
  const ids = machines.map(({ id }) => id)
  await ensemble.until(`${ids.join(' ')} serve`, () => machines.every(({ serving }) => serving))
}

/** Waits until these members ask for a decision. They serve no client meanwhile. */
export async function asks(ensemble: Ensemble, ...machines: Machine[]): Promise<void> {
  const ids = machines.map(({ id }) => id).join(' ')
  await ensemble.until(`${ids} ask for a decision`, () => {
    return machines.every(({ peer }) => peer?.question?.text.includes('zk recover') === true)
  })
  invariant(
    machines.every(({ serving }) => serving === undefined),
    'a member that asks waits',
  )
}

/** `zk recover`: the data of this member is right. */
export async function recover(
  ensemble: Ensemble,
  chosen: Machine,
  voters?: readonly Machine[],
): Promise<void> {
  await ensemble.until(
    `${chosen.id} runs`,
    () => chosen.peer?.phase !== undefined && chosen.peer.phase !== 'stopped',
  )
  const answers: (string | undefined)[] = []
  void chosen.server?.ensemble?.admin
    .recover(voters?.map(({ id }) => id))
    .then(reason => answers.push(reason))
  await ensemble.until(`${chosen.id} has recovered`, () => answers.length > 0)
  invariant(answers[0] === undefined, 'the member takes the decision', () => ({ answers }))
}

/** From now on each write of the log takes as long as this. */
export function slowLog({ device }: Machine, ms: number): void {
  device.quickestLogMs = ms
  device.slowestLogMs = ms
}

/** What this member logs from now on with this event. */
export function listen(machine: Machine, event: string): LogFacts[] {
  const { onLog } = machine
  const heard: LogFacts[] = []
  machine.onLog = (name, facts, isWarning) => {
    if (name === event) heard.push(facts)
    onLog(name, facts, isWarning)
  }
  return heard
}
