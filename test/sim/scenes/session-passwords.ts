/** An ensemble changes between public and secret session passwords, and no session expires. */
import { sessionId } from '../../../lib/wire/ids.ts'
import { sessionPassword } from '../../../node/sessions/ids.ts'
import type { PasswordKind } from '../../../node/sessions/password-rule.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import { MASTERS } from './lease-steps.ts'
import type { Scene } from './scene-definition.ts'
import {
  connected,
  isolate,
  leaderOf,
  scene,
  serve,
  start,
  stopAll,
  within,
} from './shared-steps.ts'

/** Long enough for any restart below, so that only a refused password can end a session. */
const TIMEOUT_MS = 12_000
const SETTINGS = [`maxSessionTimeout=${TIMEOUT_MS}`]
const SWITCH_MS = 6 * TIMEOUT_MS

function size(voters: number, observers: number): Scene['size'] {
  return { voters, observers, clients: 6, areAtHome: false, timeoutsMs: [TIMEOUT_MS] }
}

function expect(holds: boolean, what: string): void {
  if (!holds) throw new Violation('session passwords', what)
}

const stageOf = ({ serving }: Machine): string | undefined =>
  serving?.pipeline.ports.passwords.stage

async function restart(ensemble: Ensemble, machine: Machine, isPowerLost = false): Promise<void> {
  machine.keepOff(isPowerLost)
  machine.start()
  await serve(ensemble, ...ensemble.machines)
}

/** Crashes, cuts and hand-overs strike at every stage. */
async function disturbUntil(ensemble: Ensemble, kind: PasswordKind): Promise<void> {
  const { machines, world } = ensemble
  const isDone = (): boolean => machines.every(each => stageOf(each) === kind)
  for (let round = 0; round < 8 && !isDone(); round++) {
    await ensemble.run(world.random.int(1500))
    const fault = world.random.pick(['crash', 'leader', 'all', 'cut'])
    if (fault === 'all') {
      stopAll(ensemble, true)
      start(...machines)
    } else if (fault === 'cut') {
      isolate(ensemble, world.random.pick(machines))
      await ensemble.run(world.random.int(2000))
      ensemble.heal()
    } else {
      const leader = machines.find(({ isLeading }) => isLeading)
      await restart(ensemble, (fault === 'leader' && leader) || world.random.pick(machines), true)
    }
    await serve(ensemble, ...machines)
  }
  await within(ensemble, SWITCH_MS, `the passwords are ${kind}`, isDone)
  // The last stage is in force a moment before it is durable.
  await ensemble.run(500)
}

/** Each client has to show its password, and must still have its session afterwards. */
async function expectSessions(ensemble: Ensemble, sessions: readonly bigint[]): Promise<void> {
  stopAll(ensemble, true)
  start(...ensemble.machines)
  await serve(ensemble, ...ensemble.machines)
  // A power loss closes no connection, so an idle client needs this long to notice it.
  await ensemble.run(TIMEOUT_MS)
  await connected(ensemble)
  const areKept = ensemble.clients.every(({ session }, i) => session === sessions[i])
  expect(areKept, 'a session has expired')
}

function acceptsFormula({ serving }: Machine, session: bigint): boolean {
  const id = sessionId(session)
  return serving?.pipeline.ports.passwords.matches(id, sessionPassword(id)) === true
}

async function thereAndBack(ensemble: Ensemble): Promise<void> {
  const { clients, machines, world } = ensemble
  const sessions = clients.map(({ session }) => session)
  for (let round = 0; round < 2; round++) {
    for (const machine of machines) {
      await ensemble.run(2000)
      expect(stageOf(leaderOf(ensemble)) === 'public', 'it switches before all members want to')
      machine.sessionPasswords = 'secret'
      await restart(ensemble, machine)
    }
    await disturbUntil(ensemble, 'secret')
    await expectSessions(ensemble, sessions)
    const isOpen = machines.some(each => sessions.some(id => acceptsFormula(each, id)))
    expect(!isOpen, 'a member accepts a public password')

    for (const machine of machines) {
      machine.keepOff(true)
      machine.volume.remove('/data/sessionSecret')
      machine.sessionPasswords = 'unchanged'
      await restart(ensemble, machine)
      await ensemble.run(500)
      expect(stageOf(machine) === 'secret', 'a member without the secret has not got it back')
    }
    await expectSessions(ensemble, sessions)

    const voter = world.random.pick(machines.slice(0, 3))
    voter.sessionPasswords = 'public'
    await restart(ensemble, voter)
    await disturbUntil(ensemble, 'public')
    // Without their files, the members know only the formula, like Apache's.
    for (const machine of machines) machine.keepOff(false)
    for (const { volume } of machines) volume.remove('/data/sessionSecret')
    await expectSessions(ensemble, sessions)
  }
}

/** Without a fault, only the switch itself makes the clients fetch their new passwords. */
async function undisturbed(ensemble: Ensemble): Promise<void> {
  const { clients, machines } = ensemble
  const sessions = clients.map(({ session }) => session)
  for (const machine of machines) {
    machine.sessionPasswords = 'secret'
    await restart(ensemble, machine)
  }
  const isDone = (): boolean => machines.every(each => stageOf(each) === 'secret')
  await within(ensemble, SWITCH_MS, 'the passwords are secret', isDone)
  await ensemble.run(500)
  await expectSessions(ensemble, sessions)
}

async function newEnsemble(ensemble: Ensemble): Promise<void> {
  const sessions = ensemble.clients.map(({ session }) => session)
  const isSecret = ensemble.machines.every(each => stageOf(each) === 'secret')
  expect(isSecret, 'a new ensemble has public passwords')
  await expectSessions(ensemble, sessions)
}

export const SESSION_PASSWORDS: readonly Scene[] = [
  scene('session passwords become secret and public again', thereAndBack, {
    size: size(3, 1),
    settings: SETTINGS,
    seeds: 2,
  }),
  scene('session passwords change behind observer masters', thereAndBack, {
    size: size(3, 2),
    settings: [...SETTINGS, ...MASTERS],
    seeds: 1,
  }),
  scene('session passwords become secret without a fault', undisturbed, {
    size: size(3, 0),
    settings: SETTINGS,
  }),
  scene('a new ensemble has secret session passwords at once', newEnsemble, {
    size: size(3, 0),
    settings: [...SETTINGS, 'session.passwords=secret'],
  }),
]
