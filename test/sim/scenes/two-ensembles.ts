/** The members part into two ensembles, each with a leader (consensus.md "Two ensembles"). */
import { invariant } from '../../../lib/base/invariant.ts'
import { sessionId } from '../../../lib/wire/ids.ts'
import { type Ensemble, serverLine } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { NoQuestions } from '../properties/no-questions.ts'
import type { Scene } from './scene-definition.ts'
import {
  isolate,
  leaderOf,
  listen,
  members,
  others,
  recover,
  scene,
  serve,
  start,
  write,
} from './shared-steps.ts'

/** Long enough for every member to record what is committed. */
const RECORDED_MS = 3000

/**
 * An Apache member starts with the file of the time when it was the only voter. The others write
 * on, and some of them restart. Clients and properties see only the others.
 */
async function forgottenReconfigs(ensemble: Ensemble): Promise<void> {
  const { machines, net, seen, world } = ensemble
  const apache = machines[0]!
  const ours = others(ensemble, apache)
  const setAside = ours.map(machine => listen(machine, 'data is set aside'))
  apache.keepOff(false)
  seen.splice(seen.indexOf(apache), 1)
  await serve(ensemble, ...ours)
  await write(ensemble, 10)
  await ensemble.run(RECORDED_MS)
  const forgetful = apache.clone()
  forgetful.isApache = true
  const lines = ['reconfigEnabled=true', 'standaloneEnabled=false', 'initLimit=10', 'syncLimit=5']
  forgetful.config.replace(['tickTime=500', ...lines, serverLine(1, 'participant')])
  isolate(ensemble, apache)
  // Its epoch is below, at or above that of the others.
  for (let starts = world.random.between(1, 4); starts > 0; starts--) {
    forgetful.keepOff(false)
    forgetful.start()
    await serve(ensemble, forgetful)
  }
  for (const property of ensemble.properties) if (property instanceof NoQuestions) property.forget()
  net.heal()
  await ensemble.until('the split is named', () => ours.some(namesSplit))
  for (const restarted of [[world.random.pick(ours)], ours]) {
    for (const machine of restarted) machine.keepOff(false)
    start(...restarted)
    await ensemble.settle(ours)
    invariant(
      ours.every(({ peer }) => peer?.leader !== apache.id),
      'the voters keep their own leader',
    )
  }
  invariant(setAside.flat().length === 0, 'no member gives up its data')
}

function namesSplit({ peer }: Machine): boolean {
  return peer?.split !== undefined
}

/**
 * A voter is cut off and recovered alone, while the others write on. Clients and properties see
 * only the others, until a person has decided for one side.
 */
async function recoveredWhileCutOff(ensemble: Ensemble): Promise<void> {
  const { machines, net, seen, world } = ensemble
  const away = world.random.pick(machines)
  const rest = others(ensemble, away)
  const setAside = rest.map(machine => listen(machine, 'data is set aside'))
  away.keepOff(false)
  seen.splice(seen.indexOf(away), 1)
  const alone = away.clone()
  alone.start()
  await serve(ensemble, alone, ...rest)
  isolate(ensemble, alone)
  await ensemble.until('it has no leader', () => alone.peer?.phase === 'looking')
  await ensemble.run(RECORDED_MS)
  await ensemble.settle(rest)
  // By this clock, all writes of the others precede the decision.
  alone.wallOffMs = world.random.pick([0, 120_000])
  await recover(ensemble, alone, [alone])
  await serve(ensemble, alone, ...rest)
  if (world.random.chance(50)) await ensemble.settle(rest)
  // A retry, or a second person, sees no more than the first.
  if (world.random.chance(50)) {
    await recover(ensemble, alone, [alone])
    await serve(ensemble, alone, ...rest)
  }
  for (const property of ensemble.properties) if (property instanceof NoQuestions) property.forget()
  net.heal()
  const all = [alone, ...rest]
  await ensemble.until('every member names the split', () => all.every(namesSplit))
  await write(ensemble, 5)
  invariant(setAside.flat().length === 0, 'no member decides by itself')
  const chosen = world.random.pick([alone, leaderOf(ensemble)])
  if (chosen === alone) {
    seen.length = 0
    ensemble.forget()
  }
  await recover(ensemble, chosen, all)
  const identity = chosen.peer?.ensembleId
  await ensemble.until('they are one ensemble', () =>
    all.every(each => each.serving && each.peer?.ensembleId === identity && !namesSplit(each)),
  )
}

/** The chosen voter may lose its power before, while or after it ends the sessions. */
async function sessionsEnd(ensemble: Ensemble): Promise<void> {
  const { clients, machines, world } = ensemble
  const chosen = world.random.pick(machines)
  const former = clients.map(({ session }) => sessionId(session))
  for (const machine of others(ensemble, chosen)) machine.keepOff(false)
  await recover(ensemble, chosen, [chosen])
  await serve(ensemble, chosen)
  await ensemble.run(world.random.int(5))
  if (world.random.chance(50)) chosen.end(true)
  await ensemble.rest()
  const sessions = chosen.server?.pipeline.database.sessions
  invariant(
    former.every(id => sessions?.has(id) === false),
    'the former sessions have ended',
  )
}

export const TWO_ENSEMBLES: readonly Scene[] = [
  scene('an Apache member forgets the voters', forgottenReconfigs, {
    size: { ...members(3, 0), hasApache: true },
    settings: ['reconfigEnabled=true'],
  }),
  scene('a voter is recovered while the others serve', recoveredWhileCutOff),
  scene('a recovery ends the sessions', sessionsEnd),
]
