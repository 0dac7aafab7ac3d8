/** What administrators do to a healthy member. The remedies must not get in the way of it. */
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { Volume } from '../machine/volume.ts'
import { others } from '../scenes/shared-steps.ts'
import type { Trouble } from './troubles.ts'

/** How often a script checks whether a restarted member serves again. */
const POLL_MS = 20
/** How long a new process needs to load its data. */
const START_MS = 2500

/** Restarts each member as soon as the one before it serves. Returns a function that gives up. */
function restartInTurn({ world }: Ensemble, machines: readonly Machine[]): () => void {
  let isOver = false
  const when = (isDone: () => boolean, then: () => void): void => {
    if (isOver) return
    if (isDone()) then()
    else world.after(POLL_MS, () => when(isDone, then))
  }
  const restart = ([machine, ...rest]: readonly Machine[]): void => {
    if (machine === undefined) return
    const { process } = machine
    machine.stop()
    when(
      () => machine.process !== process,
      () => {
        machine.keepOff(false)
        world.after(START_MS, () => machine.start())
        when(
          () => machine.serving !== undefined,
          () => restart(rest),
        )
      },
    )
  }
  restart(machines)
  return () => {
    isOver = true
  }
}

export const PLANNED_RESTART: Trouble = {
  name: 'planned restart',
  strike: (victim, ensemble) => restartInTurn(ensemble, [victim]),
}

/** The other members go first, in the descending order of their ids. */
export const ROLLING_RESTART: Trouble = {
  name: 'rolling restart without pauses',
  strike: (victim, ensemble) =>
    restartInTurn(ensemble, [...others(ensemble, victim).toReversed(), victim]),
}

/** The member has to fetch a snapshot. */
export const NEW_DISK: Trouble = {
  name: 'joins with a new disk',
  strike: victim => {
    victim.keepOff(false)
    victim.volume.become(new Volume())
    victim.start()
    return () => undefined
  },
}
